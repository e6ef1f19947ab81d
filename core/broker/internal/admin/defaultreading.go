package admin

import (
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/abi"
)

// surroundings are the facts about the flow that decide the default reading of a derivation.
type surroundings struct {
	sourceHoldsRows bool // each source is compacted, or the flow writes rows to it
	fillsTable      bool // its output or a named route is compacted, or is read as rows
	readsOwnResults bool // its results reach one of its lookup tables
}

var errTotalOfTotals = errors.New("an aggregate gets the running totals of another, and would add each of their updates; " +
	"use two derivations, with a compacted topic between them, or set reads to events")

// defaultReading returns the metadata.Derivation.Reading of a new derivation that names none. It chooses rows only where events
// would give wrong results, because rows need state.
func defaultReading(stages []describedStage, in surroundings) (string, error) {
	if at := slices.IndexFunc(stages, describedStage.emitsUpdates); at >= 0 && slices.ContainsFunc(stages[at+1:], describedStage.aggregates) {
		return "", errTotalOfTotals
	}
	if len(stages) == 0 || in.readsOwnResults || slices.ContainsFunc(stages, describedStage.NeedsHistory) {
		return "", nil
	}
	getsRows := in.sourceHoldsRows
	if stages[0].UnwrapsChanges {
		getsRows = stages[0].makesRows()
	}
	makesTable := in.fillsTable || slices.ContainsFunc(stages, describedStage.keepsTotals)
	if getsRows && makesTable && slices.ContainsFunc(stages, describedStage.needsOldRow) {
		return metadata.ReadsRows, nil
	}
	return "", nil
}

func (s describedStage) aggregates() bool { return s.Is(builtin.Aggregates) }

// emitsUpdates reports whether a later result of the stage can replace an earlier one.
func (s describedStage) emitsUpdates() bool { return s.aggregates() && !s.FinalResults }

// keepsTotals reports whether the stage has one running total for each group.
func (s describedStage) keepsTotals() bool { return s.aggregates() && !s.Windows }

// makesRows reports whether the stage turns change events into rows and tombstones.
func (s describedStage) makesRows() bool {
	return s.UnwrapsChanges && s.Tombstones != builtin.TombstonesDrop
}

// needsOldRow reports whether the stage's result for a new version of a row may fail to replace that for the old version.
func (s describedStage) needsOldRow() bool {
	return s.hides() || s.Is(builtin.MayRoute|builtin.Splits|builtin.Aggregates) || s.ChangesKeys || s.readsTables() ||
		s.stored.OnError == abi.OnErrorSkip
}

// passesRows reports whether stages on events give each version of a row at most one result, with the same key.
func passesRows(stages []describedStage) bool {
	return !slices.ContainsFunc(stages, func(s describedStage) bool {
		return s.Is(builtin.Splits) || s.Stateful && !s.Is(builtin.Deduplicates) || s.ChangesKeys && !s.KeepsKeys && !s.UnwrapsChanges ||
			s.UnwrapsChanges && !s.makesRows()
	})
}

// originatesRows reports whether stages on events write rows or running totals, whatever their input.
func originatesRows(stages []describedStage) bool {
	for i, s := range slices.Backward(stages) {
		if s.keepsTotals() || i == 0 && s.makesRows() {
			return passesRows(stages[i+1:])
		}
	}
	return false
}
