package derive

import (
	"context"

	"github.com/wasmill/wasmill/core/metadata"
)

// linkedTime repartitions a derivation that uses the stream time of a linked topic, if derivations or routes fill its original.
// Such records are not in time order. Only ticks can follow their watermark, and a linked topic takes none.
type linkedTime struct{ *task }

// admits reports whether the task may derive what it has fetched before it read source.
func (t linkedTime) admits(ctx context.Context, source *metadata.Topic) (bool, error) {
	switch {
	case !source.Fed:
		return true, nil
	case source.Link == nil: // it may have been promoted since the task last looked
		return !t.mustHold(), nil
	case t.NoteStrays == nil || !t.mayRepartition():
		return true, nil
	}
	return false, t.strays.note(ctx, metadata.NoteStrays{Fed: true})
}

// mayRepartition is false for a module of the user with state from an earlier release, which may contain offsets of the source.
func (t linkedTime) mayRepartition() bool {
	by := t.pipeline.Partitioning()
	return by.UsesTime && (!by.OwnModule || t.meta.KeySchema != 0) && t.meta.Step == nil && !t.finishing()
}
