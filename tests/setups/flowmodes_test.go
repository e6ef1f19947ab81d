package setups

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// aggregation is a mode of aggregate, by user, of the events that an outlet observes.
type aggregation struct {
	mode   string
	of     *outlet
	output *topic
}

// modeResult has the members of a result of any mode.
type modeResult struct {
	Key         string
	Start, End  int64
	Count, Rank int
	Distinct    struct{ Shop, ID int }
	First, Last struct{ Shop string }
	Subtotals   struct{ Shop1 subtotal }
	Top         [2]struct{ ID int }
}

type subtotal struct {
	Count  int
	Fields struct{ ID struct{ Sum int } }
}

// aggregateMode has the settings of a mode, and a model that gets each user's events in time order.
type aggregateMode struct {
	settings string
	model    func(users map[string][]item) []modeResult
}

const (
	modeTotals = `"distinct":["shop","id"],"first":["shop"],"last":["shop"],"subtotals":{"by":"shop","values":["shop1"],"fields":["id"]},`
	gapMS      = 3 * 60_000
)

var aggregateModes = table[aggregateMode]{
	"distinct, first and last": {fmt.Sprintf(modeTotals+`"size":"%dms"`, windowMS), perUser(tumblingResults)},
	"sessions":                 {fmt.Sprintf(modeTotals+`"gap":"%dms"`, gapMS), perUser(sessionResults)},
	"sliding windows":          {fmt.Sprintf(modeTotals+`"sliding":"%dms"`, windowMS), perUser(slidingResults)},
	"threshold":                {fmt.Sprintf(modeTotals+`"sliding":"%dms","threshold":2`, windowMS), perUser(episodeResults)},
	"top groups":               {fmt.Sprintf(modeTotals+`"size":"%dms","top_groups":2`, windowMS), topGroupResults},
	"top records":              {fmt.Sprintf(`"size":"%dms","top_records":2,"rank_by":"value.id"`, windowMS), perUser(topRecordResults)},
}

// addAggregations adds a step for each of three modes to all manifests of some flows with windows. They share the source
// of the windows, for which the flow keeps the events on time. It draws after the rounds, so it changes none of them.
func (g *flowGenerator) addAggregations() {
	if g.windows == nil || g.seed%4 == 2 {
		return
	}
	source := those(g.steps, func(s step) bool { return s.output == g.windows })[0].source
	outlets := those(g.outlets, func(o *outlet) bool { return o.source == source })
	if len(outlets) == 0 {
		return
	}
	for _, n := range g.Perm(len(aggregateModes))[:3] {
		a := &aggregation{aggregateModes.names()[n], outlets[0], g.topic()}
		g.aggregations, g.kinds[a.mode] = append(g.aggregations, a), true
		config := g.windowSettings(aggregateModes[a.mode].settings)
		s := step{
			role: &role{place: inDerivation, source: source, output: a.output}, name: fmt.Sprint(g.name, "-mode", n), start: "earliest",
			actions: []action{newAction("aggregate", config, unchanged)},
		}
		for i := range g.manifests {
			g.manifests[i].steps = append(slices.Clip(g.manifests[i].steps), s)
		}
	}
}

// hasWindows reports whether a step writes the results of windows.
func (f *flow) hasWindows(s step) bool {
	return s.output == f.windows || slices.ContainsFunc(f.aggregations, func(a *aggregation) bool { return a.output == s.output })
}

// checkAggregation follows the closing round. It waits until each result of the model is in the output once, and no other.
func (r *flowRun) checkAggregation(a *aggregation, out outcomes) {
	users, late := map[string][]item{}, r.readLate(a.output)
	for _, e := range r.ledger.events {
		if _, arrived := out.at[a.of][e.ID]; arrived && e.N <= maxN && !late[e.ID] {
			users[e.User] = append(users[e.User], e.item)
		}
	}
	for _, events := range users {
		slices.SortFunc(events, func(a, b item) int { return cmp.Compare(a.time, b.time) })
	}
	want := aggregateModes[a.mode].model(users)
	r.until("wait for the results of "+a.mode, func() error {
		missing := slices.Clone(want)
		for _, arrived := range r.arrivals(a.output.name, a.output.partitions, "HTTP consumer") {
			got := modeResult{Key: arrived.key}
			err := json.Unmarshal([]byte(arrived.value), &got)
			i := slices.Index(missing, got)
			if err != nil || i < 0 {
				r.reporter(a.output.name)(checkWindows, "%s: got %+v, want once each of %+v", a.mode, got, want)
				return nil
			}
			missing = slices.Delete(missing, i, i+1)
		}
		if len(missing) > 0 {
			return fmt.Errorf("these are missing: %+v", missing)
		}
		return nil
	})
}

func perUser(model func([]item) []modeResult) func(map[string][]item) []modeResult {
	return func(users map[string][]item) (results []modeResult) {
		for _, user := range slices.Sorted(maps.Keys(users)) {
			results = append(results, model(users[user])...)
		}
		return results
	}
}

func between(events []item, start, end int64) []item {
	return those(events, func(e item) bool { return start <= e.time && e.time < end })
}

// totalsOf returns the modeTotals of a window that has events.
func totalsOf(events []item, start, end int64) modeResult {
	events = between(events, start, end)
	result, shops := modeResult{Key: events[0].User, Start: start, End: end, Count: len(events)}, map[string]bool{}
	for _, e := range events {
		shops[e.Shop] = true
		if e.Shop == "shop1" {
			result.Subtotals.Shop1.Count++
			result.Subtotals.Shop1.Fields.ID.Sum += e.ID
		}
	}
	result.Distinct.Shop, result.Distinct.ID = len(shops), len(events)
	result.First.Shop, result.Last.Shop = events[0].Shop, events[len(events)-1].Shop
	return result
}

func tumblingResults(events []item) (results []modeResult) {
	for _, e := range events {
		results = append(results, totalsOf(events, e.window().Start, e.window().Start+windowMS))
	}
	return slices.Compact(results)
}

func sessionResults(events []item) (results []modeResult) {
	first := 0
	for i, e := range events {
		if i == len(events)-1 || events[i+1].time >= e.time+gapMS {
			results, first = append(results, totalsOf(events, events[first].time, e.time+gapMS)), i+1
		}
	}
	return results
}

func slidingResults(events []item) (results []modeResult) {
	for _, e := range events {
		results = append(results, totalsOf(events, e.time+1-windowMS, e.time+1))
	}
	return slices.Compact(results)
}

func episodeResults(events []item) (results []modeResult) {
	reached := those(slidingResults(events), func(r modeResult) bool { return r.Count >= 2 })
	for i, r := range reached {
		if i == 0 || reached[i-1].End+windowMS <= r.End {
			results = append(results, r)
		}
	}
	return results
}

func topGroupResults(users map[string][]item) (results []modeResult) {
	all := perUser(tumblingResults)(users)
	for _, r := range all {
		better := those(all, func(o modeResult) bool {
			return o.Start == r.Start && (o.Count > r.Count || o.Count == r.Count && o.Key < r.Key)
		})
		if r.Rank = len(better) + 1; r.Rank <= 2 {
			results = append(results, r)
		}
	}
	return results
}

func topRecordResults(events []item) (results []modeResult) {
	for _, w := range tumblingResults(events) {
		result, ranked := modeResult{Key: w.Key, Start: w.Start, End: w.End}, between(events, w.Start, w.End)
		slices.SortFunc(ranked, func(a, b item) int { return b.ID - a.ID })
		for i := range min(len(result.Top), len(ranked)) {
			result.Top[i].ID = ranked[i].ID
		}
		results = append(results, result)
	}
	return results
}
