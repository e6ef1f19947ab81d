package setups

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// addSums adds a total by user of the table's rows, and rebuilds it during some of the rounds that apply no manifest. A flow that adds
// partitions gets none, because it would make the broker refuse that.
func (g *flowGenerator) addSums() {
	if g.kinds["add partitions"] {
		return
	}
	g.sums, g.kinds["totals of rows"] = g.topic(), true
	g.sums.config["cleanup.policy"] = "compact"
	sum := newAction("aggregate", `{"by":"value.user","fields":["id"]}`, unchanged)
	s := step{role: &role{place: inDerivation, source: g.lookups, output: g.sums}, name: g.name + "-sums", start: "earliest", actions: []action{sum}}
	for i := range g.manifests {
		g.manifests[i].steps = append(slices.Clip(g.manifests[i].steps), s)
	}
	for i, round := range g.flow.rounds {
		if !strings.Contains(round.text, "manifest") && g.sometimes(2, "rebuild") {
			g.flow.rounds[i].text += ", during a rebuild of " + s.name
			g.flow.rounds[i].play = func(r *flowRun, first, second traffic) {
				r.until("rebuild "+s.name, func() error {
					_, err := client.Rebuilds{Client: r.client}.Start(r.ctx, s.name, client.RebuildSpec{})
					return err
				})
				round.play(r, first, second)
			}
		}
	}
}

// checkSums waits until a rebuild has ended, and each user has the sum of the ids of the current rows.
func (r *flowRun) checkSums() {
	want := map[string]int{}
	for _, round := range r.flow.rounds {
		for _, b := range slices.Concat(round.first.batches, round.second.batches) {
			for _, e := range b.items {
				if ids := r.ledger.rows[e.Shop]; b.stream == r.rows && ids[len(ids)-1] == e.ID {
					want[e.User] += e.ID
				}
			}
		}
	}
	r.until("wait for the totals of the rows", func() error {
		d, err := r.describe(r.writerOf(r.sums))
		if err != nil {
			return err
		} else if d.Rebuild != nil {
			return fmt.Errorf("the rebuild is %s", asJSON(d.Rebuild))
		}
		got := map[string]int{}
		for _, a := range r.arrivals(r.sums.name, r.sums.partitions, "HTTP consumer") {
			var total struct {
				Fields struct{ ID struct{ Sum int } }
			}
			if a.value == "" {
				delete(got, a.key)
			} else if err := json.Unmarshal([]byte(a.value), &total); err != nil {
				return permanent{err}
			} else {
				got[a.key] = total.Fields.ID.Sum
			}
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("the sums are %v, want %v", got, want)
		}
		return nil
	})
}
