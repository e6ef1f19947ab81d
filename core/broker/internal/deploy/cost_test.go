package deploy

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// flowCommands defines one version of a flow that shares nothing with those of other numbers.
type flowCommands func(number, version int) []metadata.Command

func stageOf(module, format string, args ...any) []metadata.Stage {
	return []metadata.Stage{{Module: module, Config: json.RawMessage(fmt.Sprintf(format, args...))}}
}

func deriving(name string, number int, stages []metadata.Stage) metadata.PutDerivation {
	return metadata.PutDerivation{
		Name: fmt.Sprint(name, number), Topic: fmt.Sprint("in", number), Output: fmt.Sprint("out", number), Stages: stages,
	}
}

func masking(number, version int) metadata.Command {
	return metadata.SetPipeline{Topic: fmt.Sprint("in", number), Stages: stageOf("redact", `{"mask":["field%d"]}`, version)}
}

// switchAllocations counts the allocations with which a switch compares and schedules a change of all flows.
func switchAllocations(t *testing.T, count int, define flowCommands) float64 {
	draft := &Draft{Image: metadata.NewImage()}
	add := func(commands ...metadata.Command) {
		for _, c := range commands {
			if err := draft.Add(c); err != nil {
				t.Fatal(err)
			}
		}
	}
	add(metadata.AgreeVersion{Version: metadata.KnownVersion})
	plugins := map[string]string{} // by hash
	for i, name := range []string{"redact", "filter", "aggregate"} {
		hash := strings.Repeat(fmt.Sprint(i), 64)
		plugins[hash] = name
		add(metadata.AddModule{Name: name, SHA256: hash, Size: 1, ABI: "wasmill/v1"})
	}
	for n := range count {
		add(metadata.CreateTopic{Name: fmt.Sprint("in", n), Partitions: 1}, metadata.CreateTopic{Name: fmt.Sprint("out", n), Partitions: 1})
		add(define(n, 1)...)
	}
	before := draft.Image
	draft = &Draft{Image: before}
	for n := range count {
		add(define(n, 2)...)
	}
	versionOf := func(image *metadata.Image) version {
		graph := metadata.FlowOf(image, func(hash string) string { return plugins[hash] }).Graph()
		return version{image, graph, func(s metadata.Stage) *builtin.Traits { return builtin.Describe(s.Module, s.Config) }}
	}
	return testing.AllocsPerRun(1, func() {
		after, err := draft.applyTo(before)
		if err != nil {
			t.Fatal(err)
		}
		if rounds := compare(versionOf(before), versionOf(after)).schedule(); len(rounds) == 0 || len(rounds[0].hold) != count {
			t.Fatalf("the first round must hold each of %d topics: %v", count, rounds)
		}
	})
}

// Producers wait while a switch repeats its comparison.
func TestComparisonGrowsWithTheNumberOfFlows(t *testing.T) {
	for name, define := range map[string]flowCommands{
		"changed filters": func(n, version int) []metadata.Command {
			return []metadata.Command{masking(n, version), deriving("d", n, stageOf("filter", `{"keep":"value.n > %d"}`, version))}
		},
		"kept states": func(n, version int) []metadata.Command {
			d := deriving("d", n, stageOf("aggregate", `{"size":"%ds"}`, version))
			d.Stateful = []string{"aggregate@1"}
			return []metadata.Command{masking(n, version), d}
		},
		"renamed derivations": func(n, version int) []metadata.Command {
			all := []metadata.Command{masking(n, version), deriving(fmt.Sprint("d", version, "-"), n, stageOf("filter", `{"keep":"value.n > 0"}`))}
			if version > 1 {
				all = append(all, metadata.DeleteDerivation{Name: fmt.Sprint("d1-", n)})
			}
			return all
		},
	} {
		if few, many := switchAllocations(t, 20, define), switchAllocations(t, 200, define); many > 13*few {
			t.Errorf("%s: 20 flows take %.0f allocations, and 200 take %.0f", name, few, many)
		}
	}
}
