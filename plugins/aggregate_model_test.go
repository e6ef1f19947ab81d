//go:build !race

package plugins_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
)

// The model computes the results of aggregate from all records at once.

// purchase is a record. An empty user and an absent amount are null.
type purchase struct {
	group, user string
	at, price   int64
	amount      *int64
	arrival     int64
	offset      int
	lateBy      int64 // the windows that end up to this long after it were closed when it arrived
}

func (e purchase) value() string {
	user := "null"
	if e.user != "" {
		user = quoted(e.user)
	}
	return fmt.Sprintf(`{"user":%s,"price":%d,"amount":%s}`, user, e.price, compactJSON(e.amount))
}

func compactJSON(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// windowing has the settings for windows, in milliseconds.
type windowing struct{ size, advance, gap, maxLength, sliding, grace int64 }

// computing has the settings for results. The fields that they name are fixed.
type computing struct {
	stats, distinct, picks, ties bool
	topRecords, topGroups        int
	threshold                    int64
	// subtotals are by price, with the statistics and the distinct counts if the group has those.
	subtotals bool
	// ofAmount ranks groups or tests the threshold by the sum of the amounts, and ranks records by the lowest price.
	ofAmount bool
}

type aggregation struct {
	windowing
	computing
}

func (a aggregation) config() string {
	s := map[string]any{}
	for name, ms := range map[string]int64{
		"size": a.size, "advance": a.advance, "gap": a.gap, "max_length": a.maxLength, "sliding": a.sliding, "grace": a.grace,
	} {
		if ms > 0 {
			s[name] = fmt.Sprint(ms, "ms")
		}
	}
	for _, setting := range []struct {
		name  string
		given bool
		value any
	}{
		{"fields", a.stats, []string{"amount"}},
		{"distinct", a.distinct, []string{"user", "amount"}},
		{"first", a.picks, []string{"amount"}},
		{"last", a.picks, []string{"user", "value"}},
		{"subtotals", a.subtotals, a.subtotalSettings()},
		{"ties", a.ties, true},
		{"top_records", a.topRecords > 0, a.topRecords},
		{"rank_by", a.topRecords > 0, "value.price"},
		{"rank_by", a.topRecords > 0 && a.ofAmount, []string{"value.price asc", "timestamp desc"}},
		{"top_groups", a.topGroups > 0, a.topGroups},
		{"rank_by", a.topGroups > 0 && a.ofAmount, []string{"sum(amount) asc", "count"}},
		{"threshold", a.threshold > 0, a.threshold},
		{"threshold_of", a.threshold > 0 && a.ofAmount, "sum(amount)"},
	} {
		if setting.given {
			s[setting.name] = setting.value
		}
	}
	return compactJSON(s)
}

var subtotalPrices = []int64{2, -1, 0, 77}

func (c computing) subtotalSettings() map[string]any {
	s := map[string]any{"by": "price", "values": subtotalPrices}
	if c.stats {
		s["fields"] = []string{"amount"}
	}
	if c.distinct {
		s["distinct"] = []string{"user", "amount"}
	}
	return s
}

// extent is the records of one group in one window, in time order.
type extent struct {
	group      string
	start, end int64
	purchases  []purchase
	suffix     string
}

func floorTo(at, step int64) int64 { return at - (at%step+step)%step }

// closesAt is the end of the last window that a record could be in.
func (w windowing) closesAt(at int64) int64 {
	if w.size > 0 {
		return floorTo(at, cmp.Or(w.advance, w.size)) + w.size
	}
	return at + 1
}

// extents takes the records of one group in time order.
func (w windowing) extents(purchases []purchase) (extents []extent) {
	within := func(start, end int64) extent {
		outside := func(e purchase) bool { return e.at < start || e.at >= end || end <= e.at+e.lateBy }
		return extent{group: purchases[0].group, start: start, end: end, purchases: slices.DeleteFunc(slices.Clone(purchases), outside)}
	}
	switch {
	case w.size > 0:
		for end := w.closesAt(purchases[len(purchases)-1].at); end > purchases[0].at; end -= cmp.Or(w.advance, w.size) {
			extents = append(extents, within(end-w.size, end))
		}
		return slices.DeleteFunc(extents, func(s extent) bool { return len(s.purchases) == 0 })
	case w.sliding > 0:
		for _, e := range slices.CompactFunc(slices.Clone(purchases), func(a, b purchase) bool { return a.at == b.at }) {
			extents = append(extents, within(e.at+1-w.sliding, e.at+1))
		}
		return extents
	}
	for _, e := range purchases {
		if n := len(extents) - 1; n >= 0 && e.at < extents[n].end {
			if w.maxLength == 0 || floorTo(e.at, w.gap)-extents[n].start < w.maxLength {
				extents[n].end, extents[n].purchases = e.at+w.gap, append(extents[n].purchases, e)
				continue
			}
			extents[n].suffix = `,"cut":true`
		}
		extents = append(extents, extent{group: e.group, start: e.at, end: e.at + w.gap, purchases: []purchase{e}})
	}
	return extents
}

func (s extent) amounts() (amounts []int64, sum int64) {
	for _, e := range s.purchases {
		if e.amount != nil {
			amounts, sum = append(amounts, *e.amount), sum+*e.amount
		}
	}
	return amounts, sum
}

func (s extent) stats() string {
	amounts, sum := s.amounts()
	if len(amounts) == 0 {
		return `{"count":0}`
	}
	one := big.NewInt(1e18)
	scaled := new(big.Int).Mul(big.NewInt(sum), one)
	avg := new(big.Rat).SetFrac(scaled.Quo(scaled, big.NewInt(int64(len(amounts)))), one).FloatString(18)
	return fmt.Sprintf(`{"count":%d,"sum":%d,"min":%d,"max":%d,"avg":%s}`,
		len(amounts), sum, slices.Min(amounts), slices.Max(amounts), strings.TrimSuffix(strings.TrimRight(avg, "0"), "."))
}

// column returns the values of a field that are not null, ordered by time and then by offset. The empty name is the
// whole value.
func (s extent) column(name string) (texts []string) {
	textOf := func(e purchase) string {
		return map[string]string{"": e.value(), "amount": compactJSON(e.amount), "user": quoted(e.user)}[name]
	}
	for _, e := range slices.SortedFunc(slices.Values(s.purchases), func(a, b purchase) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.offset, b.offset))
	}) {
		if text := textOf(e); text != "null" && text != `""` {
			texts = append(texts, text)
		}
	}
	return texts
}

