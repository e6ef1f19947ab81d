package derive

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// unifyKeys keeps another spelling or schema of a key from splitting its state. The derivation notes the spelling of the first key
// that it reads, and rewrites other keys in that one; see metadata.Derivation.KeyFormat. Producers choose partitions by the bytes of
// a key, so a rewritten key is misplaced. unique passes its records on, so only the stage and the repartitioning get the rewritten keys.
// On rows, the rewritten key identifies the row. Plain values in place of the first spelling would turn Avro and Debezium keys into text.
//
// It returns what must be proposed before the task derives the batch, or nil. input is the index of the batch's input.
func (s *segment) unifyKeys(ctx context.Context, records []record.Record, batch record.Batch, input int) (*metadata.NoteStrays, error) {
	t, by := s.task, s.pipeline.Partitioning()
	s.compared = nil
	if s.state != nil {
		s.state.Keys = &s.compared
	}
	if !by.ComparesKeys && (!by.CountsKeys || t.Meta.IsTail()) || t.options.NoteStrays == nil || batch.IsControl() {
		return nil, nil
	}
	image := t.Image()
	d := image.DerivationByID(t.Meta.ID)
	first := slices.IndexFunc(records, func(r record.Record) bool { return batch.BaseOffset()+int64(r.OffsetDelta) >= s.Begin })
	if d == nil || d.KeySchema == 0 || first < 0 {
		return nil, nil
	}
	records = records[first:]
	placement, topic := transform.Placement{Loader: t.Loader, Image: image, Graph: flows.Of(image)}, step.InputTopic(d, input)
	if note, err := placement.FirstKey(ctx, topic, d, records); note != nil || err != nil {
		return note, err
	}
	changed := false
	note, err := placement.SpellKeys(ctx, topic, d, records, func(i int, key []byte) {
		changed = true
		if by.CountsKeys && !by.Rows { // package rows also needs the stored key
			records[i].Key = key
			return
		}
		if s.compared == nil {
			s.compared = map[string][]byte{}
		}
		s.compared[string(records[i].Key)] = key
	})
	if note == nil && err == nil && changed && t.groups.checksRecords() {
		return &metadata.NoteStrays{Found: "a key has a new schema or spelling, by which its producer has chosen the partition"}, nil
	}
	return note, err
}
