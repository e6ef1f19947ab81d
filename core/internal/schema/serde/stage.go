package serde

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Stage describes a stage that decodes records. It must not change after the first use.
type Stage struct {
	// Redacted are the paths of a built-in redaction, which follow renamed fields.
	Redacted []schema.Path
	// KeyHash is set if the module searches keys, and replaces those with personal data by a hash.
	KeyHash bool
	// Waits ends the run at a field that may have been renamed, instead of failing the record. A derivation needs that,
	// because the registry can change between two attempts, which must agree on whether a record failed.
	Waits bool
}

// Codecs returns the source of the stage's codecs. Its argument is the subject of the values in the stage's topic.
func (c *Cache) Codecs(stage Stage) func(ctx context.Context, subject string) pipeline.Codec {
	var paths strings.Builder
	for _, p := range stage.Redacted {
		fmt.Fprintf(&paths, "%q", p.Text)
	}
	return func(ctx context.Context, subject string) pipeline.Codec {
		s := c.Begin(ctx)
		s.stage = stageCodec{Session: s, Stage: &stage, key: renamesKey{paths.String(), subject}}
		return &s.stage
	}
}

// stageCodec is a Session that follows renamed fields and converts keys.
type stageCodec struct {
	*Session
	*Stage
	key renamesKey
}

func (c *stageCodec) Decode(dst, value []byte) ([]byte, error) {
	if c.Redacted == nil {
		return c.Session.Decode(dst, value)
	}
	renames, id, err := c.renamesOf(value)
	if err != nil {
		return nil, fmt.Errorf("cannot decode the value: %w", err)
	}
	text, err := renames.AppendJSON(dst, value)
	if errors.Is(err, schema.ErrNeedsHistory) {
		if renames, err = c.consultHistory(id); err != nil {
			return nil, err
		}
		text, err = renames.AppendJSON(dst, value)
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
	c.encoded, err = renames.Encode(&c.scratch, c.encoded[:0], made, original)
	return c.encoded, mismatch(id, err)
}

func (c *stageCodec) NeedsKeys() bool { return c.KeyHash }

// DecodeKey converts the keys that begin with the id of a registered schema.
func (c *stageCodec) DecodeKey(dst, key []byte) (_ []byte, decoded bool, err error) {
	compiled, id, err := c.schemaOf(key, "")
	switch {
	case errors.As(err, new(*pipeline.AbortError)):
		return nil, false, err
	case err != nil: // a big-endian number also begins with a zero byte
		return dst, false, nil
	}
	if dst, err = compiled.AppendJSON(dst, key); err != nil {
		return nil, false, undecodable("key", id, err)
	}
	return dst, true, nil
}

func (c *stageCodec) EncodeKey(made, original []byte) ([]byte, error) {
	compiled, id, err := c.schemaOf(original, "")
	if err != nil {
		return nil, err
	}
	if !c.KeyHash {
		c.encoded, err = compiled.Encode(&c.scratch, c.encoded[:0], made, original)
		return c.encoded, mismatch(id, err)
	}
	if c.encoded, err = compiled.EncodeDigest(&c.scratch, c.encoded[:0], made, original); err != nil {
		return nil, fmt.Errorf("it has personal data, and schema %d cannot hold its hash: %w; use a key with a plain string", id, err)
	}
	return c.encoded, nil
}
