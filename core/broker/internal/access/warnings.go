package access

import (
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/flows"
)

// Warner adds warnings about bypassed write pipelines to descriptions. A warning names a pipeline or derivation only to
// a caller that may see its stages.
type Warner struct{ *Guard }

const applyToAll = "set all_writes on that pipeline to apply it to them"

// Pipeline adds the warnings of p, which may be nil.
func (w Warner) Pipeline(ctx context.Context, p *api.Pipeline) *api.Pipeline {
	if p == nil {
		return nil
	}
	image := w.Image()
	graph, node := flows.Of(image), flow.Pipeline.Named(p.Topic)
	if Visibility(w).SeesStages(ctx, node) {
		p.Warnings = w.bypasses(ctx, image, graph.From(node))
		fed := slices.ContainsFunc(graph.Into(node), func(e flow.Edge) bool {
			return e.Writes() && e.From != node && (e.From.Kind == flow.Derivation || e.From.Kind == flow.Pipeline)
		})
		for _, e := range graph.From(node) {
			if fed && e.Kind == flow.Route && e.To.Name != p.Topic && w.Permits(ctx, auth.Describe, auth.Topic.Named(e.To.Name)) {
				p.Warnings = append(p.Warnings, fmt.Sprintf("the pipeline of topic %q may route to %q, but a stage fails if it "+
					"routes a record that came from another topic; use a derivation for those", p.Topic, e.To.Name))
			}
		}
	}
	if !p.AllWrites {
		p.Warnings = append(p.Warnings, w.bypasses(ctx, image, graph.Writers(p.Topic))...)
	}
	if t := image.Topic(p.Topic); t != nil && t.Link != nil {
		p.Warnings = append(p.Warnings, fmt.Sprintf("the pipeline of topic %q starts with the topic's promotion, and never "+
			"applies to the records that its link copies; use a view or a derivation for those", p.Topic))
	}
	if p.Bypassed > 0 {
		p.Warnings = append(p.Warnings, fmt.Sprintf("%d records from other topics have bypassed the pipeline of topic %q; %s",
			p.Bypassed, p.Topic, applyToAll))
	}
	slices.Sort(p.Warnings)
	p.Warnings = slices.Compact(p.Warnings)
	return p
}

// Derivation adds the warnings of d, which may be nil.
func (w Warner) Derivation(ctx context.Context, d *api.Derivation) *api.Derivation {
	if d == nil {
		return nil
	}
	image := w.Image()
	if node := flow.Derivation.Named(d.Name); Visibility(w).SeesStages(ctx, node) {
		d.Warnings = append(d.Warnings, w.bypasses(ctx, image, flows.Of(image).From(node))...)
	}
	return d
}

// SeesStages reports whether the caller may read the stages of a pipeline, view or derivation.
func (v Visibility) SeesStages(ctx context.Context, n flow.Node) bool {
	return v.Permits(ctx, auth.DescribeConfigs, resourceOf(n))
}

var edgeRecords = map[flow.EdgeKind]string{
	flow.Records: "records from", flow.DeadLetter: "dead letters from", flow.Route: "any records routed by",
}

// bypasses describes the edges by which derivations and pipelines write past a pipeline without all_writes.
func (w Warner) bypasses(ctx context.Context, image *metadata.Image, edges []flow.Edge) (warnings []string) {
	for _, e := range edges {
		to, derived := e.To.Name, e.From.Kind == flow.Derivation
		if p := image.Pipeline(to); p == nil || p.AllWrites || !derived && (e.From.Kind != flow.Pipeline || e.Kind == flow.Records) {
			continue
		}
		from := fmt.Sprintf("the pipeline of topic %q", e.From.Name)
		switch {
		case !w.Permits(ctx, auth.Describe, auth.Topic.Named(to)) && !w.Permits(ctx, auth.Describe, auth.Pipeline.Named(to)):
			continue // a stage's configuration must not reveal whether a topic exists
		case !Visibility(w).SeesStages(ctx, e.From):
			from = "another pipeline or derivation"
		case derived:
			from = fmt.Sprintf("derivation %q", e.From.Name)
		}
		warnings = append(warnings, fmt.Sprintf("%s %s bypass the pipeline of topic %q; %s", edgeRecords[e.Kind], from, to, applyToAll))
	}
	return warnings
}
