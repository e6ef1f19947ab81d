package produce

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// noteEnd stores the boundary of a partition that had no leader when partitions were added. The caller took its permit before
// it read t, so no record is appended between the addition and the note.
func (d Destinations) noteEnd(ctx context.Context, t *catalog.TopicState, number int32, p *partition.Partition) error {
	if t == nil || !t.Meta.AwaitsEnd(number) {
		return nil
	}
	if err := p.Confirm(); err != nil {
		return err
	}
	end := partition.Reader{Partition: p, Uncommitted: true}.End()
	if err := d.Note(ctx, metadata.NoteEnd{Topic: t.ID, Partition: number, Partitions: t.Meta.Partitions, End: end}); err != nil {
		return errcode.New(errcode.NotLeaderOrFollower,
			"partition %d of topic %q cannot store where it ended when partitions were added; retry: %w", number, t.Name, err)
	}
	return nil
}
