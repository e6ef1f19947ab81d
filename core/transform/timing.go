package transform

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/internal/transforms/streamtime"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// timeTraits describes the stages that spec loads.
func (all steps) timeTraits(spec Spec) streamtime.Traits {
	from, to := spec.part()
	return streamtime.Traits{
		SetsTimestamps: slices.ContainsFunc(all[from:to], func(s step) bool { return s.SetsTimestamps }),
		Joins:          all.joinAt() >= 0, Forwards: spec.Tail && all.keepJoinTimes(spec),
	}
}

// windowSettings are the settings of aggregate that decide the timestamps of its results.
type windowSettings struct{ Size, Gap, Sliding, Grace, Emit string }

// timing describes the timestamps of a stage's outputs. config has its secrets expanded.
func (s step) timing(config json.RawMessage) pipeline.Timing {
	if s.plugin != "aggregate" {
		return pipeline.Timing{Known: s.keepsTimestamps()}
	}
	var w windowSettings
	_ = json.Unmarshal(config, &w) // the plugin refuses a wrong configuration
	final := w.Size+w.Gap+w.Sliding != "" && w.Emit != "updates"
	return pipeline.Timing{Known: true, OnlyTimers: final && s.OnError != abi.OnErrorSkip, Delay: milliseconds(w.Grace)}
}

// keepsTimestamps reports whether each output of a stage is known to have the timestamp of its record.
func (s step) keepsTimestamps() bool {
	return s.plugin != "" && s.plugin != "aggregate" && s.plugin != joinPlugin && !s.SetsTimestamps
}

var unitMilliseconds = map[string]int64{"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}

// milliseconds reads a duration of a built-in plugin. It returns 0 for any other text.
func milliseconds(text string) int64 {
	number := strings.TrimRight(text, "mshd")
	n, _ := strconv.ParseInt(number, 10, 64)
	return n * unitMilliseconds[text[len(number):]]
}
