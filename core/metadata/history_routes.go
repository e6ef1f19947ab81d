package metadata

import (
	"slices"

	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// endedRoutes returns the topics that a write pipeline can route to in the receiver's image, but no longer in next. It omits
// those that have Topic.Fed, or are deleted.
func (i *Image) endedRoutes(next *Image) (ended []TopicID) {
	for name := range immutable.Differing(i.pipelines, next.pipelines, same) {
		n := flow.Pipeline.Named(name)
		if i.Pipeline(name) == nil {
			continue
		}
		remaining := next.othersOf(n)
		for _, id := range i.othersOf(n) {
			if t := next.TopicByID(id); t != nil && !t.Fed && !slices.Contains(remaining, id) {
				ended = append(ended, id)
			}
		}
	}
	return ended
}

// keepRoutes sets Topic.Fed in next for the endedRoutes. A partition cannot tell routed records from those of producers.
func (i *Image) keepRoutes(next *Image) {
	if next.agreed < FlowVersion {
		return
	}
	for _, id := range i.endedRoutes(next) {
		t := *next.TopicByID(id)
		t.Fed = true
		next.putTopic(&t)
	}
}
