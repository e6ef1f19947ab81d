package broker

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/dispatch"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/queue"
	"github.com/wasmill/wasmill/core/record"
)

// minRangeBytes is the least that is fetched of a range, however many share a read.
const minRangeBytes = 4 << 10

var queueUnpackers = sync.Pool{New: func() any { return new(record.Unpacker) }}

// queueTopics implements dispatch.Topics by the broker's ordinary fetch and produce.
type queueTopics struct{ b *Broker }

// Source implements dispatch.Topics.
func (t queueTopics) Source(name string) queue.Source {
	is := groupTopics{t.b.meta.Image}.Topic(name)
	return queue.Source{ID: is.ID, Partitions: is.Partitions, AsOf: is.AsOf}
}

// serves reports whether a fetch by name reads the topic that the queue's offsets belong to. The catalog lags behind the metadata.
func (t queueTopics) serves(q *queue.Queue) bool {
	s, _, err := t.b.catalog.source(q.Topic)
	return err == nil && uint64(s.id) == q.Source.ID
}

func fetchOfRanges(topic string, ranges []queue.Range, maxBytes int) []FetchPartition {
	return convert(ranges, func(r queue.Range) FetchPartition {
		return FetchPartition{Topic: topic, Partition: r.Partition, Offset: r.From, MaxBytes: max(maxBytes/len(ranges), minRangeBytes)}
	})
}

// Read implements dispatch.Topics.
func (t queueTopics) Read(ctx context.Context, q *queue.Queue, ranges []queue.Range, maxBytes int, visit dispatch.Visit) ([]dispatch.Read, error) {
	if !t.serves(q) {
		return nil, nil
	}
	resp, err := t.b.Fetch(ctx, FetchRequest{Partitions: fetchOfRanges(q.Topic, ranges, maxBytes)})
	if err != nil {
		return nil, err
	}
	defer resp.Release()
	if !t.serves(q) {
		return nil, nil
	}
	reads, stopped := make([]dispatch.Read, len(ranges)), false
	for i, asked := range ranges {
		p, r := &resp.Partitions[i], &reads[i]
		r.Range = queue.Range{Partition: asked.Partition, From: asked.From, To: asked.From}
		switch {
		case p.outOfRange() && asked.From < p.LogStartOffset:
			r.To = min(asked.To, p.LogStartOffset)
			if asked.From > 0 {
				t.b.logger.Warn("a queue has missed records, which retention has removed", "topic", p.Topic, "partition", p.Partition, "from", r.From, "to", r.To)
			}
		case p.outOfRange():
			t.confirmLoss(ctx, q.Topic, r)
		case p.Err != nil && !p.deleted():
			r.Err = p.Err
		case p.Err == nil && !stopped:
			end := max(asked.From, min(asked.To, p.NextOffset))
			r.Err = t.scan(ctx, p.Batches, &r.Scan, end, func(at queue.Place, r *record.Record) bool { return visit(at, r, resp.Held) })
			stopped = r.Err == nil && r.To < end // the batches of the other ranges need not be unpacked
		}
	}
	return reads, nil
}

// confirmLoss finds out whether a log ends before a range begins, as after a power loss of a relaxed topic. A leader that has been
// replaced, and does not know it yet, only seems to have lost records.
func (t queueTopics) confirmLoss(ctx context.Context, topic string, r *dispatch.Read) {
	end, err := t.b.ResolveOffset(ctx, topic, r.Partition, OffsetSpec{At: offsetConfirmedEnd})
	if r.Err = err; err == nil && end < r.From {
		t.b.logger.Warn("a queue is set back, as records are lost that it has read", "topic", topic, "partition", r.Partition, "offset", r.From, "high_watermark", end)
		r.To, r.Truncated = end, true
	}
}

// scan visits the records of batches from s.From up to end, and notes in s how far it has come.
func (t queueTopics) scan(ctx context.Context, batches []byte, s *queue.Scan, end int64, visit func(queue.Place, *record.Record) bool) error {
	u := queueUnpackers.Get().(*record.Unpacker)
	defer queueUnpackers.Put(u)
	for batch, err := range record.All(batches) {
		if err == nil && (batch.IsControl() || batch.NextOffset() <= s.From || batch.BaseOffset() >= end) {
			continue
		}
		if err == nil {
			err = u.Decode(ctx, t.b.writer.unpack, batch)
		}
		if err != nil {
			return fmt.Errorf("read partition %d at offset %d: %w", s.Partition, s.To, err)
		}
		for i := range u.Records {
			switch offset := batch.BaseOffset() + int64(u.Records[i].OffsetDelta); {
			case offset < s.From || offset >= end:
			case visit(queue.Place{Partition: s.Partition, Offset: offset}, &u.Records[i]):
				s.Found, s.To = append(s.Found, offset), offset+1
			default:
				end = offset
			}
		}
		u.Release()
	}
	s.To = end
	return nil
}

// Await implements dispatch.Topics. What it fetches is not counted as read: nobody gets it.
func (t queueTopics) Await(ctx context.Context, topic string, ranges []queue.Range, wait time.Duration) {
	if len(ranges) == 0 || ctx.Err() != nil {
		rest(ctx, wait)
		return
	}
	fetch := t.b.reader.fetchAnywhere
	if t.b.leaders.peers == nil {
		fetch = t.b.reader.fetch
	}
	resp, err := fetch(ctx, FetchRequest{Partitions: fetchOfRanges(topic, ranges, 0), Wait: wait})
	if err == nil {
		resp.Release()
	}
	if err != nil || resp.failed() {
		rest(ctx, min(wait, lastPause))
	}
}

// Write implements dispatch.Topics. A record that is too large is compressed, as it may have been in its own topic.
func (t queueTopics) Write(ctx context.Context, topic string, r record.Record) error {
	one := []InputRecord{{Record: r, Partition: AnyPartition}}
	result, err := t.b.ProduceRecords(ctx, topic, one)
	if errcode.Is(err, errcode.MessageTooLarge) {
		result, err = t.b.produceRecords(ctx, nil, topic, one, record.CodecZstd)
	}
	if err != nil {
		return err
	}
	if len(result.Rejected) > 0 {
		return errcode.New(errcode.InvalidRecord, "the pipeline of topic %q rejects the record: %s", topic, result.Rejected[0].Message)
	}
	for _, p := range result.Partitions {
		if p.Error != nil {
			return p.Error
		}
	}
	return nil
}
