//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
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

// The cell of "a" has totals of version 5, and that of "b" of version 4.
func TestAggregateContinuesStoredSubtotals(t *testing.T) {
	p := newPartition(t, "aggregate")
	p.restore("testdata/aggregate-subtotals.json", "sessions")
	const result = ` > %s {"start":1,"end":%d,"count":%d,"subtotals":{"1":{"count":2,"distinct":{"u":2}}}%s}`
	p.play(subtotalsOf(`"gap":"50ms"`, "s", "1"), `3 a {"s":1,"u":"b"}`, `4 b {"s":1,"u":"b"}`,
		"99 z {}"+fmt.Sprintf(result, "a", 53, 3, `,"partial":true`)+fmt.Sprintf(result, "b", 54, 2, ""))
}
