package produce

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/intake"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/core/task/workers"
)

// write is what a request writes to one partition, and where that is.
type write struct {
	transform.Part
	where *catalog.Place
}

// locate finds the places of the parts. A partition that is not served here fails when it is written, alone.
func (r *produceRequest) locate(parts []transform.Part) ([]write, error) {
	writes := r.few.writes[:0]
	for _, p := range parts {
		at, err := r.topic.Place(p.Number)
		if err != nil {
			return nil, err
		}
		writes = append(writes, write{Part: p, where: at})
	}
	return writes, nil
}

// produce writes every part and returns the outcomes, sorted by partition.
func (r *produceRequest) produce(ctx context.Context, parts []transform.Part, came size) (*ProduceResult, error) {
	writes, err := r.locate(parts)
	if err != nil {
		return nil, err
	}
	// Batches are held already. Parsed records occupy their body, two copies and their list entries.
	if err := r.hold(3*came.bytes + came.records*admission.RecordBytes); err != nil {
		return nil, err
	}
	ctx, ph := r.Phases.Begin(ctx, request.PhaseProduce, r.topic.Name, request.AnyPartition)
	defer func() { ph.End(err) }()
	r.Observer.Received(r.topic.Name, came.batches, came.records, came.bytes)
	if err = r.pipeline.Err(); err != nil {
		return nil, err
	}
	if err = r.pipeline.Busy(); err != nil {
		return nil, err
	}
	if err = r.checkSchemas(ctx, parts); err != nil {
		return nil, err
	}
	r.rewriting.Store(int32(len(writes)))
	workers.Each(len(writes), request.AppendParallelism, func(i int) { r.write(ctx, writes[i]) })
	r.Observer.Produced(r.topic.Name, &r.out.result)
	result, err := r.out.finish()
	return result, err
}

// write writes a part of the request to its partition, wherever that is led.
func (r *produceRequest) write(ctx context.Context, w write) {
	if left, err := r.attempt(ctx, w); len(left) > 0 {
		r.writeLater(ctx, w, left, err)
	}
}

// writeLater goes on with the batches of a part that were left when this broker ceased to lead. err says why they were.
func (r *produceRequest) writeLater(ctx context.Context, w write, left []transform.Batch, err error) {
	until := time.Now().Add(r.Leaders.Wait)
	for retries := remote.LeaderBackoff(); len(left) > 0; {
		if r.relayed || ctx.Err() != nil || time.Now().After(until) {
			r.out.add(ProducedPartition{Partition: w.Number}, err)
			return
		}
		retries.Wait(ctx.Done())
		w.Batches = left
		left, err = r.attempt(ctx, w)
	}
}

// attempt writes a part, here or at the broker that leads. Batches are left if this broker has ceased to lead before they
// had any effect, with the error that says so.
func (r *produceRequest) attempt(ctx context.Context, w write) (left []transform.Batch, err error) {
	if !w.where.Here() {
		if r.relayed {
			return w.Batches, w.where.Elsewhere()
		}
		if r.forward(ctx, w) {
			return nil, nil
		}
	}
	p, err := w.where.ToWrite()
	switch {
	case err != nil:
		r.out.add(ProducedPartition{Partition: w.Number}, err)
		return nil, nil
	case r.pipeline == nil:
		return r.appendPlain(ctx, p, w)
	default:
		return r.appendTransformed(ctx, p, w)
	}
}

// appendPlain writes batches as they came. What it returns is as with attempt.
func (r *produceRequest) appendPlain(ctx context.Context, p *partition.Partition, w write) (left []transform.Batch, err error) {
	done := 0
	for _, unit := range transform.Units(w.Batches) {
		count := 0
		for i := range unit {
			count += unit[i].Count()
		}
		sent := sentRecords(unit)
		appended, err := r.append(ctx, p, w.Number, partition.Append{Data: transform.Join(unit)})
		if w.where.Ceased(err) {
			return w.Batches[done:], err
		}
		done += len(unit)
		if errors.Is(err, partition.ErrOtherPlan) { // it was routed by a pipeline that there was
			produced, err := r.appendSequenced(ctx, p, w.Number, unit, false)
			r.out.add(produced.from(sent), err)
			continue
		}
		r.out.add(ProducedPartition{
			Partition: w.Number, BaseOffset: appended.BaseOffset, Count: count, Duplicate: appended.Duplicate, Sent: sent,
		}, err)
	}
	return nil, nil
}

