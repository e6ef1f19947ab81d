package transform

import (
	"slices"

	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// timeTraits describes the stages that spec loads.
func (all steps) timeTraits(spec Spec) streamtime.Traits {
	from, to := spec.part()
	return streamtime.Traits{
		SetsTimestamps: slices.ContainsFunc(all[from:to], func(s step) bool { return s.SetsTimestamps }),
		UsesArrival:    slices.ContainsFunc(all[from:to], func(s step) bool { return s.UsesArrival }),
		Joins:          all.has(builtin.Joins), Forwards: spec.Tail && all.keepJoinTimes(spec),
	}
}

// timing describes the timestamps of a stage's outputs.
func (s step) timing() pipeline.Timing {
	if !s.Is(builtin.Aggregates) {
		return pipeline.Timing{Known: s.keepsTimestamps()}
	}
	return pipeline.Timing{Known: true, OnlyTimers: s.FinalResults && s.OnError != abi.OnErrorSkip, Delay: s.grace()}
}

// keepsTimestamps reports whether each output of a stage is known to have the timestamp of its record.
func (s step) keepsTimestamps() bool {
	return !s.Is(builtin.Unknown|builtin.EmitsState) && !s.SetsTimestamps
}
