package lookup

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/wasm/interpreter"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// minCompiledName is the length below which a name occurs in compiled code by chance.
const minCompiledName = 4

// namedRoutes finds the undeclared routes to tables whose destination is a constant in a module. It is safe for
// concurrent use. Without it, a lookup would have to wait for every derivation with a custom module.
type namedRoutes struct {
	modules pipeline.ModuleSource

	mu    sync.Mutex // guards the fields below; held while a module is read
	image *metadata.Image
	edges []flow.Edge      // of image
	known map[mention]bool // those that edges has needed
}

type mention struct{ hash, topic string }

// of returns the routes in an image.
func (n *namedRoutes) of(ctx context.Context, image *metadata.Image) []flow.Edge {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.image == image {
		return n.edges
	}
	earlier := n.known
	n.image, n.known = image, map[mention]bool{}
	var hash string // of wasm
	var wasm []byte
	contains := func(m mention) bool {
		found, known := earlier[m]
		if !known {
			if m.hash != hash {
				hash = m.hash
				wasm, _ = n.modules.Get(ctx, hash) // its derivation reports the error
			}
			if wasm == nil {
				return true
			}
			found = containsName(wasm, m.topic)
		}
		n.known[m] = found
		return found
	}
	n.edges = slices.DeleteFunc(flows.Of(image).RoutesToTables(), func(e flow.Edge) bool {
		d, topic := image.Derivation(e.From.Name), e.To.Name
		return d.Reads(topic) || !slices.ContainsFunc(d.Stages, func(s metadata.Stage) bool {
			m := image.Module(s.Module, s.Version)
			return m != nil && builtin.Name(m.SHA256) == "" && s.MayRoute(topic) && !slices.Contains(s.Tables, topic) &&
				contains(mention{m.SHA256, topic})
		})
	})
	return n.edges
}

// containsName reports whether a module may have a name as a string constant.
func containsName(wasm []byte, name string) bool {
	script, ok := interpreter.Segment(wasm)
	if !ok {
		return len(name) >= minCompiledName && bytes.Contains(wasm, []byte(name))
	}
	return slices.ContainsFunc([]string{`"`, "'", "`"}, func(quote string) bool { return bytes.Contains(script, []byte(quote+name+quote)) })
}
