package derive

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// overtakeCheck finds the records that are late only because of a handover. A tail inherits the stream time of one source
// partition, which may be ahead of the records that it now gets from the others. Its first tick ends that period.
// See metadata.Shuffle.Overtakes.
type overtakeCheck struct{ *task }

// lateMessage is in the reason with which aggregate rejects a record for a closed window.
const lateMessage = "the record is late"

func (c overtakeCheck) applies() bool {
	return c.meta.IsTail() && c.NoteStrays != nil && handover(c).inherits() && c.meta.Declared().Shuffle.Overtakes
}

// end precedes a tick at an offset.
func (c overtakeCheck) end(ctx context.Context, offset int64) error {
	if !c.applies() {
		return nil
	}
	origin := firstTickOriginOf(c.meta.ID)
	_, found, err := c.source.Position(ctx, origin)
	if err == nil && !found {
		_, err = c.source.Append(ctx, partition.Append{Positions: []partition.Position{partition.OffsetPosition(origin, offset)}})
	}
	return err
}

// find returns a strayError if a run has discarded such a record. base is the offset of the batch at hand.
func (c overtakeCheck) find(ctx context.Context, s *stretch, result *pipeline.Result, base int64) error {
	if !c.applies() || c.finishing() {
		return nil
	}
	at := slices.IndexFunc(result.Faults, func(f pipeline.Fault) bool {
		from, ok := tail{s}.envelope(f.Source)
		return ok && from.Partition != c.number && f.Discarded && !f.Waived && strings.Contains(f.Message, lateMessage)
	})
	if at < 0 {
		return nil
	}
	source := result.Faults[at].Source
	firstTick, found, err := c.source.Position(ctx, firstTickOriginOf(c.meta.ID))
	if err != nil || found && firstTick.Next <= base+int64(s.source[source].OffsetDelta) {
		return err
	}
	from, _ := tail{s}.envelope(source)
	return strayError{metadata.NoteStrays{Overtaken: fmt.Sprintf("partition %d: the record at offset %d", from.Partition, from.Offset)}}
}
