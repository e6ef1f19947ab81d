//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

func subtotalsOf(window, by, values string) string {
	return fmt.Sprintf(`{%s,"subtotals":{"by":%q,"values":[%s],"distinct":["u"]}}`, window, by, values)
}

func TestAggregateCountsTheRecordsOfASubtotalThatReturns(t *testing.T) {
	const (
		session = `"gap":"50ms"`
		fixed   = `"size":"50ms"`
		result  = `99 z {} > a {"start":%d,"end":%d,"count":3,"subtotals":{"1":{"count":%d,"distinct":{"u":%[3]d}}},"partial":true}`
	)
	for _, c := range []struct{ window, between, want string }{
		{session, subtotalsOf(session, "s", "2"), fmt.Sprintf(result, 1, 53, 2)},
		{session, subtotalsOf(session, "t", "1"), fmt.Sprintf(result, 1, 53, 2)},
		{session, "{" + session + "}", fmt.Sprintf(result, 1, 53, 2)},
		{fixed, subtotalsOf(fixed, "s", "2"), fmt.Sprintf(result, 0, 50, 1)},
	} {
		own := subtotalsOf(c.window, "s", "1")
		newPartition(t, "aggregate").play(own, `1 a {"s":1,"u":"a"}`, c.between, `2 a {"s":2,"u":"x"}`, own, `3 a {"s":1,"u":"b"}`, c.want)
	}
}

// Each record has its own user, so a subtotal has as many distinct users as records, whichever of them it omits.
func TestAggregateKeepsSubtotalsConsistentWhenTheirValuesChange(t *testing.T) {
	all := []aggregation{{windowing: tumbling}, {windowing: hopping}, {windowing: sessions}, {windowing: sliding}}
	eachAggregateRun(t, all, func(h *aggregateRun, a aggregation, rng *rand.Rand) {
		a.grace = 10
		h.use(a)
		for i, e := range randomPurchases(rng, a.grace) {
			if i == 0 || rng.IntN(5) == 0 {
				h.configure(fmt.Sprintf(`%s,"subtotals":{"by":"price","values":[%d,%d],"distinct":["user"]}}`,
					strings.TrimSuffix(a.config(), "}"), rng.IntN(2), 2-3*rng.IntN(2)))
			}
			e.user, e.price = fmt.Sprint("user", i), rng.Int64N(4)-1
			h.sendOnTime(a.windowing, e)
		}
		counted := 0
		for _, result := range h.finish() {
			var totals struct {
				Subtotals map[string]struct {
					Count    int
					Distinct struct{ User int }
				}
			}
			if _, value, _ := strings.Cut(result, " "); json.Unmarshal([]byte(value), &totals) != nil {
				h.t.Fatalf("%s is not JSON", result)
			}
			for _, subtotal := range totals.Subtotals {
				if counted += subtotal.Count; subtotal.Count != subtotal.Distinct.User {
					h.t.Fatalf("the counts of %s differ", result)
				}
			}
		}
		if counted == 0 {
			h.t.Error("no subtotal has records")
		}
	})
}

// The group counts "b" too, but not "c". The last subtotal's sets follow the first eight, and the counts need one to three bytes.
func TestAggregateCountsAFieldForTheGroupAndItsSubtotals(t *testing.T) {
	const result = `g {"start":0,"end":50,"count":20000,"distinct":{"a":128,"b":17000},"subtotals":{` +
		`"0":{"count":4000,"distinct":{"c":127,"b":3400}},"1":{"count":4000,"distinct":{"c":127,"b":3400}},` +
		`"2":{"count":4000,"distinct":{"c":127,"b":3400}},"3":{"count":4000,"distinct":{"c":127,"b":3400}}}}`
	for _, window := range []string{"size", "gap"} {
		p := newPartition(t, "aggregate")
		p.configure(`{"` + window + `":"50ms","distinct":["a","b"],"subtotals":{"by":"s","values":[0,1,2,3],"distinct":["c","b"]}}`)
		for i := range 20_000 {
			p.process(record.Record{Key: []byte("g"), Value: fmt.Appendf(nil, `{"a":%d,"b":%d,"c":%d,"s":%d}`, i%128, i%17_000, i%127, i%5)})
		}
		var got []string
		for range 50 { // a large session is counted in steps
			got = append(got, p.process(record.Record{Timestamp: 99, Key: []byte("z"), Value: []byte("{}")})...)
		}
		if len(got) != 1 || got[0] != result {
			t.Errorf("with %q, got %q, want %s", window, got, result)
		}
	}
}

// The cell of "a" has totals of version 5, and that of "b" of version 4.
func TestAggregateContinuesStoredSubtotals(t *testing.T) {
	p := newPartition(t, "aggregate")
	p.restore("testdata/aggregate-subtotals.json", "sessions")
	const result = ` > %s {"start":1,"end":%d,"count":%d,"subtotals":{"1":{"count":2,"distinct":{"u":2}}}%s}`
	p.play(subtotalsOf(`"gap":"50ms"`, "s", "1"), `3 a {"s":1,"u":"b"}`, `4 b {"s":1,"u":"b"}`,
		"99 z {}"+fmt.Sprintf(result, "a", 53, 3, `,"partial":true`)+fmt.Sprintf(result, "b", 54, 2, ""))
}
