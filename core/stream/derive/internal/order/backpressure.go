package order

import (
	"context"
	"math"
	"time"

	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/task/backoff"
)

const (
	// MaxShuffleBytes is about how much a shuffle topic holds before its head waits. A backlog of the source, which may be
	// in a tier store, would otherwise be copied to the local disks.
	MaxShuffleBytes     = 256 << 20
	pendingPerPartition = 2 * step.SegmentBytes
	// Each task of a head asks for the tail's progress after this share of the limit, and then until there is room.
	checksPerLimit = 16
	roomCheckEvery = 20 * time.Millisecond
)

// backpressure keeps a task of a head from running far ahead of the tail.
type backpressure struct {
	gate     *Gate
	maxBytes int64
	passedAt volume // Gate.shuffled when there last was room

	// These count records, summed over the partitions of the shuffle topic.
	room int64 // that may be pending
	goal int64 // the end of the topic when the wait began
}

func backpressureRule(g *Gate) rule {
	b := &backpressure{gate: g, maxBytes: shuffleLimit(&g.Partition, g.shuffleBytes), goal: math.MaxInt64}
	return rule{applies: b.applies, observe: b.observe, limit: b.limit, poll: pollTail, after: b.after}
}

// limit waits until the shuffle topic has room. It also ends the wait once the tail has read as many records as
// were pending at first: other tasks with smaller records could keep the topic full for good.
func (b *backpressure) limit(s snapshot) limit {
	switch next, end, known := sumProgress(s); {
	case !known:
		return s.wait("waiting for a partition of the repartitioning topic, whose leader does not answer")
	case end-next > b.room && next < b.goal:
		return s.wait("")
	}
	return noLimit
}

// sumProgress sums the positions and the ends in the reports. known is false while a partition does not report.
func sumProgress(s snapshot) (next, end int64, known bool) {
	for _, r := range s.reports {
		next, end = next+r.Next, end+r.Inflow.End
	}
	return next, end, len(s.reports) >= int(s.partitions)
}

// shuffleLimit lowers the limit for stages that use stream time. That time advances at the end of the shuffle topic, so
// their state has to hold all that is pending there.
func shuffleLimit(p *step.Partition, limit int64) int64 {
	if s := p.Meta.Declared().Shuffle; s != nil && p.Pipeline.Partitioning().UsesTime {
		if topic := p.Image().Topic(s.Topic()); topic != nil {
			return min(limit, max(4, int64(topic.Partitions))*pendingPerPartition)
		}
	}
	return limit
}

// written returns what the task has written since there last was room.
func (b *backpressure) written() volume {
	return volume{b.gate.shuffled.records - b.passedAt.records, b.gate.shuffled.bytes - b.passedAt.bytes}
}

func (b *backpressure) applies(context.Context) bool {
	return b.written().bytes >= b.maxBytes/checksPerLimit
}

func (b *backpressure) observe(ctx context.Context, s *snapshot) error {
	g, graph, own := b.gate, b.gate.time.Graph(), b.written()
	s.reports, s.partitions = nil, 0
	if of, exists := graph.Upstream(g.Meta.Declared().Shuffle.ID); exists && g.Source.Leads() {
		s.reports, s.partitions = graph.Reports(ctx, of), of.Partitions
	}
	if _, end, known := sumProgress(*s); known {
		b.goal = min(b.goal, end)
	}
	b.room = b.maxBytes / (own.bytes / own.records) // it takes all records to be as large as its own
	return nil
}

func pollTail(snapshot) backoff.Backoff { return backoff.New(roomCheckEvery, roomCheckEvery) }

func (b *backpressure) after(_ context.Context, _ snapshot, passed bool) error {
	if passed {
		b.passedAt, b.goal = b.gate.shuffled, math.MaxInt64
	}
	return nil
}
