package preflight

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// tracer finds the fields that reach the stages of one image, as far as the caller may know them.
type tracer struct {
	Checker // with that image
	// sampled adds the evidence of recent records. Without it, only schemas and stages count.
	sampled bool
	topics  map[string]*schema.FieldTree
}

func (c *Checker) tracer(image *metadata.Image, sampled bool) *tracer {
	t := &tracer{Checker: *c, sampled: sampled, topics: map[string]*schema.FieldTree{}}
	t.Image = func() *metadata.Image { return image }
	return t
}

// specOf returns the stages of a pipeline, view or derivation. They are empty for any other node.
func specOf(image *metadata.Image, n flow.Node) transform.Spec {
	if p := image.Pipeline(n.Name); n.Kind == flow.Pipeline && p != nil {
		return transform.Spec{Name: p.Topic, Place: abi.PlaceWrite, Topic: p.Topic, Stages: p.Stages, Candidate: p.Candidate}
	}
	if v := image.View(n.Name); n.Kind == flow.View && v != nil {
		return transform.Spec{Name: v.Topic, Place: abi.PlaceView, Topic: v.Topic, Output: v.Name, Stages: v.Stages}
	}
	if d := image.Derivation(n.Name); n.Kind == flow.Derivation && d != nil {
		return transform.Spec{Name: d.Topic, Place: abi.PlaceDerivation, Topic: d.Topic, Output: d.Output, Stages: d.Stages, Inputs: d.Inputs}
	}
	return transform.Spec{}
}

func inputsOf(spec transform.Spec) []metadata.Input {
	if len(spec.Inputs) > 0 {
		return spec.Inputs
	}
	return []metadata.Input{{Topic: spec.Topic}}
}

func (c *Checker) traits(ctx context.Context, s metadata.Stage) *builtin.Traits {
	traits, _ := c.Modules.Loader.Describe(ctx, c.Image(), s) // an unavailable module is an unknown one
	return traits
}

// trace returns the input of each stage, followed by the output of the last. observed has what a dry run has shown of those
// inputs, by source topic; it may be nil.
func (t *tracer) trace(ctx context.Context, spec transform.Spec, observed map[string][]*stage) []*schema.FieldTree {
	all := make([]*schema.FieldTree, len(spec.Stages)+1)
	for _, in := range inputsOf(spec) {
		at := t.source(ctx, spec, in.Topic)
		for i, s := range spec.Stages {
			if runs := observed[in.Topic]; i < len(runs) {
				at = at.Union(runs[i].fields)
			}
			all[i], at = all[i].Union(at), t.output(ctx, s, in, at)
		}
		all[len(spec.Stages)] = all[len(spec.Stages)].Union(at)
	}
	return all
}

func (t *tracer) output(ctx context.Context, s metadata.Stage, from metadata.Input, in *schema.FieldTree) *schema.FieldTree {
	var rows *schema.FieldTree
	for _, table := range s.Tables {
		rows = rows.Union(t.stored(ctx, table))
	}
	out := t.traits(ctx, s).ForInput(from.Topic, from.Key).Output(in, rows)
	if s.OnError == abi.OnErrorSkip {
		out = out.Union(in)
	}
	if s.SchemaID != 0 { // the schema can add and rename fields
		out = out.Union(t.begin(from.Topic).schemas.tree(ctx, []int{s.SchemaID}))
	}
	return out
}

// source returns the values that the first stage gets from a topic.
func (t *tracer) source(ctx context.Context, spec transform.Spec, topic string) *schema.FieldTree {
	if spec.Place != abi.PlaceWrite {
		return t.stored(ctx, topic)
	}
	if slices.ContainsFunc(spec.Stages, func(s metadata.Stage) bool { return s.Encode != "" }) {
		return schema.UnknownFields() // the topic's schema and records describe only the output
	}
	if declared, certain := t.declared(ctx, topic); certain {
		return declared
	}
	if written := t.written(ctx, flow.Pipeline.Named(topic)); written != nil && !t.sampled {
		return written
	}
	return schema.UnknownFields()
}

// stored returns the values that the readers of a topic get.
func (t *tracer) stored(ctx context.Context, topic string) *schema.FieldTree {
	if known := t.topics[topic]; known != nil {
		return known
	}
	t.topics[topic] = schema.UnknownFields() // it ends a cycle
	found, certain := t.declared(ctx, topic)
	if !certain {
		found = found.Union(t.written(ctx, flow.Topic.Named(topic)))
		if found == nil || t.sampled { // producers and earlier flows can have written anything
			found = found.Union(schema.UnknownFields())
		}
	}
	t.topics[topic] = found
	return found
}

// written returns the values that pipelines and derivations pass to a node, or nil if there are none.
func (t *tracer) written(ctx context.Context, to flow.Node) (all *schema.FieldTree) {
	for _, e := range flows.Of(t.Image()).Into(to) {
		switch spec := specOf(t.Image(), e.From); {
		case !e.Writes() || e.Possible:
		case e.Kind != flow.Records || spec.Stages == nil || !t.Caller.SeesStages(ctx, e.From):
			all = all.Union(schema.UnknownFields())
		default:
			all = all.Union(t.trace(ctx, spec, nil)[len(spec.Stages)])
		}
	}
	return all
}

// declared returns what the schemas and recent records of a topic show, or nil. certain means that all values have those schemas.
func (t *tracer) declared(ctx context.Context, topic string) (found *schema.FieldTree, certain bool) {
	k := t.begin(topic)
	var records []record.Record
	if t.sampled {
		sample, release := k.readSample(ctx, abi.PlaceDerivation)
		defer release()
		records = recordsOf(sample)
	}
	f := k.formatOf(ctx, records, k.declaredFormat(ctx, records))
	subject, required := k.sourceSubject(ctx)
	if f.framed && (t.sampled || required) { // only records show whether the default subject is in use
		found = k.schemas.tree(ctx, slices.Concat(f.current, k.schemas.subject(ctx, subject).all))
		certain = !f.hidden && !f.plain
	}
	if len(records) > 0 {
		found = found.Union(observe(records))
	}
	return found, certain
}

func observe(records []record.Record) *schema.FieldTree {
	values := make([][]byte, len(records))
	for i := range records {
		values[i] = records[i].Value
	}
	return schema.ObserveFields(values)
}

// tree returns the fields of some schemas. It is unknown without any, or if the caller may not read one.
func (s *schemas) tree(ctx context.Context, ids []int) (all *schema.FieldTree) {
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		var compiled *schema.Schema
		if s.id(ctx, id).readable {
			compiled = s.compile(ctx, id)
		}
		if compiled == nil {
			return all.Union(schema.UnknownFields())
		}
		all = all.Union(compiled.FieldTree())
	}
	if all == nil {
		return schema.UnknownFields()
	}
	return all
}
