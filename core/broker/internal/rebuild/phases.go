package rebuild

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/task/backoff"
	"github.com/wasmill/wasmill/wasm/abi"
)

const (
	firstPoll, lastPoll   = 2 * time.Millisecond, 100 * time.Millisecond
	firstRetry, lastRetry = 100 * time.Millisecond, 5 * time.Second
	// closeEnough is how long the copy may have needed for its last backlog when the old version stops. It exceeds the time
	// between two saved positions of a busy task.
	closeEnough = 6 * time.Second
	// patienceForReruns bounds the wait for lookup tables while the old version still runs.
	patienceForReruns = time.Minute
)

// errSuperseded means that the rebuild has ended, or that another attempt continues it.
var errSuperseded = errcode.New(errcode.VersionConflict, "another attempt continues the rebuild")

// refusal is a failure that a retry would not avoid. It pauses the copy, unless the outputs may have a part of the difference.
type refusal struct{ error }

// run advances one rebuild.
type run struct {
	*Driver
	name    string
	id      uint64 // of the copy
	attempt uint64
	// eventEnds is metadata.AdvanceRebuild.Ends. publish sets it.
	eventEnds map[string][]int64
}

// retry makes attempts until the rebuild or ctx ends.
func (r *run) retry(ctx context.Context) {
	for delays := backoff.New(firstRetry, lastRetry); ; {
		err := r.try(ctx)
		if err == nil {
			return
		}
		if ctx.Err() == nil && !errcode.Is(err, errcode.VersionConflict) {
			r.report(ctx, err)
		}
		if !delays.Wait(ctx.Done()) {
			return
		}
	}
}

// report stores why an attempt has failed. It does not log the cause, which can quote a record.
func (r *run) report(ctx context.Context, cause error) {
	b, err := r.current()
	if err != nil {
		return
	}
	r.Logger.Warn("a rebuild cannot continue; its derivation shows why", "derivation", r.name, "phase", b.Phase)
	var c metadata.Command = metadata.AdvanceRebuild{ID: r.id, Attempt: r.attempt, Problem: cause.Error()}
	if _, final := errors.AsType[refusal](cause); final && b.Phase != metadata.RebuildWriting {
		c = metadata.HaltDerivation{Name: r.name, Version: b.Copy.Version, Resumed: b.Copy.Resumed, Reason: "paused: " + cause.Error()}
	}
	_, _ = r.Meta.Propose(ctx, c) // the next attempt reports it again
}

// current returns the rebuild, provided that it has this run's attempt.
func (r *run) current() (*metadata.Rebuild, error) {
	if d := r.Meta.Image().Derivation(r.name); d != nil && d.Rebuild != nil && d.Rebuild.Copy.ID == r.id && d.Rebuild.Attempt == r.attempt {
		return d.Rebuild, nil
	}
	return nil, errSuperseded
}