func (s extent) distinct(name string) int {
	return len(slices.Compact(slices.Sorted(slices.Values(s.column(name)))))
}

// best returns the first n of sorted items, and with ties those that equal the last of them.
func best[T any](items []T, n int, ties bool, compare func(a, b T) int) []T {
	for ties && n < len(items) && compare(items[n-1], items[n]) == 0 {
		n++
	}
	return items[:min(n, len(items))]
}

func (c computing) top(s extent) string {
	rank := func(a, b purchase) int {
		if c.ofAmount {
			return cmp.Or(cmp.Compare(a.price, b.price), cmp.Compare(b.at, a.at))
		}
		return cmp.Compare(b.price, a.price)
	}
	sorted := slices.SortedFunc(slices.Values(s.purchases), func(a, b purchase) int {
		if c.ofAmount { // it ranks by the latest timestamp
			return cmp.Or(rank(a, b), cmp.Compare(b.offset, a.offset))
		}
		return cmp.Or(rank(a, b), cmp.Compare(a.at, b.at), cmp.Compare(a.offset, b.offset))
	})
	var values []string
	for _, e := range best(sorted, c.topRecords, c.ties, rank) {
		values = append(values, e.value())
	}
	return `"top":[` + strings.Join(values, ",") + "]"
}

// columns returns the members that a group and its subtotals have in common.
func (c computing) columns(s extent) string {
	body := fmt.Sprint(`"count":`, len(s.purchases))
	if c.topRecords > 0 {
		body = c.top(s)
	}
	if c.stats {
		body += `,"fields":{"amount":` + s.stats() + "}"
	}
	if c.distinct {
		body += fmt.Sprintf(`,"distinct":{"user":%d,"amount":%d}`, s.distinct("user"), s.distinct("amount"))
	}
	return body
}

