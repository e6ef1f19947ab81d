package lookup

import (
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/flows"
)

// fillerPlan lists what one reader of a table waits for, as of an image.
type fillerPlan struct {
	image       *metadata.Image
	copied      []*metadata.Topic // upstream topics that a link or a restore fills
	derivations []string          // each after those that feed it
	steps       []uint64          // their ids, which a replay or a repartitioning changes
	paused      bool              // one of them does not run

	// A computed route enters the graph with its first record. A reader therefore also waits for named, which has the
	// derivations whose modules contain the name of a filling topic. While one of origins has had no record, a derivation
	// waits for widened instead, which has every derivation that could route there. Either is nil if it adds nothing.
	origins        []string
	named, widened *fillerPlan
}

func planFillers(image *metadata.Image, table string, reader flow.Node, named []flow.Edge) *fillerPlan {
	graph := flows.Of(image)
	p := planIn(graph, image, table, reader)
	assuming := func(g *flow.Graph) *fillerPlan {
		if len(named) > 0 {
			g = g.With(named)
		}
		if g == graph {
			return nil
		}
		wider := planIn(g, image, table, reader)
		if !slices.ContainsFunc(wider.derivations, func(name string) bool { return !slices.Contains(p.derivations, name) }) {
			return nil
		}
		return wider
	}
	if p.named = assuming(graph); p.named != nil {
		p.paused = p.paused || p.named.paused
	}
	if reader.Kind != flow.Derivation {
		return p
	}
	if origins, widened := graph.Undeclared(table); widened != nil {
		if p.widened = assuming(widened); p.widened != nil {
			p.origins = origins
		}
	}
	return p
}

func planIn(graph *flow.Graph, image *metadata.Image, table string, reader flow.Node) *fillerPlan {
	p := &fillerPlan{image: image}
	node := flow.Topic.Named(table)
	for _, n := range append(graph.Upstream(flow.Internal, node), node) {
		if t := image.Topic(n.Name); n.Kind == flow.Topic && t != nil && (t.Link != nil || t.Restoring != "") {
			p.copied, p.paused = append(p.copied, t), p.paused || copyState(image, t) != ""
		}
	}
	for _, n := range graph.Fillers(table, reader) {
		if d := image.Derivation(n.Name); n.Kind == flow.Derivation && d != nil {
			p.derivations, p.paused = append(p.derivations, d.Name), p.paused || d.Paused
			for _, step := range d.Steps() {
				p.steps = append(p.steps, step.ID)
			}
		}
	}
	return p
}

// sameFillers accepts nil plans.
func (p *fillerPlan) sameFillers(other *fillerPlan) bool {
	if p == other || p == nil || other == nil {
		return p == other
	}
	return slices.Equal(p.steps, other.steps) && p.named.sameFillers(other.named) && p.widened.sameFillers(other.widened) &&
		slices.EqualFunc(p.copied, other.copied, func(a, b *metadata.Topic) bool { return a.ID == b.ID })
}

func (p *fillerPlan) empty() bool {
	return len(p.copied)+len(p.derivations)+len(p.origins) == 0 && p.named == nil
}

// copyState returns why a linked or restoring topic cannot become current now, or "".
func copyState(image *metadata.Image, t *metadata.Topic) string {
	switch {
	case t.Link == nil:
		return "incomplete"
	case t.Link.Stopped != "":
		return "stopped"
	}
	if c := (metadata.Connectors{Image: image}).ByID(t.Link.ID); c != nil && c.Paused {
		return "paused"
	}
	return ""
}
