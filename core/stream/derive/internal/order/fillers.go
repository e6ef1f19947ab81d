package order

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/stream/transform"
)

// fillers follows the derivations and links that fill the task's lookup tables.
type fillers struct {
	pipeline *transform.Pipeline
	covered  int64 // the tables have all rows for the records before this offset
	goal     int64 // the records before this offset existed at goalAt
	goalAt   time.Time
}

func fillersRule(g *Gate) rule {
	f := &fillers{pipeline: g.Pipeline}
	return rule{applies: f.applies, observe: f.await, limit: f.limit, blocks: true}
}

func (f *fillers) applies(context.Context) bool { return f.pipeline.ReadsTables() }

// limit allows the records for which the tables have all rows.
func (f *fillers) limit(s snapshot) limit { return limit{offset: f.covered, reason: s.cause} }

func (f *fillers) await(ctx context.Context, s *snapshot) (err error) {
	if s.next >= f.covered {
		if f.goal <= s.next { // an earlier goal is kept, or a filler with a constant lag would stop the task for good
			f.goal, f.goalAt = max(s.end, s.highWatermark), time.Now()
		}
		if s.ready, s.cause, err = f.pipeline.AwaitFillers(ctx, f.goalAt, s.deadline); s.ready {
			f.covered = f.goal
		}
	}
	return err
}
