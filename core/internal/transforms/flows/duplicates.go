package flows

import (
	"context"

	"github.com/wasmill/wasmill/core/flow"
	"github.com/wasmill/wasmill/core/metadata"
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

// Doubled returns the stateful derivations and the sinks downstream of a node. Their results are doubled if the node passes a
// record on a second time.
func Doubled(ctx context.Context, modules Modules, image *metadata.Image, from flow.Node) (doubled []flow.Node, err error) {
	for _, n := range Of(image).Downstream(flow.Carries, from) {
		affected := n.Kind == flow.Sink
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
