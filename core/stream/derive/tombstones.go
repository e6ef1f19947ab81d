package derive

import (
	"bytes"
	"context"
	"math"
	"unicode"

	flowgraph "github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// rekey makes the key of a tombstone from the fields of its old key. That is right only if they are the fields of the row, which
// a step upstream may have changed. If the old key lacks them, the tombstone keeps it, which is right only if the rows keep
// their keys too. Otherwise the row survives, and the tombstone may delete another one. A task therefore remembers what rekey
// has done to the rows of its partition.

// The kinds of rows. Their flags are stored with the account.
const (
	keptKey      = iota // the row has kept its key, or had none
	changedKey          // it has got another key
	unrelatedKey        // besides, its old key is an object without the value of the new one
	keyKinds
)

// keyFlag returns the flag of a kind of rows. A task keeps only flags, because a map of old to new keys would have the
// table's size.
func keyFlag(kind int) byte { return 0x10 << kind }

// keyHistory has the source offset of the first row of each kind, so that the verdict on a tombstone does not depend on where
// segments end.
type keyHistory [keyKinds]int64

func newKeyHistory(flags byte) (h keyHistory) {
	for kind := range h {
		if h[kind] = math.MaxInt64; flags&keyFlag(kind) != 0 {
			h[kind] = -1
		}
	}
	return h
}

func (h *keyHistory) note(kind int, offset int64) { h[kind] = min(h[kind], offset) }

// before returns the flags of the rows before an offset.
func (h *keyHistory) before(offset int64) (flags byte) {
	for kind, first := range h {
		if first < offset {
			flags |= keyFlag(kind)
		}
	}
	return flags
}

// unrelated reports whether a key cannot have been made from the fields of a JSON object. It does not parse the object, so it
// judges only keys of letters and digits, which have one spelling and one part.
func unrelated(old, key []byte) bool {
	needsParsing := func(c rune) bool { return c > unicode.MaxASCII || !unicode.IsLetter(c) && !unicode.IsDigit(c) }
	return bytes.HasPrefix(old, []byte("{")) && !bytes.ContainsFunc(key, needsParsing) && !bytes.Contains(old, key)
}

// tombstoneCheck follows rekey through one batch.
type tombstoneCheck struct {
	segment *segment
	ctx     context.Context

	asked, reachesTable bool
}

// check implements pipeline.Input.Rekey.
func (c *tombstoneCheck) check(r pipeline.Rekeying) error {
	s := c.segment
	offset, kept := s.offsetOf(r.Source), bytes.Equal(r.Old.Key, r.New.Key)
	switch {
	case offset < s.Begin:
	case r.Old.Value != nil && (kept || r.Old.Key == nil):
		s.keys.note(keptKey, offset)
	case r.Old.Value != nil:
		if s.keys.note(changedKey, offset); offset < s.keys[unrelatedKey] && unrelated(r.Old.Key, r.New.Key) {
			s.keys.note(unrelatedKey, offset)
		}
	case r.Old.Key != nil && s.Plan.ByKey:
		seen := s.keys.before(offset)
		stale := kept && seen != keyFlag(keptKey)
		if stale && s.pipeline.Partitioning().HidesOldKeys || (stale || seen&keyFlag(unrelatedKey) != 0) && c.deletesRows() {
			return serde.ErrUnknownKey
		}
	}
	return nil
}

func (c *tombstoneCheck) deletesRows() bool {
	if !c.asked {
		t := c.segment.task
		image := t.Image()
		placement := transform.Placement{Loader: t.Loader, Image: image, Graph: flows.Of(image)}
		c.asked, c.reachesTable = true, placement.ReachesTable(c.ctx, flowgraph.Derivation.Named(t.Meta.Declared().Name))
	}
	return c.reachesTable
}
