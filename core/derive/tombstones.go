package derive

import (
	"bytes"
	"context"
	"math"

	"github.com/wasmill/wasmill/core/internal/schema/serde"
	"github.com/wasmill/wasmill/core/internal/transforms/flows"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// rekey leaves a tombstone its old key if that lacks the fields of the new one. That is right only if the rows keep their keys
// too. Otherwise the row survives, and the tombstone may delete another one. A task therefore remembers what rekey has done to
// the rows of its partition.

// The flags that are stored with the account.
const (
	keptKeys    = 0x10 // a row has kept its key, or had none
	changedKeys = 0x20 // a row has got another key
)

// keyHistory has the source offsets of the first rows with keptKeys and changedKeys, so that the verdict on a tombstone does not
// depend on where stretches end.
type keyHistory struct{ kept, changed int64 }

func newKeyHistory(flags byte) keyHistory {
	h := keyHistory{kept: math.MaxInt64, changed: math.MaxInt64}
	if flags&keptKeys != 0 {
		h.kept = -1
	}
	if flags&changedKeys != 0 {
		h.changed = -1
	}
	return h
}

// before returns the flags of the rows before an offset.
func (h keyHistory) before(offset int64) (flags byte) {
	if h.kept < offset {
		flags |= keptKeys
	}
	if h.changed < offset {
		flags |= changedKeys
	}
	return flags
}

// tombstoneCheck follows rekey through one batch.
type tombstoneCheck struct {
	*stretch
	ctx  context.Context
	base int64 // offset of the batch

	asked, reachesTable bool
}

// check implements pipeline.Input.Rekey.
func (c *tombstoneCheck) check(r pipeline.Rekeying) error {
	offset, kept := c.base+int64(c.source[r.Source].OffsetDelta), bytes.Equal(r.Old.Key, r.New.Key)
	switch {
	case offset < c.begin:
	case r.Old.Value != nil && (kept || r.Old.Key == nil):
		c.keys.kept = min(c.keys.kept, offset)
	case r.Old.Value != nil:
		c.keys.changed = min(c.keys.changed, offset)
	case kept && r.Old.Key != nil && c.plan.ByKey && c.keys.before(offset) != keptKeys && c.deletesRows():
		return serde.ErrUnknownKey
	}
	return nil
}

func (c *tombstoneCheck) deletesRows() bool {
	if !c.asked {
		image := c.Loader.Image()
		placement := transform.Placement{Loader: c.Loader, Image: image, Graph: flows.Of(image)}
		c.asked, c.reachesTable = true, placement.ReachesTable(c.ctx, c.meta.Declared().Name)
	}
	return c.reachesTable
}
