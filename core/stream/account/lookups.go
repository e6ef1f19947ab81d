package account

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// minMisses keeps the first few records without a row from being reported as a problem.
const minMisses = 10

// withLookups returns the sum of counts, which may be nil and stays unchanged, and those of some stages.
func withLookups(counts *api.LookupCounts, more []api.StageLookups) *api.LookupCounts {
	if len(more) == 0 {
		return counts
	}
	stages := slices.Clone(stagesOf(counts))
	for _, s := range more {
		at, found := slices.BinarySearchFunc(stages, s, func(a, b api.StageLookups) int {
			return cmp.Or(cmp.Compare(a.Stage, b.Stage), cmp.Compare(a.Module, b.Module))
		})
		if found {
			stages[at].Found += s.Found
			stages[at].Missed += s.Missed
		} else {
			stages = slices.Insert(stages, at, s)
		}
	}
	return &api.LookupCounts{Stages: stages}
}

func stagesOf(counts *api.LookupCounts) []api.StageLookups {
	if counts == nil {
		return nil
	}
	return counts.Stages
}

func (t *Tally) addLookups(r *pipeline.Result) {
	for _, l := range r.Lookups {
		t.lookups = withLookups(t.lookups, []api.StageLookups{api.StageLookups(l)})
	}
}

// ForgetLookups removes the counts of lookups, whose stages a new version has replaced.
func (t *Tally) ForgetLookups() { t.lookups = nil }

// lookupProblem names the first stage that never finds a row, or returns "".
func lookupProblem(stages []api.StageLookups) string {
	for _, s := range stages {
		if s.ExpectsRows && s.Found == 0 && s.Missed >= minMisses {
			return fmt.Sprintf("stage %d (%s) has found no row for any of %d records", s.Stage, s.Module, s.Missed)
		}
	}
	return ""
}

// HasLookups reports whether a stage has read a table.
func (t Tally) HasLookups() bool { return t.lookups != nil }

// AppendLookups appends the stored form of the counts of lookups, which docs/formats/state.md specifies.
func (t Tally) AppendLookups(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(stagesOf(t.lookups))))
	for _, s := range stagesOf(t.lookups) {
		var flags uint64
		if s.ExpectsRows {
			flags = 1
		}
		for _, n := range []uint64{uint64(s.Stage), flags, uint64(s.Found), uint64(s.Missed), uint64(len(s.Module))} {
			b = binary.AppendUvarint(b, n)
		}
		b = append(b, s.Module...)
	}
	return b
}

// DecodeLookups reads what AppendLookups wrote, and returns the bytes after it.
func DecodeLookups(b []byte) (t Tally, rest []byte, err error) {
	d := decoder{rest: b}
	for count := d.number(); count > 0 && d.err == nil; count-- {
		s := api.StageLookups{Stage: int(min(d.number(), math.MaxInt32)), ExpectsRows: d.number() == 1, Found: d.number(), Missed: d.number()}
		s.Module = d.text()
		t.lookups = withLookups(t.lookups, []api.StageLookups{s})
	}
	return t, d.rest, d.err
}
