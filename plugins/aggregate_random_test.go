//go:build !race

package plugins_test

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/state"
)

var aggregateSeeds = flag.Uint64("aggregate-seeds", 6, "random histories for each configuration of aggregate")

// aggregateRun runs aggregate, and predicts which records are late.
type aggregateRun struct {
	*partition
	accepted []purchase
	results  []string
	ends     []int64 // of the results, in their order

	grace, usedGrace, now, closed int64
}

func newAggregateRun(t *testing.T) *aggregateRun {
	return &aggregateRun{partition: newPartition(t, "aggregate"), usedGrace: math.MaxInt64, now: math.MinInt64 / 2, closed: math.MinInt64}
}

func (h *aggregateRun) use(a aggregation) {
	h.configure(a.config())
	h.grace = a.grace
}

// numbersOf reads the numbers of a result.
func numbersOf(result string) (b struct{ Start, End, Count int64 }) {
	if err := json.Unmarshal([]byte(result[strings.Index(result, " {"):]), &b); err != nil {
		panic(fmt.Errorf("%s: %w", result, err))
	}
	return b
}

// run reports whether the record is late. Any other fault fails the test.
func (h *aggregateRun) run(r record.Record) (late bool) {
	h.t.Helper()
	result := h.step(r)
	for _, f := range result.Faults {
		if late = strings.Contains(f.Message, "the record is late"); !late {
			h.t.Fatalf("%+v", f)
		}
	}
	for _, e := range result.Own {
		text := fmt.Sprintf("%s %s", e.Key, e.Value)
		end := numbersOf(text).End
		if e.Timestamp != max(end-1, 0) {
			h.t.Fatalf("%s has the timestamp %d", text, e.Timestamp)
		}
		h.results, h.ends = append(h.results, text), append(h.ends, end)
	}
	return late
}

func (h *aggregateRun) send(e purchase) (late bool) {
	h.t.Helper()
	if late = h.run(record.Record{Key: []byte(e.group), Timestamp: e.at, Value: []byte(e.value())}); !late {
		h.accepted = append(h.accepted, e)
	}
	return late
}

// sendOnTime also checks that the record is late exactly if its windows have closed under any grace period so far.
func (h *aggregateRun) sendOnTime(w windowing, e purchase) {
	h.t.Helper()
	now := max(h.now, e.at)
	closed := max(h.closed, now-min(h.grace, h.usedGrace))
	e.lateBy = closed - e.at
	late := h.send(e)
	if late != (w.closesAt(e.at) <= closed) {
		h.t.Fatalf("the record at %d is late: %t, but windows are closed up to %d", e.at, late, closed)
	}
	if !late {
		h.now, h.closed, h.usedGrace = now, closed, h.grace
	}
}

func (h *aggregateRun) tick(watermark int64) {
	h.t.Helper()
	h.state.Tick = &state.Tick{Watermark: watermark, Idle: watermark == math.MaxInt32}
	if h.state.Tick.Idle {
		h.state.Tick.Elapsed = math.MaxInt32
	}
	h.run(record.Record{})
	h.state.Tick = nil
}

// finish closes all windows, checks that they leave no state, and returns the sorted results.
func (h *aggregateRun) finish() []string {
	h.t.Helper()
	for ticks := 0; h.state.Table.Stage("aggregate").NextTimer() != math.MaxInt64; ticks++ {
		if h.tick(math.MaxInt32); ticks > 100 {
			h.t.Fatal("the timers do not end")
		}
	}
	for key, value := range h.state.Table.Changes() {
		if value != nil && key != "aggregate\x00c" && !strings.HasSuffix(key, "@closed") && !strings.HasSuffix(key, "agg\xffh") {
			h.t.Fatalf("the state still has %q", key)
		}
	}
	return slices.Sorted(slices.Values(h.results))
}

func (h *aggregateRun) expect(a aggregation) {
	h.t.Helper()
	got, want := h.finish(), a.results(h.accepted)
	for i := range max(len(got), len(want), 1) {
		if i >= len(got) || i >= len(want) || got[i] != want[i] {
			h.t.Fatalf("%s: %d results, want %d:\ngot  %.600q\nwant %.600q",
				a.config(), len(got), len(want), got[i:min(i+1, len(got))], want[i:min(i+1, len(want))])
		}
	}
}

