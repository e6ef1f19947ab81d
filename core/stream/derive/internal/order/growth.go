package order

import (
	"context"
	"fmt"

	"github.com/wasmill/wasmill/core/metadata"
)

// growth stops a task at each growth of its source, until the other partitions have derived their records from before
// it. Keys have moved to other partitions there, and the newer record of a key would otherwise overtake the older one.
type growth struct {
	gate    *Gate
	crossed int32 // the source's partition count after the last growth that every partition has reached
}

func growthRule(g *Gate) rule {
	r := &growth{gate: g}
	return rule{observe: r.observe, limit: r.limit, after: r.after}
}

func (r *growth) limit(s snapshot) limit {
	if s.source == nil {
		return noLimit
	}
	for _, growth := range s.source.Growth {
		if boundary := growth.Boundary(s.partition); s.next < boundary {
			return limit{offset: boundary}
		}
		if growth.Partitions <= r.crossed {
			continue
		}
		if behind := lastBehind(s, growth); behind >= 0 {
			return s.wait(fmt.Sprintf("waiting for partition %d, which has records from before partitions were added to the source", behind))
		}
	}
	return noLimit
}

// lastBehind returns the last other partition that has not reached a growth, or -1.
func lastBehind(s snapshot, growth metadata.Growth) int {
	// A task that is already beyond the growth must not depend on every other partition at each restart.
	beyond, behind := s.next > growth.Boundary(s.partition), -1
	for number, end := range growth.Ends {
		r, known := s.reports[int32(number)]
		if known && s.source.Link == nil { // a recovery can shorten a partition, whereas a link has yet to copy the rest
			end = min(end, r.Inflow.End)
		}
		if int32(number) != s.partition && (known && r.Next < end || !known && end > 0 && !beyond) {
			behind = number
		}
	}
	return behind
}

// reachedGrowth returns the partition count after the last growth that the task has reached, or 0.
func reachedGrowth(s snapshot) (partitions int32) {
	if s.source == nil {
		return 0
	}
	for _, growth := range s.source.Growth {
		if s.next < growth.Boundary(s.partition) {
			break
		}
		partitions = growth.Partitions
	}
	return partitions
}

func (r *growth) observe(ctx context.Context, s *snapshot) error {
	if reachedGrowth(*s) <= r.crossed {
		return nil
	}
	return r.gate.observeReports(ctx, s)
}

func (r *growth) after(ctx context.Context, s snapshot, passed bool) error {
	if !passed {
		return r.gate.lookahead.peek(ctx, s.deadline)
	}
	r.crossed = max(r.crossed, reachedGrowth(s))
	return nil
}
