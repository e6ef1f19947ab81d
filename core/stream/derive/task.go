package derive

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/derive/internal/commit"
	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/derive/internal/order"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/core/task/backoff"
)

// A task that fails retries after a pause that doubles up to the longest.
const firstPause, longestPause = 50 * time.Millisecond, 5 * time.Second

// task derives from one partition of the source. Other goroutines use only its status, and what its parts declare safe.
type task struct {
	step.Partition
	options *Options
	logger  *slog.Logger

	input   input
	gate    *order.Gate
	commit  *commit.Writer
	time    *eventtime.State
	state   *checkpointer
	answers *answerLog
	reruns  *reruns // nil unless stages read lookup tables
	groups  *groupCheck
	counts  *outcomeCounts
	linger  linger

	start metadata.Start // where the derivation begins in this partition
	begin int64          // that offset, while the task has no saved position

	status
}

// status is what a task shares with its Manager.
type status struct {
	failed       atomic.Pointer[string]     // why the last attempt failed; nil if it did not
	failingSince atomic.Int64               // in ms since 1970; 0 on a follower, and once the task saves progress or is idle
	stopped      atomic.Bool                // the task rests, and no output has a part of the next segment
	atStop       atomic.Bool                // it waits at stopOffset
	stand        atomic.Pointer[Stand]      // at the last saved position, if the step aligns
	begun        chan struct{}              // closed by the task when there is a saved position
	cancel       context.CancelFunc         // ends the task
	ended        chan struct{}              // closed when it has ended
	calls        chan func(context.Context) // run by the task while it waits for records
}

// process is the loop of a task: read, limit, transform, write, tick, save. It ends with an error or with ctx.
func (t *task) process(ctx context.Context) error {
	for ctx.Err() == nil {
		t.state.lend(func() {})
		if t.Meta.Held && !t.Meta.Follows && !t.commit.Repeating() { // no record of this version may follow the switch of a deployment
			return t.hold(ctx)
		}
		stop := t.stopOffset()
		t.atStop.Store(t.commit.Next() >= stop)
		if t.atStop.Load() {
			if err := t.waitAtStop(ctx); err != nil {
				return err
			}
			continue
		}
		if t.reruns.needsShuffle() && t.options.NoteStrays != nil {
			if err := t.groups.Propose(ctx, metadata.NoteStrays{Fed: true}); err != nil {
				return err
			}
			continue
		}
		moved, err := t.advance(ctx, stop)
		if err == nil && t.Ticks() {
			err = cmp.Or(t.time.Tick(ctx), t.reruns.tick(ctx, t.state.table))
		}
		if err != nil {
			t.saveFinished(ctx)
			return err
		}
		if err := t.advanceToBound(ctx); err != nil {
			return err
		}
		t.publish()
		if t.saveIsDue(ctx, moved) {
			if err := t.saveAndTrim(ctx); err != nil {
				return err
			}
		}
		if err := t.noteStand(); err != nil {
			return err
		}
		if !moved {
			t.clearFailure() // the next record, which would clear it, may be far off
			if err := t.awaitMore(ctx); err != nil {
				return err
			}
		}
		t.linger.wait(ctx)
	}
	return ctx.Err()
}

// advance reads, limits, transforms and writes the next segment, which ends at stop at the latest. It returns false if there is none
// that may be derived now.
func (t *task) advance(ctx context.Context, stop int64) (moved bool, err error) {
	buf := step.GetBuffer()
	defer step.PutBuffer(buf)
	f, again, err := t.read(ctx, buf)
	if err != nil || again {
		return again, err
	}
	f, admitted, err := t.limit(ctx, f)
	if !admitted {
		return false, err
	}
	begin, started := t.commit.Next(), time.Now()
	if len(f.Batches) == 0 { // there is nothing more, or it was compacted away
		t.commit.Advance(min(f.Next, stop))
		return f.Next > begin, nil
	}
	next, err := t.derive(ctx, f, stop)
	if err != nil {
		return false, err
	}
	if t.Meta.Step != nil && !t.Meta.IsTail() {
		t.linger.note(f, begin, next, started)
	}
	t.counts.noteCounters(t.Pipeline, t.state.table)
	t.commit.Advance(next)
	t.failed.Store(nil)
	return true, nil
}

