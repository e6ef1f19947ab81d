package access

import (
	"context"
	"regexp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

func resourceOf(n flow.Node) auth.Resource { return auth.Type(n.Kind).Named(n.Name) }

// Flow returns the part of a graph that the caller may see.
func (r Redactor) Flow(ctx context.Context, g *flow.Graph) *api.Flow {
	described := &api.Flow{Nodes: []api.FlowNode{}, Edges: []api.FlowEdge{}}
	convert := func(n flow.Node) api.FlowNode { return api.FlowNode{Kind: string(n.Kind), Name: n.Name} }
	for _, n := range g.Nodes() {
		if r.seesNode(ctx, n) {
			described.Nodes = append(described.Nodes, convert(n))
		}
	}
	sees := r.Edges(ctx)
	for _, e := range g.Edges() {
		if sees(e) {
			described.Edges = append(described.Edges, api.FlowEdge{From: convert(e.From), To: convert(e.To), Kind: string(e.Kind), Possible: e.Possible})
		}
	}
	return described
}

func (r Redactor) seesNode(ctx context.Context, n flow.Node) bool {
	if n.Kind == flow.Topic && catalog.KeptIn(n.Name) != "" {
		return false
	}
	// The description of a topic shows that it has a pipeline.
	return r.Permits(ctx, auth.Describe, resourceOf(n)) || n.Kind == flow.Pipeline && r.Permits(ctx, auth.Describe, auth.Topic.Named(n.Name))
}

// Edges selects the edges that the caller may see. Those that only stages name need describe_configs, as the stages do.
func (r Redactor) Edges(ctx context.Context) flow.Filter {
	return func(e flow.Edge) bool {
		staged := e.Kind != flow.Records && (e.From.Kind == flow.Pipeline || e.From.Kind == flow.Derivation)
		return r.seesNode(ctx, e.From) && r.seesNode(ctx, e.To) && (!staged || r.Stages(ctx)(e.From))
	}
}

// Stages selects the resources whose stages the caller may see.
func (r Redactor) Stages(ctx context.Context) func(flow.Node) bool {
	return func(n flow.Node) bool { return r.Permits(ctx, auth.DescribeConfigs, resourceOf(n)) }
}

// awaitedFiller matches the description of a wait for the filler of a table.
var awaitedFiller = regexp.MustCompile(`^waiting for (derivation|link) "([^"]+)"`)

// hideFiller removes the name of a filler that the caller may not describe.
func (r Redactor) hideFiller(ctx context.Context, text *string) {
	if m := awaitedFiller.FindStringSubmatch(*text); m != nil && !r.Permits(ctx, auth.Describe, auth.Type(m[1]).Named(m[2])) {
		*text = "waiting for a " + m[1] + (*text)[len(m[0]):]
	}
}

// upstreamHolder matches the upstream partition or producers that stream time waits for.
var upstreamHolder = regexp.MustCompile(`^(?:(derivation|pipeline) (\S+), |producers of (topic) (\S+)$)`)

// inputName matches the topic that follows the partition of a derivation with several inputs.
var inputName = regexp.MustCompile(`^(partition \d+) of \S+`)

// hideHolder removes the name of an upstream resource that the caller may not describe.
func (r Redactor) hideHolder(ctx context.Context, text *string) {
	m := upstreamHolder.FindStringSubmatch(*text)
	if m == nil {
		return
	}
	kind, name := m[1]+m[3], m[2]+m[4]
	switch {
	case r.Permits(ctx, auth.Describe, resourceOf(flow.Kind(kind).Named(name))):
	case m[3] != "":
		*text = "producers of an upstream topic"
	default:
		*text = "an upstream " + kind + ", " + inputName.ReplaceAllString((*text)[len(m[0]):], "$1")
	}
}
