package serde

// Create converts JSON to a value of the schema with an id. The result is valid until the next call.
func (s *Session) Create(id int, text []byte) ([]byte, error) {
	compiled, err := s.schemaWithID(id, "")
	if err != nil {
		return nil, err
	}
	value, err := s.encode(func(dst []byte) ([]byte, error) { return compiled.Create(&s.scratch, dst, id, text) })
	return value, mismatch(id, err)
}
