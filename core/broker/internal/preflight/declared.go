package preflight

import (
	"context"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// declaration has the paths of the fields that a module declares. That the input lacks one is no evidence by itself, since the
// module may add it.
type declaration [][]pipeline.Key

// evidence is what is known about the input of a module.
type evidence struct {
	input *schema.FieldTree
	// complete means that input describes all values, and not only recent ones.
	complete bool
	kept     *schema.FieldTree // the schema of both the input and the output, or nil
	// consumed reports the fields about which input says nothing; it may be nil.
	consumed func([]pipeline.Key) bool
}

// wrong describes the declared fields that the evidence shows to be wrong.
func (d declaration) wrong(e evidence) (found findings) {
	for _, keys := range d {
		gap := schema.FindGap(e.input, keys)
		if gap == nil {
			continue
		}
		path := keys[:gap.Depth+1]
		object, lacking := path[:gap.Depth], schema.FindGap(e.kept, keys)
		near := slices.DeleteFunc(gap.Near, func(names []string) bool { return d.has(object, names[0]) })
		switch {
		case len(near) > 0 && (e.consumed == nil || !e.consumed(path)):
			meant := strings.Join(append(namesOf(object), near[0]...), ".")
			found.add("the module declares the field %.255q, but its input has %.255q; correct the name, "+
				"or declare both if the module adds a field", textOf(path), meant)
		case lacking != nil && lacking.Closed:
			found.add("the module declares the field %.255q, which the schema of its input lacks; correct the name, "+
				"or set encode to add the field", textOf(keys[:lacking.Depth+1]))
		case e.complete && gap.Closed && path[gap.Depth].Required:
			found.add("the module requires the field %.255q, which its input cannot have; correct the name, "+
				"or make the field optional", textOf(path))
		}
	}
	return found
}

// has reports whether the module declares a member of the object at a path.
func (d declaration) has(object []pipeline.Key, name string) bool {
	return slices.ContainsFunc(d, func(keys []pipeline.Key) bool {
		return len(keys) > len(object) && keys[len(object)].Matches(name) &&
			slices.EqualFunc(keys[:len(object)], object, func(a, b pipeline.Key) bool { return a.Matches(b.Name) })
	})
}

func namesOf(keys []pipeline.Key) (names []string) {
	for _, key := range keys {
		names = append(names, key.Name)
	}
	return names
}

func textOf(keys []pipeline.Key) string { return strings.Join(namesOf(keys), ".") }

// declarationOf returns nil for a stage that declares no fields.
func (t *tracer) declarationOf(ctx context.Context, s metadata.Stage) (_ declaration, plainOutputs bool) {
	if !t.traits(ctx, s).Is(builtin.Unknown) {
		return nil, false
	}
	return t.Modules.Loader.DeclaredFields(ctx, t.Image(), s)
}

// wrongFields finds the declared fields that are misspelled or misplaced. active are the stages that have written the recent
// records of a write pipeline.
func (t *tracer) wrongFields(ctx context.Context, spec transform.Spec, active []metadata.Stage) (found []mistake) {
	var inputs []*schema.FieldTree
	for i, s := range slices.Backward(spec.Stages) {
		declared, plainOutputs := t.declarationOf(ctx, s)
		if declared == nil {
			continue
		}
		if inputs == nil {
			inputs = t.trace(ctx, spec, t.observeUpTo(ctx, spec, i))
		}
		e := evidence{input: inputs[i], complete: t.sampled, consumed: func(path []pipeline.Key) bool { return t.mayConsume(ctx, active, path) }}
		encodes := slices.ContainsFunc(spec.Stages[:i+1], func(s metadata.Stage) bool { return s.Encode != "" })
		if t.sampled && s.Decode && !encodes && !plainOutputs && len(spec.Inputs) == 0 {
			e.kept = inputs[0]
		}
		for _, text := range declared.wrong(e) {
			found = append(found, mistake{i, text})
		}
	}
	return found
}

// observeUpTo is dryRun for the inputs of the stages up to an index. The input of the first needs no module.
func (t *tracer) observeUpTo(ctx context.Context, spec transform.Spec, last int) map[string][]*stage {
	switch {
	case !t.sampled || last == 0 && spec.Place != abi.PlaceWrite: // tracer.source reads the records
		return nil
	case last == 0:
		sample, release := t.begin(spec.Topic).readSample(ctx, spec.Place)
		defer release()
		return map[string][]*stage{spec.Topic: {{fields: observe(recordsOf(sample))}}}
	}
	spec.Stages = spec.Stages[:last+1]
	return t.dryRun(ctx, spec)
}

// mayConsume is consumes for a declared field. An active module that declares the field can have removed it.
func (t *tracer) mayConsume(ctx context.Context, active []metadata.Stage, path []pipeline.Key) bool {
	last := len(path) - 1
	return t.consumes(ctx, active, schema.Path{Readings: [][]string{namesOf(path)}}) ||
		slices.ContainsFunc(active, func(s metadata.Stage) bool {
			declared, _ := t.declarationOf(ctx, s)
			return declared.has(path[:last], path[last].Name)
		})
}

// checkDeclared reports in a dry run what wrongFields would refuse.
func (s *stage) checkDeclared(ctx context.Context, records []record.Record) {
	if len(s.Declared) == 0 {
		return
	}
	e := evidence{input: observe(records)}
	if s.input.framed {
		name, _ := s.check.sourceSubject(ctx)
		e.input = e.input.Union(s.check.schemas.tree(ctx, slices.Concat(s.input.current, s.check.schemas.subject(ctx, name).ids)))
	} else if s.First && s.Place != abi.PlaceWrite {
		e.input = e.input.Union(s.check.tracer(s.check.Image(), false).stored(ctx, s.Topic))
	}
	if s.input.framed && !s.input.hidden && s.Stage.Decode && s.Stage.Encode == "" && !s.PlainOutputs {
		e.kept = e.input
	}
	for _, text := range declaration(s.Declared).wrong(e) {
		s.findings.add("%s", text)
	}
}
