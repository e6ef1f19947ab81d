package setups

import (
	"encoding/json"
	"fmt"
	"slices"
)

// totals is a running count by key of the events that an outlet observes. Its derivation starts without repartitioning, and
// must repartition itself if some events have no key, or several partitioners fill its source.
type totals struct {
	of     *outlet
	output *topic
}

// addTotals adds the step to all manifests, and removes the keys of some events or scatters them. A flow that adds partitions gets
// no totals, because they would make the broker refuse that.
func (g *flowGenerator) addTotals() {
	o := oneOf(g.generator, those(g.outlets, func(o *outlet) bool { return o.source == o.stored && o.source.partitions > 1 }))
	if o == nil || g.kinds["add partitions"] {
		return
	}
	g.totals, g.kinds["totals by key"] = &totals{o, g.topic()}, true
	count := newAction("aggregate", "{}", unchanged)
	s := step{role: &role{place: inDerivation, source: o.source, output: g.totals.output}, name: g.name + "-totals", start: "earliest", actions: []action{count}}
	for i := range g.manifests {
		g.manifests[i].steps = append(slices.Clip(g.manifests[i].steps), s)
	}
	for _, r := range g.flow.rounds[g.IntN(len(g.flow.rounds)):] {
		for _, b := range slices.Concat(r.first.batches, r.second.batches) {
			if b.stream != g.rows && b.stream.entry != byWebhook && g.sometimes(2, "events without a key") {
				b.items[g.IntN(len(b.items))].Key = ""
			}
			if b.stream != g.rows && b.stream.entry != byWebhook && g.sometimes(3, "a second partitioner") {
				b.items[g.IntN(len(b.items))].scattered = true
			}
		}
	}
}

// checkTotals waits until each key has each count from 1 to its number of events, and no other.
func (r *flowRun) checkTotals(out outcomes) {
	want := map[string]int{}
	for _, e := range out.at[r.totals.of] {
		want[e.key]++
	}
	t := r.totals.output
	r.until("wait for the totals", func() error {
		got := map[string][]int{}
		for _, a := range r.arrivals(t.name, t.partitions, "HTTP consumer") {
			var result struct{ Count int }
			err := json.Unmarshal([]byte(a.value), &result)
			if err != nil || result.Count < 1 || result.Count > want[a.key] || slices.Contains(got[a.key], result.Count) {
				r.reporter(t.name)(checkWindows, "%+v follows the counts %v of a key with %d events", a, got[a.key], want[a.key])
				return nil
			}
			got[a.key] = append(got[a.key], result.Count)
		}
		for key, events := range want {
			if len(got[key]) < events {
				return fmt.Errorf("key %q has the counts %v, and %d events", key, got[key], events)
			}
		}
		return nil
	})
}