// appendTransformed runs batches through the write pipeline and writes what it makes of them: first
// the routed records, then the topic's own. What it returns is as with attempt.
func (r *produceRequest) appendTransformed(ctx context.Context, p *partition.Partition, w write) (left []transform.Batch, err error) {
	units := transform.Units(w.Batches)
	for i, batches := range units {
		if i > 0 && !w.where.Here() {
			return w.Batches[i:], w.where.Elsewhere() // a unit of several is the only one
		}
		write := r.appendRewritten
		if batches[0].ProducerID() >= 0 {
			write = r.appendSequenced
		}
		sent := sentRecords(batches) // before they are given back
		produced, err := write(ctx, p, w.Number, batches, i == len(units)-1)
		r.out.add(produced.from(sent), err)
	}
	return nil, nil
}

// sentRecords are the records of batches that are appended at once.
func sentRecords(batches []transform.Batch) SentRecords {
	sent := SentRecords{First: batches[0].First, Count: batches[0].Count(), Index: batches[0].Index}
	for i := range batches[1:] {
		b := &batches[1+i]
		sent.Count += b.Count()
		if b.Index != nil {
			sent.Index = append(slices.Clip(sent.Index), b.Index...)
		}
	}
	return sent
}

// appendRewritten writes batches of which no repetition is recognised, the part's last ones or others.
func (r *produceRequest) appendRewritten(ctx context.Context, p *partition.Partition, number int32, batches []transform.Batch, last bool) (ProducedPartition, error) {
	done := ProducedPartition{Partition: number, BaseOffset: -1, Consecutive: batches[0].Data == nil}
	all, err := r.rewrite(ctx, transform.Unit{
		Pipeline: r.pipeline, Topic: r.topic.Routing(), Number: number, Batches: batches, Topics: r.Destinations,
		Span: r.direct != nil,
	})
	if err != nil {
		return done, err
	}
	defer all.Release()
	if last {
		r.partRewritten()
	}
	if err := r.refusal(&all); err != nil {
		return done, r.refuse(&all, err)
	}
	deliveries, err := r.prepareRoutes(ctx, all.Routed, partition.Append{})
	if err != nil {
		return done, err
	}
	routed, err := r.route(ctx, deliveries, partition.Append{})
	if err != nil {
		return done, err
	}
	r.Lanes.Advance(r.topic.ID, number, intake.Routed{Partition: p, Times: all.Times, Transaction: r.transaction})
	r.out.verdicts(&all, routed)
	if len(all.Data) > 0 {
		var own partition.Appended
		own, err = r.append(ctx, p, number, partition.Append{Data: all.Data})
		done.BaseOffset, done.Count = own.BaseOffset, all.Written
	}
	if err == nil {
		all.CountWritten()
		done.added = all.Added
	}
	return done, err
}

// rewrite runs batches that are appended at once through a pipeline.
func (r *produceRequest) rewrite(ctx context.Context, unit transform.Unit) (done transform.Rewritten, err error) {
	ctx, ph := r.Phases.Begin(ctx, request.PhasePipeline, r.topic.Name, unit.Number)
	defer func() { ph.End(err) }()
	unit.NeedKeys = r.direct != nil && r.compacted()
	return transform.NewRewriter(r.budget).Rewrite(ctx, unit)
}

// partRewritten gives the decoded records back before the last appends are waited for: all that is written has
// bytes of its own by then, or is what came.
func (r *produceRequest) partRewritten() {
	if r.rewriting.Add(-1) == 0 && r.unpacked != nil {
		r.unpacked.Release()
	}
}

// append writes to one partition and waits for the acknowledgement.
func (r *produceRequest) append(ctx context.Context, p *partition.Partition, number int32, a partition.Append) (done partition.Appended, err error) {
	ctx, ph := r.Phases.Begin(ctx, request.PhaseAppend, r.topic.Name, number)
	defer func() { ph.End(err) }()
	if err := r.noteEnd(ctx, r.topic, number, p); err != nil {
		return done, err
	}
	a.Guard = r.permit
	r.Lanes.Stored(r.topic.ID, number, a.Data)
	if r.direct != nil {
		a.Submitted, a.Resume, a.Retried = r.direct.Submitted, true, r.direct.Retried
	}
	if r.transaction == nil {
		return p.Append(ctx, a)
	}
	a.Data = r.enlisted(a.Data)
	return r.Transactions.Append(ctx, p, r.partition(number), a)
}
