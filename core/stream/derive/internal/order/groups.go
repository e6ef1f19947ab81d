package order

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Groups checks whether a task's source keeps each group in one partition, and has the derivation repartitioned otherwise.
// A method that returns false has proposed a change, or waited for one.
type Groups interface {
	// ChecksBacklog reports whether a new task must check its whole backlog first.
	ChecksBacklog() bool
	// CheckLinked checks whether a source that a link fills or has filled is in time order.
	CheckLinked(ctx context.Context, source *metadata.Topic) (ok bool, err error)
	// Check checks the writers of the source. It precedes Find and Partitions.
	Check(ctx context.Context) (ok bool, err error)
	// Find returns what must be proposed before the task derives the records of a batch, or nil. base is its offset.
	Find(records []record.Record, base int64) *metadata.NoteStrays
	// Propose proposes the result of Find.
	Propose(context.Context, metadata.NoteStrays) error
	// Partitions returns the number of partitions that are checked.
	Partitions() int32
}

func linkedSourceRule(g *Gate) rule {
	check := func(ctx context.Context, s *snapshot) (err error) {
		if s.source == nil {
			s.ready = true
			return nil
		}
		s.ready, err = g.groups.CheckLinked(ctx, s.source)
		return err
	}
	return rule{observe: check, limit: untilReady, blocks: true}
}

// ownBacklogRule and otherBacklogRule find the misplaced records in the backlogs of all partitions before a new task advances
// stream time. One partition would otherwise close the windows of a key whose older records still wait in another.
func ownBacklogRule(g *Gate) rule {
	scan := g.newScanner()
	return rule{
		applies: func(context.Context) bool { return g.scanning.Load() },
		observe: func(ctx context.Context, s *snapshot) error { return g.scanBacklog(ctx, &scan, s) },
		limit:   untilReady,
		blocks:  true,
	}
}

func otherBacklogRule(g *Gate) rule {
	pending := g.scanning.Load()
	return rule{
		applies: func(context.Context) bool { return pending },
		observe: func(ctx context.Context, s *snapshot) error {
			g.collectReports(ctx, s, g.groups.Partitions())
			return nil
		},
		limit: backlogLimit,
		after: func(_ context.Context, _ snapshot, passed bool) error {
			pending = !passed
			return nil
		},
	}
}

// backlogLimit waits while a task scans its backlog. One that has not started may be unable to, so it counts only briefly.
func backlogLimit(s snapshot) limit {
	for number := range s.partitions {
		r, known := s.reports[number]
		if r.Stalled == eventtime.CheckingBacklog || (!known || r.Stalled == eventtime.Paused) && s.waited < reportAfter {
			return s.wait("")
		}
	}
	return noLimit
}

// scanBacklog checks the records up to the end that the partition had at its first call.
func (g *Gate) scanBacklog(ctx context.Context, scan *scanner, s *snapshot) error {
	if scan.end == 0 {
		scan.end = g.Source.DurableEnd()
	}
	for done := scan.isDone(); !done; {
		ok, err := g.groups.Check(ctx)
		if !ok || time.Now().After(s.deadline) {
			return err
		}
		var found *metadata.NoteStrays
		done, err = scan.read(ctx, s.deadline, func(x *transform.Transformer, base int64) (bool, error) {
			found = g.groups.Find(x.All(), base)
			return found == nil, nil
		})
		if found != nil {
			return g.groups.Propose(ctx, *found)
		}
		if err != nil {
			return err
		}
	}
	g.scanning.Store(false)
	s.ready = true
	return nil
}
