// Package schema compiles Avro, Protobuf and JSON schemas, checks their compatibility, and converts values in
// Confluent's wire format to JSON and back. It never reads a file or a URL. Errors about values do not quote them.
package schema

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

// headerSize is the size of a zero byte and a big-endian schema id, which precede the payload of a value.
const headerSize = 5

// ClosedSubject is the key subject that makes a topic refuse all records. `wasmill apply` sets it while the
// topic lacks its pipeline.
const ClosedSubject = "closed-until-wasmill-apply-completes"

// ErrUnframed is returned for a value that is not in Confluent's wire format.
var ErrUnframed = errors.New("it does not begin with a zero byte and a schema id; use a schema registry serializer")

// ID returns the schema id of a value.
func ID(value []byte) (int, error) {
	if len(value) < headerSize || value[0] != 0 {
		return 0, ErrUnframed
	}
	return int(int32(binary.BigEndian.Uint32(value[1:]))), nil
}

// Payload returns what follows the ID of a value, which must have one.
func Payload(value []byte) []byte { return value[headerSize:] }

// WithID returns a copy of a value with another ID.
func WithID(value []byte, id int) []byte {
	return append(appendHeader(make([]byte, 0, len(value)), id), Payload(value)...)
}

// format is the part of a schema that depends on its language. Payloads have no header.
type format interface {
	check(w *Scratch, payload []byte) error
	appendJSON(m *workmem.Meter, dst, payload []byte) ([]byte, error)
	encode(w *Scratch, dst, text, original []byte) ([]byte, error)
	// create is encode without an original.
	create(w *Scratch, dst, text []byte) ([]byte, error)
	// reads lists why data that was written with a schema of the same language cannot be read.
	reads(m *workmem.Meter, writer format) []string
	// roots returns the objects that a value, or its elements, can be.
	roots() []object
}

// Schema is a compiled schema. It is safe for concurrent use.
type Schema struct {
	// Text is the form to store and serve. Normalized does not depend on the order of attributes either.
	Text, Normalized string
	// Registered is a Protobuf schema as it was sent, if Text is only a view of it: a descriptor in base64, or a text
	// that protoc refuses or whose messages protoc numbers differently.
	Registered string
	// Serialized is the base64 descriptor of a Protobuf schema.
	Serialized string
	// Fingerprint is equal for schemas that differ only in formatting.
	Fingerprint string
	// Spelling is also equal for Protobuf schemas that place oneofs, maps and types differently, and Shape also for those
	// that order fields and imports differently. None of the three covers message indexes; see Like.
	Spelling, Shape string
	// Flaw is why the schema is not accepted as a new one. Only CompileStored returns a schema that has one.
	Flaw error

	language Type
	format   format
	identity []byte // hashed into Fingerprint
	bytes    int
}

// Scratch is reusable memory for conversions. It is not safe for concurrent use.
type Scratch struct {
	// Meter is charged for the conversions. It may be nil.
	Meter *workmem.Meter
	// Tracer may be nil. Encode and Convert then guess the origins of elements from their text.
	Tracer jsondoc.Tracer

	made, old jsondoc.Doc
	text      []byte
	restored  []byte // see Renames.Encode
	pruned    []byte
	unpruned  []int32 // for each object of pruned, its number before; only if Convert needs a Tracer
	spans     []jsondoc.Span
	choices   []int32     // for each span, 1 + the branch if it is a union with twins
	types     []*avroType // for each span, its type or union branch
	fields    []jsondoc.Value

	// For a Selection:
	located, spliced Index
	places           []jsondoc.Span // a stack of the fields of nested messages
	part, changed    []byte         // the original and the new bytes of the selected fields
}

// Size is roughly the memory that w holds.
func (w *Scratch) Size() int {
	return cap(w.text) + cap(w.restored) + jsondoc.NodeBytes*(cap(w.made.Nodes)+cap(w.old.Nodes)) + 20*cap(w.spans) + 16*cap(w.fields) +
		4*(cap(w.located)+cap(w.spliced)) + 8*cap(w.places) + cap(w.part) + cap(w.changed) + cap(w.pruned) + 4*cap(w.unpruned)
}

