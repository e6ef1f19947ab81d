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
	limit          int64 // in bytes
	records, bytes int64 // written since there last was room
	goal           int64 // see tailSnapshot
}

// tailSnapshot counts records, summed over the partitions of the shuffle topic.
type tailSnapshot struct {
	room int64 // that may be pending
	goal int64 // the end of the topic when the wait began
}

// backpressureLimit waits until the shuffle topic has room. It also ends the wait once the tail has read as many records as
// were pending at first: other tasks with smaller records could keep the topic full for good.
func backpressureLimit(s snapshot) limit {
	switch next, end, known := sumProgress(s); {
	case !known:
		return s.wait("waiting for a partition of the repartitioning topic, whose leader does not answer")
	case end-next > s.tail.room && next < s.tail.goal:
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

// NoteShuffled counts a record that the task writes to the shuffle topic.
func (g *Gate) NoteShuffled(bytes int) {
	g.backpressure.records++
	g.backpressure.bytes += int64(bytes)
}

func (g *Gate) mayFillShuffle(context.Context) bool {
	return g.backpressure.bytes >= g.backpressure.limit/checksPerLimit
}

func (g *Gate) observeTail(ctx context.Context, s *snapshot) error {
	b, graph := &g.backpressure, g.time.Graph()
	s.reports, s.partitions = nil, 0
	if of, exists := graph.Upstream(g.Meta.Declared().Shuffle.ID); exists && g.Source.Leads() {
		s.reports, s.partitions = graph.Reports(ctx, of), of.Partitions
	}
	if _, end, known := sumProgress(*s); known {
		b.goal = min(b.goal, end)
	}
	s.tail = tailSnapshot{room: b.limit / (b.bytes / b.records), goal: b.goal} // it takes all records to be as large as its own
	return nil
}

func pollTail(snapshot) backoff.Backoff { return backoff.New(roomCheckEvery, roomCheckEvery) }

func (g *Gate) afterBackpressure(_ context.Context, _ snapshot, passed bool) error {
	if passed {
		g.backpressure = backpressure{limit: g.backpressure.limit, goal: math.MaxInt64}
	}
	return nil
}