func (c computing) result(s extent) string {
	body := c.columns(s)
	if c.picks {
		last := func(name string) string {
			texts := append([]string{"null"}, s.column(name)...)
			return texts[len(texts)-1]
		}
		body += fmt.Sprintf(`,"first":{"amount":%s},"last":{"user":%s,"value":%s}`,
			append(s.column("amount"), "null")[0], last("user"), last(""))
	}
	if c.subtotals {
		var members []string
		for _, price := range subtotalPrices {
			part := extent{purchases: slices.DeleteFunc(slices.Clone(s.purchases), func(e purchase) bool { return e.price != price })}
			members = append(members, fmt.Sprintf(`"%d":{%s}`, price, c.columns(part)))
		}
		body += `,"subtotals":{` + strings.Join(members, ",") + "}"
	}
	return fmt.Sprintf(`%s {"start":%d,"end":%d,%s%s}`, s.group, s.start, s.end, body, s.suffix)
}

// episodes keeps the first of each run of windows that reach the threshold less than a window apart.
func (a aggregation) episodes(extents []extent) (firsts []extent) {
	var previous *extent
	for _, s := range extents {
		total := int64(len(s.purchases))
		if a.ofAmount {
			_, total = s.amounts()
		}
		if total < a.threshold {
			continue
		}
		if previous == nil || s.end-previous.end >= a.sliding {
			firsts = append(firsts, s)
		}
		previous = &s
	}
	return firsts
}

// ranked takes the groups of one window.
func (c computing) ranked(extents []extent) []extent {
	rank := func(a, b extent) int {
		byCount := cmp.Compare(len(b.purchases), len(a.purchases))
		if !c.ofAmount {
			return byCount
		}
		amountsA, sumA := a.amounts()
		amountsB, sumB := b.amounts()
		return cmp.Or(cmp.Compare(min(len(amountsB), 1), min(len(amountsA), 1)), cmp.Compare(sumA, sumB), byCount)
	}
	slices.SortFunc(extents, func(a, b extent) int { return cmp.Or(rank(a, b), cmp.Compare(a.group, b.group)) })
	extents = best(extents, c.topGroups, c.ties, rank)
	for i := range extents {
		place := i
		for c.ties && place > 0 && rank(extents[place-1], extents[i]) == 0 {
			place--
		}
		extents[i].suffix = fmt.Sprint(`,"rank":`, place+1)
	}
	return extents
}

// results returns "GROUP VALUE" for each final result, sorted.
func (a aggregation) results(purchases []purchase) (results []string) {
	groups, windows := map[string][]purchase{}, map[int64][]extent{}
	for i := range purchases {
		purchases[i].offset = i
	}
	for _, e := range slices.SortedFunc(slices.Values(purchases), func(a, b purchase) int { return cmp.Compare(a.at, b.at) }) {
		groups[e.group] = append(groups[e.group], e)
	}
	for purchases := range maps.Values(groups) {
		extents := a.extents(purchases)
		if a.threshold > 0 {
			extents = a.episodes(extents)
		}
		for _, s := range extents {
			windows[s.end] = append(windows[s.end], s)
		}
	}
	for extents := range maps.Values(windows) {
		if a.topGroups > 0 {
			extents = a.ranked(extents)
		}
		for _, s := range extents {
			results = append(results, a.result(s))
		}
	}
	slices.Sort(results)
	return results
}
