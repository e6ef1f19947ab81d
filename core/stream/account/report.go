package account

import (
	"cmp"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// problemAge is how long a discarded record is reported as a problem.
const problemAge = 24 * time.Hour

// Part is what one broker or one source partition contributes to an account.
type Part struct {
	Account api.Account `json:"account"`
	// Problem means that the part has discarded a record recently, and that nobody has acknowledged it.
	Problem bool `json:"problem,omitempty"`
	// FailingSince is when the task of a source partition began to fail; zero while it works.
	FailingSince time.Time `json:"failing_since,omitzero"`
	// Record is the last source record that the task has discarded without a skip, if that is known.
	Record *Position `json:"record,omitempty"`
}

// Position names a record of a derivation's source.
type Position api.RecordPosition

// PartitionName names the record's partition in messages.
func (p Position) PartitionName() string { return api.PartitionName(p.Topic, p.Partition) }

// JoinCounts is the part of an account that a join keeps in its state.
type JoinCounts = api.JoinCounts

// LateCounter is the counter in which the plugins join and aggregate count late records.
const LateCounter = "late"

// JoinCounters are the counters of the plugin join.
var JoinCounters = []string{"matched", "unmatched", LateCounter}

// JoinCountsOf returns the counts of a join, given the total of each of JoinCounters.
func JoinCountsOf(total func(counter string) int64) *JoinCounts {
	return &JoinCounts{Matched: total(JoinCounters[0]), Unmatched: total(JoinCounters[1]), Late: total(JoinCounters[2])}
}

// Part returns the tally as a part. current says that its last discarded record is not acknowledged.
func (t Tally) Part(current bool, now time.Time) Part {
	return Part{Account: t.Account(), Problem: t.isProblem(current, now)}
}

func (t Tally) isProblem(current bool, now time.Time) bool {
	return current && t.Discarded() > 0 && now.Sub(t.event(discarded).at) < problemAge
}

// ProblemSince returns when the problem began that t has once the discarded records of next are added. since is the result for
// t itself, and current is as in Part.
func (t Tally) ProblemSince(since time.Time, current bool, next Tally) time.Time {
	if at := next.event(discarded).at; !t.isProblem(current, at) {
		return at.UTC().Truncate(time.Millisecond)
	}
	return since
}

// Since returns the part with the beginning of its problem, if it has one.
func (p Part) Since(since time.Time) Part {
	if p.Problem {
		p.Account.ProblemSince = since
	}
	return p
}

// PartOf returns an account as a part of a larger one. A broker that keeps no accounts reports nil.
func PartOf(a *api.Account) Part {
	if a == nil {
		return Part{Account: api.Account{Partial: true}}
	}
	return Part{Account: *a, Problem: a.Problem != ""}
}

// DiscardedRecord returns the Record of the part with the latest problem, or nil.
func DiscardedRecord(parts []Part) (record *api.RecordPosition) {
	var latest time.Time
	for _, part := range parts {
		if at := part.Account.Discarded.LastAt; part.Problem && at.After(latest) {
			record, latest = (*api.RecordPosition)(part.Record), at
		}
	}
	return record
}

// Sum adds parts up. The problem names no reason, because a reason can quote a record and needs a further permission.
func Sum(parts []Part) *api.Account {
	sum, problem := new(api.Account), false
	for _, part := range parts {
		more := Outcomes(&part.Account)
		for n, o := range Outcomes(sum) {
			records := o.Records + more[n].Records
			if more[n].LastAt.After(o.LastAt) {
				*o = *more[n]
			}
			o.Records = records
		}
		// The zero time is the earliest, so a part that does not know its beginning leaves that of the sum unknown.
		if since := part.Account.ProblemSince; part.Problem && (!problem || since.Before(sum.ProblemSince)) {
			sum.ProblemSince = since
		}
		if j := part.Account.Join; j != nil {
			sum.Join = cmp.Or(sum.Join, new(api.JoinCounts))
			sum.Join.Matched, sum.Join.Unmatched, sum.Join.Late = sum.Join.Matched+j.Matched, sum.Join.Unmatched+j.Unmatched, sum.Join.Late+j.Late
		}
		sum.Lookups = withLookups(sum.Lookups, stagesOf(part.Account.Lookups))
		sum.Records, sum.Late = sum.Records+part.Account.Records, sum.Late+part.Account.Late
		sum.Partial, problem = sum.Partial || part.Account.Partial, problem || part.Problem
	}
	if sum.Lookups != nil {
		sum.Lookups.Problem = lookupProblem(sum.Lookups.Stages)
	}
	if d := sum.Discarded; problem {
		if sum.Problem = fmt.Sprintf("%d records were discarded", d.Records); d.Records == 1 {
			sum.Problem = "1 record was discarded"
		}
		if d.LastStage != "" {
			sum.Problem += ", most recently by " + d.LastStage
		}
	}
	return sum
}
