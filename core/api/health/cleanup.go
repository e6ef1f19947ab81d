package health

import (
	"cmp"
	"context"
	"fmt"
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

// checkErasures adds one problem for each topic and cause, however many brokers report it.
func (r *report) checkErasures(ctx context.Context, s Source) error {
	var order []api.OverdueErasure // without times
	reporters, earliest := map[api.OverdueErasure][]string{}, map[api.OverdueErasure]api.OverdueErasure{}
	for _, b := range brokersOf(ctx, s) {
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
		known := erasureCauses[key.Cause]
		p, cause := ofTopic(key.Topic), "erasure is overdue on broker "+strings.Join(reporters[key], ", ")+": "+cmp.Or(known.text, key.Cause)
		if key.Derivation != "" {
			p, cause = problem{Kind: api.ProblemOfDerivation, Name: key.Derivation}, "in its topic "+key.Topic+", "+cause
		}
		p.Since = earliest[key].Since
		r.warn(p, cause, known.remedy)
	}
	return nil
}

// checkReaders adds the problems of each lagging reader and topic once, however many brokers report them.
func (r *report) checkReaders(ctx context.Context, s Source) error {
	var readers []api.LaggingReader
	for _, b := range brokersOf(ctx, s) {
		for _, reader := range b.LaggingReaders {
			readers = reader.AddTo(readers)
		}
	}
	for _, reader := range readers {
		p := problem{Kind: api.ProblemKind(reader.Kind), Name: reader.Name, Topic: reader.Topic}
		if reader.Missed > 0 {
			r.warn(p, fmt.Sprintf("it is paused, and retention or a purge has deleted %s of topic %s that it has not read",
				plural(reader.Missed, "record"), reader.Topic), "Resume it, or raise the topic's retention, to prevent further losses.")
		}
		if !reader.HeldSince.IsZero() {
			p.Since = reader.HeldSince
			r.warn(p, "it holds back the compaction of topic "+reader.Topic+", which grows and keeps its tombstones", "Let it catch up, or delete it.")
		}
	}
	return nil
}
