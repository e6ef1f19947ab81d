package transform

import (
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// splitTimerBytes is copiedTimerBytes for results that split makes up to 1,000 records of.
const splitTimerBytes = 512 << 10

// configureAggregate completes a stage that aggregates. later are the stages after it.
func configureAggregate(aggregate step, s *pipeline.StageSpec, later steps, passesTime bool) {
	s.ClosesWindows, s.Counters = true, []string{account.LateCounter}
	if aggregate.SmallResults && (len(later) == 0 || !passesTime) { // another limit would move results to other source offsets
		return
	}
	s.TimerBytes = copiedTimerBytes
	if later.has(builtin.Splits) {
		s.TimerBytes = splitTimerBytes
	}
}
