package derive

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/internal/transforms/flows"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/transform"
)

// keySchemas keeps another spelling or schema of a key from splitting its state. The derivation notes the spelling of the first key
// that it reads, and rewrites other keys in that one; see metadata.Derivation.KeyFormat. Producers choose partitions by the bytes of
// a key, so a rewritten key is a stray. unique passes its records on, so only the stage and the repartitioning get the rewritten keys.
type keySchemas struct{ *stretch }

// unify rewrites the keys of a batch of the source. It returns what must be reported before the task processes the batch, or nil.
func (k keySchemas) unify(ctx context.Context, records []record.Record, batch record.Batch) (*metadata.NoteStrays, error) {
	by := k.through.Partitioning()
	k.compared = nil
	if k.state != nil {
		k.state.Keys = &k.compared
	}
	if !by.ComparesKeys && (!by.CountsKeys || k.meta.IsTail()) || k.NoteStrays == nil || batch.IsControl() {
		return nil, nil
	}
	image := k.Loader.Image()
	d := image.DerivationByID(k.meta.ID)
	first := slices.IndexFunc(records, func(r record.Record) bool { return batch.BaseOffset()+int64(r.OffsetDelta) >= k.begin })
	if d == nil || d.KeySchema == 0 || first < 0 {
		return nil, nil
	}
	records = records[first:]
	placement, topic := transform.Placement{Loader: k.Loader, Image: image, Graph: flows.Of(image)}, sourceOf(d, k.input())
	if note, err := placement.FirstKey(ctx, topic, d, records); note != nil || err != nil {
		return note, err
	}
	changed := false
	err := placement.SpellKeys(ctx, topic, d, records, func(i int, key []byte) {
		changed = true
		if by.CountsKeys {
			records[i].Key = key
			return
		}
		if k.compared == nil {
			k.compared = map[string][]byte{}
		}
		k.compared[string(records[i].Key)] = key
	})
	if err == nil && changed && k.strays.state != "" && !k.finishing() {
		return &metadata.NoteStrays{Found: "a key has a new schema or spelling, by which its producer has chosen the partition"}, nil
	}
	return nil, err
}
