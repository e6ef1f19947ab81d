//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// partition runs successive versions of one stateful stage on the same state.
type partition struct {
	t        testing.TB
	plugin   string
	state    pipeline.State
	pipeline *pipeline.Pipeline
	offset   int64
	fuel     int64 // per record; 0 is the default
}

func newPartition(t testing.TB, plugin string) *partition {
	table := state.NewTable(nil, state.Usage{})
	return &partition{t: t, plugin: plugin, state: pipeline.State{Table: table, Begin: math.MinInt64, End: math.MaxInt64}}
}

// configure sets the stage. The prefix "0.3.0" selects the module of that release.
func (p *partition) configure(config string) {
	p.t.Helper()
	wasm := moduleOf(p.t, p.plugin)
	config, released := strings.CutPrefix(config, "0.3.0")
	var err error
	if released {
		if wasm, err = os.ReadFile("testdata/v0.3.0/" + p.plugin + ".wasm"); err != nil {
			p.t.Fatal(err)
		}
	}
	stage := pipeline.StageSpec{Module: p.plugin, Version: 1, Hash: conformance.Hash(wasm), Config: json.RawMessage(config)}
	stage.Limits.FuelPerRecord = p.fuel
	spec := pipeline.Spec{Name: "test", Topic: "test", Place: abi.PlaceDerivation, Stages: []pipeline.StageSpec{stage}}
	if p.pipeline, err = pipeline.Compile(p.t.Context(), shared, moduleSource(wasm), spec); err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(p.pipeline.Close)
}

// play runs steps. A step is a configuration, or a record "TIME KEY VALUE" followed by its results, each after " > ".
func (p *partition) play(steps ...string) {
	p.t.Helper()
	for _, step := range steps {
		if strings.HasPrefix(strings.TrimPrefix(step, "0.3.0"), "{") {
			p.configure(step)
			continue
		}
		want, r := strings.Split(step, " > "), record.Record{}
		if _, err := fmt.Sscan(want[0], &r.Timestamp, &r.Key, &r.Value); err != nil {
			p.t.Fatal(err)
		}
		if string(r.Value) == "null" {
			r.Value = nil
		}
		if got := p.process(r); !slices.Equal(got, want[1:]) {
			p.t.Errorf("%.200s: got %.200q, want %.200q", want[0], got, want[1:])
		}
	}
}

func (p *partition) step(r record.Record) *pipeline.Result {
	p.t.Helper()
	in, result := pipeline.Input{Topic: "test", BaseOffset: p.offset, Records: []record.Record{r}}, &pipeline.Result{}
	if err := p.pipeline.Run(pipeline.WithState(p.t.Context(), &p.state), in, result); err != nil {
		p.t.Fatal(err)
	}
	p.offset++
	return result
}

func (p *partition) process(r record.Record) (got []string) {
	p.t.Helper()
	result := p.step(r)
	for _, e := range result.Own {
		got = append(got, fmt.Sprintf("%s %s", e.Key, e.Value))
	}
	for _, e := range result.Routed {
		got = append(got, "to "+e.Topic)
	}
	if v := result.Verdicts[0]; v.Discarded {
		got = append(got, fmt.Sprint("rejected ", v.Code))
	}
	return got
}

// window is the suffix of a step for a result.
func window(group string, start, end, count int) string {
	return fmt.Sprintf(` > %s {"start":%d,"end":%d,"count":%d}`, group, start, end, count)
}

const (
	noGrace   = `{"size":"60ms"}`
	longGrace = `{"size":"60ms","grace":"30ms"}`
	isLate    = " > rejected 3"
)

