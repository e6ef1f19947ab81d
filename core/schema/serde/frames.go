package serde

import (
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/sdk/go/members"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// A run keeps its framers, and so their schemas, until it ends. These limits bound that memory, which the cache does not count.
const maxFramers, maxFramedSchemaBytes = 8, 1 << 20

// framer has a nil Framer for a schema whose values need JSON.
type framer struct {
	id int
	*schema.Framer
}

var _ pipeline.BinaryCodec = selectingCodec{}

// framerOf returns the framer for a value, if there is one yet.
func (c *stageCodec) framerOf(value []byte) (_ *schema.Framer, known bool) {
	id, err := schema.ID(value)
	for _, f := range c.framers {
		if f.id == id && err == nil {
			return f.Framer, true
		}
	}
	return nil, false
}

func (c selectingCodec) Frame(frames *members.Frames, plan *members.Plan, value []byte) []byte {
	f, known := c.framerOf(value)
	if !known && len(c.framers) < maxFramers && !c.follows() {
		id, err := schema.ID(value)
		if found := c.known[id]; err == nil && found.entry != nil && found.Size() <= maxFramedSchemaBytes {
			f = c.unrenamedSelection(id, found.Schema).Framer(plan)
			c.framers = append(c.framers, framer{id, f})
		}
	}
	if f == nil {
		return nil
	}
	return f.Frame(frames, value)
}

func (c selectingCodec) Splice(value []byte, changes []members.Scalar) []byte {
	f, _ := c.framerOf(value)
	spliced := f.Splice(c.encoded[:0], value, changes)
	if spliced != nil {
		c.encoded = spliced
	}
	return spliced
}
