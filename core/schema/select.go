package schema

import (
	"slices"
	"strings"
)

// maxSelectedBytes is the largest payload of which a Selection converts only a part.
const maxSelectedBytes = 16 << 10

// valueBytes is the JSON of the longest number, with separators.
const valueBytes = 32

// Selection converts only some top-level fields of records to JSON and back. It is safe for concurrent use.
type Selection struct {
	format selectedFormat
	stamp  int32 // of the compiled schema
	fields int   // in an Index
}

// selectedFormat is the part of a Selection that depends on the format.
type selectedFormat interface {
	// locate reports whether the whole payload certainly converts to JSON, within a budget of bytes for all but the content of
	// strings and bytes. It then fills in the bounds of an Index, and returns the unused budget.
	locate(bounds []int32, payload []byte, budget int) (left int, ok bool)
	appendJSON(w *Scratch, dst, payload []byte, index Index) ([]byte, error)
	// splice is encode for the most common edits, and returns false for others. It resizes the fields of Scratch.spliced.
	splice(w *Scratch, dst, text, payload []byte, index Index) (_ []byte, ok bool)
	encode(w *Scratch, dst, text, payload []byte, index Index) ([]byte, error)
}

// Select returns a Selection of the fields with one of the names, or nil if the schema does not allow one.
func (s *Schema) Select(names []string) *Selection {
	switch f := s.format.(type) {
	case *avroFormat:
		return f.selection(names)
	case *protoFormat:
		return f.selection(names, nil)
	}
	return nil
}

// SelectAnyCase is Select for names in any case.
func (s *Schema) SelectAnyCase(names []string) *Selection {
	var spelled []string
	for _, root := range s.format.roots() {
		for _, m := range root.members() {
			if slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, m.name) }) {
				spelled = append(spelled, m.name)
			}
		}
	}
	return s.Select(spelled)
}

// Select is Schema.Select. It returns nil if a field is renamed, or may be.
func (r *Renames) Select(names []string) *Selection {
	if r.root != nil || r.err != nil || r.needsUnits {
		return nil
	}
	if f, ok := r.schema.format.(*protoFormat); ok { // the other messages of a file usually lack the fields
		return f.selection(names, r)
	}
	if r.needsHistory() {
		return nil
	}
	return r.schema.Select(names)
}

// Index validates all fields of a value, unless known is its Index in this schema. It returns nil if s is nil, or the value is
// large, unusual or may be invalid. The caller converts such a value whole, so errors are those of the Schema. A new result is
// valid until the next call with w.
func (s *Selection) Index(w *Scratch, value []byte, known Index) Index {
	payload := value[headerSize:]
	if s == nil || len(payload) > maxSelectedBytes {
		return nil
	}
	budget := structureBudget(payload)
	if len(known) > 0 && known[indexStamp] == s.stamp && int(known[indexCost]) <= budget {
		return known
	}
	size := indexBounds + s.fields + 1
	w.located = slices.Grow(w.located[:0], size)[:size]
	left, ok := s.format.locate(w.located[indexBounds:], payload, budget)
	if !ok {
		return nil
	}
	w.located[indexStamp], w.located[indexCost] = s.stamp, int32(budget-left)
	return w.located
}

// AppendJSON is Schema.AppendJSONWithin for the selected fields of a value.
func (s *Selection) AppendJSON(w *Scratch, dst, value []byte, index Index) ([]byte, error) {
	return s.format.appendJSON(w, dst, value[headerSize:], index)
}

// Encode is Schema.Encode for text that was made from the result of AppendJSON. index is that of original. The Index of the result
// may be nil, and is valid until the next call with w.
func (s *Selection) Encode(w *Scratch, dst, text, original []byte, index Index) ([]byte, Index, error) {
	dst, payload := append(dst, original[:headerSize]...), original[headerSize:]
	used := w.Meter.Used()
	if len(text) <= maxSelectedBytes && w.Meter.Charge(growth*(len(payload)+len(text))) == nil {
		w.spliced = append(w.spliced[:0], index...)
		if value, ok := s.format.splice(w, dst, text, payload, index); ok {
			return value, w.spliced, nil
		}
	}
	w.Meter.Rewind(used)
	value, err := s.format.encode(w, dst, text, payload, index)
	return value, nil, err
}
