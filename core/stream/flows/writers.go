package flows

import (
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// HasOtherWriter reports whether a resource besides one derivation is known to write to a topic. The graph has no producers.
func HasOtherWriter(image *metadata.Image, topic, derivation string) bool {
	graph, pipeline := Of(image), flow.Pipeline.Named(topic)
	return slices.ContainsFunc(slices.Concat(graph.Into(flow.Topic.Named(topic)), graph.Into(pipeline)), func(e flow.Edge) bool {
		return e.Writes() && !e.Possible && e.From != pipeline && e.From != flow.Derivation.Named(derivation)
	})
}
