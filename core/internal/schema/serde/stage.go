package serde

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/admission"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Stage describes a stage that decodes records. It must not change after the first use.
type Stage struct {
	// Redacted are the paths of a built-in redaction, which follow renamed fields.
	Redacted []schema.Path
	// KeepsPathNames leaves a renamed field under its name in Redacted. It is set if the JSON goes on to a redaction
	// that cannot see its schema.
	KeepsPathNames bool
	// Members, if set, are the only top-level fields that the module needs; see pipeline.StageSpec.Members. It must be
	// nil with a Target. Without Redacted, the module must not change values.
	Members []string
	// Target is the format of the output.
	Target Target
	// KeyHash is set if the module searches keys, and replaces those with personal data by a hash.
	KeyHash bool
	// Waits ends the run at a field that may have been renamed, instead of failing the record. A derivation needs that,
	// because the registry can change between two attempts, which must agree on whether a record failed.
	Waits bool
	// Stateful is set if a run keeps its module instance between records. It cannot wait long for memory, because the
	// runs that hold the memory may be waiting for that instance.
	Stateful bool
}

// Codecs returns the source of the stage's codecs. Its argument is the subject of the values in the stage's topic.
func (c *Cache) Codecs(stage Stage) func(ctx context.Context, subject string) pipeline.Codec {
	var paths strings.Builder
	for _, p := range stage.Redacted {
		fmt.Fprintf(&paths, "%q", p.Text)
	}
	var decoded *admission.Budget
	if c != nil && c.Memory != nil { // a slow stage leaves room for the others
		decoded = c.Memory.Decoded.Sub(c.Memory.Decoded.Limit() / 2)
	}
	return func(ctx context.Context, subject string) pipeline.Codec {
		s := c.Begin(ctx)
		s.decoded = decodedMemory{budget: decoded, stateful: stage.Stateful}
		s.stage = stageCodec{Session: s, Stage: &stage, key: renamesKey{paths.String(), subject}}
		if stage.Target != (Target{}) {
			return convertingCodec{&s.stage}
		}
		return &s.stage
	}
}

// stageCodec is a Session that follows renamed fields and converts keys.
type stageCodec struct {
	*Session
	*Stage
	key renamesKey
}

// selection returns the Selection of the stage's Members in a schema, or nil.
func (c *stageCodec) selection(id int, of func([]string) *schema.Selection) *schema.Selection {
	if c.Members == nil {
		return nil
	}
	s, known := c.selections[id]
	if !known {
		s = of(c.Members)
		c.selections[id] = s
	}
	return s
}

// decodeSelected is Decode for a stage that follows no renamed fields.
func (c *stageCodec) decodeSelected(dst, value []byte) ([]byte, error) {
	compiled, id, err := c.schemaOf(value, "")
	if err != nil {
		return nil, fmt.Errorf("cannot decode the value: %w", err)
	}
	s := c.selection(id, compiled.Select)
	if s == nil {
		return c.Session.Decode(dst, value)
	}
	text, err := c.decode(func() ([]byte, error) { return s.AppendJSON(&c.scratch, dst, value) })
	if err != nil {
		return nil, undecodable("value", id, err)
	}
	return text, nil
}

func (c *stageCodec) Decode(dst, value []byte) ([]byte, error) {
	if c.Redacted == nil {
		return c.decodeSelected(dst, value)
	}
	renames, id, err := c.renamesOf(value)
	if err != nil {
		return nil, fmt.Errorf("cannot decode the value: %w", err)
	}
	convert := func() ([]byte, error) {
		if s := c.selection(id, renames.Select); s != nil {
			return s.AppendJSON(&c.scratch, dst, value)
		}
		return renames.AppendJSON(&c.meter, dst, value)
	}
	text, err := c.decode(convert)
	if errors.Is(err, schema.ErrNeedsHistory) {
		if renames, err = c.consultHistory(id); err != nil {
			return nil, err
		}
		delete(c.selections, id)
		text, err = c.decode(convert)
	}
	if err == nil && c.KeepsPathNames { // tabs mark renamed fields; any other tab in JSON is white space
		return text[:len(dst)+len(slices.DeleteFunc(text[len(dst):], func(b byte) bool { return b == '\t' }))], nil
	}
	if err == nil {
		return text, nil
	}
	unclear, ok := errors.AsType[*schema.RenameError](err)
	if !ok {
		return nil, undecodable("value", id, err)
	}
	if err = fmt.Errorf("cannot redact a value of schema %d: %w", id, unclear); c.Waits {
		return nil, &pipeline.AbortError{Err: errcode.New(errcode.InvalidRecord, "%w", err)}
	}
	return nil, err
}

func (c *stageCodec) Encode(made, original []byte) ([]byte, error) {
	if c.Redacted == nil || original == nil {
		return c.Session.Encode(made, original)
	}
	renames, id, err := c.renamesOf(original)
	if err != nil {
		return nil, err
	}
	encode := renames.Encode
	if s := c.selection(id, renames.Select); s != nil {
		encode = s.Encode
	}
	value, err := c.encode(func(dst []byte) ([]byte, error) { return encode(&c.scratch, dst, made, original) })
	return value, mismatch(id, err)
}

func (c *stageCodec) NeedsKeys() bool { return c.KeyHash }

// DecodeKey converts the keys that begin with the id of a registered schema.
func (c *stageCodec) DecodeKey(dst, key []byte) (_ []byte, decoded bool, err error) {
	compiled, id, err := c.schemaOf(key, "")
	switch {
	case aborts(err):
		return nil, false, err
	case err != nil: // a big-endian number also begins with a zero byte
		return dst, false, nil
	}
	if dst, err = c.appendJSON(compiled, dst, key); err != nil {
		return nil, false, undecodable("key", id, err)
	}
	return dst, true, nil
}

func (c *stageCodec) EncodeKey(made, original []byte) ([]byte, error) {
	if !c.KeyHash {
		return c.Session.Encode(made, original)
	}
	compiled, id, err := c.schemaOf(original, "")
	if err != nil {
		return nil, err
	}
	key, err := c.encode(func(dst []byte) ([]byte, error) { return compiled.EncodeDigest(&c.scratch, dst, made, original) })
	if err != nil && !aborts(err) {
		return nil, fmt.Errorf("it has personal data, and schema %d cannot hold its hash: %w; use a key with a plain string", id, err)
	}
	return key, err
}
