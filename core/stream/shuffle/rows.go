package shuffle

import (
	"errors"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// ErrTwoAggregates is the error of CheckRows for stages that would need two repartitionings.
var ErrTwoAggregates = errors.New("a derivation on rows has at most one aggregate; use two derivations, with a compacted topic between them")

// NeedsHistory reports whether the results of a stage depend on the sequence of records, and not only on the current rows.
func (s Stage) NeedsHistory() bool { return s.Sequential || s.Stateful && !s.Is(builtin.Aggregates) }

// CheckRows refuses stages that cannot read rows.
func CheckRows(stages []Stage) error {
	if at := slices.IndexFunc(stages, Stage.NeedsHistory); at >= 0 {
		return fmt.Errorf("stage %d works on a history of records, so it cannot read rows; set reads to events, or use two derivations", at)
	}
	if at := aggregateOf(stages); at < len(stages) && Has(stages[at+1:], builtin.Aggregates) {
		return ErrTwoAggregates
	}
	return nil
}

// aggregateOf returns the index of the first aggregate, or the number of stages.
func aggregateOf(stages []Stage) int {
	if at := slices.IndexFunc(stages, func(s Stage) bool { return s.Is(builtin.Aggregates) }); at >= 0 {
		return at
	}
	return len(stages)
}

// AnalyzeRows returns the grouping of stages that pass CheckRows. The caller sets Scattered.
func AnalyzeRows(stages []Stage) metadata.RowGrouping {
	at := aggregateOf(stages)
	g := metadata.RowGrouping{Stage: at, By: metadata.GroupByKey}
	if at < len(stages) {
		g.By, g.RekeysTotals = stages[at].by(), !KeepKeys(stages[at+1:])
		if stages[at].RanksGroups || g.RekeysTotals { // one partition compares the groups, or resolves colliding keys
			g.By = ""
		}
	}
	g.KeepsKeys = g.By == metadata.GroupByKey && KeepKeys(stages[:at])
	return g
}
