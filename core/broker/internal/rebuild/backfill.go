package rebuild

import (
	"context"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// backfill waits until the copy has read the stand-in of its source, if it has one, and lets it continue in the source.
func (r *run) backfill(ctx context.Context) error {
	b, err := r.current()
	if err != nil || !b.Copy.Backfills() {
		return err
	}
	if r.Meta.Image().Topic(b.Copy.Topic) == nil {
		return refusal{errors.New("the derivation that has recomputed its source was deleted or replaced; start the rebuild again")}
	}
	if err := r.reachEnds(ctx, heads); err != nil {
		return err
	}
	_, err = r.Meta.Propose(ctx, metadata.AdvanceRebuild{ID: r.id, Attempt: r.attempt, Backfilled: true})
	if err == nil {
		r.Logger.Info("rebuild has read the recomputed events", "derivation", r.name, "id", r.id)
	}
	return err
}

// endEvents notes where the old version's events end in an output. It refuses to supersede the records of producers with them.
func (r *run) endEvents(ctx context.Context, b *metadata.Rebuild, s metadata.StandIn) (err error) {
	image := r.Meta.Image()
	output := image.Topic(s.Topic)
	if output == nil {
		return errSuperseded
	}
	if r.eventEnds[s.Topic], err = r.ends(ctx, output, true); err != nil {
		return err
	}
	checks := b.Phase != metadata.RebuildWriting && !b.Lossy && len(image.BackfillReaders(s.Topic)) > 0
	for number := int32(0); checks && number < output.Partitions; number++ {
		to, err := r.Topics.Changelog(s.Topic, number)
		if err != nil {
			return err
		}
		others, _, err := to.Position(ctx, partition.OthersOrigin)
		if err != nil {
			return err
		}
		if others.Next > 0 {
			return refusal{fmt.Errorf("a producer may have written to topic %s, and the rebuilds of its readers would omit those records; "+
				"start the rebuild again, with allow_mixed (--allow-mixed) to leave the readers as they are or with allow_data_loss "+
				"(--allow-data-loss) to omit them", s.Topic)}
		}
	}
	return r.sync(ctx, output)
}
