package serde

import (
	"bytes"
	"encoding/json"
	"errors"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Target is the format of the values that a stage writes. The zero value stands for the schema of each input.
type Target struct {
	JSON     bool
	SchemaID int
	Prunes   bool // fields that the format cannot hold are dropped
}

// convertingCodec is the codec of a stage with a Target.
type convertingCodec struct{ *stageCodec }

// Converts marks the codec as one whose output must also replace the values that the module keeps.
func (c convertingCodec) Converts() {}

// isFramed reports whether a value claims to have a schema. Text never begins with a zero byte.
func isFramed(value []byte) bool { return len(value) > 0 && value[0] == 0 }

// PassesInput is false until Decode has looked for renamed fields.
func (c convertingCodec) PassesInput(value []byte) bool {
	return !isFramed(value) && c.aliasesAreCurrent() && c.aliases == nil
}

// PassesOutput is true only for a module that is trusted to write valid JSON; see Stage.Stores.
func (c convertingCodec) PassesOutput(original []byte) bool {
	return c.Target.JSON && c.Stores && !isFramed(original) && c.aliases == nil
}

func (c convertingCodec) Decode(dst, value []byte) ([]byte, error) {
	if isFramed(value) {
		return c.stageCodec.Decode(dst, value)
	}
	return c.decodePlain(dst, value)
}

// Encode accepts a nil original.
func (c convertingCodec) Encode(made, original []byte) (_ []byte, err error) {
	var from schema.Original
	renames, id := c.aliases, 0
	if isFramed(original) {
		if renames, id, err = c.renamesOf(original); err != nil {
			return nil, err
		}
		if err := c.checkConversion(renames, original, id); err != nil {
			return nil, err
		}
		from = schema.Original{Schema: c.known[id].Schema, Value: original}
		if envelope := c.envelope(renames); envelope != nil && bytes.HasPrefix(made, envelope) { // the module has kept its input
			made = made[len(envelope) : len(made)-1]
		}
	}
	if c.Target.JSON {
		return c.encode(func([]byte) ([]byte, error) { return c.plain(renames, made) })
	}
	target, err := c.outputSchema(c.Target.SchemaID)
	if err != nil {
		return nil, err
	}
	var guard *schema.PlainGuard
	if !isFramed(original) || c.Joins {
		if err := c.findGuard(target); err != nil {
			return nil, err
		}
		guard = c.guard
	}
	value, err := c.encode(func(dst []byte) ([]byte, error) {
		text, err := renames.Restore(&c.scratch, made)
		if err == nil && c.Folded != nil {
			text, err = target.MatchCase(&c.scratch, text, c.Folded, from)
		}
		if err == nil {
			err = guard.Check(&c.scratch, text)
		}
		if err == nil && c.Target.Prunes {
			text, err = target.Prune(&c.scratch, text, from)
		}
		switch {
		case err != nil:
			return nil, err
		case id == c.Target.SchemaID:
			return target.Encode(&c.scratch, dst, text, original)
		}
		return target.Convert(&c.scratch, dst, c.Target.SchemaID, text, from)
	})
	return value, mismatch(c.Target.SchemaID, err)
}

// plain returns the module's output with the names that later stages get. The result does not alias made.
func (c convertingCodec) plain(renames *schema.Renames, made []byte) ([]byte, error) {
	text, err := renames.Restore(&c.scratch, made)
	if err == nil {
		err = c.meter.Charge(len(text))
	}
	if err != nil {
		return nil, err
	}
	if !c.Stores && (!json.Valid(text) || !utf8.Valid(text)) {
		return nil, errors.New("it is not valid JSON")
	}
	return append(c.encoded[:0], text...), nil
}

// outputSchema returns the schema that a stage encodes with. Its absence is not the fault of a record, so on_error does
// not apply.
func (s *Session) outputSchema(id int) (*schema.Schema, error) {
	compiled, err := s.schemaWithID(id, "")
	if err == nil || pipeline.Aborts(err) {
		return compiled, err
	}
	return nil, &pipeline.AbortError{Err: errcode.New(errcode.InvalidPipeline,
		"the stage encodes with schema %d, which has been deleted; register a schema, and set the stage again", id)}
}
