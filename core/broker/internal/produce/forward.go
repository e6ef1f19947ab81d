package produce

import (
	"context"
	"errors"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// passOn sends a whole request to the broker that leads its partition, as it came: that one checks it. The error is
// ErrHere if that is this broker, or the batches are for several partitions.
func (r *produceRequest) passOn(ctx context.Context, number int32, body []byte) (*ProduceResult, error) {
	if r.splits(number) {
		return nil, remote.ErrHere
	}
	number = max(number, 0)
	at, err := r.topic.Place(number)
	if err != nil || at.Here() {
		return nil, remote.ErrHere
	}
	came := size{bytes: len(body)}
	repeatable := true
	for batch, err := range record.All(body) {
		if err != nil {
			break // the leader says what is wrong
		}
		came.batches++
		came.records += int(batch.Count())
		repeatable = repeatable && batch.ProducerID() >= 0
	}
	var answer peerapi.Produced
	q := r.relay(peerapi.Produce{Partition: r.partition(number)})
	q.Batches, q.Repeatable = [][]byte{body}, repeatable
	if _, err = r.Leaders.Ask(ctx, at, q, &answer); err != nil {
		return nil, err
	}
	r.Observer.Received(r.topic.Name, came.batches, came.records, came.bytes)
	r.takeOver(&answer, number, at, SentRecords{Count: came.records})
	r.Observer.Produced(r.topic.Name, &r.out.result)
	return r.out.finish()
}

func (r *produceRequest) partition(number int32) peerapi.Partition {
	return peerapi.Partition{TopicID: uint64(r.topic.ID), Topic: r.topic.Name, Number: number}
}

// forward sends a part of the request to the broker that leads its partition; false if that is this one by now.
func (r *produceRequest) forward(ctx context.Context, w write) bool {
	q := r.relay(peerapi.Produce{Partition: r.partition(w.Number), Single: w.Batches[0].Data == nil, Keyed: r.keyed})
	q.Repeatable = true
	for i := range w.Batches {
		data, err := r.encoded(&w.Batches[i])
		if err != nil {
			r.out.add(ProducedPartition{Partition: w.Number}, err)
			return true
		}
		q.Batches = append(q.Batches, data)
		q.Repeatable = q.Repeatable && data.ProducerID() >= 0
	}
	var answer peerapi.Produced
	_, err := r.Leaders.Ask(ctx, w.where, q, &answer)
	switch {
	case errors.Is(err, remote.ErrHere):
		return false
	case err != nil:
		r.out.add(ProducedPartition{Partition: w.Number}, err)
	default:
		r.takeOver(&answer, w.Number, w.where, sentRecords(w.Batches))
	}
	r.partRewritten()
	return true
}

// encoded is a batch as it can be sent: what was to be encoded only after the pipeline is encoded before it.
func (r *produceRequest) encoded(b *transform.Batch) (record.Batch, error) {
	if b.Data != nil {
		return b.Data, nil
	}
	var w record.Builder
	w.Reset(record.BuilderOptions{Codec: b.Decoded.Codec()})
	for _, rec := range b.Decoded.Records {
		w.Append(rec)
	}
	data, err := w.BuildWithin(nil, r.topic.Config.MaxMessageBytes)
	if err != nil {
		return nil, errcode.New(errcode.MessageTooLarge, "produce to %q: %w", r.topic.Name, err)
	}
	return data, nil
}

// takeOver notes what the leader of a partition has made of the records that it was sent.
func (r *produceRequest) takeOver(answer *peerapi.Produced, number int32, at *catalog.Place, sent SentRecords) {
	if !answer.Within(sent.Count) {
		r.out.add(ProducedPartition{Partition: number}, errcode.New(errcode.RequestTimedOut,
			"produce to %s/%d: the leader's response does not match the request; the records may be written", r.topic.Name, number))
		return
	}
	for _, w := range answer.Written {
		produced := ProducedPartition{
			Partition: number, BaseOffset: w.BaseOffset, Count: w.Count, Duplicate: w.Duplicate, Consecutive: w.Consecutive,
			Sent: sent.part(w.First, w.Sent), Leader: at.Leader().HTTP,
		}
		r.out.add(produced, asError(w.Error))
	}
	var verdicts transform.Rewritten
	for _, index := range answer.Dropped {
		verdicts.Dropped = append(verdicts.Dropped, sent.Number(index))
	}
	for _, v := range answer.Rejected {
		v.Index = sent.Number(v.Index)
		verdicts.Rejected = append(verdicts.Rejected, transform.Rejected(v))
	}
	routed := make([]RoutedRecord, len(answer.Routed))
	for i, v := range answer.Routed {
		v.Index = sent.Number(v.Index)
		routed[i] = RoutedRecord(v)
	}
	r.out.verdicts(&verdicts, routed)
}

// asError is e, nil if that is nil.
func asError(e *errcode.Error) error {
	if e == nil {
		return nil
	}
	return e
}

// part is the n records from the one at first on.
func (s SentRecords) part(first, n int) SentRecords {
	if s.Index != nil {
		return SentRecords{Count: n, Index: s.Index[first : first+n]}
	}
	return SentRecords{First: s.First + first, Count: n}
}
