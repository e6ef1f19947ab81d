package produce

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/barrier"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Routed, derived and dead-lettered records pass the write pipeline of their destination if it has all_writes:
//
//   - The sender runs the pipelines of all its destinations before it writes to any. A rejection therefore refuses the
//     whole batch or stretch, and nothing of it is written.
//   - The pipeline's output and the sender's position are one entry in one partition. A retry finds that entry or not,
//     so it can use whichever version is current: no plan fixes it.
//   - The leader accepts only the output of its current version, under its permit; see Destination.AppendHere.
//   - The pipeline's dead letters are made durable first, without a position. Another version may fail on other records,
//     and a position would hide those. A retry after a failure between the two writes repeats the letters.

// MaxRouteWorkers bounds the further goroutines with which a broker writes routed and derived records. No budget counts their stacks.
const MaxRouteWorkers = 256

// Inbound writes the output of pipelines to other topics.
type Inbound struct {
	Destinations
	Guests *catalog.GuestShares
}

// sender is where outputs come from.
type sender struct {
	partition.Append                     // what all its appends have in common
	transaction      *record.Transaction // nil for none
	passed           []string            // topics whose write pipelines the records have passed
	derives          bool                // records are numbered by their source offsets
}

// delivery is an output after the pipeline of its destination.
type delivery struct {
	transform.Output
	through  uint64              // see Destination.Through
	bypasses *transform.Pipeline // of the destination, if it does not apply
	made     transform.Rewritten // if through is not 0
	letters  []delivery
	written  bool // an earlier attempt has written it
}

// keepsOffsets reports whether the records are stored one for one.
func (d *delivery) keepsOffsets() bool {
	return d.through == 0 ||
		len(d.made.Dropped)+len(d.made.Routed) == 0 && d.made.Written == sentRecords(d.Batches).Count
}

// WriteDerived implements derive.Options.Write.
func (in Inbound) WriteDerived(
	ctx context.Context, outputs []transform.Output, by partition.Append, done func(transform.Output, error),
) error {
	from := sender{Append: by, derives: true}
	deliveries, err := in.prepare(ctx, from, outputs)
	in.writeAll(from, deliveries, func(i int) error {
		_, err := in.deliver(ctx, from, &deliveries[i])
		return err
	}, func(i int, err error) { done(outputs[i], err) })
	return err
}

// writeAll is barrier.Write. It writes one delivery at a time if the broker has no workers to spare, or if a write has no
// position: a retry would repeat all those that were under way at a failure.
func (in Inbound) writeAll(from sender, deliveries []delivery, write func(i int) error, done func(i int, err error)) {
	parallelism := min(len(deliveries), request.AppendParallelism)
	repeats := len(from.Positions) == 0 || slices.ContainsFunc(deliveries, func(d delivery) bool { return len(d.letters) > 0 })
	if further := int64(parallelism - 1); further > 0 && !repeats && in.Workers.TryAcquire(further) {
		defer in.Workers.Release(further)
	} else {
		parallelism = 1
	}
	barrier.Write(deliveries, parallelism, write, done)
}

// prepare runs outputs through the pipelines of their destinations. It writes nothing.
func (in Inbound) prepare(ctx context.Context, from sender, outputs []transform.Output) ([]delivery, error) {
	deliveries := make([]delivery, len(outputs))
	for i, o := range outputs {
		var err error
		if deliveries[i], err = in.receive(ctx, from, o); err != nil {
			return nil, err
		}
	}
	return deliveries, nil
}

func (in Inbound) receive(ctx context.Context, from sender, o transform.Output) (d delivery, err error) {
	d.Output, d.written = o, o.Deleted
	t := in.Table().Topics.Get(o.Topic.Name)
	if d.written || t == nil || t.ID != o.Topic.ID {
		return d, nil // if it is not written, its append fails
	}
	p := t.Write.Acquire()
	defer p.Release()
	if d.through = p.InboundVersion(); d.through == 0 {
		d.bypasses = p
		return d, nil
	}
	d.made, err = in.run(ctx, from, p, in.Guests.Of(&t.Guests).Inbound, o)
	if err == nil && len(d.made.Routed) > 0 {
		d.letters, err = in.prepare(ctx, from.onward(o.Topic.Name), d.made.Routed)
	}
	if err != nil || len(d.letters) > 0 { // neither may be repeated for records that are already stored
		var unknown error
		if d.written, unknown = in.reached(ctx, from, o); d.written || unknown != nil {
			return d, unknown
		}
	}
	return d, err
}

