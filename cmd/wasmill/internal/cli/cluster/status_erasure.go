package cluster

import (
	"cmp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
)

// erasureCauses has the explanation and the remedy for each cause of an overdue erasure.
var erasureCauses = map[string]struct{ text, remedy string }{
	api.ErasureBehind: {
		"compaction is behind or fails", "See the broker's log. Free disk space, or raise --compact-rate or max.compaction.lag.ms.",
	},
	api.ErasureTransaction: {"a transaction is open", "Commit or abort it, or wait for its timeout."},
	api.ErasureDerivation:  {"a derivation has not processed the records", "Find it with 'wasmill derive list', and resume it or let it catch up."},
	api.ErasureTiered: {
		"the tier store may still have records of the topic", "Set remote.log.delete.on.disable=true on the topic, and repair the store if it fails.",
	},
	api.ErasureConflict: {
		"a deleted row is in another partition than its tombstone, or has another spelling of the key",
		"Write a tombstone with the row's exact key to the row's partition.",
	},
}

// examineErasures adds one problem for each topic and cause, however many brokers report it.
func (h *Health) examineErasures(brokers []api.Broker) {
	var order []api.OverdueErasure // without times
	reporters, earliest := map[api.OverdueErasure][]string{}, map[api.OverdueErasure]api.OverdueErasure{}
	for _, b := range brokers {
		for _, e := range b.OverdueErasures {
			key := api.OverdueErasure{Topic: e.Topic, Derivation: e.Derivation, Cause: e.Cause}
			if reporters[key] == nil {
				order = append(order, key)
			}
			if reporters[key] == nil || e.Since.Before(earliest[key].Since) {
				earliest[key] = e
			}
			reporters[key] = append(reporters[key], b.ID)
		}
	}
	for _, key := range order {
		cause := erasureCauses[key.Cause]
		p := problem{
			What: "topic", Name: key.Topic, Remedy: cause.remedy, Since: earliest[key].Since,
			Error: "erasure is overdue on broker " + strings.Join(reporters[key], ", ") + ": " + cmp.Or(cause.text, key.Cause),
		}
		if key.Derivation != "" {
			p.What, p.Name, p.Error = "derivation", key.Derivation, "in its topic "+key.Topic+", "+p.Error
		}
		h.Problems = append(h.Problems, p)
	}
}

// examineSplitTopics adds the compacted topics whose added partitions would now be refused.
func (h *Health) examineSplitTopics(brokers []api.Broker) {
	var names []string
	for _, b := range brokers {
		names = append(names, b.SplitTopics...)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		h.Problems = append(h.Problems, problem{
			What: "topic", Name: name,
			Error:  "it is compacted and holds records from before an addition of partitions, which later records and tombstones can miss",
			Remedy: "Write its rows again and purge the older records, or derive a compacted topic with another partition count.",
		})
	}
}