// Compile parses and validates a schema.
func Compile(source Source) (*Schema, error) {
	s, err := CompileStored(source)
	if err == nil && s.Flaw != nil {
		return nil, s.Flaw
	}
	return s, err
}

// CompileStored is Compile for a schema that a registry already holds. It accepts any that is well-formed.
func CompileStored(source Source) (*Schema, error) { return CompileWithin(nil, source) }

// CompileWithin is CompileStored that charges m. The Size of the result remains charged.
func CompileWithin(m *workmem.Meter, source Source) (*Schema, error) {
	const baseBytes, formsBytes = 4 << 10, 8
	used := m.Used()
	if err := m.Charge(formsBytes * source.Size()); err != nil {
		return nil, err
	}
	s, err := compile(m, source)
	if m.Rewind(used); err != nil {
		return nil, err
	}
	s.bytes += baseBytes + source.Size() + len(s.Text) + len(s.Normalized) + len(s.Serialized)
	return s, m.Charge(s.bytes)
}

func compile(m *workmem.Meter, source Source) (s *Schema, err error) {
	defer func() {
		if p := recover(); p != nil { // three parsers see untrusted text
			s, err = nil, fmt.Errorf("it cannot be parsed: %v", p)
		}
	}()
	compilers := map[Type]func(*workmem.Meter, Source) (*Schema, error){Avro: compileAvro, Protobuf: compileProto, JSON: compileJSON}
	switch {
	case compilers[source.Language()] == nil:
		return nil, fmt.Errorf("unknown schema type %.32q; use AVRO, PROTOBUF or JSON", source.Type)
	case strings.TrimSpace(source.Text) == "":
		return nil, errors.New("it is empty; send the text of the schema")
	case len(source.Text) > MaxTextBytes:
		return nil, errTextTooLarge
	}
	s, err = compilers[source.Language()](m, source)
	if u, ok := errors.AsType[unusable](err); ok {
		s, err = opaque(m, source, u.error)
	}
	if err != nil {
		return nil, err
	}
	if len(s.Normalized) > MaxTextBytes && s.Serialized != "" { // full type names have made it longer
		s.Normalized = s.Text
	}
	if max(len(s.Text), len(s.Normalized)) > MaxTextBytes {
		return nil, errTextTooLarge
	}
	s.language = source.Language()
	references := slices.SortedFunc(slices.Values(source.References), func(a, b Reference) int {
		return cmp.Compare(a.Name, b.Name)
	})
	var prefix strings.Builder
	for _, r := range references {
		fmt.Fprintf(&prefix, "%q %q %d\n", r.Name, r.Subject, r.Version)
	}
	fmt.Fprintf(&prefix, "%s\n", s.language)
	s.Fingerprint, s.identity = digestOf(prefix.String()+string(s.identity)), nil
	s.Spelling = digestOf(prefix.String() + cmp.Or(s.Spelling, s.Fingerprint))
	s.Shape = digestOf(prefix.String() + cmp.Or(s.Shape, s.Fingerprint))
	return s, nil
}

