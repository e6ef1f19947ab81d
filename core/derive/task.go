package derive

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/backoff"
	"github.com/wasmill/wasmill/core/internal/transforms/account"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/wasm/state"
)

const (
	// stretchBytes is how much of its source a task takes at a time. It is less when that becomes more than
	// maxStretchOutput: compressed records may unpack to a thousand times as much.
	stretchBytes     = 1 << 20
	maxStretchOutput = 8 << 20
	// saveEvery is how often a busy task saves its position, but see saveInterval. A restart runs what came after again, and the
	// outputs leave out what they have already.
	saveEvery = time.Second
	// A task that fails tries again after a pause that doubles up to the longest.
	firstPause, longestPause = 50 * time.Millisecond, 5 * time.Second
	// maxKeptBuffer is the largest buffer that is kept for the next stretch.
	maxKeptBuffer = 8 << 20
)

// buffers are what tasks read into: there may be many tasks, and few of them busy.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

func releaseBuffer(buf *[]byte) {
	if cap(*buf) <= maxKeptBuffer {
		buffers.Put(buf)
	}
}

// task derives from one partition of the source.
type task struct {
	*Options
	meta     *metadata.Derivation
	pipeline *transform.Pipeline
	number   int32
	source   Source
	guard    partition.Guard // of its writes; may be nil
	origin   string          // under which positions are kept
	logger   *slog.Logger

	start        metadata.Start         // where the derivation begins in this partition
	begin        int64                  // where the source begins for it while it has no saved position
	next         atomic.Int64           // source offset that comes next
	failed       atomic.Pointer[string] // why the last attempt failed; nil when it did not
	failingSince atomic.Int64           // in ms since 1970; 0 on a follower, and once the task saves progress or is idle
	stored       atomic.Int64           // saved, for other goroutines
	stopped      atomic.Bool            // it rests, and no output has a part of what comes next
	versions     *versions              // of the saved plan
	begun        chan struct{}          // closed by the task when there is a saved position: begin is not needed any more
	cancel       context.CancelFunc     // ends the task
	ended        chan struct{}          // closed when it has
	bulletin     bulletin
	gate         gate
	local        *localState
	book         *book
	calls        chan func(context.Context) // run by the task while it waits for records

	// Of the task's goroutine alone:
	fence        partition.Fence // under which it writes to outputs
	resumed      bool            // the saved position has been read, or made: only then are next and saved the task's own
	saved        int64           // the saved position; -1 for none
	savedAt      time.Time
	written      written             // since the saved position
	until        int64               // source offset up to which a part may be written already; see plan.go
	found        []reach             // the positions from which until was computed
	unknown      error               // why until may be too small; nil when it is not
	plan         transform.Plan      // the one in force up to until
	planned      string              // the plan that is saved with the position
	targets      []transform.Topic   // the plan's topics, as it has them, without those that are deleted
	replaced     *transform.Pipeline // the version of the plan when it is another than the task's; nil until it is needed
	table        *state.Table        // the state as of next; nil if the derivation keeps none
	lane         laneState           // as of next
	ticker       ticker
	answerLog    answerLog
	shuffle      shuffleReader
	strays       strayCheck
	backlog      backlogCheck
	backpressure backpressure
	linger       linger
	refused      bool // Options.Write has appended nothing of the last stretch
}

// settle decides where to begin without a saved position, unless that is at a time: see savedPosition. reached is the
// offset of the task that it replaces, or 0.
func (t *task) settle(reached int64) {
	bounds := t.source.Bounds()
	t.begin = min(max(bounds.LogStart, t.start.Offset), bounds.HighWatermark)
	if t.start.Latest {
		t.begin = bounds.HighWatermark
	}
	t.next.Store(min(max(bounds.LogStart, reached), bounds.HighWatermark)) // not begin: a saved position may be far below it
}

func (t *task) progress() Progress {
	next := t.next.Load()
	saved, found := t.source.ReplicatedPosition(t.origin)
	if found { // next is outdated until the task has resumed
		next = max(next, saved.Next)
	}
	p := Progress{
		Partition: t.number, NextOffset: next, Lag: t.source.Bounds().HighWatermark - next,
		Led: t.source.Leads(), First: t.versions.first.Load(), Last: t.versions.last.Load(),
		Err: cmp.Or(t.meta.Halted, t.gate.waiting()),
	}
	if text := t.failed.Load(); text != nil {
		p.Err = *text
	}
	// Without a position, the whole source is the lag only of a leader that is to begin at its start.
	if !found && p.Lag > 0 && (!p.Led || t.start != metadata.Start{}) {
		p.Lag, p.Err = 0, "the lag is unknown: "+cmp.Or(p.Err, "the derivation is finding its start; retry in a moment")
	}
	return p
}

