//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// windowRow is the result of a window of 10 ms with "keep".
func windowRow(group string, start, count int) string {
	return fmt.Sprintf(` > %s@%d/%d {"start":%[2]d,"end":%[3]d,"count":%d}`, group, start, start+10, count)
}

func TestAggregateKeepsWindows(t *testing.T) {
	const short, long = `{"size":"10ms","keep":"20ms"}`, `{"size":"10ms","keep":"forever"}`
	for name, steps := range map[string][]string{
		"until keep has passed": {
			short, "1 a x" + windowRow("a", 0, 1), "29 b x" + windowRow("b", 20, 1), "2 a x" + windowRow("a", 0, 2), "30 b x" + windowRow("b", 30, 1),
			"3 a x > rejected 3", "10 a x" + windowRow("a", 10, 1),
		},
		"a longer keep reopens no window": {
			short, "11 a x" + windowRow("a", 10, 1), "21 a x" + windowRow("a", 20, 1), "40 b x" + windowRow("b", 40, 1),
			long, "12 a x > rejected 3", "22 a x" + windowRow("a", 20, 2), "1 a x" + windowRow("a", 0, 1),
		},
		"a shorter keep applies to all": {
			long, "1 a x" + windowRow("a", 0, 1), short, "40 b x" + windowRow("b", 40, 1), long, "2 a x > rejected 3",
		},
		"open windows become rows": {
			`{"size":"10ms"}`, "1 a x", "11 a x" + window("a", 0, 10, 1), long, "2 a x > rejected 3",
			"21 b x" + windowRow("b", 20, 1) + windowRow("a", 10, 1), "12 a x" + windowRow("a", 10, 2),
		},
		"rows become open windows": {
			long, "1 a x" + windowRow("a", 0, 1), `{"size":"10ms"}`, "2 a x", "10 b x" + window("a", 0, 10, 2),
		},
	} {
		t.Run(name, func(t *testing.T) { newPartition(t, "aggregate").play(steps...) })
	}
}

func TestAggregateKeepIgnoresTheClock(t *testing.T) {
	p := newPartition(t, "aggregate")
	p.play(`{"size":"10ms","keep":"20ms"}`, "1 a x"+windowRow("a", 0, 1), "31 a x"+windowRow("a", 30, 1))
	p.state.Tick = &lastTick
	p.step(record.Record{})
	p.state.Tick = nil
	p.play("32 a x" + windowRow("a", 30, 2))
}

func TestAggregateDeletesKeptWindows(t *testing.T) {
	t.Parallel()
	for config, users := range map[string]int{`{"size":"10ms","keep":"20ms"}`: 1, `{"size":"10ms","keep":"20ms","distinct":["u"]}`: 300} {
		p := newRowTotals(t, config, false)
		var records []record.Record
		for i := range 900 {
			records = append(records, marked("+", fmt.Sprint("old", i/users), fmt.Sprintf(`{"u":"%020d"}`, i), int64(i/users%10)))
		}
		p.send(records...)
		p.send(marked("+", "new", "{}", 30))
		if keys := slices.Collect(maps.Keys(p.stored())); len(keys) > 4 || strings.Contains(strings.Join(keys, ""), "old") {
			t.Errorf("%s: %d entries remain: %.20q", config, len(keys), keys)
		}
		if len(p.table) != 900/users+1 {
			t.Errorf("%s: the table has %d rows", config, len(p.table))
		}
	}
}

func TestAggregateKeepCanCountFromArrival(t *testing.T) {
	w := newTwins(t, false)
	w.compile("aggregate", pipeline.StageSpec{Config: json.RawMessage(`{"size":"10ms","keep":"20ms","keep_from":"arrival"}`), UsesArrival: true})
	p := &partition{t: t, pipeline: w.stages[0], state: w.states[0]}
	p.state.Table.Present = 1000
	p.play("501 a x"+windowRow("a", 500, 1), "999 a x"+windowRow("a", 990, 1), "502 a x"+windowRow("a", 500, 2), "301 a x"+windowRow("a", 300, 1))
	p.state.Table.Present = 5000 // only record time deletes windows
	p.play("1019 a x"+windowRow("a", 1010, 1), "503 a x"+windowRow("a", 500, 3), "1020 a x"+windowRow("a", 1020, 1))
	p.play("504 a x > rejected 3", "401 a x > rejected 3", "1011 a x"+windowRow("a", 1010, 2), "1 a x"+windowRow("a", 0, 1))
}

func TestKeptWindowsDoNotDependOnBatches(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) {
		rng := rand.New(rand.NewPCG(seed, 4))
		w, s := newTwins(t, seed%2 == 0), traffic{rng, 100, 5, 20}
		config := fmt.Sprintf(`{"size":"10ms","advance":"%dms","keep":"15ms","keep_from":%q,"late":"drop","distinct":["user"]}`,
			5+rng.IntN(2)*5, []string{"end", "arrival"}[seed/2%2])
		w.compile("aggregate", pipeline.StageSpec{Config: json.RawMessage(config), UsesArrival: seed/2%2 == 1, ClosesWindows: true})
		for range 4 {
			w.states[0].Table.Present, w.states[1].Table.Present = s.at+30, s.at+30
			w.send(s.batch(200))
			w.tick(state.Tick{Watermark: s.at - 5})
		}
		if stage := w.states[0].Table.Stage(w.stages[0].StateNames()[0]); w.results == 0 || stage.NextTimer() != math.MaxInt64 {
			t.Errorf("seed %d has %d results, and a timer at %d", seed, w.results, stage.NextTimer())
		}
	}
}

func TestAggregateRefusesMistakesInKeep(t *testing.T) {
	refusals(t, "aggregate", map[string]string{
		`{"keep":"1d"}`:                            `needs "size" or "calendar"`,
		`{"gap":"1s","keep":"1d"}`:                 `needs "size" or "calendar"`,
		`{"size":"1s","keep":"ever"}`:              `or "forever"`,
		`{"size":"1s","keep":"1d","grace":"1s"}`:   "only one of",
		`{"size":"1s","keep":"1d","emit":"final"}`: `it can be "updates"`,
		`{"size":"1s","keep":"1d","top_groups":1}`: "second derivation",
		`{"size":"1s","keep_from":"arrival"}`:      `needs "keep"`,
	})
}
