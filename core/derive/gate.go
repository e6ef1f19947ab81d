package derive

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/internal/backoff"
	"github.com/wasmill/wasmill/core/internal/transforms/streamtime"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/record"
)

const (
	// gateWait is how long a task waits at its gate before it saves its position and checks its leadership.
	gateWait = 500 * time.Millisecond
	// reportAfter is how long a wait for other partitions is normal.
	reportAfter = 5 * time.Second
)

// gate holds a task's records back until the records that precede them elsewhere are derived: in the source's other
// partitions, and in the derivations and links that fill the task's tables.
type gate struct {
	cause atomic.Pointer[string] // of a wait that a user should know about

	// The tables have all rows for the records before covered. The records before goal existed at goalAt.
	covered, goal int64
	goalAt        time.Time

	crossed   int32     // the source's partition count after the last growth that every partition has reached
	arrivedAt time.Time // at the next growth; zero if the task is not waiting there

	alignment alignment
	lookahead lookahead
}

// admit returns the part of a fetch that the task may derive now. It returns false, after a bounded wait, if there is none.
func (g *gate) admit(ctx context.Context, t *task, f partition.Fetched) (_ partition.Fetched, open bool, err error) {
	cause := ""
	defer func() {
		if cause != g.waiting() {
			g.cause.Store(new(cause))
		}
	}()
	if len(f.Batches) == 0 {
		return f, true, nil
	}
	next, until := t.next.Load(), time.Now().Add(gateWait)
	if open, cause, err = g.lookahead.admits(ctx, t, f.Next, until); !open {
		return f, false, err
	}
	if source := t.Loader.Image().Topic(t.meta.Topic); source != nil {
		for _, growth := range source.Growth {
			if boundary := growth.Boundary(t.number); next < boundary {
				f = before(f, boundary)
				break
			}
			if open, cause = g.cross(ctx, t, source, growth, until); !open {
				return f, false, g.lookahead.peek(ctx, t, until)
			}
		}
		if open, err = (linkedTime{t}).admits(ctx, source); !open {
			return f, false, err
		}
	}
	if open, err = t.backlog.admits(ctx, t, until); !open {
		return f, false, err
	}
	if open, cause = g.alignment.admits(ctx, t, until); !open {
		return f, false, nil
	}
	if !t.pipeline.ReadsTables() {
		return f, true, nil
	}
	if next >= g.covered {
		if g.goal <= next { // an earlier goal is kept, or a filler with a constant lag would stop the task for good
			g.goal, g.goalAt = max(f.Next, f.HighWatermark), time.Now()
		}
		if open, cause, err = t.pipeline.AwaitFillers(ctx, g.goalAt, until); !open {
			return f, false, err
		}
		g.covered = g.goal
	}
	return before(f, g.covered), true, nil
}

// cross waits until the other partitions have derived the records from before a growth of the source. Keys have moved to
// other partitions there, and the older record of a key would otherwise overtake the newer one.
func (g *gate) cross(ctx context.Context, t *task, source *metadata.Topic, growth metadata.Growth, until time.Time) (open bool, cause string) {
	if growth.Partitions <= g.crossed {
		return true, ""
	}
	if g.arrivedAt.IsZero() {
		g.arrivedAt = time.Now()
	}
	// A task that is already beyond the growth must not depend on every other partition at each restart.
	beyond := t.next.Load() > growth.Boundary(t.number)
	for delays := backoff.New(time.Millisecond, 100*time.Millisecond); ; {
		reports := t.ticker.graph.Reports(ctx, streamtime.Upstream{ID: t.meta.ID, Topic: t.meta.Topic, Partitions: source.Partitions})
		behind := -1
		for number, end := range growth.Ends {
			r, known := reports[int32(number)]
			if known && source.Link == nil { // a recovery can shorten a partition, whereas a link has yet to copy the rest
				end = min(end, r.Inflow.End)
			}
			if int32(number) != t.number && (known && r.Next < end || !known && end > 0 && !beyond) {
				behind = number
			}
		}
		if behind < 0 {
			g.crossed, g.arrivedAt = growth.Partitions, time.Time{}
			return true, ""
		}
		if time.Since(g.arrivedAt) > reportAfter {
			cause = fmt.Sprintf("waiting for partition %d, which has records from before partitions were added to the source", behind)
		}
		if time.Now().After(until) || !delays.Wait(ctx.Done()) {
			return false, cause
		}
	}
}

// waiting returns the cause of a long wait, or "". Safe for concurrent use.
func (g *gate) waiting() string {
	if cause := g.cause.Load(); cause != nil {
		return *cause
	}
	return ""
}

// before is what was fetched of the records before a source offset.
func before(f partition.Fetched, offset int64) partition.Fetched {
	kept, end := 0, offset
	for batch, err := range record.All(f.Batches) {
		if err != nil || batch.BaseOffset() >= offset {
			break // what cannot be read is found when it is derived
		}
		kept += len(batch)
		end = max(end, batch.NextOffset())
	}
	f.Batches, f.Next = f.Batches[:kept], min(f.Next, end)
	return f
}
