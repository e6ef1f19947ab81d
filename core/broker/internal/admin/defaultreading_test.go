package admin

import (
	"reflect"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/wasm/abi"
)

// outline parses stages such as `unwrap redact{"mask":["a"]}!drop`. The modules own and own-state are a user's.
func outline(text string) (stages []describedStage) {
	for word := range strings.FieldsSeq(text) {
		word, policy, _ := strings.Cut(word, "!")
		name, _, _ := strings.Cut(word, "{")
		traits := builtin.Describe(name, []byte(word[len(name):]))
		stateful := traits.Is(builtin.Deduplicates|builtin.EmitsState) || name == "own-state"
		stored := metadata.Stage{OnError: abi.OnError(policy)}
		if name == "lookup" {
			stored.Tables = []string{"table"}
		}
		stages = append(stages, describedStage{shuffle.Stage{Traits: traits, Stateful: stateful}, stored})
	}
	return stages
}

func TestDefaultReading(t *testing.T) {
	const events, rows, refused = "", metadata.ReadsRows, "refused"
	for _, tt := range []struct {
		in   surroundings
		want map[string]string
	}{
		{surroundings{sourceHoldsRows: true, fillsTable: true}, map[string]string{
			`filter`: rows, `route`: rows, `split`: rows, `rekey`: rows, `lookup`: rows, `aggregate`: rows, `own`: rows, `cel`: rows,
			`compute{"key":"value.a"}`: rows, `compute{"on_missing":"drop"}`: rows, `pii{"on_found":"drop"}`: rows,
			`redact!drop`: rows, `redact!dead_letter`: rows, `redact!skip`: rows, `aggregate{"size":"1h"}`: rows,
			`unwrap redact rename compute!pause`: events, `unwrap{"deletes":"drop"} filter`: events,
			`filter unique`: events, `join`: events, `filter dedupe`: events, `own-state`: events,
			`aggregate{"gap":"1m"}`: events, `aggregate{"sliding":"1m"}`: events, `aggregate{"size":"1h","emit":"final"}`: events,
			`aggregate{"threshold":3}`: events, `aggregate compute aggregate`: refused,
		}},
		{surroundings{sourceHoldsRows: true}, map[string]string{
			`aggregate`: rows, `filter`: events, `lookup`: events, `aggregate{"size":"1h"}`: events,
		}},
		{surroundings{fillsTable: true}, map[string]string{
			`aggregate`: events, `rekey`: events, `unwrap`: events, `unwrap filter`: rows, `filter unwrap filter`: events,
			`unwrap{"envelope":"connect"} filter`: events,
		}},
		{surroundings{}, map[string]string{
			`unwrap aggregate`: rows, `unwrap filter`: events, `unwrap{"deletes":"drop"} aggregate`: events,
			`aggregate aggregate`: refused, `aggregate{"size":"1m","emit":"updates"} aggregate{"size":"1h"}`: refused,
			`aggregate{"size":"1m"} aggregate{"size":"1h"}`: events,
		}},
		{surroundings{sourceHoldsRows: true, fillsTable: true, readsOwnResults: true}, map[string]string{`lookup`: events}},
	} {
		for stages, want := range tt.want {
			got, err := defaultReading(outline(stages), tt.in)
			if err != nil {
				got = refused
			}
			if got != want {
				t.Errorf("%s in %+v: %q, want %q", stages, tt.in, got, want)
			}
		}
	}
}

func TestGroupingOfRows(t *testing.T) {
	const key = metadata.GroupByKey
	for stages, want := range map[string]metadata.RowGrouping{
		`filter split`:                     {Stage: 2, By: key, KeepsKeys: true},
		`own`:                              {Stage: 1, By: key},
		`filter aggregate filter`:          {Stage: 1, By: key, KeepsKeys: true},
		`rekey aggregate`:                  {Stage: 1, By: key},
		`lookup aggregate{"by":"value.a"}`: {Stage: 1, By: "value.a"},
		`aggregate{"top_groups":3}`:        {},
		`aggregate{"by":"value.a"} rekey`:  {RekeysTotals: true},
	} {
		if got := shuffle.AnalyzeRows(traitsOf(outline(stages))); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, want %+v", stages, got, want)
		}
	}
}
