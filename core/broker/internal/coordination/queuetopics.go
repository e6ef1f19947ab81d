package coordination

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/position"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// minRangeBytes is the least that is fetched of a range, however many share a read.
const minRangeBytes = 4 << 10

// queueTopics implements queues.Topics by the broker's ordinary fetch and produce.
type queueTopics struct{ *Host }

var _ queues.Retention = queueTopics{}

// Source implements queues.Topics.
func (t queueTopics) Source(name string) queuestate.Source {
	return queueSourceIn(t.Meta.Image(), name)
}

func queueSourceIn(image *metadata.Image, name string) queuestate.Source {
	source := queuestate.Source{AsOf: image.Version()}
	if topic := sourceIn(image, name); topic != nil {
		source.ID, source.Partitions = uint64(topic.ID), topic.Partitions
	}
	if v := image.View(name); v != nil {
		source.View = v.Version
	}
	return source
}

// served returns the topic that the queue's offsets belong to, or nil if the queue's topic or view now resolves to
// another one. The catalog lags behind the metadata.
func (t queueTopics) served(q *queuestate.Queue) *catalog.TopicState {
	if s, v, err := t.Catalog.Source(q.Topic); err == nil && isSourceOf(q, s, v) {
		return s
	}
	return nil
}

// isSourceOf reports whether a topic and its view, which may be nil, are the ones that a queue reads.
func isSourceOf(q *queuestate.Queue, topic *catalog.TopicState, v *catalog.View) bool {
	return uint64(topic.ID) == q.Source.ID && (v == nil || !createdSince(v.Meta, q))
}

func fetchOfRanges(topic string, ranges []queuestate.Range, maxBytes int) []fetch.FetchPartition {
	return shape.Convert(ranges, func(r queuestate.Range) fetch.FetchPartition {
		return fetch.FetchPartition{Topic: topic, Partition: r.Partition, Offset: r.From, MaxBytes: max(maxBytes/len(ranges), minRangeBytes)}
	})
}

// Read implements queues.Topics.
func (t queueTopics) Read(ctx context.Context, q *queuestate.Queue, ranges []queuestate.Range, maxBytes int, visit queues.Visit) ([]queues.Read, error) {
	topic := t.served(q)
	if topic == nil {
		return nil, nil
	}
	t.noteFollowed(ctx, q, topic.Meta)
	req := fetch.FetchRequest{Partitions: fetchOfRanges(topic.Name, ranges, maxBytes)}
	resp, err := t.Reader.Fetch(ctx, fetch.WithEpochs(req))
	if err != nil {
		return nil, err
	}
	defer resp.Release()
	scanner := queueScanner{
		queue: q, logger: t.Logger, unpack: t.Writer.Unpack,
		visit: func(at queuestate.Place, r *record.Record) bool { return visit(at, r, resp.Held) },
	}
	if ok, err := scanner.open(ctx, t.Reader); !ok {
		return nil, err
	}
	defer scanner.close()
	reads, stopped := make([]queues.Read, len(ranges)), false
	for i, asked := range ranges {
		p, r := &resp.Partitions[i], &reads[i]
		r.Range = queuestate.Range{Partition: asked.Partition, From: asked.From, To: asked.From}
		switch {
		case fetch.EpochOf(p).TopicID != 0 && fetch.EpochOf(p).TopicID != q.Source.ID: // the leader already serves a recreated topic
		case fetch.EpochOf(p).LeaderEpoch > q.Position(p.Partition).LeaderEpoch && (p.Err == nil || fetch.IsOutOfRange(p)):
			t.validate(ctx, q, fetch.EpochOf(p).LeaderEpoch, r)
		case fetch.IsOutOfRange(p) && asked.From < p.LogStartOffset:
			r.To, r.Deleted = min(asked.To, p.LogStartOffset), true
		case fetch.IsOutOfRange(p):
			t.rewind(ctx, q, position.Position{Topic: q.Topic, Partition: r.Partition, Offset: r.From}, r)
		case p.Err != nil && !fetch.IsDeleted(*p):
			r.Err = p.Err
		case p.Err == nil && !stopped:
			end := max(asked.From, min(asked.To, p.NextOffset))
			r.Err = scanner.scan(ctx, p.Batches, &r.Scan, end)
			stopped = r.Err == nil && r.To < end // the batches of the other ranges need not be unpacked
			r.More = r.To < min(asked.To, p.HighWatermark)
		}
	}
	return reads, nil
}

// validate checks the queue's position before it reads under a later leader epoch. If the log has lost records that
// the queue has read, others may have taken their offsets, and the queue is rewound to the first of them.
func (t queueTopics) validate(ctx context.Context, q *queuestate.Queue, fetchedEpoch int32, r *queues.Read) {
	at := q.Position(r.Partition)
	if at.LeaderEpoch == 0 || at.Next == 0 {
		r.LeaderEpoch = fetchedEpoch
		return
	}
	ctx, cancel := context.WithTimeout(ctx, request.LookupWait)
	defer cancel()
	t.rewind(ctx, q, position.Position{
		Topic: q.Topic, Partition: r.Partition, Offset: at.Next, LeaderEpoch: at.LeaderEpoch,
	}, r)
}

// rewind validates a position of the queue and puts the result into r.
func (t queueTopics) rewind(ctx context.Context, q *queuestate.Queue, at position.Position, r *queues.Read) {
	valid, err := t.Positions.Validate(ctx, at)
	if r.Err = err; err != nil || valid.TopicID != 0 && valid.TopicID != q.Source.ID {
		return
	}
	if r.LeaderEpoch = valid.LeaderEpoch; valid.Offset < at.Offset {
		t.Logger.Warn("queue rewound: its position is not in the log",
			"topic", q.Topic, "partition", r.Partition, "offset", at.Offset, "diverges_at", valid.Offset)
		r.To, r.Truncated = valid.Offset, true
	}
}

// LogStarts implements queues.Retention.
func (t queueTopics) LogStarts(ctx context.Context, q *queuestate.Queue) []queuestate.Place {
	if t.served(q) == nil {
		return nil
	}
	topic, err := t.Topics.Topic(ctx, q.Topic)
	if err != nil || t.served(q) == nil {
		return nil
	}
	return shape.Convert(topic.State, func(s api.PartitionState) queuestate.Place {
		return queuestate.Place{Partition: s.Partition, Offset: s.LogStartOffset}
	})
}

// Removed implements queues.Retention.
func (t queueTopics) Removed(name string, logStart queuestate.Place, records int64) {
	t.Logger.Warn("retention or a purge deleted unfinished records of a queue",
		"queue", name, "partition", logStart.Partition, "log_start_offset", logStart.Offset, "records", records)
}

// Await implements queues.Topics. What it fetches is not counted as read: nobody gets it.
func (t queueTopics) Await(ctx context.Context, topic string, ranges []queuestate.Range, wait time.Duration) {
	if len(ranges) == 0 || ctx.Err() != nil {
		request.Rest(ctx, wait)
		return
	}
	if s, _, err := t.Catalog.Source(topic); err == nil {
		topic = s.Name // only Read runs a view
	}
	resp, err := t.Reader.FetchUncounted(ctx, fetch.FetchRequest{Partitions: fetchOfRanges(topic, ranges, 0), Wait: wait})
	if err == nil {
		resp.Release()
	}
	if err != nil || fetch.HasError(resp) {
		request.Rest(ctx, min(wait, remote.LastPause))
	}
}

// Write implements queues.Topics.
func (t queueTopics) Write(ctx context.Context, topic string, letter record.Record) error {
	return t.Writer.WriteDeadLetter(ctx, topic, 0, letter)
}
