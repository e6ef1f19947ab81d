package schema

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

// Original is a value with its schema. The zero value stands for plain JSON, or for no value.
type Original struct {
	Schema *Schema
	Value  []byte
}

// convertingFormat is a format that has types which JSON cannot express.
type convertingFormat interface {
	// convert is create for text that was made from a payload of another schema. from is nil if there was none.
	convert(w *Scratch, dst, text []byte, from format, payload []byte) ([]byte, error)
}

// Convert appends the value for JSON text that was made from a value of another schema. If both schemas have the same
// language, the value keeps the union branches and the message type of the original, by name.
func (s *Schema) Convert(w *Scratch, dst []byte, id int, text []byte, from Original) ([]byte, error) {
	f, ok := s.format.(convertingFormat)
	if !ok {
		return s.Create(w, dst, id, text)
	}
	var source format
	var payload []byte
	if from.Schema != nil {
		source, payload = from.Schema.format, from.Value[headerSize:]
	}
	value, err := f.convert(w, appendHeader(dst, id), text, source, payload)
	return s.checked(w, dst, value, err)
}

func (f *avroFormat) convert(s *Scratch, dst, text []byte, from format, payload []byte) ([]byte, error) {
	if err := index(s.Meter, &s.made, text); err != nil {
		return nil, err
	}
	s.fields = s.fields[:0]
	var old jsondoc.Value
	if source, ok := from.(*avroFormat); ok && (f.root.ambiguous || mayClash(source.notations, f.notations)) {
		if err := source.indexOriginal(s, text, payload, true); err != nil {
			return nil, err
		}
		defer clear(s.types)
		old = s.old.Root()
	}
	w := avroWriter{Scratch: s, output: unlimited(s.Meter, dst), mode: converting, out: dst}
	return w.write(f, text, old)
}

var errSeveralBranches = errors.New("it fits several branches of a union; add a field that only one of them has")

// convertedUnion takes the branch with the name of the original's type, if the value fits it.
func (w *avroWriter) convertedUnion(t *avroType, v, old jsondoc.Value) error {
	var misfit error = typeError("value of any branch of the union")
	tried := -1
	if old.Exists() {
		tried = slices.Index(t.branches, t.branchFor(w.types[old.Index]))
	}
	if tried < 0 && len(t.branches) == 2 && !v.Is('n') { // the error of an optional value names the inner field
		if null := slices.IndexFunc(t.branches, func(b *avroType) bool { return b.kind == avroNull }); null >= 0 {
			tried = 1 - null
		}
	}
	if tried < 0 && t.twins { // an earlier floating-point branch could round an integer
		tried = slices.IndexFunc(t.branches, func(b *avroType) bool { return b.holdsInteger(v) })
	}
	if start := len(w.out); tried >= 0 {
		w.out = binary.AppendVarint(w.out, int64(tried))
		misfit = w.value(t.branches[tried], v, old)
		if misfit == nil || errors.Is(misfit, errUnclearBranch) || t.branches[tried].hasFieldsFor(v) {
			return misfit
		}
		w.out = w.out[:start]
	}
	err := w.newBranch(t, v, tried, misfit)
	if errors.Is(err, errUnclearBranch) {
		return errSeveralBranches
	}
	return err
}

func (f *protoFormat) convert(w *Scratch, dst, text []byte, from format, payload []byte) ([]byte, error) {
	source, ok := from.(*protoFormat)
	if !ok {
		return f.create(w, dst, text)
	}
	original, err := source.messageOf(w.Meter, payload)
	if err != nil {
		return nil, err
	}
	message, indexes := f.namesake(original)
	if message == nil {
		if message, indexes, err = f.firstMessage(); err != nil {
			return nil, err
		}
	}
	value, err := f.createMessage(w, append(dst, indexes...), text, message)
	if err != nil {
		return nil, err
	}
	return value, checkMessageNotations(original, message, w.made.Root())
}

// messageOf returns the type of a payload. It parses the payload only if its indexes are ambiguous.
func (f *protoFormat) messageOf(memory *workmem.Meter, payload []byte) (protoreflect.MessageDescriptor, error) {
	found, _, err := f.messagesOf(nil, payload)
	if err != nil {
		return nil, err
	}
	if len(found) == 1 {
		return found[0], nil
	}
	m, _, err := f.parse(memory, payload)
	if err != nil {
		return nil, err
	}
	return m.Descriptor(), nil
}

// messageOf returns the type of a Protobuf value, and nil in any other language.
func (s *Schema) messageOf(memory *workmem.Meter, value []byte) (object, error) {
	f, ok := s.format.(*protoFormat)
	if !ok {
		return nil, nil
	}
	message, err := f.messageOf(memory, value[headerSize:])
	return protoObject{message, f.extensions}, err
}

// counterpart returns the Protobuf message that Convert writes for a result of messageOf, or nil in any other language.
func (s *Schema) counterpart(original object) object {
	f, ok := s.format.(*protoFormat)
	if !ok || f.file.Messages().Len() == 0 {
		return nil
	}
	if p, ok := original.(protoObject); ok {
		if message, _ := f.namesake(p.message); message != nil {
			return protoObject{message, f.extensions}
		}
	}
	return protoObject{f.file.Messages().Get(0), f.extensions}
}

// namesake returns the message that has the name of a message of another file, in any package, and its indexes. It
// returns nil if there is none.
func (f *protoFormat) namesake(other protoreflect.MessageDescriptor) (m protoreflect.MessageDescriptor, indexes []byte) {
	relative := strings.TrimPrefix(string(other.FullName()), string(other.ParentFile().Package())+".")
	names, level := strings.Split(relative, "."), f.file.Messages()
	indexes = binary.AppendVarint(nil, int64(len(names)))
	for _, name := range names {
		if m = level.ByName(protoreflect.Name(name)); m == nil || m.IsMapEntry() {
			return nil, nil
		}
		indexes, level = binary.AppendVarint(indexes, int64(indexesOf(level, f.indexing)[m.Name()])), m.Messages()
	}
	if m == f.file.Messages().Get(0) {
		return m, []byte{0}
	}
	return m, indexes
}
