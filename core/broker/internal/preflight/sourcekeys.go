package preflight

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/flows"
)

// exposedKey is a pipeline, view or derivation that redacts a field which a source has copied into the key.
type exposedKey struct {
	step   flow.Node
	source string
}

func (e exposedKey) String() string {
	return fmt.Sprintf("%s redacts the key_field of a source, but that field stays readable in the key; "+
		"choose another key_field, or hash the field and then rekey by it", e.step)
}

type exposedKeys []exposedKey

// at describes the mistake of a step, if it has one.
func (all exposedKeys) at(n flow.Node) []string {
	if i := slices.IndexFunc(all, func(e exposedKey) bool { return e.step == n }); i >= 0 {
		return []string{all[i].String()}
	}
	return nil
}

// RefuseExposedKey refuses a source whose keys would show a field that a step downstream redacts.
func (c *Checker) RefuseExposedKey(ctx context.Context, connector *metadata.Connector) error {
	if found := c.tracer(c.Image(), false).exposedKeys(ctx, connector); len(found) > 0 {
		return errcode.New(errcode.InvalidRequest, "%s", found[0])
	}
	return nil
}

// refuseNewExposedKeys is RefuseExposedKey for the sources of an image, except for the mistakes that the old one has too.
func refuseNewExposedKeys(ctx context.Context, old, next *tracer) error {
	known := old.exposedKeys(ctx, metadata.Connectors{Image: old.Image()}.List()...)
	for _, e := range next.exposedKeys(ctx, metadata.Connectors{Image: next.Image()}.List()...) {
		if !slices.Contains(known, e) {
			return errcode.New(errcode.InvalidPipeline, "%s", e)
		}
	}
	return nil
}

// exposedKeys follows the keys of the sources among some connectors through the flow.
func (t *tracer) exposedKeys(ctx context.Context, connectors ...*metadata.Connector) (found exposedKeys) {
	for _, c := range connectors {
		var spec api.SourceSpec
		if c == nil || c.Kind != string(api.KindSource) || json.Unmarshal(c.Spec, &spec) != nil || spec.KeyField == "" {
			continue
		}
		field, err := schema.ParsePath(spec.KeyField)
		if err != nil {
			continue
		}
		entry := flow.Edge{From: flow.Source.Named(c.Name), To: flow.Topic.Named(spec.Topic)}
		if t.Image().Pipeline(spec.Topic) != nil {
			entry.To.Kind = flow.Pipeline
		}
		k := keyTrail{tracer: t, field: field, seen: map[flow.Edge]bool{}}
		for _, step := range k.follow(ctx, entry, nil) {
			found = append(found, exposedKey{step, c.Name})
		}
	}
	return found
}

// keyTrail follows the records of one source for as long as they keep their keys.
type keyTrail struct {
	*tracer
	field schema.Path // of the source's values
	seen  map[flow.Edge]bool
}

// follow returns the first steps beyond an edge that redact the field. moves are those of the stages since the source.
func (k keyTrail) follow(ctx context.Context, e flow.Edge, moves []schema.Mapping) (steps []flow.Node) {
	spec, hidden := specOf(k.Image(), e.To), false
	if k.seen[e] || spec.Stages != nil && e.From.Kind != flow.Source && !k.Caller.SeesStages(ctx, e.To) {
		return nil
	}
	k.seen[e] = true
	var in metadata.Input
	if i := slices.IndexFunc(spec.Inputs, func(in metadata.Input) bool { return in.Topic == e.From.Name }); i >= 0 {
		in = spec.Inputs[i]
	}
	for _, s := range spec.Stages {
		traits := k.traits(ctx, s).ForInput(in.Topic, in.Key)
		if traits.Is(builtin.Unknown) && !s.KeepsKeys || traits.Is(builtin.SetsKeys) || len(traits.KeyPaths) > 0 {
			return nil
		}
		hidden = hidden || traits.Is(builtin.Redacts) && !traits.Is(builtin.Searches) && k.redacts(traits.Masks, moves)
		moves = append(slices.Clip(moves), traits.Value)
	}
	if hidden {
		return []flow.Node{e.To}
	}
	for _, next := range flows.Of(k.Image()).From(e.To) {
		if next.Kind == flow.Read || next.Kind == flow.Records || next.Kind == flow.Route && !next.Possible {
			steps = append(steps, k.follow(ctx, next, moves)...)
		}
	}
	return steps
}

// redacts reports whether the masks of a stage hide the field, wherever the moves have put it.
func (k keyTrail) redacts(all []builtin.Mask, moves []schema.Mapping) bool {
	var paths [][]string
	for _, f := range all {
		paths = append(paths, f.Readings...)
	}
	for _, m := range slices.Backward(moves) {
		paths, _ = m.Origins(paths)
	}
	return masks{{Path: schema.Path{Readings: paths}}}.cover(k.field)
}