func digestOf(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

var errTextTooLarge = fmt.Errorf("it is larger than %d bytes; split it with references", MaxTextBytes)

// Language returns the language of the schema.
func (s *Schema) Language() Type { return s.language }

// Usable reports whether values can be encoded with the schema.
func (s *Schema) Usable() bool {
	_, opaque := s.format.(*opaqueFormat)
	return !opaque
}

// Size estimates the memory that the schema retains.
func (s *Schema) Size() int { return s.bytes }

// Reads lists the reasons why s cannot read all data that was written with another schema.
func (s *Schema) Reads(writer *Schema) []string { return s.ReadsWithin(nil, writer) }

// ReadsWithin is Reads that charges m.
func (s *Schema) ReadsWithin(m *workmem.Meter, writer *Schema) []string {
	defer m.Rewind(m.Used())
	if s.language != writer.language {
		return []string{fmt.Sprintf("a %s schema cannot read %s data", s.language, writer.language)}
	}
	if f, ok := writer.format.(*opaqueFormat); ok {
		return f.reads(m, s.format)
	}
	return s.format.reads(m, writer.format)
}

// Check returns why a value is not an instance of the schema. The value must have an ID.
func (s *Schema) Check(w *Scratch, value []byte) error { return s.format.check(w, value[headerSize:]) }

// AppendJSON appends a value as JSON. The value must have an ID.
func (s *Schema) AppendJSON(dst, value []byte) ([]byte, error) {
	return s.AppendJSONWithin(nil, dst, value)
}

// AppendJSONWithin is AppendJSON that charges m.
func (s *Schema) AppendJSONWithin(m *workmem.Meter, dst, value []byte) ([]byte, error) {
	return s.format.appendJSON(m, dst, value[headerSize:])
}

// Encode appends the value for text, which is the JSON of original after a change. The parts that did not change keep
// what JSON cannot express, such as union branches and unknown fields.
func (s *Schema) Encode(w *Scratch, dst, text, original []byte) ([]byte, error) {
	return s.format.encode(w, append(dst, original[:headerSize]...), text, original[headerSize:])
}

// Create appends the value for JSON text, with a schema id. It is Convert without an original, except that an Avro
// object that fits several branches of a union takes the first. A Protobuf value is the first message of the schema.
func (s *Schema) Create(w *Scratch, dst []byte, id int, text []byte) ([]byte, error) {
	value, err := s.format.create(w, appendHeader(dst, id), text)
	return s.checked(w, dst, value, err)
}

func appendHeader(dst []byte, id int) []byte {
	return binary.BigEndian.AppendUint32(append(dst, 0), uint32(id))
}

// checked returns value, which was appended to dst, if it is an instance of the schema and err is nil.
func (s *Schema) checked(w *Scratch, dst, value []byte, err error) ([]byte, error) {
	if err == nil {
		err = s.Check(w, value[len(dst):])
	}
	if err != nil {
		return dst, err
	}
	return value, nil
}

// jsonLimit bounds the JSON of a payload: a few bytes can stand for any number of nulls or default values.
func jsonLimit(payload []byte) int { return min(16<<20, 64<<10+256*len(payload)) }

// structureBudget is the part of jsonLimit that remains if each byte of the payload is in a string and needs an escape.
func structureBudget(payload []byte) int { return jsonLimit(payload) - len(`\u0000`)*len(payload) }

var errExpands = errors.New("its JSON form is too large")

// jsonForms returns a schema that is written in JSON without white space, and also with sorted attributes.
func jsonForms(m *workmem.Meter, text string) (*Schema, error) {
	const maxObjects = 10_000 // the time to compile is not linear
	var doc jsondoc.Doc
	defer m.Rewind(m.Used())
	if err := index(m, &doc, []byte(text)); err != nil {
		return nil, err
	}
	objects := 0
	for _, n := range doc.Nodes {
		if c := text[n.From]; c == '{' || c == 't' || c == 'f' { // true and false are JSON schemas too
			objects++
		}
	}
	if objects > maxObjects {
		return nil, fmt.Errorf("it has more than %d definitions and fields; simplify it", maxObjects)
	}
	if err := m.Charge(2 * treeCost(doc.Root())); err != nil { // the encoder sorts copies of the members
		return nil, err
	}
	var compact, sorted bytes.Buffer
	var tree any
	in, out := json.NewDecoder(strings.NewReader(text)), json.NewEncoder(&sorted)
	in.UseNumber()
	out.SetEscapeHTML(false)
	if err := cmp.Or(json.Compact(&compact, []byte(text)), in.Decode(&tree)); err != nil {
		return nil, fmt.Errorf("invalid JSON: %w", err)
	}
	if err := out.Encode(tree); err != nil {
		return nil, err
	}
	return &Schema{Text: compact.String(), Normalized: strings.TrimSpace(sorted.String())}, nil
}

// fieldError locates an error in a value. Its path has no map keys, which are data.
type fieldError struct {
	path string
	err  error
}

func (e *fieldError) Error() string { return fmt.Sprintf("field %.255s: %v", e.path, e.err) }
func (e *fieldError) Unwrap() error { return e.err }

func inField(name string, err error) error {
	var inner *fieldError
	if errors.As(err, &inner) {
		return &fieldError{fmt.Sprintf("%.255s", name+"."+inner.path), inner.err}
	}
	return &fieldError{name, err}
}

func unknownField(key []byte) error { return fmt.Errorf("the schema has no field %.64s", key) }

var errRepeatedField = errors.New("it occurs more than once")
