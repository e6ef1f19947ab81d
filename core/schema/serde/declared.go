package serde

import (
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

var _ pipeline.SchemaCodec = (*stageCodec)(nil)

func (c *stageCodec) SetTracer(t pipeline.Tracer) { c.scratch.Tracer = t }

func (c *stageCodec) CanBeUnset(value []byte, path string, plain bool) bool {
	compiled, _, err := c.schemaOf(value, "")
	return err == nil && compiled.CanBeUnset(value, path, plain || c.Target != Target{})
}

// WritesJSON is false for a schema that is unavailable, which Encode then reports.
func (c *stageCodec) WritesJSON(original []byte) bool {
	var output *schema.Schema
	switch {
	case c.Target.SchemaID != 0:
		output, _ = c.outputSchema(c.Target.SchemaID)
	case c.Target.JSON || original == nil:
		return true
	default:
		output, _, _ = c.schemaOf(original, "")
	}
	return output != nil && output.Language() == schema.JSON
}
