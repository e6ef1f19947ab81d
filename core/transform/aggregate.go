package transform

import (
	"github.com/wasmill/wasmill/core/internal/schema/builtin"
	"github.com/wasmill/wasmill/core/internal/transforms/shuffle"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// splitTimerBytes is copiedTimerBytes for results that split makes up to 1,000 records of.
const splitTimerBytes = 512 << 10

// configureAggregate completes an aggregate whose results can be large or depend on earlier timers. later are the stages after it.
func configureAggregate(s *pipeline.StageSpec, later []shuffle.Stage) {
	if builtin.IsPlainAggregate(s.Config) {
		return
	}
	s.PauseCode, s.TimerBytes = builtin.AggregateTooManyTies, copiedTimerBytes
	if shuffle.Has(later, "split") {
		s.TimerBytes = splitTimerBytes
	}
}
