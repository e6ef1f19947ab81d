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
	// unique replaces the shop with the id of the first input's event, and a third of the id of the second's.
	unique bool
}

func (p *pairs) actions() []action {
	key, setting := "upper(value.shop)", ""
	if first := p.of[0].source.name; p.unique {
		key, setting = fmt.Sprintf("if(topic == '%s', value.id, floor(value.id / 3))", first), fmt.Sprintf(`,"unique":%q`, first)
	}
	return []action{
		newAction("compute", fmt.Sprintf(`{"value":"value.id","key":%q,"tombstones":"drop"}`, key), unchanged),
		newAction("join", `{"within":"36500d"`+setting+"}", unchanged),
	}
}

func (p *pairs) match(a, b item) bool {
	if a.N == notJSON || b.N == notJSON {
		return false
	}
	if p.unique {
		return a.ID == b.ID/3
	}
	return a.Shop == b.Shop
}

// addPairs adds the step to all manifests of every fourth flow.
func (g *flowGenerator) addPairs() {
	outlets := those(g.outlets, func(o *outlet) bool { return o.source == o.stored && slices.Contains(g.events, o.source) })
	if g.seed%4 != 0 || len(outlets) < 2 {
		return
	}
	order := g.Perm(len(outlets))
	g.pairs, g.kinds["stream join"] = &pairs{[2]*outlet{outlets[order[0]], outlets[order[1]]}, g.topic(), g.seed%12 == 0}, true
	if g.pairs.unique {
		g.kinds["unique join keys"] = true
	}
	s := step{
		role: &role{place: inDerivation, source: g.pairs.of[0].source, second: g.pairs.of[1].source, output: g.pairs.output},
		name: g.name + "-pairs", start: "earliest", actions: g.pairs.actions(),
	}
	for i := range g.manifests {
		g.manifests[i].steps = append(slices.Clip(g.manifests[i].steps), s)
	}
}

// checkPairs waits until each pair of matching events is in the output once, and no other.
func (r *flowRun) checkPairs(out outcomes) {
	of, t, want := r.pairs.of, r.pairs.output, map[[2]int]bool{}
	for _, a := range out.at[of[0]] {
		for _, b := range out.at[of[1]] {
			if r.pairs.match(a.item, b.item) {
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