// try claims the rebuild, and takes it from its phase to its end.
func (r *run) try(ctx context.Context) error {
	d := r.Meta.Image().Derivation(r.name)
	if d == nil || d.Rebuild == nil {
		return errSuperseded
	}
	r.attempt = d.Rebuild.Attempt + 1
	if _, err := r.Meta.Propose(ctx, metadata.AdvanceRebuild{ID: r.id, Attempt: r.attempt, Claims: true}); err != nil {
		return err
	}
	stop, drain := r.overtake, r.drain
	if d.Rebuild.Copy.Follows {
		stop, drain = r.stop, r.align
	}
	for _, p := range []struct {
		work func(context.Context) error
		next metadata.RebuildPhase
	}{
		{r.awaitUpstream, metadata.RebuildBuilding},
		{r.catchUp, metadata.RebuildStopping},
		{stop, metadata.RebuildDraining},
		{drain, metadata.RebuildComparing},
		{r.publish, metadata.RebuildDone},
	} {
		b, err := r.current()
		if err == nil && !b.Phase.Before(p.next) {
			continue
		}
		if err == nil {
			err = p.work(ctx)
		}
		if err == nil {
			err = r.advance(ctx, p.next)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *run) advance(ctx context.Context, to metadata.RebuildPhase) error {
	_, err := r.Meta.Propose(ctx, metadata.AdvanceRebuild{ID: r.id, Attempt: r.attempt, Phase: to, Ends: r.eventEnds})
	if err == nil {
		r.Logger.Info("rebuild advanced", "derivation", r.name, "id", r.id, "phase", to)
	}
	return err
}

// await polls until a condition holds.
func (r *run) await(ctx context.Context, holds func(*metadata.Rebuild) bool) error {
	for polls := backoff.New(firstPoll, lastPoll); ; {
		b, err := r.current()
		if err != nil || holds(b) {
			return err
		}
		if !polls.Wait(ctx.Done()) {
			return ctx.Err()
		}
	}
}

// awaitUpstream waits until no derivation is being rebuilt whose results reach this one, which would otherwise publish results
// of the old rows first.
func (r *run) awaitUpstream(ctx context.Context) error {
	return r.await(ctx, func(b *metadata.Rebuild) bool {
		image, own := r.Meta.Image(), flow.Derivation.Named(r.name)
		for _, d := range image.Derivations() {
			if d.Rebuild == nil || d.Name == r.name {
				continue
			}
			graph, other := flows.Of(image.Rebuilt(r.name)), flow.Derivation.Named(d.Name)
			if graph.Path(flow.Certain, other, own) != nil && graph.Path(flow.Certain, own, other) == nil {
				return false
			}
		}
		return !b.Copy.AwaitsBackfill()
	})
}

// catchUp waits until the copy is close to the end of its sources, or gets no closer.
func (r *run) catchUp(ctx context.Context) error {
	if err := r.backfill(ctx); err != nil {
		return err
	}
	for last := time.Duration(math.MaxInt64); ; {
		began := time.Now()
		if err := r.reachRows(ctx, patienceForReruns); err != nil {
			return err
		}
		if err := r.reachEnds(ctx, tails); err != nil {
			return err
		}
		took := time.Since(began)
		if took < closeEnough || took >= last {
			return r.check()
		}
		last = took
	}
}

// overtake waits until the copy has read all records that the old version has read.
func (r *run) overtake(ctx context.Context) error {
	if err := r.Changes.Enforce(ctx, []reconcile.Subject{{Place: abi.PlaceDerivation, Name: r.name}}); err != nil {
		return err
	}
	return r.reachRows(ctx, closeEnough)
}

// reachRows waits until the heads have processed the records and the changes of lookup tables that there are now. Tables can
// change without a pause, so it waits for those only for some time.
func (r *run) reachRows(ctx context.Context, patience time.Duration) error {
	if err := r.reachEnds(ctx, heads); err != nil {
		return err
	}
	until := time.Now().Add(patience)
	return r.eachStep(heads, func(step *metadata.Derivation, source *metadata.Topic) error {
		if !step.FollowsTables() {
			return nil
		}
		settled := map[int32]bool{}
		err := r.awaitTasks(ctx, step, source, func(number int32, task derive.Drain) bool {
			settled[number] = settled[number] || !task.Reruns || time.Now().After(until)
			return settled[number]
		})
		if err != nil {
			return err
		}
		return r.reachEnd(ctx, step, source) // the source has the rows that run again as ticks
	})
}

// drain waits until the heads have stopped, and the tail has processed their records.
func (r *run) drain(ctx context.Context) error {
	if err := r.awaitStopped(ctx, heads); err != nil {
		return err
	}
	return r.reachEnds(ctx, tails)
}

// selection chooses some steps of a copy.
type selection func(*metadata.Derivation) []*metadata.Derivation

func heads(d *metadata.Derivation) []*metadata.Derivation { return d.Heads() }
func tails(d *metadata.Derivation) []*metadata.Derivation { return d.Steps()[len(d.Heads()):] }

// reachEnds waits until steps have saved positions after the records that they may read now.
func (r *run) reachEnds(ctx context.Context, steps selection) error {
	return r.eachStep(steps, func(step *metadata.Derivation, source *metadata.Topic) error { return r.reachEnd(ctx, step, source) })
}

func (r *run) reachEnd(ctx context.Context, step *metadata.Derivation, source *metadata.Topic) error {
	ends, err := r.ends(ctx, source, false)
	if err != nil {
		return err
	}
	if old := r.Meta.Image().Derivation(r.name); step.Follows && !step.IsTail() && !step.Backfills() && old != nil {
		tasks := r.Drains(ctx, old.Heads()[slices.Index(old.Sources(), step.Topic)].ID)
		for number := range ends {
			ends[number] = min(ends[number], tasks[int32(number)].Saved)
		}
	}
	return r.awaitTasks(ctx, step, source, func(number int32, task derive.Drain) bool { return task.Saved >= ends[number] })
}

// awaitStopped waits until held steps have saved their last positions, and makes those durable. After the switch, no output could
// tell a task that has lost its position which results it has written.
func (r *run) awaitStopped(ctx context.Context, steps selection) error {
	return r.eachStep(steps, func(step *metadata.Derivation, source *metadata.Topic) error {
		if err := r.awaitTasks(ctx, step, source, func(_ int32, task derive.Drain) bool { return task.Stopped }); err != nil {
			return err
		}
		return r.sync(ctx, source)
	})
}

func (r *run) eachStep(steps selection, do func(step *metadata.Derivation, source *metadata.Topic) error) error {
	b, err := r.current()
	if err != nil {
		return err
	}
	for _, step := range steps(b.Copy) {
		source := r.Meta.Image().Topic(step.Topic)
		if source == nil {
			return errSuperseded
		}
		if err := do(step, source); err != nil {
			return err
		}
	}
	return nil
}

// awaitTasks waits until all tasks of a step are done. It refuses a copy that retention has overtaken.
func (r *run) awaitTasks(ctx context.Context, step *metadata.Derivation, source *metadata.Topic, done func(int32, derive.Drain) bool) error {
	var missed bool
	err := r.await(ctx, func(b *metadata.Rebuild) bool {
		tasks, all := r.Drains(ctx, step.ID), true
		for number := range source.Partitions {
			task, led := tasks[number]
			missed, all = missed || task.Missed && step.IsCopy() && !b.Lossy, led && done(number, task) && all
		}
		return all || missed
	})
	if missed {
		return refusal{errors.New("records of its source were deleted before it had read them; " +
			"cancel the rebuild, or accept the loss and start it again with allow_data_loss")}
	}
	return err
}

// ends is lookup.Log.End for all partitions.
func (r *run) ends(ctx context.Context, t *metadata.Topic, open bool) (ends []int64, err error) {
	ends = make([]int64, t.Partitions)
	for number := range t.Partitions {
		if ends[number], err = r.Log.End(ctx, t.Name, number, open); err != nil {
			return nil, fmt.Errorf("find the end of %s/%d: %w", t.Name, number, err)
		}
	}
	return ends, nil
}

// sync makes all partitions of a topic durable.
func (r *run) sync(ctx context.Context, t *metadata.Topic) error {
	for number := range t.Partitions {
		to, err := r.Topics.Changelog(t.Name, number)
		if err == nil {
			err = to.Sync(ctx)
		}
		if err != nil {
			return fmt.Errorf("make %s/%d durable: %w", t.Name, number, err)
		}
	}
	return nil
}

// check refuses a copy whose topics have changed since it began.
func (r *run) check() error {
	image := r.Meta.Image()
	b, err := r.current()
	if err != nil {
		return err
	}
	grown := func(topic string, partitions int32) bool {
		t := image.Topic(topic)
		return t != nil && t.Partitions != partitions
	}
	if slices.ContainsFunc(b.Copy.Heads(), func(h *metadata.Derivation) bool { return grown(h.Topic, h.SourcePartitions) }) {
		return refusal{errors.New("its source has got more partitions; start the rebuild again")}
	}
	for _, s := range b.Copy.StandIns {
		if !s.HasRows() && len(image.BackfillReaders(s.Topic)) == 0 {
			continue
		}
		if t := image.Topic(s.Name); t != nil && grown(s.Topic, t.Partitions) {
			return refusal{fmt.Errorf("topic %s has got more partitions; start the rebuild again", s.Topic)}
		}
		if !b.Mixed && flows.HasOtherWriter(image, s.Topic, r.name) {
			return refusal{fmt.Errorf("topic %s has got another writer; remove it, or start the rebuild again with allow_mixed", s.Topic)}
		}
	}
	return nil
}

// publish gives the outputs the rows of the stand-ins.
func (r *run) publish(ctx context.Context) error {
	b, err := r.current()
	if err == nil && !b.Copy.Follows {
		err = r.awaitStopped(ctx, tails)
	}
	if err != nil {
		return err
	}
	var differences []*difference
	r.eventEnds = map[string][]int64{}
	for _, s := range b.Copy.StandIns {
		if s.Events {
			if err := r.endEvents(ctx, b, s); err != nil {
				return err
			}
			continue
		}
		d, err := r.newDifference(b, s)
		if err != nil {
			return err
		}
		defer d.close()
		if err := d.load(ctx); err != nil {
			return fmt.Errorf("compare topic %s with the new results: %w", s.Topic, err)
		}
		if b.Phase != metadata.RebuildWriting && !b.Mixed {
			if err := d.checkOthers(); err != nil {
				return err
			}
		}
		differences = append(differences, d)
	}
	if b.Phase != metadata.RebuildWriting {
		if err := r.check(); err != nil {
			return err
		}
		if err := r.advance(ctx, metadata.RebuildWriting); err != nil {
			return err
		}
	}
	for _, d := range differences {
		if err := d.write(ctx); err != nil {
			return fmt.Errorf("write the new results to topic %s: %w", d.output.Name, err)
		}
	}
	return nil
}
