package cluster

import (
	"fmt"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/core/api"
)

// examineReaders adds the problems of each lagging reader and topic once, however many brokers report them.
func (h *Health) examineReaders(brokers []api.Broker) {
	var readers []api.LaggingReader
	for _, b := range brokers {
		for _, r := range b.LaggingReaders {
			readers = r.AddTo(readers)
		}
	}
	for _, r := range readers {
		if r.Missed > 0 {
			h.Problems = append(h.Problems, problem{
				What: r.Kind, Name: r.Name,
				Error: fmt.Sprintf("it is paused, and retention or a purge has deleted %s of topic %s that it has not read",
					display.Plural(r.Missed, "record"), r.Topic),
				Remedy: "Resume it, or raise the topic's retention, to prevent further losses.",
			})
		}
		if !r.HeldSince.IsZero() {
			h.Problems = append(h.Problems, problem{
				What: r.Kind, Name: r.Name, Since: r.HeldSince,
				Error:  "it holds back the compaction of topic " + r.Topic + ", which grows and keeps its tombstones",
				Remedy: "Let it catch up, or delete it.",
			})
		}
	}
}
