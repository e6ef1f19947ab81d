package setups

import (
	"fmt"
	"slices"
	"strings"
)

// addTiering makes every topic that is not compacted move its records to the tier store at once. It draws nothing, so a
// seed has the same set-up with and without it.
func (g *generator) addTiering() {
	g.tiered = true
	for _, t := range g.topics {
		if !t.compacted() {
			t.config["remote.storage.enable"], t.config["local.retention.ms"] = "true", "1"
		}
	}
	note := func(kind string, has bool) {
		if has {
			g.kinds[kind] = true
		}
	}
	for _, n := range g.nodes {
		note("view of remote records", n.place == inView && n.source.tiered())
	}
	for _, r := range g.rounds {
		note("derivation of remote records", r.backlog != nil && r.backlog.source.tiered())
		note("replay of remote records", strings.HasPrefix(r.text, "replay dead letters"))
		note("aborted records in the tier store", g.source.tiered() && slices.ContainsFunc(r.batches, func(b batch) bool { return b.abort }))
	}
}

func (t *topic) tiered() bool { return t.config["remote.storage.enable"] == "true" }

// awaitRemoteBacklog waits until only the tier store has the input of a paused derivation, which may be nil.
func (r *run) awaitRemoteBacklog(paused *node) {
	if paused != nil {
		r.awaitRemote(paused.source)
	}
}

// awaitRemote waits until the leaders of the tiered topics have dropped all current records from their disks.
func (r *run) awaitRemote(topics ...*topic) {
	for _, t := range those(topics, (*topic).tiered) {
		var ends []int64
		r.until("move "+t.name+" to the tier store", func() (err error) {
			if len(ends) == 0 {
				if ends, err = r.ends(t.name, t.partitions); err != nil {
					return err
				}
			}
			described, err := r.client.Topic(r.ctx, t.name)
			if err != nil {
				return err
			}
			for p, end := range ends {
				if p >= len(described.State) || described.State[p].Tier.LocalStartOffset < end {
					return fmt.Errorf("partition %d has local records before offset %d: %s", p, end, asJSON(described.State))
				}
			}
			return nil
		})
	}
}
