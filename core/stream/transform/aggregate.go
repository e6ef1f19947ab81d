package transform

import (
	"encoding/hex"
	"encoding/json"

	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/timezone"
)

// splitTimerBytes is copiedTimerBytes for results that split makes up to 1,000 records of.
const splitTimerBytes = 512 << 10

// configureAggregate completes a stage that aggregates. later are the stages after it.
func configureAggregate(aggregate step, s *pipeline.StageSpec, later steps, passesTime bool) {
	s.ClosesWindows, s.Counters = true, []string{account.LateCounter}
	s.Config, s.UsesArrival = withDefaultKeep(aggregate.Stage, s.Config), aggregate.UsesArrival
	if aggregate.SmallResults && (len(later) == 0 || !passesTime) { // another limit would move results to other source offsets
		return
	}
	s.TimerBytes = copiedTimerBytes
	if later.has(builtin.Splits) {
		s.TimerBytes = splitTimerBytes
	}
}

// withZoneRules adds the TZif file of a stage's time zone to its configuration. The plugin refuses a zone without one.
func (s step) withZoneRules(config json.RawMessage) json.RawMessage {
	if s.TimeZone == "" {
		return config
	}
	rules, _ := timezone.Data(s.TimeZone)
	return withSetting(config, "zone_rules", hex.EncodeToString([]byte(rules)))
}
