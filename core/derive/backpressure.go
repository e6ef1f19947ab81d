package derive

import (
	"context"
	"math"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/transform"
)

const (
	// maxShuffleBytes is about how much a shuffle topic holds before its head waits. A backlog of the source, which may be
	// in a tier store, would otherwise be copied to the local disks.
	maxShuffleBytes     = 256 << 20
	pendingPerPartition = 2 * stretchBytes
	// Each task of a head asks for the tail's progress after this share of the limit, and then until there is room.
	checksPerLimit = 16
	roomCheckEvery = 20 * time.Millisecond
)

// backpressure keeps a task of a head from running far ahead of the tail.
type backpressure struct {
	limit          int64 // maxShuffleBytes, except in tests
	records, bytes int64 // written since there last was room
}

// newBackpressure lowers the limit for stages that use stream time. That time advances at the end of the shuffle topic, so
// their state has to hold all that is pending there. by is nil if the stages cannot be loaded.
func newBackpressure(image *metadata.Image, d *metadata.Derivation, by *transform.Partitioning, limit int64) backpressure {
	if s := d.Declared().Shuffle; s != nil && by != nil && by.UsesTime {
		if topic := image.Topic(s.Topic()); topic != nil {
			limit = min(limit, max(4, int64(topic.Partitions))*pendingPerPartition)
		}
	}
	return backpressure{limit: limit}
}

func (b *backpressure) note(bytes int) { b.records, b.bytes = b.records+1, b.bytes+int64(bytes) }

// await returns when the shuffle topic has room, or the task no longer leads its source. It also returns once the tail has
// read as many records as were pending at first: other tasks with smaller records could keep the topic full for good.
func (b *backpressure) await(ctx context.Context, t *task) error {
	if b.bytes < b.limit/checksPerLimit || t.finishing() { // a deployment may hold the tail until the head has finished
		return nil
	}
	room, goal := b.limit/(b.bytes/b.records), int64(math.MaxInt64) // it takes all records to be as large as its own
	for t.source.Leads() {
		next, end, known := tailProgress(ctx, t.ticker.graph, t.meta.Declared().Shuffle.ID)
		if known {
			if goal = min(goal, end); end-next <= room || next >= goal {
				break
			}
		}
		select {
		case <-time.After(roomCheckEvery):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	b.records, b.bytes = 0, 0
	return nil
}

// tailProgress sums the positions and the ends of a tail's partitions. known is false while one of them does not report.
func tailProgress(ctx context.Context, g graph, tail uint64) (next, end int64, known bool) {
	of, exists := g.Upstream(tail)
	if !exists {
		return 0, 0, true
	}
	reports := g.Reports(ctx, of)
	for _, r := range reports {
		next, end = next+r.Next, end+r.Inflow.End
	}
	return next, end, len(reports) >= int(of.Partitions)
}
