package schema

// maxSelectedBytes is the largest payload of which a Selection converts only a part.
const maxSelectedBytes = 16 << 10

// valueBytes is the JSON of the longest number, with separators.
const valueBytes = 32

// Selection converts only some top-level fields of records to JSON and back, and validates the others. A value that is
// large, unusual or may be invalid is converted whole, so errors are those of the Schema. It is safe for concurrent use.
type Selection interface {
	// AppendJSON is Schema.AppendJSONWithin for the selected fields.
	AppendJSON(w *Scratch, dst, value []byte) ([]byte, error)
	// Encode is Schema.Encode for text that was made from the result of AppendJSON.
	Encode(w *Scratch, dst, text, original []byte) ([]byte, error)
	// Following returns the Selection for a session that has got other Renames. It encodes what this one has decoded.
	Following(r *Renames) Selection
}

// Select returns a Selection of the fields with one of the names, or nil if the schema does not allow one.
func (s *Schema) Select(names []string) Selection {
	switch f := s.format.(type) {
	case *avroFormat:
		return f.selection(names)
	case *protoFormat:
		return f.selection(names, nil)
	}
	return nil
}

// Select is Schema.Select. It returns nil if a field is renamed, or may be.
func (r *Renames) Select(names []string) Selection {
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
