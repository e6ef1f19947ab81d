package derive

import (
	"context"

	flowgraph "github.com/wasmill/wasmill/core/flow"
	"github.com/wasmill/wasmill/core/internal/transforms/flows"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/transform"
)

// linkedTime repartitions a derivation that uses the stream time of a linked topic, if derivations or routes fill its original.
// Such records are not in time order. Only ticks can follow their watermark, and a linked topic takes none.
type linkedTime struct{ *task }

// admits reports whether the task may derive what it has fetched before it read source.
func (t linkedTime) admits(ctx context.Context, source *metadata.Topic) (bool, error) {
	switch {
	case !source.Fed:
		return t.admitsUnmarked(ctx, source)
	case source.Link == nil: // it may have been promoted since the task last looked
		return !t.mustHold(), nil
	case t.NoteStrays == nil || !t.mayRepartition():
		return true, nil
	}
	return false, t.strays.note(ctx, metadata.NoteStrays{Fed: true})
}

// admitsUnmarked keeps records that are not in time order from a window until their topic has Topic.Fed.
func (t linkedTime) admitsUnmarked(ctx context.Context, source *metadata.Topic) (bool, error) {
	if !t.unstoredFed(source, t.number) {
		return true, nil
	}
	if !t.reachesStreamTime(ctx, t.meta.Name) {
		return true, nil
	}
	return false, t.Flow.StoreFed(ctx, source)
}

// reachesStreamTime reports whether a derivation, or one behind it, may use stream time.
func (o *Options) reachesStreamTime(ctx context.Context, derivation string) bool {
	image := o.Loader.Image()
	placement := transform.Placement{Loader: o.Loader, Image: image, Graph: flows.Of(image)}
	return placement.ReachesStreamTime(ctx, flowgraph.Derivation.Named(derivation))
}

// mayRepartition is false for a module of the user with state from an earlier release, which may contain offsets of the source.
func (t linkedTime) mayRepartition() bool {
	by := t.pipeline.Partitioning()
	return by.UsesTime && (!by.OwnModule || t.meta.KeySchema != 0) && t.meta.Step == nil && !t.finishing()
}
