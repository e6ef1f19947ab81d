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

// rowTotals gives aggregate changes of rows, and keeps the table of its results.
type rowTotals struct {
	*partition
	table map[string]json.RawMessage
}

func newRowTotals(t *testing.T, config string, single bool) *rowTotals {
	p := newPartition(t, "aggregate")
	p.configure(config)
	p.state.NoOffers = single
	return &rowTotals{p, map[string]json.RawMessage{}}
}

func marked(sign, key, value string, at int64) record.Record {
	r := record.Record{Value: []byte(value), Timestamp: at, Headers: []record.RecordHeader{{Key: []byte(sign), Value: []byte{}}}}
	if key != "" {
		r.Key = []byte(key)
	}
	return r
}

func (r row) change(sign string) record.Record { return marked(sign, r.group, r.value(), r.at) }

func (p *rowTotals) send(changes ...record.Record) {
	p.t.Helper()
	var result pipeline.Result
	if err := p.pipeline.Run(pipeline.WithState(p.t.Context(), &p.state), pipeline.Input{Topic: "test", Records: changes}, &result); err != nil {
		p.t.Fatal(err)
	}
	if i := slices.IndexFunc(result.Verdicts, func(v pipeline.Verdict) bool { return v.Discarded || v.Failed }); i >= 0 {
		p.t.Fatalf("%.200s: %+v", changes[i].Value, result.Verdicts[i])
	}
	for _, e := range result.Own {
		if e.Key == nil || e.Timestamp != changes[e.Source].Timestamp || len(e.Headers) > 0 {
			p.t.Fatalf("a result has the key %q, the timestamp %d and the headers %v", e.Key, e.Timestamp, e.Headers)
		}
		if p.table[string(e.Key)] = slices.Clone(e.Value); e.Value == nil {
			delete(p.table, string(e.Key))
		}
	}
}

// stored returns the values and timers in the state.
func (p *partition) stored() map[string]string {
	all := map[string]string{}
	for key, value := range p.state.Table.Changes() {
		if _, rest, _ := strings.Cut(key, "\x00"); value != nil && strings.ContainsAny(rest[:1], "kt") {
			all[key] = string(value)
		}
	}
	return all
}

func randomRow(rng *rand.Rand, groups int) row {
	pick := func(all ...string) string { return all[rng.IntN(len(all))] }
	r := row{
		group: pick("", strings.Repeat("g", 200), fmt.Sprint(rng.IntN(groups)), fmt.Sprint(rng.IntN(groups))),
		user:  pick("", fmt.Sprint("u", rng.IntN(5)), fmt.Sprintf("u%040d", rng.IntN(5))),
		at:    rng.Int64N(12), price: rng.IntN(8), status: rng.IntN(2),
		amount: pick("", "null", fmt.Sprint(rng.IntN(9)-4), fmt.Sprintf("%d.%02d", rng.IntN(100), rng.IntN(100))),
	}
	switch rng.IntN(12) {
	case 0:
		r.amount = pick("", "-") + pick("1e300", "1e40", "1.6e20", "1.5e20", "1e-18", "1e-19", "3e-19", "1.2345678901234567e-300", strings.Repeat("9", 38))
	case 1: // too long for a key
		r.at, r.note = int64(rng.IntN(1000))<<8|0xff, strings.Repeat("x", 5000)
	}
	return r
}

func TestAggregateOfRowsEqualsARecomputation(t *testing.T) {
	t.Parallel()
	load(t, "aggregate", `{}`) // keeps the module compiled
	for i, q := range []rowQuery{
		{}, {totals: true}, {totals: true, noExtremes: true}, {totals: true, size: 5, advance: 2},
		{topRecords: 1}, {topRecords: 4}, {topRecords: 3, ties: true}, {topRecords: 1, ties: true, size: 6, advance: 6},
		{topGroups: 1}, {topGroups: 3, totals: true}, {topGroups: 3, ties: true}, {topGroups: 2, size: 6, advance: 3},
		{topGroups: 4, ties: true, totals: true, ranksByGreatness: true},
	} {
		for seed := range (*aggregateSeeds + 2) / 3 {
			t.Run(fmt.Sprintf("%d/seed=%d", i, seed), func(t *testing.T) { checkRowQuery(t, q, rand.New(rand.NewPCG(seed, uint64(i)))) })
		}
	}
}

func checkRowQuery(t *testing.T, q rowQuery, rng *rand.Rand) {
	bulk, single, groups := newRowTotals(t, q.config(), false), newRowTotals(t, q.config(), true), 2+rng.IntN(12)
	var rows []row
	for round := 0; round < 20 || len(rows) > 0; round++ {
		var changes []record.Record
		for range 1 + rng.IntN(20) {
			if n := len(rows); n > 0 && (round >= 20 || rng.IntN(5) < 2) {
				i := rng.IntN(n)
				changes, rows = append(changes, rows[i].change("-")), slices.Delete(rows, i, i+1)
			} else if round < 20 {
				if rows = append(rows, randomRow(rng, groups)); n > 0 && rng.IntN(8) == 0 {
					rows[n] = rows[rng.IntN(n)]
				}
				changes = append(changes, rows[n].change("+"))
			}
		}
		want := q.results(rows)
		for _, p := range []*rowTotals{bulk, single} {
			if p.send(changes...); !maps.EqualFunc(p.table, want, func(got json.RawMessage, want object) bool { return isResult(got, want) }) {
				t.Fatalf("%s, round %d:\ngot  %.600s\nwant %.600v", q.config(), round, p.table, want)
			}
		}
		if round == 19 {
			fresh := newRowTotals(t, q.config(), false)
			for _, i := range rng.Perm(len(rows)) {
				fresh.send(rows[i].change("+"))
			}
			if !maps.Equal(fresh.stored(), bulk.stored()) || !maps.Equal(fresh.stored(), single.stored()) || len(fresh.stored()) == 0 {
				t.Fatalf("%s: the state depends on more than the rows", q.config())
			}
		}
	}
	if left := len(bulk.stored()) + len(single.stored()); left > 0 {
		t.Errorf("%s: %d entries remain without rows", q.config(), left)
	}
}