func TestAggregateClosesWindowsOnce(t *testing.T) {
	for name, steps := range map[string][]string{
		"raised while open": {
			noGrace, "0 a x", longGrace, "65 b x", "50 a x", "50 c x", "90 b x" + window("a", 0, 60, 2) + window("c", 0, 60, 1),
		},
		"raised after the close": {
			noGrace, "0 a x", "65 b x" + window("a", 0, 60, 1), longGrace, "50 a x" + isLate, "125 b x", "70 a x",
			"150 b x" + window("a", 60, 120, 1) + window("b", 60, 120, 1),
		},
		"lowered, then raised": {
			longGrace, "0 a x", noGrace, "65 b x", "50 a x" + isLate, longGrace, "50 a x", "90 b x" + window("a", 0, 60, 2),
		},
		"raised, lowered and raised": {
			noGrace, "0 a x", longGrace, "1 b x", noGrace, "60 c x" + window("a", 0, 60, 1), longGrace, "2 a x" + isLate,
			"2 b x", "90 c x" + window("b", 0, 60, 2),
		},
		"first records out of order": {longGrace, "65 b x", "50 a x", "90 b x" + window("a", 0, 60, 1)},
		"released, open":             {"0.3.0" + noGrace, "0 a x", longGrace, "65 b x", "50 a x", "90 b x" + window("a", 0, 60, 2)},
		"released, closed":           {"0.3.0" + noGrace, "0 a x", "65 b x" + window("a", 0, 60, 1), longGrace, "50 a x" + isLate},
		"released, closed, and the open window updated": {
			"0.3.0" + noGrace, "0 a x", "65 b x" + window("a", 0, 60, 1), longGrace, "66 b x", "50 a x" + isLate,
		},
		"released, in the grace period": {
			"0.3.0" + longGrace, "0 a x", "65 b x", longGrace, "50 c x", "90 b x" + window("a", 0, 60, 1) + window("c", 0, 60, 1),
		},
		"size": {
			noGrace, "0 a x", `{"size":"120ms"}`, "1 a x", "60 a x" + window("a", 0, 60, 1),
			longGrace, "2 a x" + isLate, "150 b x" + window("a", 0, 120, 2),
		},
		"windows removed": {noGrace, "0 a x", `{}`, `60 a x > a {"count":1}` + window("a", 0, 60, 1)},
		"final to updates": {
			noGrace, "0 a x", "0 b x", `{"size":"60ms","emit":"updates"}`, "1 b x" + window("b", 0, 60, 2),
			"60 c x" + window("c", 60, 120, 1) + window("a", 0, 60, 1),
		},
		"updates to final": {
			`{"size":"60ms","emit":"updates"}`, "0 a x" + window("a", 0, 60, 1), noGrace, "60 b x" + window("a", 0, 60, 1),
		},
	} {
		t.Run(name, func(t *testing.T) { newPartition(t, "aggregate").play(steps...) })
	}
}

func TestAggregateKeepsIncompatibleTotalsApart(t *testing.T) {
	const r, one = ` k {"a":"k","b":"k","n":1}`, `{"count":1,"sum":1,"min":1,"max":1,"avg":1`
	for name, steps := range map[string][]string{
		"by": {
			`{"by":"value.a"}`, "0" + r + ` > k {"count":1}`, `{"by":"$['a']"}`, "0" + r + ` > k {"count":2}`,
			`{"by":"value.b"}`, "0" + r + ` > k {"count":1}`, `{}`, "0" + r + ` > k {"count":1}`, "0" + r + ` > k {"count":2}`,
		},
		"by, in a window": {
			noGrace, "0" + r, `{"size":"60ms","by":"value.b","on_invalid":"drop"}`, "1" + r + " > rejected 4",
			"60" + r + window("k", 0, 60, 1), "120" + r + window("k", 60, 120, 1),
		},
		"by, with updates": {
			noGrace, "0" + r, "0" + r, `{"size":"60ms","by":"value.b","emit":"updates"}`,
			"1" + r + window("k", 0, 60, 2) + window("k", 0, 60, 1), "2" + r + window("k", 0, 60, 2),
		},
		"released": {`0.3.0{"by":"value.a"}`, "0" + r + ` > k {"count":1}`, `{"by":"value.a"}`, "0" + r + ` > k {"count":2}`},
		"fields": {
			`0.3.0{}`, "0" + r + ` > k {"count":1}`, `{"fields":["n"]}`,
			"0" + r + ` > k {"count":2,"fields":{"n":` + one + `,"partial":true}}}`,
			`0 k {} > k {"count":3,"fields":{"n":` + one + `,"partial":true}}}`,
			`0 new {"n":1} > new {"count":1,"fields":{"n":` + one + `}}}`, `{}`, "0" + r + ` > k {"count":4}`,
		},
	} {
		t.Run(name, func(t *testing.T) { newPartition(t, "aggregate").play(steps...) })
	}
}

