package preflight

import (
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// mistake is a setting of a stage that sends data where it was not meant to go. Unlike a finding, it always refuses a change.
type mistake struct {
	stage int
	text  string
}

// inspection finds the mistakes in one image.
type inspection struct {
	static, sampled *tracer
	live            *metadata.Image // whose pipelines have written the recent records
}

func (c *Checker) inspect(image *metadata.Image) inspection {
	return inspection{c.tracer(image, false), c.tracer(image, true), c.Image()}
}

// RefuseMistakes checks the resources that a change sets. It also refuses the change if it moves a field away from a
// mask or a declaration downstream. after is the image that the change would leave.
func (c *Checker) RefuseMistakes(ctx context.Context, after *metadata.Image, changed []flow.Node) error {
	next, old := c.inspect(after), c.tracer(c.Image(), false)
	for _, n := range changed {
		if found := next.mistakes(ctx, n); len(found) > 0 {
			return errcode.New(errcode.InvalidPipeline, "%s: %s", n, found[0])
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.Limits.Check)
	defer cancel()
	for _, n := range flows.Of(after).Downstream(flow.Any, changed...) {
		if slices.Contains(changed, n) || !c.Caller.SeesStages(ctx, n) {
			continue
		}
		spec := specOf(after, n)
		for _, m := range next.static.misplacedMasks(ctx, spec) {
			if !slices.Contains(old.misplacedMasks(ctx, spec), m) {
				return errcode.New(errcode.InvalidPipeline, "the change would break %s: %s, or mask both", n, m.in(spec, "stage"))
			}
		}
		for _, m := range next.static.wrongFields(ctx, spec, nil) {
			if !slices.Contains(old.wrongFields(ctx, spec, nil), m) {
				return errcode.New(errcode.InvalidPipeline, "the change would break %s: %s", n, m.in(spec, "stage"))
			}
		}
	}
	return refuseNewExposedKeys(ctx, old, next.static)
}

// Problems returns the mistakes of the stored resources, and the masks that writers bypass.
func (c *Checker) Problems(ctx context.Context) (all []api.FlowProblem) {
	image := c.Image()
	stored, graph := c.inspect(image), flows.Of(image)
	exposed := stored.static.exposedKeys(ctx, metadata.Connectors{Image: image}.List()...)
	for _, n := range graph.Nodes() {
		if specOf(image, n).Stages == nil || !c.Caller.SeesStages(ctx, n) {
			continue
		}
		for _, text := range slices.Concat(stored.mistakes(ctx, n), c.bypasses(ctx, graph, n), exposed.at(n)) {
			all = append(all, api.FlowProblem{FlowNode: api.FlowNode{Kind: string(n.Kind), Name: n.Name}, Detail: text})
		}
	}
	return all
}

// bypasses describes the writers that go past a write pipeline which may hide something.
func (c *Checker) bypasses(ctx context.Context, graph *flow.Graph, n flow.Node) (found []string) {
	conceals := func(s metadata.Stage) bool { return c.traits(ctx, s).Is(builtin.Redacts | builtin.Conceals) }
	if n.Kind != flow.Pipeline || !slices.ContainsFunc(specOf(c.Image(), n).Stages, conceals) {
		return nil
	}
	for _, e := range graph.Into(flow.Topic.Named(n.Name)) {
		if e.From == n || e.From.Kind == flow.Link || e.Possible {
			continue
		}
		writer := "another pipeline or derivation"
		if c.Caller.SeesStages(ctx, e.From) {
			writer = e.From.String()
		}
		found = append(found, fmt.Sprintf("the records of %s bypass its masks; set all_writes (--all-writes) on this pipeline", writer))
	}
	return slices.Compact(found)
}

// mistakes describes those of a pipeline, view or derivation.
func (in inspection) mistakes(ctx context.Context, n flow.Node) (found []string) {
	ctx, cancel := context.WithTimeout(ctx, in.static.Limits.Sample+in.static.Limits.Check)
	defer cancel()
	var active []metadata.Stage
	if n.Kind == flow.Pipeline {
		active = specOf(in.live, n).Stages
	}
	check := func(spec transform.Spec, noun string) {
		masks := in.static.misplacedMasks(ctx, spec)
		if masks == nil {
			masks = in.sampled.unmatchedMasks(ctx, spec, active)
		}
		for _, m := range slices.Concat(masks, in.sampled.wrongFields(ctx, spec, active), in.static.routesToSource(ctx, spec)) {
			found = append(found, m.in(spec, noun))
		}
	}
	spec := specOf(in.static.Image(), n)
	tried := spec.Candidate != nil && in.static.Image() != in.live && metadata.SameStages(spec.Stages, active)
	if !tried { // a mistake of the active stages must not block the trial of their replacement
		check(spec, "stage")
	}
	if spec.Candidate != nil {
		spec.Stages = spec.Candidate.Stages
		check(spec, "candidate stage")
	}
	return found
}

func (m mistake) in(spec transform.Spec, noun string) string {
	return fmt.Sprintf("%s %d (%s): %s", noun, m.stage, spec.Stages[m.stage].Module, m.text)
}

// routesToSource finds the routes of a derivation that name one of its sources. A plugin keeps such a record, so it would reach the
// output.
func (c *Checker) routesToSource(ctx context.Context, spec transform.Spec) (found []mistake) {
	for i, s := range spec.Stages {
		for _, topic := range c.traits(ctx, s).Destinations {
			reads := slices.ContainsFunc(inputsOf(spec), func(in metadata.Input) bool { return in.Topic == topic })
			if reads && spec.Place == abi.PlaceDerivation && topic != spec.Output {
				found = append(found, mistake{i, fmt.Sprintf("a derivation cannot route to its source %q; "+
					"route to another topic, and return the records with a route of a second derivation", topic)})
			}
		}
	}
	return found
}
