//go:build !race

package plugins_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
)

// row is a record that can be taken back. A number or user that is empty is missing.
type row struct {
	group, user, amount, note string
	at                        int64
	price, status             int
}

func (r row) value() string {
	text := fmt.Sprintf(`{"price":%d,"status":%d,"note":%q`, r.price, r.status, r.note)
	if r.user != "" {
		text += fmt.Sprintf(`,"user":%q`, r.user)
	}
	if r.amount != "" {
		text += `,"amount":` + r.amount
	}
	return text + "}"
}

// rowQuery is a configuration, and computes its results from scratch.
type rowQuery struct {
	size, advance          int64
	totals, noExtremes     bool
	topRecords, topGroups  int
	ties, ranksByGreatness bool
}

type object = map[string]any

func (q rowQuery) config() string {
	s := object{"rows": true, "on_invalid": "drop"}
	if q.size > 0 {
		s["size"], s["advance"] = fmt.Sprint(q.size, "ms"), fmt.Sprint(q.advance, "ms")
	}
	if q.totals {
		s["fields"], s["distinct"], s["extremes"] = []string{"amount"}, []string{"user"}, !q.noExtremes
		s["first"], s["last"] = []string{"user"}, []string{"user", "price"}
		s["subtotals"] = object{"by": "status", "values": []int{1}, "fields": []string{"amount"}, "distinct": []string{"user"}}
	}
	if q.topRecords > 0 {
		s["top_records"], s["rank_by"], s["ties"] = q.topRecords, "value.price", q.ties
	}
	if q.topGroups > 0 {
		s["top_groups"], s["ties"] = q.topGroups, q.ties
	}
	if q.ranksByGreatness {
		s["rank_by"] = "max(amount) asc"
	}
	config, _ := json.Marshal(s) // it has only JSON types
	return string(config)
}

// results returns the result of each key.
func (q rowQuery) results(rows []row) map[string]object {
	windows := map[int64]map[string][]row{}
	for _, r := range rows {
		for _, start := range q.starts(r.at) {
			if windows[start] == nil {
				windows[start] = map[string][]row{}
			}
			windows[start][r.group] = append(windows[start][r.group], r)
		}
	}
	all := map[string]object{}
	for start, groups := range windows {
		ranks := q.ranks(groups)
		for group, members := range groups {
			key, result := group, q.result(members)
			if q.size > 0 {
				key, result["start"], result["end"] = fmt.Sprintf("%s@%d/%d", group, start, start+q.size), start, start+q.size
			}
			if q.topGroups > 0 {
				result["rank"] = ranks[group]
			}
			if ranks[group] <= q.topGroups || q.topGroups == 0 {
				all[key] = result
			}
		}
	}
	return all
}

func (q rowQuery) starts(at int64) (all []int64) {
	if q.size == 0 {
		return []int64{0}
	}
	for start := at - q.size + 1; start <= at; start++ {
		if start%q.advance == 0 {
			all = append(all, start)
		}
	}
	return all
}

func (q rowQuery) ranks(groups map[string][]row) map[string]int {
	compare := func(a, b string) int {
		if !q.ranksByGreatness {
			return cmp.Compare(len(groups[b]), len(groups[a]))
		}
		x, y := amountsOf(groups[a]), amountsOf(groups[b])
		if len(x) == 0 || len(y) == 0 {
			return cmp.Compare(len(y), len(x))
		}
		return x[len(x)-1].Cmp(y[len(y)-1])
	}
	names, ranks := slices.Sorted(maps.Keys(groups)), map[string]int{}
	slices.SortStableFunc(names, compare)
	for i, name := range names {
		if ranks[name] = i + 1; q.ties && i > 0 && compare(names[i-1], name) == 0 {
			ranks[name] = ranks[names[i-1]]
		}
	}
	return ranks
}

func (q rowQuery) result(rows []row) object {
	slices.SortFunc(rows, func(a, b row) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.value(), b.value())) })
	if q.topRecords > 0 {
		slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(b.price, a.price) })
		var top []string
		for i, r := range rows {
			if i < q.topRecords || q.ties && r.price == rows[q.topRecords-1].price {
				top = append(top, r.value())
			}
		}
		return object{"top": json.RawMessage("[" + strings.Join(top, ",") + "]")}
	}
	if !q.totals {
		return object{"count": len(rows)}
	}
	result, first, last := q.sums(rows), object{"user": nil}, object{"user": nil, "price": rows[len(rows)-1].price}
	if named := slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.user == "" }); len(named) > 0 {
		first["user"], last["user"] = named[0].user, named[len(named)-1].user
	}
	result["first"], result["last"] = first, last
	result["subtotals"] = object{"1": q.sums(slices.DeleteFunc(rows, func(r row) bool { return r.status != 1 }))}
	return result
}

func (q rowQuery) sums(rows []row) object {
	users, amounts, sum := map[string]bool{}, amountsOf(rows), new(big.Rat)
	for _, r := range rows {
		users[r.user] = true
	}
	delete(users, "")
	for _, n := range amounts {
		sum.Add(sum, n)
	}
	stats := object{"count": len(amounts)}
	if len(amounts) > 0 {
		stats["sum"], stats["avg"] = about{sum, 37}, about{new(big.Rat).Quo(sum, big.NewRat(int64(len(amounts)), 1)), 15}
		if !q.noExtremes {
			stats["min"], stats["max"] = about{amounts[0], 99}, about{amounts[len(amounts)-1], 99}
		}
	}
	return object{"count": len(rows), "fields": object{"amount": stats}, "distinct": object{"user": len(users)}}
}

// amountsOf returns the amounts in ascending order.
func amountsOf(rows []row) (all []*big.Rat) {
	for _, r := range rows {
		if n, ok := new(big.Rat).SetString(r.amount); ok {
			all = append(all, n)
		}
	}
	slices.SortFunc(all, (*big.Rat).Cmp)
	return all
}

// about is a number of which some leading digits must be right.
type about struct {
	*big.Rat
	digits int
}

// isResult reports whether JSON is what the model expects.
func isResult(got json.RawMessage, want any) bool {
	switch want := want.(type) {
	case about:
		n, ok := new(big.Rat).SetString(string(got))
		scale, _ := new(big.Rat).SetString(fmt.Sprint("1e", want.digits))
		return ok && n.Abs(n.Mul(n.Sub(n, want.Rat), scale)).Cmp(new(big.Rat).Abs(want.Rat)) <= 0
	case object:
		var members map[string]json.RawMessage
		return json.Unmarshal(got, &members) == nil && maps.EqualFunc(members, want, isResult)
	default:
		text, err := json.Marshal(want)
		return err == nil && bytes.Equal(got, text)
	}
}
