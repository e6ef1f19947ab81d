// Package flows gives the parts of a broker the graph of the flow in an image of the metadata.
package flows

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"weak"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// graphs has a *flow.Graph for each weak.Pointer[metadata.Image] that is still in use.
var graphs sync.Map

// latest is the last result of build.
var latest atomic.Pointer[built]

type built struct {
	image *metadata.Image
	graph *flow.Graph
}

// build reuses the last graph if it can. A deployment makes an image for each of its changes, and most of them move no edge.
func build(image *metadata.Image) *flow.Graph {
	next := &built{image: image}
	if last := latest.Load(); last != nil && last.image.SameFlow(image, builtin.Name) {
		next.graph = last.graph
	} else {
		next.graph = Builder(image).Graph()
	}
	latest.Store(next)
	return next.graph
}

// Builder returns a builder that has every resource of an image.
func Builder(image *metadata.Image) *flow.Builder { return metadata.FlowOf(image, builtin.Name) }

// Of returns the graph of an image. Callers share it for as long as the image exists.
func Of(image *metadata.Image) *flow.Graph {
	key := weak.Make(image)
	graph, known := graphs.Load(key)
	if !known {
		if graph, known = graphs.LoadOrStore(key, build(image)); !known {
			runtime.AddCleanup(image, func(key weak.Pointer[metadata.Image]) { graphs.Delete(key) }, key)
		}
	}
	return graph.(*flow.Graph)
}

// Fed reports whether the metadata shows that derivations or routes fill a topic or its original, or have done so. Its records
// are then not in time order.
func Fed(image *metadata.Image, t *metadata.Topic) bool {
	return t.Fed || t.Link == nil && slices.ContainsFunc(Of(image).Writers(t.Name), func(e flow.Edge) bool {
		return e.From.Kind == flow.Pipeline || e.From.Kind == flow.Derivation && !e.Possible
	})
}