// run derives until ctx ends.
func (t *task) run(ctx context.Context) {
	defer t.releaseReplaced()
	defer t.shuffle.release()
	defer t.gate.lookahead.preview.release()
	retry := backoff.New(firstPause, longestPause)
	for ctx.Err() == nil {
		err := t.attempt(ctx)
		if ctx.Err() != nil {
			break
		}
		if t.pauseFor(ctx, err) {
			break
		}
		t.releaseState()
		text := err.Error()
		if t.failed.Swap(&text) == nil && t.failingSince.Load() == 0 {
			retry.Reset() // it has come further since the last failure
		}
		t.failingSince.CompareAndSwap(0, time.Now().UnixMilli())
		level := slog.LevelWarn
		if ledElsewhere(err) {
			level = slog.LevelDebug
			t.failingSince.Store(0)
			t.versions.forget()
			t.book.known.Store(false)
		}
		t.logger.Log(ctx, level, "derivation failed; retrying", "error", err, "pause", retry.Delay())
		retry.Wait(ctx.Done())
	}
	if err := t.end(context.WithoutCancel(ctx)); err != nil && (t.source.Leads() || !ledElsewhere(err)) {
		t.logger.Warn("cannot save the position of a derivation; its last seconds of work will be repeated", "error", err)
	}
}

// ledElsewhere reports an error that is normal on a follower: the broker that leads a partition derives from it.
func ledElsewhere(err error) bool {
	return errcode.Is(err, errcode.NotLeaderOrFollower) || errcode.Is(err, errcode.FencedLeaderEpoch)
}

// end saves the position. A task that ends before its first attempt has come so far knows only where it would
// begin without a saved position: that may not replace one that there is, and must be saved if there is none,
// as the next task would decide anew what "latest" is.
func (t *task) end(ctx context.Context) error {
	if !t.resumed && t.meta.IsTail() { // it always begins at the start, and may be waiting for its state
		return nil
	}
	if !t.resumed {
		_, _, err := t.savedPosition(ctx)
		if err == nil {
			t.noteBegun()
		}
		return err
	}
	return t.saveAndTrim(ctx)
}

// attempt derives until something fails or ctx ends.
func (t *task) attempt(ctx context.Context) error {
	if err := t.createChangelog(ctx); err != nil {
		return err
	}
	if err := t.resume(ctx); err != nil {
		return err
	}
	t.book.noteCounters(t.pipeline, t.table)
	t.book.known.Store(true)
	t.publish()
	t.noteBegun()
	if err := t.answerLog.open(ctx, t.fence); err != nil {
		return fmt.Errorf("load the stored answers of lookup tables: %w", err)
	}
	if t.meta.Paused {
		return t.rest(ctx)
	}
	for ctx.Err() == nil {
		if t.meta.Held && !t.finishing() { // no record of this version may follow the switch of a deployment
			if err := cmp.Or(t.unknown, t.saveAndTrim(ctx)); err != nil {
				return err
			}
			return t.rest(ctx)
		}
		moved, err := t.advance(ctx)
		if err == nil {
			err = t.tick(ctx)
		}
		if err != nil {
			t.saveFinished(ctx)
			return err
		}
		if t.gate.lookahead.advanceStages(t) {
			if err := t.saveAndTrim(ctx); err != nil {
				return err
			}
		}
		t.publish()
		if !moved && !t.moreArrives(ctx) || time.Since(t.savedAt) > saveInterval(t.table) || t.stateFull() || t.answerLog.bytes > maxAnswerLogBytes {
			if err := t.saveAndTrim(ctx); err != nil {
				return err
			}
		}
		if !moved {
			t.failed.Store(nil) // no record may come for long that would clear it
			t.failingSince.Store(0)
			if err := t.awaitMore(ctx, t.next.Load()); err != nil {
				return err
			}
		}
		t.linger.wait(ctx)
	}
	return ctx.Err()
}

// rest keeps the position of a derivation that is paused, until another task takes the place of this one. What a replaced
// version has begun stays so; where there is nothing of that, the present version is noted, so that the other one's modules
// can be deleted.
func (t *task) rest(ctx context.Context) error {
	if !t.finishing() {
		if err := t.refresh(ctx); err != nil {
			return err
		}
	}
	if err := t.shuffle.trim(ctx); err != nil {
		return err
	}
	t.failed.Store(nil)
	t.failingSince.Store(0)
	t.stopped.Store(!t.finishing() && t.unknown == nil)
	<-ctx.Done()
	return ctx.Err()
}