func TestAggregateOfRowsPausesOrRejects(t *testing.T) {
	const sums, tied = `{"rows":true,"fields":["n"],"distinct":["u"]`, `{"rows":true,"top_records":1,"rank_by":"value.n","ties":true`
	large := `{"n":1,"text":"` + strings.Repeat("x", 200<<10) + `"}`
	for _, c := range []struct {
		config string
		added  []string
		last   record.Record
		want   []string
	}{
		{sums, nil, marked("-", "a", `{}`, 1), []string{"rejected 5"}},
		{sums, []string{`{"n":1}`, `{"n":3}`}, marked("-", "a", `{"n":2}`, 1), []string{"rejected 5"}},
		{sums, []string{`{"n":1}`}, marked("-", "a", `{"n":2}`, 1), []string{"rejected 5"}},
		{sums + `,"on_invalid":"drop"`, []string{`{"u":1}`}, marked("-", "a", `{"u":2}`, 1), []string{"rejected 5"}},
		{sums, []string{`{"n":1}`}, marked("?", "a", `{"n":1}`, 1), []string{"rejected 5"}},
		{sums, []string{`{"n":1}`}, marked("+", "a", `{"n":"1"}`, 1), []string{"rejected 2"}},
		{sums + `,"on_invalid":"drop"`, []string{`{"n":"1"}`}, marked("-", "a", `{"n":"1"}`, 1), nil},
		{tied, []string{`{"n":1}`}, marked("-", "a", `{"n":1}`, 2), []string{"rejected 5"}},
		{tied, []string{large, large}, marked("+", "a", large, 1), []string{"rejected 5"}},
		{tied, []string{`{"n":2}`, large, large, large}, marked("-", "a", `{"n":2}`, 1), []string{"rejected 5"}},
	} {
		p := newRowTotals(t, c.config+"}", false)
		for _, value := range c.added {
			p.send(marked("+", "a", value, 1))
		}
		before := p.stored()
		if got := p.process(c.last); !slices.Equal(got, c.want) || !maps.Equal(before, p.stored()) {
			t.Errorf("%s, %.40s: got %.80q, want %q and the same state", c.config, c.last.Value, got, c.want)
		}
	}
}

func TestAggregateOfRowsPausesOnTotalsOfOtherSettings(t *testing.T) {
	p := newRowTotals(t, `{"rows":true,"fields":["n"],"distinct":["u"]}`, false)
	p.send(marked("+", "a", `{}`, 1))
	p.configure(`{"distinct":["u"], "on_invalid":"drop", "fields":["n"], "rows":true}`)
	p.send(marked("+", "a", `{}`, 1))
	p.configure(`{"rows":true,"fields":["m"],"distinct":["u"]}`)
	if got := p.process(marked("+", "a", `{}`, 1)); !slices.Equal(got, []string{"rejected 5"}) {
		t.Errorf("got %q", got)
	}
}

func TestAggregateOfRowsRefusesWhatCannotBeTakenBack(t *testing.T) {
	refusals(t, "aggregate", map[string]string{
		`{"rows":true,"gap":"1s"}`:                 "reads: events",
		`{"rows":true,"sliding":"1s"}`:             "reads: events",
		`{"rows":true,"threshold":1}`:              "reads: events",
		`{"rows":true,"size":"1s","emit":"final"}`: "reads: events",
		`{"extremes":false}`:                       `needs "fields"`,
		`{"rows":true,"fields":["n"],"extremes":false,"top_groups":1,"rank_by":"max(n)"}`: `"extremes" is false`,
	})
}

// The cache of a call holds about a thousand groups.
func TestAggregateOfRowsSharesWorkInBatches(t *testing.T) {
	t.Parallel()
	for groups, most := range map[int]float64{3: 0.7, math.MaxInt32: 1} {
		w, rng := newTwins(t, false), rand.New(rand.NewPCG(1, 2))
		w.compile("aggregate", pipeline.StageSpec{Config: json.RawMessage(`{"rows":true,"fields":["n"],"extremes":false,"size":"4ms","advance":"1ms"}`)})
		var changes []record.Record
		for i := range 1200 {
			changes = append(changes, marked("+", fmt.Sprint(rng.IntN(groups)), fmt.Sprintf(`{"n":%d}`, i), 5))
		}
		w.send(changes)
		if w.tick(state.Tick{Idle: true}); w.savings() > most || w.results != 2*4*len(changes) {
			t.Errorf("%d groups have %d results; batches take %.2f of the fuel, want at most %.2f", groups, w.results, w.savings(), most)
		}
	}
}
