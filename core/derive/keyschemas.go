package derive

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/internal/transforms/flows"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/transform"
)

// keySchemas keeps a new key schema from splitting a count by key. The derivation notes the first schema that it reads, and
// rewrites other keys in that one; see metadata.Derivation.KeySchema. Producers choose partitions by the bytes of a key, so a
// rewritten key is a stray.
type keySchemas struct{ *stretch }

// unify rewrites the keys of a batch of the source. It returns what must be reported before the task processes the batch, or nil.
func (k keySchemas) unify(ctx context.Context, records []record.Record, base int64) (*metadata.NoteStrays, error) {
	if !k.through.Partitioning().CountsKeys || k.meta.IsTail() || k.NoteStrays == nil {
		return nil, nil
	}
	image := k.Loader.Image()
	d := image.DerivationByID(k.meta.ID)
	first := slices.IndexFunc(records, func(r record.Record) bool { return base+int64(r.OffsetDelta) >= k.begin })
	if d == nil || d.KeySchema == 0 || first < 0 {
		return nil, nil
	}
	placement := transform.Placement{Loader: k.Loader, Image: image, Graph: flows.Of(image)}
	seen, changed, err := placement.UnifyKeys(ctx, d.Topic, d.KeySchema, records[first:])
	switch {
	case seen != 0:
		return &metadata.NoteStrays{KeySchema: seen}, nil
	case changed && k.strays.state != "" && !k.finishing():
		return &metadata.NoteStrays{Found: "a key has a new schema, by which its producer has chosen the partition"}, nil
	}
	return nil, err
}
