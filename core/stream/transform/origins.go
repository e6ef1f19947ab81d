package transform

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/wasm/abi"
)

// stagesOf returns the alternative stages that a record of a pipeline can pass.
func stagesOf(p *metadata.Pipeline) [][]metadata.Stage {
	if p.Candidate.TakesRecords() {
		return [][]metadata.Stage{p.Stages, p.Candidate.Stages}
	}
	return [][]metadata.Stage{p.Stages}
}

// upstream returns a serde.Stage.Upstream whose search begins with start. It searches again when the metadata changes,
// because the steps upstream can be created and changed after the stage.
func (l *Loader) upstream(start func(*originWalk, position)) func(context.Context, []schema.Path) ([]serde.Origin, error) {
	origins := l.origins(start)
	return func(ctx context.Context, paths []schema.Path) ([]serde.Origin, error) {
		if len(paths) == 0 {
			return nil, nil
		}
		return origins(ctx, paths)
	}
}

// origins is upstream, except that no paths stand for all fields.
func (l *Loader) origins(start func(*originWalk, position)) func(context.Context, []schema.Path) ([]serde.Origin, error) {
	type result struct {
		image   *metadata.Image
		origins []serde.Origin
	}
	var last atomic.Pointer[result]
	return func(ctx context.Context, paths []schema.Path) ([]serde.Origin, error) {
		image, old := l.Image(), last.Load()
		if old != nil && old.image == image {
			return old.origins, nil
		}
		w := originWalk{ctx: ctx, loader: l, image: image, paths: paths, seen: map[string]bool{}}
		if image.MakesPlainJSON() {
			w.graph = flows.Of(image)
			start(&w, position{})
		}
		if w.err != nil {
			return nil, errcode.New(errcode.ModuleUnavailable, "cannot follow fields through a module upstream: %w", w.err)
		}
		if old != nil && reflect.DeepEqual(old.origins, w.origins) {
			w.origins = old.origins
		}
		last.Store(&result{image, w.origins})
		return w.origins, nil
	}
}

// originWalk follows the paths of a stage against the direction of the flow, to the schemas that their fields come from.
type originWalk struct {
	ctx     context.Context
	loader  *Loader
	image   *metadata.Image
	graph   *flow.Graph
	paths   []schema.Path // nil for all fields
	seen    map[string]bool
	origins []serde.Origin
	err     error // the first failure
}

// position is how the records at some point of the flow reach the stage.
type position struct {
	route   schema.Route
	decoded bool                     // another pipeline turns those with a schema into plain JSON on the way
	retyped bool                     // see serde.Origin
	asIs    bool                     // the stage takes the times in copied topics as they are
	former  []*metadata.FormerWriter // on the way; a record has passed each at most once
	passed  []any                    // the points on the way, if the walk is for all fields
}

func (p position) before(m schema.Mapping, decodes bool) position {
	p.route, p.decoded = append(schema.Route{m}, p.route...), p.decoded || decodes
	return p
}

// stageInput begins at a stage that follows earlier ones in a pipeline. What those decode, they follow themselves.
func (w *originWalk) stageInput(spec Spec, earlier steps, at position) {
	for spec, earlier := range earlier.perInput(spec) {
		w.beforeStage(spec, earlier, at)
	}
}

func (w *originWalk) beforeStage(spec Spec, earlier steps, at position) {
	at.asIs = len(earlier) > 0 && earlier[len(earlier)-1].asksToReinterpret()
	for _, s := range slices.Backward(earlier) {
		at.retyped = at.retyped || s.SchemaID != 0
		at = w.through(s, at)
	}
	if spec.Place == abi.PlaceWrite {
		w.visit(flow.Pipeline.Named(spec.Topic), at)
	} else {
		w.topic(spec.Topic, at)
	}
}

