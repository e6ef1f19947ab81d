package transform

import (
	"context"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/wasm/abi"
)

// CheckSchemaDeletion refuses a permanent deletion after which a stage would miss a renamed field or a changed time unit.
// It accepts any other request.
func (l *Loader) CheckSchemaDeletion(ctx context.Context, r *registry.Request) error {
	if !r.Permanent || r.Op != registry.DeleteVersion && r.Op != registry.DeleteSubject {
		return nil
	}
	image := l.Image()
	var readers []serde.Reader
	for _, spec := range storedSpecs(image) {
		all, _ := l.describeSpec(ctx, image, spec) // a pipeline that cannot be loaded must not block the registry
		all = all.forInput(spec.input())
		for i, s := range all {
			for _, plain := range []bool{true, false} {
				w := originWalk{ctx: ctx, loader: l, image: image, graph: flows.Of(image), paths: s.Paths, seen: map[string]bool{}}
				w.stageInput(spec, all[:i], position{decoded: !plain}) // with decoded, every subject upstream is an origin
				for _, o := range w.origins {
					if o.Subject == r.Subject {
						readers = append(readers, serde.Reader{Paths: s.Paths, Route: o.Route, Plain: plain, Retyped: o.Retyped})
					}
				}
			}
		}
	}
	if err := ctx.Err(); err != nil {
		return runError(err)
	}
	if readers == nil {
		return nil
	}
	return l.schemas.CheckDeletion(ctx, r, readers)
}

// storedSpecs returns the place, name, topic and stages of each pipeline, view and derivation.
func storedSpecs(image *metadata.Image) (all []Spec) {
	for _, p := range image.Pipelines() {
		for _, stages := range stagesOf(p) {
			all = append(all, Spec{Place: abi.PlaceWrite, Topic: p.Topic, Stages: stages})
		}
	}
	for _, v := range image.Views() {
		all = append(all, Spec{Place: abi.PlaceView, Topic: v.Topic, Output: v.Name, Stages: v.Stages})
	}
	for _, d := range image.Running() {
		for _, topic := range d.Sources() {
			all = append(all, Spec{Place: abi.PlaceDerivation, Name: d.Name, Topic: topic, Stages: d.Stages, Inputs: d.Inputs})
		}
	}
	return all
}