// randomPurchases returns bursts with many ties in their order of arrival, which is up to delay after their timestamps.
func randomPurchases(rng *rand.Rand, delay int64) []purchase {
	purchases, at := make([]purchase, 150), int64(-20)
	for i := range purchases {
		if at += rng.Int64N(4); rng.IntN(25) == 0 {
			at += rng.Int64N(60)
		}
		users := []string{"", "ann", "bob", "eve", strings.Repeat("x", 40) + "1", strings.Repeat("x", 40) + "2"}
		e := purchase{group: []string{"", "a", "a", "ab", "b"}[rng.IntN(5)], user: users[rng.IntN(6)], at: at, price: rng.Int64N(5) - 2}
		if rng.IntN(3) > 0 {
			e.amount = new(rng.Int64N(14) - 3)
		}
		e.arrival = at + rng.Int64N(delay+1)
		purchases[i] = e
	}
	slices.SortStableFunc(purchases, func(a, b purchase) int { return cmp.Compare(a.arrival, b.arrival) })
	return purchases
}

var (
	tumbling, hopping = windowing{size: 20}, windowing{size: 30, advance: 10}
	sessions, cut     = windowing{gap: 7}, windowing{gap: 10, maxLength: 25}
	sliding           = windowing{sliding: 25}
	allTotals         = computing{stats: true, distinct: true, picks: true}
	allSubtotals      = computing{stats: true, distinct: true, subtotals: true}
)

func aggregations() (all []aggregation) {
	for _, w := range []windowing{tumbling, hopping, sessions, cut, sliding} {
		for _, c := range []computing{{}, allTotals, {topRecords: 3}, {topRecords: 1, ofAmount: true}, allSubtotals} {
			all = append(all, aggregation{w, c})
		}
	}
	return append(all,
		aggregation{hopping, computing{topRecords: 2, ties: true}},
		aggregation{tumbling, computing{topGroups: 2, stats: true, distinct: true, picks: true}},
		aggregation{tumbling, computing{topGroups: 2, ties: true}},
		aggregation{hopping, computing{topGroups: 1, ties: true}},
		aggregation{hopping, computing{topGroups: 3, stats: true, ofAmount: true}},
		aggregation{tumbling, computing{subtotals: true}},
		aggregation{tumbling, computing{topGroups: 2, distinct: true, subtotals: true}},
		aggregation{hopping, computing{topGroups: 2, stats: true, subtotals: true}},
		aggregation{sliding, computing{threshold: 4, distinct: true}},
		aggregation{sliding, computing{threshold: 4, subtotals: true}},
		aggregation{sliding, computing{threshold: 12, stats: true, ofAmount: true}},
	)
}

func eachAggregateRun(t *testing.T, all []aggregation, test func(h *aggregateRun, a aggregation, rng *rand.Rand)) {
	t.Helper()
	load(t, "aggregate", `{}`) // keeps the module compiled
	for i, a := range all {
		for seed := range *aggregateSeeds {
			t.Run(fmt.Sprintf("%d/seed=%d", i, seed), func(t *testing.T) { test(newAggregateRun(t), a, rand.New(rand.NewPCG(seed, uint64(i)))) })
		}
	}
}

func TestAggregateMatchesTheModel(t *testing.T) {
	eachAggregateRun(t, aggregations(), func(h *aggregateRun, a aggregation, rng *rand.Rand) {
		a.grace = rng.Int64N(3) * 10
		h.use(a)
		for _, e := range randomPurchases(rng, a.grace+rng.Int64N(2)*25) {
			h.sendOnTime(a.windowing, e)
		}
		if h.expect(a); !slices.IsSorted(h.ends) {
			h.t.Errorf("a later window would find results late: %v", h.ends)
		}
	})
}

// Behind a repartitioning, the partitions of a backlog arrive in any order, and only watermarks advance time.
func TestAggregateMatchesTheModelWithWatermarks(t *testing.T) {
	eachAggregateRun(t, aggregations(), func(h *aggregateRun, a aggregation, rng *rand.Rand) {
		h.use(a)
		h.state.Held = true
		purchases := randomPurchases(rng, 300)
		for i := range purchases {
			purchases[i].at += 20 // stream time starts at 0
		}
		for i, e := range purchases {
			if rng.IntN(10) == 0 {
				h.tick(slices.MinFunc(purchases[i:], func(a, b purchase) int { return cmp.Compare(a.at, b.at) }).at)
			}
			if h.send(e) {
				h.t.Fatalf("the record at %d is late", e.at)
			}
		}
		if h.expect(a); !slices.IsSorted(h.ends) {
			h.t.Errorf("a later window would find results late: %v", h.ends)
		}
	})
}

func TestAggregateKeepsItsResultsWhenTheGraceChanges(t *testing.T) {
	// Fixed windows have their own rules; see TestAggregateClosesWindowsOnce.
	all := slices.DeleteFunc(aggregations(), func(a aggregation) bool { return a.size > 0 && a.topGroups == 0 })
	eachAggregateRun(t, all, func(h *aggregateRun, a aggregation, rng *rand.Rand) {
		delay, least := int64(30), int64(0)
		if a.advance > 0 { // a record that is late for some windows may count in those that have not been emitted
			delay, least = 5, 5
		}
		for i, e := range randomPurchases(rng, delay) {
			if i%15 == 0 {
				a.grace = least + []int64{0, 10, 80}[rng.IntN(3)]
				h.use(a)
			}
			h.sendOnTime(a.windowing, e)
		}
		h.expect(a)
	})
}