// own returns an error unless this broker leads the source and the saved position is this task's. A broker that has
// led it meanwhile may have gone on from there, with another version: then this task begins where that one ended.
func (t *task) own(ctx context.Context) error {
	saved, _, err := t.source.Position(ctx, t.origin)
	if err == nil {
		_, saved.Plan, err = splitAccount(saved.Plan)
	}
	if err != nil {
		return fmt.Errorf("read the saved position: %w", err)
	}
	if saved.Next != t.saved || saved.Plan != t.planned {
		return fmt.Errorf("the saved position is %d, this task saved %d: another task has advanced; resuming there", saved.Next, t.saved)
	}
	return nil
}

// save writes the position and a plan for what follows into the source partition, unless it has both, once what was
// derived before it is durable. Another plan than that in force must not be saved while there is a part of it.
func (t *task) save(ctx context.Context, plan transform.Plan) error {
	next, encoded := t.next.Load(), plan.Encode()
	if next <= t.saved && encoded == t.planned {
		return t.checkpoint(ctx, next) // it has changes only while it catches up with the saved position
	}
	if err := t.syncWritten(ctx); err != nil {
		return err
	}
	if err := t.checkpoint(ctx, next); err != nil {
		return err
	}
	if err := (handover{t}).give(ctx, plan); err != nil {
		return fmt.Errorf("pass the state to the stages after the repartitioning: %w", err)
	}
	t.versions.maybe(plan.Version)
	position := partition.OffsetPosition(t.origin, next)
	position.Plan = t.book.prefix(t.Loader.Image()) + encoded
	if _, err := t.source.Append(ctx, partition.Append{Positions: t.withLane(position)}); err != nil {
		return fmt.Errorf("save the position: %w", err)
	}
	if next > t.saved { // deriving is not enough: on a full disk, each attempt derives the same records again
		t.failingSince.Store(0)
	}
	t.saved, t.savedAt = next, time.Now()
	t.stored.Store(next)
	t.book.noteSaved()
	if encoded == t.planned {
		return nil
	}
	// An output may keep what a power loss takes from a relaxed source: the plan must not be taken.
	if err := t.source.Sync(ctx); err != nil {
		return fmt.Errorf("make the plan durable: %w", err)
	}
	t.follow(plan, encoded)
	return nil
}

// finishing reports whether what comes next may be written in part.
func (t *task) finishing() bool { return t.next.Load() < t.until }

// advance derives the next stretch of the source; false when there is none.
func (t *task) advance(ctx context.Context) (moved bool, err error) {
	buf := buffers.Get().(*[]byte)
	defer releaseBuffer(buf)
	if err := t.own(ctx); err != nil {
		return false, err
	}
	if !t.finishing() {
		if err := t.refresh(ctx); err != nil {
			return false, err
		}
	}
	next := t.next.Load()
	f, err := t.source.FetchDurable((*buf)[:0], next, stretchBytes)
	if errcode.Is(err, errcode.OffsetOutOfRange) && next < f.LogStart {
		t.logger.Warn("a derivation fell behind retention and missed records", "from", next, "to", f.LogStart,
			"state_affected", t.table != nil)
		var missed account.Tally
		missed.AddMissed(next, f.LogStart)
		t.count(missed, loss{any: true})
		t.next.Store(f.LogStart)
		return true, nil
	}
	if err != nil {
		return false, err
	}
	if t.finishing() {
		f = before(f, t.until)
	} else if t.mustHold() { // the first derived records have arrived since the refresh
		return true, nil
	} else if admitted, open, err := t.gate.admit(ctx, t, f); open {
		f = admitted
	} else {
		return false, err
	}
	if f.Next == next && !f.Pending || f.Next >= f.HighWatermark {
		t.lane.caughtUp = time.Now()
	}
	if len(f.Batches) == 0 { // there is nothing more, or what was there has been compacted away
		t.next.Store(f.Next)
		return f.Next > next, nil
	}
	*buf = f.Batches
	t.gate.alignment.read += len(f.Batches)
	begin, started := next, time.Now()
	if next, err = t.derive(ctx, f); err != nil {
		return false, err
	}
	if t.meta.Step != nil && !t.meta.IsTail() {
		t.linger.note(f, begin, next, started)
	}
	t.book.noteCounters(t.pipeline, t.table)
	t.next.Store(next)
	t.failed.Store(nil)
	return true, nil
}

// count adds records that the task has finished with to the stored account and to the broker's metrics. Discarded records are
// a problem only if some are lost, rather than skipped by a user.
func (t *task) count(finished account.Tally, lost loss) {
	t.book.add(finished, t.meta, lost)
	t.pipeline.Count(finished)
}
