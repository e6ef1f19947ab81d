package derive

import (
	"context"
	"fmt"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/derive/internal/order"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
)

// read saves the current plan if that is new, and fetches the next durable records into buf. again means that the position
// or the plan has to change first, so the caller must read again.
func (t *task) read(ctx context.Context, buf *[]byte) (f partition.Fetched, again bool, err error) {
	if err := t.commit.CheckOwnership(ctx); err != nil {
		return f, false, err
	}
	if !t.commit.Repeating() {
		if err := t.refreshPlan(ctx); err != nil {
			return f, false, err
		}
	}
	next := t.commit.Next()
	f, err = t.Source.FetchDurable((*buf)[:0], next, step.SegmentBytes)
	if errcode.Is(err, errcode.OffsetOutOfRange) && next < f.LogStart {
		t.logger.Warn("a derivation fell behind retention and missed records", "from", next, "to", f.LogStart,
			"state_affected", t.state.table != nil)
		var missed account.Tally
		missed.AddMissed(next, f.LogStart)
		t.count(missed, loss{any: true})
		t.commit.Advance(f.LogStart)
		return f, true, nil
	}
	if err != nil {
		return f, false, err
	}
	if len(f.Batches) > 0 {
		*buf = f.Batches
	}
	return f, !t.commit.Repeating() && t.time.MustHold(), nil // the first derived records may have arrived since the refresh
}

// limit returns the part of a fetch that may be derived now. It returns false, after a bounded wait, if there is none.
// A repetition never waits: its first attempt has passed the gate, and a deployment may hold other steps until it ends.
func (t *task) limit(ctx context.Context, f partition.Fetched) (_ partition.Fetched, admitted bool, err error) {
	if t.commit.Repeating() {
		f = order.Before(f, t.commit.RepeatsUntil())
	} else if f, admitted, err = t.gate.Admit(ctx, f); !admitted {
		return f, false, err
	}
	if f.Next == t.commit.Next() && !f.Pending || f.Next >= f.HighWatermark {
		t.time.NoteCaughtUp()
	}
	t.gate.NoteRead(len(f.Batches))
	return f, true, nil
}

// awaitMore waits for further records, and makes them durable. An output would otherwise keep the results of records that a
// power loss takes from the source, and skip those of the records that get their offsets. An idle source costs no sync.
// awaitMore also returns when stream time may have to advance.
func (t *task) awaitMore(ctx context.Context) error {
	next := t.commit.Next()
	advanced, alarm, due := false, t.time.Alarm(), t.reruns.due()
	var call func(context.Context)
	t.state.lend(func() {
		select {
		case <-t.Source.Advanced(next):
			advanced = true
		case call = <-t.calls:
		case <-alarm:
		case <-due:
		case <-ctx.Done():
		}
	})
	if call != nil {
		call(ctx)
	}
	if !advanced || t.Source.DurableEnd() > next {
		return ctx.Err()
	}
	arrived := hasRecords(t.Source, next)
	if err := t.Source.Sync(ctx); err != nil {
		return fmt.Errorf("make the source durable: %w", err)
	}
	if arrived && t.Source.DurableEnd() <= next {
		return fmt.Errorf("make %s durable: still not durable after a sync", t.Source.Name())
	}
	return nil
}

// hasRecords reports whether a source has records from next on. A wait for Advanced can also end without any.
func hasRecords(source Source, next int64) bool {
	select {
	case <-source.Advanced(next):
		return true
	default:
		return false
	}
}