// stageOutput begins at the output of the last of the stages, which encodes it, and finds only the types that it gets.
func (w *originWalk) stageOutput(spec Spec, all steps, at position) {
	last := len(all) - 1
	if last > 0 && all[last-1].asksToReinterpret() {
		return
	}
	for spec, all := range all.perInput(spec) {
		w.beforeStage(spec, all[:last], w.through(all[last], at))
	}
	if w.origins = slices.DeleteFunc(w.origins, func(o serde.Origin) bool { return o.Retyped }); len(w.origins) == 0 {
		w.origins = nil
	}
}

// through visits the tables of a stage in the pipeline at which the walk begins, and returns the position of its input.
func (w *originWalk) through(s step, at position) position {
	for _, table := range s.Tables {
		w.topic(table, at.before(s.Row, false))
	}
	return at.before(s.Value, false)
}

func (w *originWalk) topic(name string, at position) { w.visit(flow.Topic.Named(name), at) }

// arrive notes a subject, and reports whether the walk continues beyond the point with that name.
func (w *originWalk) arrive(point any, subject string, at *position) bool {
	const maxStages = 256 // ends a cycle that an earlier release has accepted
	var fields any
	if w.paths == nil {
		if slices.Contains(at.passed, point) { // each round of a cycle would have another route
			return false
		}
		fields, at.passed = withoutStays(at.route), append(slices.Clip(at.passed), point)
	} else if sources := at.route.Sources(w.paths); len(sources) > 0 {
		fields = sources
	}
	state := fmt.Sprintf("%v %t %t %#v", point, at.decoded, at.retyped, fields)
	if fields == nil || len(at.route) > maxStages || w.seen[state] {
		return false
	}
	w.seen[state] = true
	if at.decoded {
		w.origins = append(w.origins, serde.Origin{Subject: subject, Route: at.route, Retyped: at.retyped})
	}
	return true
}

// visit continues at the records that a topic stores, or that enter its pipeline.
func (w *originWalk) visit(n flow.Node, at position) {
	if !w.arrive(n, valueSubject(w.image, n.Name), &at) {
		return
	}
	w.writers(w.graph.Into(n), at)
	if t := w.image.Topic(n.Name); t != nil {
		if n.Kind == flow.Topic {
			w.linked(t, at)
		}
		w.formerWriters(t.ID, n.Kind == flow.Topic, at)
	}
}

func (w *originWalk) writers(edges []flow.Edge, at position) {
	stages := func(stages []metadata.Stage, e flow.Edge, input flow.Node, as metadata.Input) {
		all, err := w.loader.describeAll(w.ctx, w.image, stages)
		if w.err = cmp.Or(w.err, err); err != nil {
			return
		}
		leaving(all.forInput(as), e.Kind == flow.Records, at, func(stage int, at position) {
			for _, table := range all[stage].Tables {
				w.topic(table, at)
			}
		}, func(at position) { w.visit(input, at) })
	}
	for _, e := range edges {
		switch {
		case !e.Writes():
		case e.From.Kind == flow.Pipeline:
			for _, alternative := range stagesOf(w.image.Pipeline(e.From.Name)) {
				stages(alternative, e, e.From, metadata.Input{})
			}
		case e.From.Kind == flow.Derivation:
			d := w.image.Derivation(e.From.Name)
			for _, in := range inputsOf(d.Topic, d.Inputs) {
				stages(d.Stages, e, flow.Topic.Named(in.Topic), in)
			}
		case e.From.Kind == flow.Sink && e.Kind == flow.DeadLetter:
			for _, read := range w.graph.Into(e.From) {
				w.topic(read.From.Name, at)
			}
		}
	}
}

// leaving continues at the tables and the input of stages, for the records that leave them at a position. Unless those are
// the main output, they can leave after any number of stages.
func leaving(all steps, isOutput bool, end position, tables func(stage int, at position), input func(position)) {
	for passed := len(all); passed == len(all) || passed >= 0 && !isOutput; passed-- {
		at := end
		for i, s := range slices.Backward(all[:passed]) {
			at.retyped = at.retyped || s.SchemaID != 0
			tables(i, at.before(s.Row, true))
			at = at.before(s.Value, s.EncodesJSON() || s.Decode && s.Encode == "" && s.Is(builtin.Aggregates))
		}
		input(at)
	}
}
