package derive

import (
	"context"
	"fmt"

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
		err := t.checkUnstored(ctx, source)
		return err == nil, err
	case source.Link == nil: // it may have been promoted since the task last looked
		return !t.mustHold(), nil
	case t.NoteStrays == nil || !t.mayRepartition():
		return true, nil
	}
	return false, t.strays.note(ctx, metadata.NoteStrays{Fed: true})
}

// checkUnstored keeps records that are not in time order from a window, while the cluster cannot follow their watermark.
func (t linkedTime) checkUnstored(ctx context.Context, source *metadata.Topic) error {
	if !t.Loader.Unstored(source, t.number).Fed {
		return nil
	}
	image := t.Loader.Image()
	placement := transform.Placement{Loader: t.Loader, Image: image, Graph: flows.Of(image)}
	if !placement.ReachesStreamTime(ctx, flowgraph.Derivation.Named(t.meta.Name)) {
		return nil
	}
	return fmt.Errorf("derivations or routes fill the original of linked topic %s, and stream time follows their watermark only from "+
		"format version %d; upgrade all brokers and finalize the upgrade while the link runs", source.Name, metadata.FlowVersion)
}

// mayRepartition is false for a module of the user with state from an earlier release, which may contain offsets of the source.
func (t linkedTime) mayRepartition() bool {
	by := t.pipeline.Partitioning()
	return by.UsesTime && (!by.OwnModule || t.meta.KeySchema != 0) && t.meta.Step == nil && !t.finishing()
}
