package transform

import (
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

func TestTiming(t *testing.T) {
	passes := pipeline.Timing{Known: true}
	final := func(delay int64) pipeline.Timing { return pipeline.Timing{Known: true, OnlyTimers: true, Delay: delay} }
	for _, c := range []struct {
		plugin, config string
		onError        abi.OnError
		want           pipeline.Timing
	}{
		{plugin: "", config: `{}`},
		{plugin: "join", config: `{"within":"1s"}`},
		{plugin: "compute", config: `{"timestamp":"value.start"}`},
		{plugin: "compute", config: `{"key":"value.start"}`, want: passes},
		{plugin: "unique", config: `{"within":"1s"}`, want: passes},
		{plugin: "aggregate", want: passes},
		{plugin: "aggregate", config: `{"size":"1m","emit":"updates","grace":"2s"}`, want: pipeline.Timing{Known: true, Delay: 2000}},
		{plugin: "aggregate", config: `{"size":"1m"}`, onError: abi.OnErrorSkip, want: passes},
		{plugin: "aggregate", config: `{"size":"1m","emit":"final"}`, want: final(0)},
		{plugin: "aggregate", config: `{"size":"1m","grace":"+7ms"}`, want: final(7)},
		{plugin: "aggregate", config: `{"gap":"1m","grace":"2m"}`, want: final(120_000)},
		{plugin: "aggregate", config: `{"sliding":"1m","grace":"1h"}`, want: final(3_600_000)},
		{plugin: "aggregate", config: `{"size":"1m","grace":"4294967295d"}`, want: final(4294967295 * 86_400_000)},
	} {
		s := step{Stage: &metadata.Stage{OnError: c.onError}, Traits: *builtin.Describe(c.plugin, []byte(c.config))}
		if got := s.timing(); got != c.want {
			t.Errorf("%s %s: %+v, want %+v", c.plugin, c.config, got, c.want)
		}
	}
}

func TestAJoinsWatermarkPassesUnique(t *testing.T) {
	for plugin, want := range map[string]bool{"unique": true, "aggregate": false, "": false} {
		stateful := &metadata.Stage{StateName: "id"}
		all := steps{{Stage: stateful, Traits: *builtin.Describe("join", nil)}, {Stage: stateful, Traits: *builtin.Describe(plugin, nil)}}
		if got := all.keepJoinTimes(Spec{PassesTime: true}); got != want {
			t.Errorf("%q after a join: %v", plugin, got)
		}
	}
}

func TestScriptsThatSetTimestamps(t *testing.T) {
	for script, want := range map[string]bool{
		`out.emit({timestamp: v.at})`:                        true,
		`out.emit({ value: {a: {b: 1}}, "timestamp": 1 })`:   true,
		"out.emit({\n  key, // the shop\n  timestamp,\n})":   true,
		`out.emit({value: {n: 1, timestamp: r.timestamp}})`:  false,
		`out.emit({key: r.timestamp}); f({a, timestamp: 1})`: false,
	} {
		if emitsTimestamp.MatchString(script) != want {
			t.Errorf("%s: want %v", script, want)
		}
	}
}
