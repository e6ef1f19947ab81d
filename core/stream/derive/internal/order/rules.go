// Package order makes a task wait until the records that precede its own elsewhere are derived: in other partitions, in
// other inputs, and in the derivations that fill its tables.
//
// Each reason to wait is a rule, with a file of its own and a row in the table rules. Gate.Admit applies that table to
// every fetch, and has the only loop that polls.
package order

import (
	"context"
	"math"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/core/task/backoff"
)

// rules create the rules of a task. They are applied in this order, and none is consulted while an earlier one makes the task wait.
var rules = []func(*Gate) rule{
	lookaheadRule,    // reads the timestamps of a backlog that derivations have written
	growthRule,       // waits for the records from before partitions were added to the source
	linkedSourceRule, // repartitions a linked source that is not in time order
	ownBacklogRule,   // looks for misplaced records in the task's backlog
	otherBacklogRule, // waits until the other tasks have done so
	alignmentRule,    // keeps the heads of a derivation close together in event time
	fillersRule,      // waits for the derivations and links that fill lookup tables
	backpressureRule, // keeps a head from running far ahead of its tail
}

// rule is one reason to wait, for one task. Only limit is required. A rule that needs more than the snapshot keeps its facts
// in a type of its own, whose methods these functions are.
type rule struct {
	// applies returns false to skip the rule for this fetch. It saves the cost of observe.
	applies func(context.Context) bool
	// observe collects the facts that limit needs. It must return soon after the snapshot's deadline.
	observe func(context.Context, *snapshot) error
	// limit decides, from the snapshot and the rule's facts alone. It changes nothing, and reads neither the clock nor the gate.
	limit func(snapshot) limit
	// poll returns the delays between observations while the task must wait. By default they grow to 100 ms.
	poll func(snapshot) backoff.Backoff
	// blocks says that observe does the waiting itself, so the gate does not poll.
	blocks bool
	// after updates what the rule remembers. passed is false if the task still waits at the deadline.
	after func(ctx context.Context, s snapshot, passed bool) error
}

// snapshot has the facts that rules share.
type snapshot struct {
	// The gate sets these fields for every rule.
	partition     int32
	source        *metadata.Topic // nil if it was deleted
	next          int64           // the task's position
	end           int64           // the offset after the fetched records that the earlier rules allow
	highWatermark int64
	deadline      time.Time     // when the task must leave the gate
	waited        time.Duration // for this rule, over all calls of Admit

	// reports has those of a step with this many partitions; see Gate.observeReports. A partition whose leader does not answer is absent.
	reports    map[int32]streamtime.Report
	partitions int32

	// ready is set by an observe that does the work itself. cause is why that takes long.
	ready bool
	cause string
}

// limit is the decision of a rule.
type limit struct {
	// offset ends the records that the task may derive. The task waits if it is not beyond its position. It derives a batch
	// that spans the offset as a whole.
	offset int64
	reason string // of a wait that a user should know about
}

var noLimit = limit{offset: math.MaxInt64}

// reportAfter is how long a wait for other partitions is normal.
const reportAfter = 5 * time.Second

// wait returns the limit that allows no record. It has the reason, which may be empty, once the wait has lasted for reportAfter.
func (s snapshot) wait(reason string) limit {
	if s.waited <= reportAfter {
		reason = ""
	}
	return limit{offset: s.next, reason: reason}
}

// untilReady waits until observe has finished its work.
func untilReady(s snapshot) limit {
	if s.ready {
		return noLimit
	}
	return limit{offset: s.next, reason: s.cause}
}

// observeReports asks all tasks of the gate's own step for their progress.
func (g *Gate) observeReports(ctx context.Context, s *snapshot) error {
	if s.source != nil {
		g.collectReports(ctx, s, s.source.Partitions)
	}
	return nil
}

func (g *Gate) collectReports(ctx context.Context, s *snapshot, partitions int32) {
	s.partitions = partitions
	s.reports = g.time.Graph().Reports(ctx, streamtime.Upstream{ID: g.Meta.ID, Topic: g.Meta.Topic, Partitions: partitions})
}
