package rebuild

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/wasm/abi"
)

// maxAlignments bounds the rounds of ticks. A tick in the user's topic follows further records, which can close further windows.
const maxAlignments = 200

var errOldPaused = errors.New("the old version is paused before it has written all results of the records that it has read; resume it")

// version is the old or the new version, where it has stopped.
type version struct {
	*metadata.Derivation                // its last step
	stands               []derive.Stand // of that step, by partition
	timers               derive.Timers
}

// stop waits until both versions have processed the same records.
func (r *run) stop(ctx context.Context) error {
	if err := r.Changes.Enforce(ctx, []reconcile.Subject{{Place: abi.PlaceDerivation, Name: r.name}}); err != nil {
		return err
	}
	b, err := r.current()
	if err == nil && b.Copy.Backfill != nil && b.Until == nil { // the copy has begun there, and the old version may be behind
		_, err = r.Meta.Propose(ctx, metadata.AdvanceRebuild{ID: r.id, Attempt: r.attempt, Until: b.Copy.Backfill.Ends})
	}
	if err == nil {
		_, err = r.meet(ctx)
	}
	return err
}

// align waits until both versions have also closed the same windows, and makes the copy's positions durable.
func (r *run) align(ctx context.Context) error {
	ticked := map[int]bool{} // by timed stage
	for range maxAlignments {
		both, err := r.meet(ctx)
		if err != nil {
			return err
		}
		var ticks []tick
		for stage := 0; stage < len(both[0].timers) && len(ticks) == 0; stage++ { // the results of a stage advance the later ones
			if ticks, err = missingTicks(both, stage, ticked[stage]); err != nil {
				return refusal{err}
			}
			ticked[stage] = true
		}
		if len(ticks) == 0 {
			return r.eachStep((*metadata.Derivation).Steps, func(_ *metadata.Derivation, source *metadata.Topic) error { return r.sync(ctx, source) })
		}
		if err := r.appendTicks(ctx, ticks); err != nil {
			return err
		}
	}
	return refusal{errors.New("new records keep the two versions from closing the same windows; resume it while the source is quiet")}
}

// meet waits until the copy has reached the positions of the old version, and both tails have drained. The old version is first.
func (r *run) meet(ctx context.Context) (both [2]version, err error) {
	image := r.Meta.Image()
	old := image.Derivation(r.name)
	b, err := r.current()
	if err != nil || old == nil {
		return both, errSuperseded
	}
	goals := slices.Repeat([][]int64{b.Until}, len(old.Heads()))
	for i, d := range []*metadata.Derivation{old, b.Copy} {
		v := &both[i]
		if v.timers, err = derive.TimersOf(ctx, r.Loader, image, d); err != nil {
			return both, err
		}
		for input, step := range d.Steps() {
			if v.Derivation = step; step.IsTail() {
				v.stands, err = r.awaitTail(ctx, step)
			} else if v.stands, err = r.awaitStands(ctx, step, goals[input]); err == nil {
				goals[input] = nil
				for _, s := range v.stands {
					goals[input] = append(goals[input], s.Next)
				}
			}
			if err != nil {
				return both, err
			}
		}
		if n := len(v.timers); n > 0 && slices.ContainsFunc(v.stands, func(s derive.Stand) bool { return len(s.Clocks) <= v.timers[n-1].Clock }) {
			return both, errSuperseded // its state has passed to a tail
		}
	}
	if now := r.Meta.Image().Derivation(r.name); now == nil || now.Version != old.Version || now.Latest().Version != b.Copy.Version {
		return both, errSuperseded // one has repartitioned itself
	}
	return both, nil
}

// awaitTail waits until a tail has reached the end of its source, which a last tick of its own can still move.
func (r *run) awaitTail(ctx context.Context, tail *metadata.Derivation) (stands []derive.Stand, _ error) {
	for reached := []int64(nil); ; {
		source := r.Meta.Image().Topic(tail.Topic)
		if source == nil {
			return nil, errSuperseded
		}
		ends, err := r.ends(ctx, source, true)
		if err != nil || slices.Equal(ends, reached) {
			return stands, err
		}
		if stands, err = r.awaitStands(ctx, tail, ends); err != nil {
			return nil, err
		}
		reached = ends
	}
}