// onward returns the sender of the dead letters that the pipeline of a topic makes of s's records.
func (s sender) onward(topic string) sender {
	s.Append, s.passed = partition.Append{Guard: s.Guard}, append(slices.Clip(s.passed), topic)
	return s
}

// run fails unless the pipeline has stored, dropped or dead-lettered every record.
func (in Inbound) run(
	ctx context.Context, from sender, p *transform.Pipeline, budget *record.Budget, o transform.Output,
) (made transform.Rewritten, err error) {
	if slices.Contains(from.passed, o.Topic.Name) {
		return made, errcode.New(errcode.InvalidPipeline,
			"a dead letter would pass the pipeline of topic %q again (%s); choose another dead-letter topic",
			o.Topic.Name, strings.Join(append(slices.Clip(from.passed), o.Topic.Name), " -> "))
	}
	if err := p.Err(); err != nil {
		return made, err
	}
	if err := p.Busy(); err != nil {
		return made, err
	}
	made, err = transform.NewRewriter(budget).Receive(ctx, p, o, in.Destinations)
	if err != nil || len(made.Rejected) == 0 {
		return made, err
	}
	made.CountRefused()
	first, which := made.Rejected[0], "record"
	if from.derives {
		which = "the record at source offset"
	}
	return made, errcode.New(errcode.InvalidRecord,
		"the pipeline of topic %q rejected %s %d (%s: %s), so its batch was refused; "+
			"set that stage's on_error to dead_letter to accept the others",
		o.Topic.Name, which, first.Index, first.Module, first.Message)
}

// reached reports whether an earlier attempt has written an output.
func (in Inbound) reached(ctx context.Context, from sender, o transform.Output) (bool, error) {
	if len(from.Positions) == 0 {
		return false, nil
	}
	to, err := in.Find(o.Topic, o.Number)
	if err != nil {
		return false, err
	}
	at, known, err := to.Position(ctx, from.Positions[0].Origin)
	return known && from.Positions[0].Reached(at), err
}

// deliver writes d and returns the offset of its first record, or -1 if there is none. It prepares d again if the
// destination's pipeline has changed.
func (in Inbound) deliver(ctx context.Context, from sender, d *delivery) (int64, error) {
	until := time.Now().Add(in.Leaders.Wait)
	for retries := remote.LeaderBackoff(); ; {
		offset, err := in.store(ctx, from, d)
		if !errcode.Is(err, errcode.VersionConflict) {
			return offset, err
		}
		if retries.Wait(ctx.Done()); ctx.Err() == nil && time.Now().Before(until) {
			if *d, err = in.receive(ctx, from, d.Output); err == nil {
				continue
			}
		}
		// Other destinations may have their records, so this must not look like a refusal.
		return -1, errcode.New(errcode.RequestTimedOut, "the batch may have been written in part; retry it: %w", err)
	}
}

func (in Inbound) store(ctx context.Context, from sender, d *delivery) (int64, error) {
	if d.written {
		return -1, nil
	}
	for i := range d.letters {
		if err := in.deliverDurably(ctx, from.onward(d.Topic.Name), &d.letters[i]); err != nil {
			return -1, err
		}
	}
	a := from.Append
	if d.through == 0 {
		a.Data = d.Data()
	} else if d.made.Written > 0 {
		a.Data = d.made.Data
	} else if len(a.Positions) == 0 {
		d.made.CountWritten()
		return -1, nil
	}
	if from.transaction != nil {
		a.Data = from.transaction.Enlist(a.Data)
	}
	to, err := in.Find(d.Topic, d.Number)
	if err != nil {
		return -1, err
	}
	to.Through = d.through
	done, err := to.Append(ctx, a)
	if err != nil {
		return -1, err
	}
	d.made.Release()
	d.written = done.Duplicate
	if !done.Duplicate {
		d.made.CountWritten()
	}
	if d.bypasses != nil && !done.Duplicate && len(d.Batches) > 0 {
		d.bypasses.NoteBypass(sentRecords(d.Batches).Count)
	}
	return done.BaseOffset, nil
}

// deliverDurably also syncs a topic with flush=relaxed, for dead letters whose records are forgotten next.
func (in Inbound) deliverDurably(ctx context.Context, from sender, d *delivery) error {
	if _, err := in.deliver(ctx, from, d); err != nil {
		return err
	}
	to, err := in.Find(d.Topic, d.Number)
	if err != nil {
		return err
	}
	return to.Sync(ctx)
}
