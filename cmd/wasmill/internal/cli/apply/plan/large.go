package plan

import (
	"context"
	"errors"
	"slices"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// maxSwitchBytes is the size from which new resources get switches of their own. The cluster accepts 1 MiB, including
// what it adds to the stages.
const maxSwitchBytes = 384 << 10

// ErrTooLarge means that the changes which belong together exceed what the cluster accepts.
var ErrTooLarge = errors.New("the changes of the running flow are too large for one switch")

// divide returns the parts of each switch. The first has all that are connected to a change of the running flow.
func (e *Execution) divide(ctx context.Context, parts []part) ([][]part, error) {
	total := 0
	for _, p := range parts {
		total += p.bytes
	}
	if total <= maxSwitchBytes {
		return [][]part{parts}, nil
	}
	live, err := resource.ServedFlow(ctx, e.Cluster.Client)
	if err != nil {
		return nil, err
	}
	var changed []flow.Node
	for _, p := range parts {
		opensTopic := len(p.requests) > 1
		if p.Action != Create || p.Kind == resource.KindPipeline && !opensTopic {
			changed = append(changed, flow.Kind(p.Kind).Named(p.Name))
		}
	}
	running := withParts(live, parts).Connected(changed...)
	switches, size := [][]part{nil}, maxSwitchBytes
	for _, p := range parts {
		if running[flow.Kind(p.Kind).Named(p.Name)] {
			switches[0] = append(switches[0], p)
			continue
		}
		if size += p.bytes; size > maxSwitchBytes {
			switches, size = append(switches, nil), p.bytes
		}
		switches[len(switches)-1] = append(switches[len(switches)-1], p)
	}
	return switches, nil
}

// withParts returns a graph with the edges of the running flow, and those that exist after some changes.
func withParts(live *flow.Graph, parts []part) *flow.Graph {
	b := new(flow.Builder)
	for _, n := range live.Nodes() {
		if n.Kind == flow.View { // a sink may read it
			b.View(n.Name, "", nil)
		}
	}
	for _, p := range parts {
		resource.AddToFlow(b, p.node.Resource)
	}
	return flow.New(nil, slices.Concat(live.Edges(), b.Graph().Edges()))
}