// A result is exact under one of the settings, or says that it is partial.
func TestAggregateMarksTotalsThatWereAddedLater(t *testing.T) {
	all := []aggregation{{windowing: tumbling}, {windowing: hopping}, {windowing: sessions}, {windowing: sliding}, {tumbling, computing{topGroups: 9}}}
	eachAggregateRun(t, all, func(h *aggregateRun, a aggregation, rng *rand.Rand) {
		choices := []computing{{}, {stats: true}, {distinct: true}, allTotals, {subtotals: true}, allSubtotals}
		if a.topGroups == 0 {
			choices = append(choices, computing{topRecords: 2}, computing{topRecords: 3})
		}
		for i := range choices {
			choices[i].topGroups = a.topGroups
		}
		a.grace = 10
		for i, e := range randomPurchases(rng, a.grace) {
			if i == 0 || rng.IntN(20) == 0 {
				h.use(aggregation{a.windowing, choices[rng.IntN(len(choices))]})
			}
			h.sendOnTime(a.windowing, e)
		}
		var exact []string
		for _, c := range choices {
			exact = append(exact, aggregation{a.windowing, c}.results(h.accepted)...)
		}
		got := h.finish()
		if len(got) != len(exact)/len(choices) {
			h.t.Errorf("%d results, want %d", len(got), len(exact)/len(choices))
		}
		for _, result := range got {
			if !strings.Contains(result, `"partial":true`) && !slices.Contains(exact, result) {
				h.t.Errorf("%s is wrong", result)
			}
		}
	})
}

func TestAggregateCountsEachRecordOnceWhenTheWindowsChange(t *testing.T) {
	ranked := allTotals
	ranked.topGroups = 9
	choices := []aggregation{
		{tumbling, allTotals}, {windowing{size: 15}, computing{}}, {sessions, allTotals}, {cut, computing{}}, {tumbling, ranked},
		{windowing{size: 50}, computing{topGroups: 9}}, {sliding, computing{threshold: 999, distinct: true}},
	}
	eachAggregateRun(t, choices, func(h *aggregateRun, a aggregation, rng *rand.Rand) {
		var missing int64
		for i, e := range randomPurchases(rng, 10) {
			if i%10 == 0 {
				a.grace = rng.Int64N(3) * 20
				h.use(a)
			}
			if !h.send(e) && a.threshold == 0 {
				missing++
			}
			if i%10 == 9 {
				a = choices[rng.IntN(len(choices))]
			}
		}
		for _, result := range h.finish() {
			missing -= numbersOf(result).Count
		}
		if missing != 0 {
			h.t.Errorf("%d records are missing", missing)
		}
	})
}

// With this fuel, one call cannot visit all the entries of a window.
func TestAggregateClosesLargeWindowsInSteps(t *testing.T) {
	const entries, fuel = 4000, 30_000_000
	manyUsers := func(i int64) purchase { return purchase{group: "g", user: fmt.Sprint(i % 3500), at: i % 3 * 6} }
	manyGroups := func(i int64) purchase { return purchase{group: fmt.Sprint(i % 3500), user: "u", at: i % 3 * 10} }
	manyTimes := func(i int64) purchase {
		return purchase{group: "g", at: i + i/(entries-1)*(entries/4), amount: new(i % 77)}
	}
	for name, c := range map[string]struct {
		aggregation
		purchase func(int64) purchase
	}{
		"fixed":   {aggregation{tumbling, computing{distinct: true}}, manyUsers},
		"session": {aggregation{sessions, computing{distinct: true}}, manyUsers},
		"sliding": {aggregation{windowing{sliding: 10}, computing{distinct: true}}, func(i int64) purchase {
			return purchase{group: "g", user: fmt.Sprint(i % 3500), at: i / 3900 * (i % 3 * 6)}
		}},
		"long sliding": {aggregation{windowing{sliding: entries}, computing{stats: true, threshold: 3000}}, manyTimes},
		"ties":         {aggregation{hopping, computing{topGroups: 600, ties: true}}, manyGroups},
		"groups":       {aggregation{windowing{size: 30}, computing{topGroups: 600, distinct: true}}, manyGroups},
	} {
		t.Run(name, func(t *testing.T) {
			h := newAggregateRun(t)
			h.fuel, h.state.Held = fuel, true
			h.use(c.aggregation)
			for i := range int64(entries) {
				h.send(c.purchase(i))
			}
			h.expect(c.aggregation)
		})
	}
}
