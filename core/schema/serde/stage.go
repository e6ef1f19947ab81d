package serde

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Stage describes a stage that decodes records. It must not change after the first use.
type Stage struct {
	// Paths are the fields that a built-in plugin names. They follow renamed fields.
	Paths []schema.Path
	// Later are the fields that later stages name. They apply only if the output has no schema that shows a rename.
	Later []schema.Path
	// Copies says which parts of a value reach the output. They must have no unknown Protobuf fields, unless the output
	// keeps the schema or prunes.
	Copies schema.Mapping
	// Encoder is the stage, this one or a later one, that next encodes the JSON with a schema.
	Encoder Encoder
	// Conceals is set if the module may hide data. A value that it keeps then loses its overridden Protobuf fields, which the
	// module cannot see.
	Conceals bool
	// Rows is set if the values are the rows of a table, which are only decoded.
	Rows bool
	// Stores is set if the module keeps the JSON for later outputs, whose conversion then has no original to check.
	// Such a module must write only valid JSON in UTF-8.
	Stores bool
	// Upstream, if set, returns the schemas from which other steps of the flow make the stage's plain JSON. It must return
	// the same slice while they do not change.
	Upstream func(ctx context.Context, paths []schema.Path) ([]Origin, error)
	// OutputUpstream, if set, is Upstream for the paths in the output of a stage whose Target has a schema. It omits the
	// origins that are Retyped.
	OutputUpstream func(ctx context.Context, paths []schema.Path) ([]Origin, error)
	// Joins is set if the stage reads tables, whose rows can be plain JSON although the value has a schema.
	Joins bool
	// Since is schema.Path.Since for the stage.
	Since int64
	// Members, if set, are the only top-level fields that the module needs; see pipeline.StageSpec.Members. It must be
	// nil with a Target. With AnyCase, they match in any case, and Paths must be nil.
	Members []string
	AnyCase bool
	// Folded are the names that the module declares in any case. A member that it adds gets the spelling of the schema.
	Folded []string
	// Target is the format of the output.
	Target Target
	// KeyHash is set if the module searches keys, and replaces those with personal data by a hash.
	KeyHash bool
	// ComparesKeys is set if the module compares decoded keys, and any others as they are.
	ComparesKeys bool
	// KeySubject, if set, makes Session.KeyJSON decode those keys.
	KeySubject func() string
	// Tombstones is set if the module makes the key of a tombstone from the fields of its old key.
	Tombstones *Tombstones
	// Waits ends the run at a field that may have been renamed, instead of failing the record. A derivation needs that,
	// because the registry can change between two attempts, which must agree on whether a record failed.
	Waits bool
	// Stateful is set if a run keeps its module instance between records. It cannot wait long for memory, because the
	// runs that hold the memory may be waiting for that instance.
	Stateful bool
}

// Codecs returns the source of the stage's codecs. Its argument is the subject of the values in the stage's topic.
func (c *Cache) Codecs(stage Stage) func(ctx context.Context, subject string) pipeline.Codec {
	shared := &sharedStage{Stage: stage}
	var decoded *admission.Budget
	if c != nil && c.Memory != nil { // a slow stage leaves room for the others
		decoded = c.Memory.Decoded.Sub(c.Memory.Decoded.Limit() / 2)
	}
	return func(ctx context.Context, subject string) pipeline.Codec {
		s := c.Begin(ctx)
		s.decoded = decodedMemory{budget: decoded, stateful: stage.Stateful}
		s.stage = stageCodec{Session: s, sharedStage: shared, key: renamesKey{subject: subject}}
		if stage.Target != (Target{}) {
			return convertingCodec{&s.stage}
		}
		if stage.Members != nil {
			return selectingCodec{&s.stage}
		}
		return &s.stage
	}
}

// stageCodec is a Session that follows renamed fields and converts keys.
type stageCodec struct {
	*Session
	*sharedStage
	key  renamesKey
	plan *plan // nil until resolve has been called

	aliases      *schema.Renames // for plain JSON
	knowsAliases bool
	guard        *schema.PlainGuard
	knowsGuard   bool
	framers      []framer
}

// selectingCodec is the codec of a stage with Members. It shares the schema.Index of each value with other such stages.
type selectingCodec struct{ *stageCodec }

func (c selectingCodec) DecodeIndexed(dst, value []byte, known []int32) (text []byte, index []int32, err error) {
	return c.decodeValue(dst, value, known)
}

