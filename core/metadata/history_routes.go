package metadata

import (
	"slices"

	"github.com/wasmill/wasmill/core/flow"
	"github.com/wasmill/wasmill/core/immutable"
)

// endedRoutes returns the topics that a write pipeline can route to in the receiver's image, but no longer in next. It omits
// those that have Topic.Fed, or are deleted.
func (h History) endedRoutes(next *Image) (ended []TopicID) {
	for name := range immutable.Differing(h.pipelines, next.pipelines, same) {
		n := flow.Pipeline.Named(name)
		if h.Pipeline(name) == nil {
			continue
		}
		remaining := History{next}.othersOf(n)
		for _, id := range h.othersOf(n) {
			if t := next.TopicByID(id); t != nil && !t.Fed && !slices.Contains(remaining, id) {
				ended = append(ended, id)
			}
		}
	}
	return ended
}

// keepRoutes sets Topic.Fed in next for the endedRoutes. A partition cannot tell routed records from those of producers.
func (h History) keepRoutes(next *Image) {
	if next.agreed < FlowVersion {
		return
	}
	for _, id := range h.endedRoutes(next) {
		t := *next.TopicByID(id)
		t.Fed = true
		next.putTopic(&t)
	}
}
