package schema

// Likeness says whether the producers of one schema can write values with the id of another.
type Likeness int

// The degrees of likeness, in ascending order. Only Protobuf schemas can have the two in the middle.
const (
	Different       Likeness = iota
	Decodable                // the broker resolves their message indexes, but the served descriptor has other ones
	Interchangeable          // the stored schema does not determine the indexes, and theirs are among those it allows
	Same
)

// Like compares s with a stored schema that differs at most in spelling.
func (s *Schema) Like(stored *Schema) Likeness {
	own, isProto := s.format.(*protoFormat)
	other, bothProto := stored.format.(*protoFormat)
	switch {
	case s.Shape != stored.Shape:
		return Different
	case isProto && bothProto:
		return own.indexedBy(other)
	}
	return Same
}

// Restores reports whether s is a descriptor, and stored is a text that an earlier release printed from such a
// descriptor with a loss: the order of nested types, or the scope of a type name.
func (s *Schema) Restores(stored *Schema) bool {
	other, ok := stored.format.(*protoFormat)
	return ok && other.unordered && IsDescriptor(s.Registered) && s.Fingerprint == stored.Fingerprint &&
		(other.mixed || s.Shape != stored.Shape)
}