func (c selectingCodec) EncodeIndexed(made, original []byte, known []int32) (value []byte, index []int32, err error) {
	return c.encodeValue(made, original, known)
}

func (c selectingCodec) EncodeWhole(made, original []byte) ([]byte, error) {
	return c.Session.Encode(made, original)
}

// unrenamedSelection is selection for a stage that follows no renamed fields.
func (c *stageCodec) unrenamedSelection(id int, compiled *schema.Schema) *schema.Selection {
	if c.AnyCase {
		return c.selection(id, compiled.SelectAnyCase)
	}
	return c.selection(id, compiled.Select)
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

// decodeUnrenamed is decodeValue for a stage that follows no renamed fields.
func (c *stageCodec) decodeUnrenamed(dst, value []byte, known schema.Index) (text []byte, index schema.Index, err error) {
	compiled, id, err := c.schemaOf(value, "")
	if err != nil {
		return nil, nil, fmt.Errorf("cannot decode the value: %w", err)
	}
	s := c.unrenamedSelection(id, compiled)
	text, err = c.decode(func() ([]byte, error) {
		if index = s.Index(&c.scratch, value, known); index != nil {
			return s.AppendJSON(&c.scratch, dst, value, index)
		}
		return compiled.AppendJSONWithin(&c.meter, dst, value)
	})
	if err != nil {
		return nil, nil, undecodable("value", id, err)
	}
	return text, index, nil
}

func (c *stageCodec) Decode(dst, value []byte) ([]byte, error) {
	text, _, err := c.decodeValue(dst, value, nil)
	return text, err
}

// decodeValue returns no index for a value that it converts whole.
func (c *stageCodec) decodeValue(dst, value []byte, known schema.Index) (text []byte, index schema.Index, err error) {
	if !c.follows() {
		return c.decodeUnrenamed(dst, value, known)
	}
	renames, id, err := c.renamesOf(value)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot decode the value: %w", err)
	}
	convert := func(renames *schema.Renames) ([]byte, error) {
		s := c.selection(id, renames.Select)
		if index = s.Index(&c.scratch, value, known); index != nil {
			return s.AppendJSON(&c.scratch, dst, value, index)
		}
		if envelope := c.envelope(renames); envelope != nil {
			text, err := renames.AppendJSON(&c.meter, append(dst, envelope...), value)
			return append(text, '}'), err
		}
		return renames.AppendJSON(&c.meter, dst, value)
	}
	if text, err = c.decodeRenamed(renames, convert); errors.Is(err, schema.ErrNeedsHistory) {
		if renames, err = c.consultHistory(id); err != nil {
			return nil, nil, err
		}
		if c.selections[id] == nil { // an existing Selection stays, because earlier values of the run have only its fields
			delete(c.selections, id)
		}
		text, err = c.decodeRenamed(renames, convert)
	}
	if err != nil {
		if unclear, ok := errors.AsType[*schema.RenameError](err); ok {
			return nil, nil, c.unclear(fmt.Errorf("cannot follow a field in a value of schema %d: %w", id, unclear))
		}
		return nil, nil, undecodable("value", id, err)
	}
	if c.Rows || c.Stores {
		if err := c.checkConversion(renames, value, id); err != nil {
			return nil, nil, err
		}
	}
	return text, index, nil
}

// envelope returns the start of Kafka Connect's envelope, if the module needs the types of a value and they are known.
func (c *stageCodec) envelope(renames *schema.Renames) []byte {
	if !c.Copies.Interprets || renames == nil {
		return nil
	}
	return renames.ConnectEnvelope()
}

type repetitionKey struct{}

// InRepetition returns the context of a run on records that have already passed the same stages, which all have Waits.
func InRepetition(ctx context.Context) context.Context {
	return context.WithValue(ctx, repetitionKey{}, true)
}

// decodeRenamed converts a value. A repetition ignores the doubts that the registry has raised since the value first passed.
func (c *stageCodec) decodeRenamed(renames *schema.Renames, convert func(*schema.Renames) ([]byte, error)) ([]byte, error) {
	text, err := c.decode(func() ([]byte, error) { return convert(renames) })
	if err != nil && c.ctx.Value(repetitionKey{}) != nil && errors.As(err, new(*schema.RenameError)) {
		return c.decode(func() ([]byte, error) { return convert(renames.Lenient()) })
	}
	return text, err
}

