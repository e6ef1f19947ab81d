// Package order makes a task wait until the records that precede its own elsewhere are derived: in other partitions, in
// other inputs, and in the derivations that fill its tables.
//
// Each reason to wait is a rule, with a file of its own and a row in the table rules. Gate.Admit applies that table to
// every fetch, and has the only loop that polls.
//
// To add a rule, write a pure function from a snapshot to a limit, add its row, and give it a table test. A rule that
// compares the partitions of its own step can use (*Gate).observeReports and pollReports.
package order

import (
	"context"
	"math"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/core/task/backoff"
)

// rules are applied in this order. A rule is not consulted while an earlier one makes the task wait.
var rules = []rule{
	// Read the timestamps of a backlog that derivations have written.
	{observe: (*Gate).readAhead, limit: untilReady},
	// Wait for the records from before partitions were added to the source.
	{observe: (*Gate).observeGrowth, limit: growthLimit, poll: pollReports, after: (*Gate).afterGrowth},
	// Repartition a linked source that is not in time order.
	{observe: (*Gate).checkLinkedSource, limit: untilReady},
	// Look for misplaced records in the task's backlog, and wait until the other tasks have done so.
	{applies: (*Gate).hasUnreadBacklog, observe: (*Gate).scanBacklog, limit: untilReady},
	{applies: (*Gate).awaitsScans, observe: (*Gate).observeScans, limit: backlogLimit, poll: pollReports, after: (*Gate).afterScans},
	// Keep the heads of a derivation close together in event time.
	{applies: (*Gate).mustAlign, observe: (*Gate).observeInputs, limit: alignmentLimit, poll: pollInputs, after: (*Gate).afterAlignment},
	// Wait for the derivations and links that fill lookup tables.
	{applies: (*Gate).readsTables, observe: (*Gate).awaitFillers, limit: fillersLimit},
	// Keep a head from running far ahead of its tail.
	{applies: (*Gate).mayFillShuffle, observe: (*Gate).observeTail, limit: backpressureLimit, poll: pollTail, after: (*Gate).afterBackpressure},
}

// rule is one reason to wait. Only limit is required.
type rule struct {
	// applies returns false to skip the rule for this fetch. It saves the cost of observe.
	applies func(*Gate, context.Context) bool
	// observe adds the facts that limit needs to a snapshot. It must return soon after the snapshot's deadline.
	observe func(*Gate, context.Context, *snapshot) error
	// limit decides. It is pure: it reads neither the clock nor the gate.
	limit func(snapshot) limit
	// poll returns the delays between observations while the task must wait. Without it, the task fetches again at once, so
	// observe must do the waiting.
	poll func(snapshot) backoff.Backoff
	// after updates what the gate remembers for the rule. passed is false if the task still waits at the deadline.
	after func(g *Gate, ctx context.Context, s snapshot, passed bool) error
}

// snapshot is all that a rule's decision depends on.
type snapshot struct {
	// The gate sets these fields for every rule.
	partition     int32
	source        *metadata.Topic // nil if it was deleted
	next          int64           // the task's position
	end           int64           // the offset after the fetched records that the earlier rules allow
	highWatermark int64
	deadline      time.Time     // when the task must leave the gate
	waited        time.Duration // for this rule, over all calls of Admit

	// reports has those of a step with this many partitions. A partition whose leader does not answer is absent.
	reports    map[int32]streamtime.Report
	partitions int32

	// ready is set by an observe that does the work itself. cause is why that takes long.
	ready bool
	cause string

	crossed   int32 // see Gate.crossed
	covered   int64 // see fillers.covered
	alignment alignmentSnapshot
	tail      tailSnapshot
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

// wait returns the limit that allows no record. It has the reason, which may be empty, once the wait is long.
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

func pollReports(snapshot) backoff.Backoff {
	return backoff.New(time.Millisecond, 100*time.Millisecond)
}