// run resumes and processes until ctx ends. It retries after each failure that does not pause the derivation.
func (t *task) run(ctx context.Context) {
	t.state.local.take()
	defer t.state.local.give()
	defer t.state.restore()
	defer t.commit.Release()
	defer t.input.release()
	defer t.gate.Release()
	defer t.reruns.release()
	retry := backoff.New(firstPause, longestPause)
	for ctx.Err() == nil {
		err := t.attempt(ctx)
		if ctx.Err() != nil || t.pauseFor(ctx, err) {
			break
		}
		t.state.release()
		text := err.Error()
		if t.failed.Swap(&text) == nil && t.failingSince.Load() == 0 {
			retry.Reset() // it has advanced since the last failure
		}
		t.failingSince.CompareAndSwap(0, time.Now().UnixMilli())
		level := slog.LevelWarn
		if awaitsTable(err) {
			level = slog.LevelDebug
		} else if ledElsewhere(err) {
			level = slog.LevelDebug
			t.failingSince.Store(0)
			t.commit.Versions().Forget()
			t.counts.known.Store(false)
		}
		t.logger.Log(ctx, level, "derivation failed; retrying", "error", err, "pause", retry.Delay())
		t.state.lend(func() { retry.Wait(ctx.Done()) })
	}
	if err := t.end(context.WithoutCancel(ctx)); err != nil && (t.Source.Leads() || !ledElsewhere(err)) {
		t.logger.Warn("cannot save the position of a derivation; its last seconds of work will be repeated", "error", err)
	}
}

// ledElsewhere reports an error that is normal on a follower: the broker that leads a partition derives from it.
func ledElsewhere(err error) bool {
	return errcode.Is(err, errcode.NotLeaderOrFollower) || errcode.Is(err, errcode.FencedLeaderEpoch)
}

// awaitsTable reports whether an attempt has ended only because a lookup table is loading or catching up.
func awaitsTable(err error) bool {
	state := errcode.From(err).Fields["state"]
	return errcode.Is(err, errcode.TableUnavailable) && (state == "loading" || state == "ready")
}

func (t *task) attempt(ctx context.Context) error {
	if err := t.resume(ctx); err != nil {
		return err
	}
	if t.Meta.Paused {
		return t.rest(ctx)
	}
	return t.process(ctx)
}

// hold saves the position for a deployment, and rests.
func (t *task) hold(ctx context.Context) error {
	if err := cmp.Or(t.commit.Unverified(), t.saveAndTrim(ctx)); err != nil {
		return err
	}
	return t.rest(ctx)
}

// rest keeps the position of a paused derivation until another task replaces this one. Unless a replaced version has
// pending writes, it saves a plan of the current version, so that the modules of the replaced one can be deleted.
func (t *task) rest(ctx context.Context) error {
	if !t.commit.Repeating() {
		if err := t.refreshPlan(ctx); err != nil {
			return err
		}
	}
	if err := t.input.trim(ctx); err != nil {
		return err
	}
	if err := t.noteStand(); err != nil {
		return err
	}
	t.clearFailure()
	t.stopped.Store(!t.commit.Repeating() && t.commit.Unverified() == nil)
	t.state.lend(func() {
		t.resumeWhenCorrected(ctx)
		<-ctx.Done()
	})
	return ctx.Err()
}

func (s *status) clearFailure() {
	s.failed.Store(nil)
	s.failingSince.Store(0)
}

// publish makes the event time as of the task's position available to report.
func (t *task) publish() { t.time.Publish(t.gate.Bound()) }

// report returns false unless this broker leads the source and the task has resumed. Safe for concurrent use.
func (t *task) report() (streamtime.Report, bool) {
	return t.time.Report(func() eventtime.Condition {
		return eventtime.Condition{Scanning: t.gate.Scanning() && !t.atStop.Load(), Failing: t.failed.Load() != nil}
	})
}

// progress is safe for concurrent use.
func (t *task) progress() Progress {
	next := t.commit.Next()
	saved, found := t.Source.ReplicatedPosition(t.Origin)
	if found { // next is outdated until the task has resumed
		next = max(next, saved.Next)
	}
	p := Progress{
		Partition: t.Number, NextOffset: next, Lag: t.Source.Bounds().HighWatermark - next, Led: t.Source.Leads(),
		Err: cmp.Or(t.Meta.Halted, t.gate.Reason()),
	}
	if p.Led && t.reruns.pending() { // the number of rows is unknown until they are found
		p.Lag++
	}
	p.First, p.Last = t.commit.Versions().Range()
	if text := t.failed.Load(); text != nil {
		p.Err = *text
	}
	// Without a position, the whole source is the lag only of a leader that is to begin at its start.
	if !found && p.Lag > 0 && (!p.Led || t.start != metadata.Start{}) {
		p.Lag, p.Err = 0, "the lag is unknown: "+cmp.Or(p.Err, "the derivation is finding its start; retry in a moment")
	}
	return p
}