// unclear applies Waits to the error about a field that may have been renamed.
func (c *stageCodec) unclear(err error) error {
	if c.Waits {
		return &pipeline.AbortError{Err: errcode.New(errcode.InvalidRecord, "%w", err)}
	}
	return err
}

func (c *stageCodec) Encode(made, original []byte) ([]byte, error) {
	value, _, err := c.encodeValue(made, original, nil)
	return value, err
}

// encodeValue takes the index of original, if it is known, and may return that of the result.
func (c *stageCodec) encodeValue(made, original []byte, known schema.Index) (value []byte, index schema.Index, err error) {
	value, index, err = c.encodeAsSpelled(made, original, known)
	if err == nil || pipeline.Aborts(err) || c.Folded == nil || original == nil {
		return value, index, err
	}
	// Most members come from the input, so matching them first would be wasted.
	compiled, _, unknown := c.schemaOf(original, "")
	if unknown != nil {
		return nil, nil, err
	}
	var matched []byte
	if lack := c.metered(func() {
		matched, err = compiled.MatchCase(&c.scratch, made, c.Folded, schema.Original{Schema: compiled, Value: original})
	}); lack != nil || err != nil {
		return nil, nil, cmp.Or(lack, err)
	}
	return c.encodeAsSpelled(matched, original, known)
}

func (c *stageCodec) encodeAsSpelled(made, original []byte, known schema.Index) (value []byte, index schema.Index, err error) {
	if !c.follows() && c.Members == nil || original == nil {
		value, err = c.Session.Encode(made, original)
		return value, nil, err
	}
	if !c.follows() {
		compiled, id, err := c.schemaOf(original, "")
		if err != nil {
			return nil, nil, err
		}
		value, index, err = c.encodeSelected(c.unrenamedSelection(id, compiled), compiled.Encode, made, original, known)
		return value, index, mismatch(id, err)
	}
	renames, id, err := c.renamesOf(original)
	if err != nil {
		return nil, nil, err
	}
	if err := c.checkTypes(renames, original, id); err != nil {
		return nil, nil, err
	}
	value, index, err = c.encodeSelected(c.selection(id, renames.Select), renames.Encode, made, original, known)
	return value, index, mismatch(id, err)
}

type encodeFunc func(w *schema.Scratch, dst, text, original []byte) ([]byte, error)

// encodeSelected uses whole if the original was decoded whole. s may be nil.
func (c *stageCodec) encodeSelected(s *schema.Selection, whole encodeFunc, made, original []byte, known schema.Index) (value []byte, index schema.Index, err error) {
	known = s.Index(&c.scratch, original, known)
	value, err = c.encode(func(dst []byte) (_ []byte, err error) {
		if known == nil {
			return whole(&c.scratch, dst, made, original)
		}
		dst, index, err = s.Encode(&c.scratch, dst, made, original, known)
		return dst, err
	})
	return value, index, err
}

func (c *stageCodec) Rewrites(value []byte) bool {
	if !c.Conceals {
		return false
	}
	compiled, _, err := c.schemaOf(value, "")
	return err != nil || compiled.MayOverride(value) // Rewrite reports the error
}

func (c *stageCodec) Rewrite(value []byte) ([]byte, error) {
	text, err := c.Session.Decode(nil, value)
	if err != nil {
		return nil, err
	}
	return c.Session.Encode(text, value)
}

func (c *stageCodec) NeedsKeys() bool { return c.KeyHash || c.ComparesKeys }

// DecodeKey converts the keys that begin with the id of a registered schema.
func (c *stageCodec) DecodeKey(dst, key []byte) (_ []byte, decoded bool, err error) {
	if c.KeySubject != nil {
		text, err := c.KeyJSON(dst[len(dst):], key, c.KeySubject)
		return append(dst, text...), text != nil, err
	}
	compiled, id, err := c.schemaOf(key, "")
	switch {
	case pipeline.Aborts(err):
		return nil, false, err
	case err != nil: // a big-endian number also begins with a zero byte
		return dst, false, nil
	}
	switch text, err := c.appendJSON(compiled, dst, key); {
	case err == nil:
		return text, true, nil
	case c.ComparesKeys && !pipeline.Aborts(err):
		return dst, false, nil
	default:
		return nil, false, undecodable("key", id, err)
	}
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
	if err != nil && !pipeline.Aborts(err) {
		return nil, fmt.Errorf("it has personal data, and schema %d cannot hold its hash: %w; use a key with a plain string", id, err)
	}
	return key, err
}