// awaitStands waits until the tasks of a step have reached some offsets, which may be missing.
func (r *run) awaitStands(ctx context.Context, step *metadata.Derivation, goals []int64) (stands []derive.Stand, err error) {
	source := r.Meta.Image().Topic(step.Topic)
	if source == nil {
		return nil, errSuperseded
	}
	stands = make([]derive.Stand, source.Partitions)
	var stuck bool
	err = r.awaitTasks(ctx, step, source, func(number int32, task derive.Drain) bool {
		if task.Stand == nil {
			return stuck
		}
		stands[number] = *task.Stand
		reached := !task.Stand.Partial && (int(number) >= len(goals) || task.Stand.Next >= goals[number])
		now := r.Meta.Image().DerivationByID(step.ID)
		stuck = stuck || !reached && !step.IsCopy() && now != nil && now.Paused
		return reached || stuck
	})
	if err == nil && stuck {
		err = errOldPaused
	}
	return stands, err
}

// tick advances a stateful stage in one partition of a step.
type tick struct {
	step   *metadata.Derivation
	number int32
	clock  int
	to     int64
}

// closed returns the time up to which a timed stage has closed its windows in a partition.
func (v version) closed(stage, number int) int64 {
	s := v.timers[stage]
	clock := v.stands[number].Clocks[s.Clock]
	if clock.Time <= 0 {
		return math.MinInt64
	}
	if !s.Windows {
		return clock.Time - s.Grace
	}
	return max(clock.Time-s.Grace, clock.Closed) // the state learns of a lowered grace period only with the next record
}

// missingTicks returns the ticks after which both versions have closed the same windows of a timed stage. Those are the same in all
// partitions of a tail, whose groups may differ between the versions.
//
// The copy must find the same records late as the old version, so at first it is advanced even if that closes no window.
func missingTicks(both [2]version, stage int, ticked bool) (ticks []tick, _ error) {
	old, copied := both[0], both[1]
	if old.IsTail() != copied.IsTail() && (!old.IsTail() && len(old.stands) > 1 || !copied.IsTail() && len(copied.stands) > 1) {
		return nil, errors.New("only one of the versions repartitions its records, so their windows close at different times; " +
			"cancel the rebuild, and create a derivation with a new output topic")
	}
	shared, goals := old.IsTail() || copied.IsTail(), map[int]int64{}
	scope := func(number int) int {
		if shared {
			return 0
		}
		return number
	}
	for _, v := range both {
		for number, stand := range v.stands {
			if s := v.timers[stage]; stand.Clocks[s.Clock].Delay > s.Grace && stand.Clocks[s.Clock].NextTimer != math.MaxInt64 {
				return nil, errors.New("windows from before its grace period was lowered are still open; resume it when they have closed")
			}
			if goal, known := goals[scope(number)]; !known || goal < v.closed(stage, number) {
				goals[scope(number)] = v.closed(stage, number)
			}
		}
	}
	for _, v := range both {
		for number, stand := range v.stands {
			s := v.timers[stage]
			clock, to := stand.Clocks[s.Clock], goals[scope(number)]+s.Grace
			if clock.NextTimer <= max(to, clock.Time) || v.IsCopy() && !ticked && clock.Time < to && to > 0 {
				ticks = append(ticks, tick{v.Derivation, int32(number), s.Clock, to})
			}
		}
	}
	return ticks, nil
}

// appendTicks writes ticks, and lets the heads read up to those that are in their source.
func (r *run) appendTicks(ctx context.Context, ticks []tick) error {
	b, err := r.current()
	if err != nil {
		return err
	}
	until := slices.Clone(b.Until)
	for _, t := range ticks {
		offset, err := r.appendTick(ctx, t)
		if err != nil {
			return fmt.Errorf("advance stream time in %s/%d: %w", t.step.Topic, t.number, err)
		}
		if !t.step.IsTail() {
			until = append(until, make([]int64, max(int(t.number)+1-len(until), 0))...)
			until[t.number] = offset + 1
		}
	}
	if slices.Equal(until, b.Until) {
		return nil
	}
	_, err = r.Meta.Propose(ctx, metadata.AdvanceRebuild{ID: r.id, Attempt: r.attempt, Until: until})
	return err
}

func (r *run) appendTick(ctx context.Context, t tick) (offset int64, _ error) {
	if source := r.Meta.Image().Topic(t.step.Topic); source != nil && source.Link != nil {
		return 0, refusal{errors.New("the two versions have closed different windows, and a linked topic takes no ticks")}
	}
	batch, err := derive.StageTick(t.step, t.clock, t.to)
	if err != nil {
		return 0, err
	}
	to, err := r.Topics.Changelog(t.step.Topic, t.number)
	if err != nil {
		return 0, err
	}
	if !t.step.IsTail() {
		admission, err := r.Topics.Admission(t.step.Topic)
		if err != nil {
			return 0, err
		}
		defer admission.Release()
		to.Through = admission.Version()
	}
	done, err := to.Append(ctx, partition.Append{Data: batch})
	return done.BaseOffset, err
}
