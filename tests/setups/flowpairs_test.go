package setups

import (
	"encoding/json"
	"fmt"
	"slices"
)

// pairs is a stream join, by shop, of the events that two outlets observe. Its interval covers all events.
type pairs struct {
	of     [2]*outlet
	output *topic
}

// addPairs adds the step to all manifests of every fourth flow.
func (g *flowGenerator) addPairs() {
	outlets := those(g.outlets, func(o *outlet) bool { return o.source == o.stored && slices.Contains(g.events, o.source) })
	if g.seed%4 != 0 || len(outlets) < 2 {
		return
	}
	order := g.Perm(len(outlets))
	g.pairs, g.kinds["stream join"] = &pairs{[2]*outlet{outlets[order[0]], outlets[order[1]]}, g.topic()}, true
	s := step{
		role: &role{place: inDerivation, source: g.pairs.of[0].source, output: g.pairs.output}, name: g.name + "-pairs", start: "earliest",
		actions: []action{
			newAction("compute", `{"value":"value.id","key":"upper(value.shop)","tombstones":"drop"}`, unchanged),
			newAction("join", `{"within":"36500d"}`, unchanged),
		},
	}
	for i := range g.manifests {
		g.manifests[i].steps = append(slices.Clip(g.manifests[i].steps), s)
	}
}

// inputs returns the member of that name in the step's manifest entry.
func (p *pairs) inputs() []object {
	return []object{{"topic": p.of[0].source.name}, {"topic": p.of[1].source.name}}
}

// checkPairs waits until each pair of events with the same shop is in the output once, and no other.
func (r *flowRun) checkPairs(out outcomes) {
	of, t, want := r.pairs.of, r.pairs.output, map[[2]int]bool{}
	for _, a := range out.at[of[0]] {
		for _, b := range out.at[of[1]] {
			if a.Shop == b.Shop {
				want[[2]int{a.ID, b.ID}] = true
			}
		}
	}
	r.until("wait for the pairs", func() error {
		got := map[[2]int]bool{}
		for _, a := range r.arrivals(t.name, t.partitions, "HTTP consumer") {
			var ids map[string]int
			err := json.Unmarshal([]byte(a.value), &ids)
			pair := [2]int{ids[of[0].source.name], ids[of[1].source.name]}
			if err != nil || !want[pair] || got[pair] {
				r.reporter(t.name)(checkJoins, "%+v is repeated, or is no pair of events", a)
				return nil
			}
			got[pair] = true
		}
		if len(got) < len(want) {
			return fmt.Errorf("there are %d of %d pairs", len(got), len(want))
		}
		return nil
	})
}