// kept is a step whose record passes unchanged.
func kept(step string) string {
	_, result, _ := strings.Cut(step, " ")
	return step + " > " + strings.TrimSuffix(result, "null")
}

func TestUniqueKeepsRecreatedRecords(t *testing.T) {
	long := strings.Repeat("k", 5000)
	for _, by := range []string{"key", "value", "value.id"} {
		for _, key := range []string{"k", long} {
			row, tombstone := "1 "+key+` {"id":1}`, "1 "+key+" null"
			for _, first := range []string{"", "0.3.0"} {
				config := `{"within":"1d","by":"` + by + `"}`
				newPartition(t, "unique").play(first+config, kept(row), config, row, kept("1 other null"), row,
					kept(tombstone), kept(row), row, kept(tombstone), kept(row), row)
			}
		}
	}
	newPartition(t, "unique").play(`{"within":"1d","by":"value"}`,
		kept("1 a x"), kept("1 a null"), kept("1 a y"), "1 a y", kept("1 a x"), "1 a x", // re-created with another value
		kept("1 b z"), kept("1 b null"), kept("1 c z"), kept("1 b z"), "1 b z", "1 c z") // moved to another key
}

func TestUniqueComparesTimestamps(t *testing.T) {
	newPartition(t, "unique").play(`{"within":"10ms"}`,
		kept("50 a x"), "41 a x", kept("5 a x"), "6 a x", "55 a x", "-1 a x", kept("60 a x"),
		`{"within":"2ms"}`, "61 a x", kept("62 a x"))
}

func TestUniqueKeepsSettingsApart(t *testing.T) {
	const r = `1 7 {"a":7,"b":7}`
	newPartition(t, "unique").play(`{"within":"1d"}`, kept(r), r, `{"within":"1d","by":"value.a"}`, kept(r), r,
		`{"within":"1d","by":"$.a"}`, r, `{"within":"1d","by":"value.b"}`, kept(r), r)
}

func TestAggregateGivesGroupsTheirOwnNumbers(t *testing.T) {
	const five = ` > a {"count":1,"fields":{"items.qty":{"count":1,"sum":5,"min":5,"max":5,"avg":5}}}`
	newPartition(t, "aggregate").play(`{"by":"value.items.sku","fields":["items.qty"]}`,
		`0 k {"items":[{"sku":"a","qty":1},{"sku":"b","qty":5}]} > rejected 2`,
		`0 k {"items":[{"sku":"a","qty":1},{"qty":5}]} > rejected 2`,
		`0 k {"items":[{"qty":5},{"sku":"a"}]} > rejected 2`,
		`0 k {"items":[{},{"sku":"a","qty":5}]}`+five)
	newPartition(t, "aggregate").play(`{"by":"value.shop","fields":["items.qty"]}`,
		`0 k [{"shop":"a"},{"items":{"qty":5}}] > rejected 2`, `0 k {"shop":"a","items":[{},{"qty":5}]}`+five)
	newPartition(t, "unique").play(`{"by":"value.a.b","within":"1d"}`, `0 k {"a":[{"b":1},{"b":2}]} > rejected 2`)
}
