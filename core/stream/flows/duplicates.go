package flows

import (
	"context"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// Modules tells which modules are stateful.
type Modules interface {
	KeepsState(ctx context.Context, m *metadata.Module) (bool, error)
}

// KeepsState reports whether a stage of a derivation is stateful.
func KeepsState(ctx context.Context, modules Modules, image *metadata.Image, d *metadata.Derivation) (bool, error) {
	for _, s := range d.Stages {
		if stateful, err := modules.KeepsState(ctx, image.Module(s.Module, s.Version)); stateful || err != nil {
			return stateful, err
		}
	}
	return false, nil
}

// WithQueues returns the newest image, and its graph with the work queues, which are not part of the metadata.
type WithQueues func(context.Context) (*metadata.Image, *flow.Graph, error)

// Doubled returns the stateful derivations, sinks and queues downstream of a node. Their results are doubled if the node passes a
// record on a second time. graph is that of the image, with its queues.
func Doubled(
	ctx context.Context, modules Modules, image *metadata.Image, graph *flow.Graph, from flow.Node,
) (doubled []flow.Node, err error) {
	beforeQueues := func(e flow.Edge) bool { return flow.Carries(e) && e.From.Kind != flow.Queue }
	for _, n := range graph.Downstream(beforeQueues, from) {
		affected := n.Kind == flow.Sink || n.Kind == flow.Queue
		if n.Kind == flow.Derivation && n != from {
			if affected, err = KeepsState(ctx, modules, image, image.Derivation(n.Name)); err != nil {
				return nil, err
			}
		}
		if affected {
			doubled = append(doubled, n)
		}
	}
	return doubled, nil
}
