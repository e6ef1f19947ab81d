package derive

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/internal/backoff"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
)

// linkedTime repartitions a derivation that uses the stream time of a linked topic, if derivations or routes fill its original.
// Such records are not in time order. Only ticks can follow their watermark, and a linked topic takes none.
type linkedTime struct{ *task }

// admits reports whether the task may derive a fetch. It waits for the answer of the link's source until a deadline.
func (t linkedTime) admits(ctx context.Context, source *metadata.Topic, f partition.Fetched, until time.Time) (bool, error) {
	if source.Link == nil || t.Flow == nil || t.NoteStrays == nil || !t.mayRepartition() {
		return true, nil
	}
	for delays := backoff.New(time.Millisecond, 100*time.Millisecond); ; {
		lanes, pending := t.Flow.LinkLanes(source, idleTimeout(t.meta))
		l, known := lanes[t.number]
		switch {
		case l.Fed:
			return false, t.strays.note(ctx, metadata.NoteStrays{Fed: true})
		case !pending || l.End >= f.Next || lanes != nil && len(lanes) == 0:
			return true, nil
		case time.Now().After(until) || !delays.Wait(ctx.Done()):
			return known && ctx.Err() == nil, nil // a source that has lost records never reaches their end
		}
	}
}

// mayRepartition is false for a module of the user with state from an earlier release, which may contain offsets of the source.
func (t linkedTime) mayRepartition() bool {
	by := t.pipeline.Partitioning()
	return by.UsesTime && (!by.OwnModule || t.meta.KeySchema != 0) && t.meta.Step == nil && !t.finishing() &&
		t.Loader.Image().AgreedVersion() >= metadata.FlowVersion
}
