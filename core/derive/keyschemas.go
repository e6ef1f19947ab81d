package derive

import (
	"bytes"
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/internal/transforms/flows"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/transform"
)

// keySchemas keeps a new key schema from splitting the state of a key. The derivation notes the first schema that it reads, and
// rewrites other keys in that one; see metadata.Derivation.KeySchema. Producers choose partitions by the bytes of a key, so a
// rewritten key is a stray. unique passes its records on, so only the stage and the repartitioning get the rewritten keys.
type keySchemas struct{ *stretch }

// unify rewrites the keys of a batch of the source. It returns what must be reported before the task processes the batch, or nil.
func (k keySchemas) unify(ctx context.Context, records []record.Record, base int64) (*metadata.NoteStrays, error) {
	by := k.through.Partitioning()
	k.compare(nil, nil)
	if !by.ComparesKeys && (!by.CountsKeys || k.meta.IsTail()) || k.NoteStrays == nil {
		return nil, nil
	}
	image := k.Loader.Image()
	d := image.DerivationByID(k.meta.ID)
	first := slices.IndexFunc(records, func(r record.Record) bool { return base+int64(r.OffsetDelta) >= k.begin })
	if d == nil || d.KeySchema == 0 || first < 0 {
		return nil, nil
	}
	records = records[first:]
	unified := records
	if !by.CountsKeys {
		if !slices.ContainsFunc(records, func(r record.Record) bool { return len(r.Key) > 0 && r.Key[0] == 0 }) {
			return nil, nil
		}
		unified = slices.Clone(records)
	}
	placement := transform.Placement{Loader: k.Loader, Image: image, Graph: flows.Of(image)}
	seen, changed, err := placement.UnifyKeys(ctx, sourceOf(d, k.input()), d.KeySchema, unified)
	switch {
	case seen != 0:
		return &metadata.NoteStrays{KeySchema: seen}, nil
	case changed && k.strays.state != "" && !k.finishing():
		return &metadata.NoteStrays{Found: "a key has a new schema, by which its producer has chosen the partition"}, nil
	case changed && !by.CountsKeys:
		k.compare(records, unified)
	}
	return nil, err
}

// compare makes the keys of unified stand for those of records.
func (k keySchemas) compare(records, unified []record.Record) {
	k.compared = nil
	if len(records) > 0 {
		k.compared = map[string][]byte{}
	}
	for i, r := range records {
		if !bytes.Equal(r.Key, unified[i].Key) {
			k.compared[string(r.Key)] = unified[i].Key
		}
	}
	if k.state != nil {
		k.state.Keys = &k.compared
	}
}
