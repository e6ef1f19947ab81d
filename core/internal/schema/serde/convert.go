package serde

import (
	"encoding/json"
	"errors"
	"slices"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Target is the format of the values that a stage writes. The zero value stands for the schema of each input.
type Target struct {
	JSON     bool
	SchemaID int
}

// convertingCodec is the codec of a stage with a Target.
type convertingCodec struct{ *stageCodec }

// Converts marks the codec as one whose output must also replace the values that the module keeps.
func (c convertingCodec) Converts() {}

// isFramed reports whether a value claims to have a schema. Text never begins with a zero byte.
func isFramed(value []byte) bool { return len(value) > 0 && value[0] == 0 }

func (c convertingCodec) Decode(dst, value []byte) ([]byte, error) {
	if isFramed(value) {
		return c.stageCodec.Decode(dst, value)
	}
	return c.decode(func() ([]byte, error) {
		if err := c.meter.Charge(len(value)); err != nil {
			return nil, err
		}
		return append(slices.Grow(dst, 1), value...), nil // an empty value must not become nil
	})
}

// Encode accepts a nil original.
func (c convertingCodec) Encode(made, original []byte) (_ []byte, err error) {
	var from schema.Original
	var renames *schema.Renames
	id := 0
	if isFramed(original) {
		if from.Schema, id, err = c.schemaOf(original, ""); err != nil {
			return nil, err
		}
		if from.Value = original; c.Redacted != nil && !c.KeepsPathNames {
			renames = c.renames[id]
		}
	}
	if c.Target.JSON {
		return c.encode(func([]byte) ([]byte, error) { return c.plain(renames, made) })
	}
	if id == c.Target.SchemaID {
		return c.stageCodec.Encode(made, original)
	}
	target, err := c.target()
	if err != nil {
		return nil, err
	}
	value, err := c.encode(func(dst []byte) ([]byte, error) {
		text, err := renames.Restore(&c.scratch, made)
		if err != nil {
			return nil, err
		}
		return target.Convert(&c.scratch, dst, c.Target.SchemaID, text, from)
	})
	return value, mismatch(c.Target.SchemaID, err)
}

// plain returns the module's output with the real names of its fields. The result does not alias made.
func (c convertingCodec) plain(renames *schema.Renames, made []byte) ([]byte, error) {
	text, err := renames.Restore(&c.scratch, made)
	if err == nil {
		err = c.meter.Charge(len(text))
	}
	if err != nil {
		return nil, err
	}
	if !json.Valid(text) || !utf8.Valid(text) {
		return nil, errors.New("it is not valid JSON")
	}
	return append(c.encoded[:0], text...), nil
}

// target returns the schema of the output. Its absence is not the fault of a record, so on_error does not apply.
func (c convertingCodec) target() (*schema.Schema, error) {
	compiled, err := c.schemaWithID(c.Target.SchemaID, "")
	if err == nil || aborts(err) {
		return compiled, err
	}
	return nil, &pipeline.AbortError{Err: errcode.New(errcode.InvalidPipeline,
		"the stage encodes with schema %d, which has been deleted; register a schema, and set the stage again", c.Target.SchemaID)}
}
