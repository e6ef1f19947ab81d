package order

import (
	"context"
	"time"
)

// fillers follows the derivations and links that fill the task's lookup tables.
type fillers struct {
	covered int64 // the tables have all rows for the records before this offset
	goal    int64 // the records before this offset existed at goalAt
	goalAt  time.Time
}

// fillersLimit allows the records for which the tables have all rows.
func fillersLimit(s snapshot) limit { return limit{offset: s.covered, reason: s.cause} }

func (g *Gate) readsTables(context.Context) bool { return g.Pipeline.ReadsTables() }

func (g *Gate) awaitFillers(ctx context.Context, s *snapshot) (err error) {
	f := &g.fillers
	if s.next >= f.covered {
		if f.goal <= s.next { // an earlier goal is kept, or a filler with a constant lag would stop the task for good
			f.goal, f.goalAt = max(s.end, s.highWatermark), time.Now()
		}
		if s.ready, s.cause, err = g.Pipeline.AwaitFillers(ctx, f.goalAt, s.deadline); s.ready {
			f.covered = f.goal
		}
	}
	s.covered = f.covered
	return err
}
