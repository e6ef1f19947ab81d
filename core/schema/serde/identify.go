package serde

import (
	"encoding/json"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Identity is the schema whose id a key or value begins with.
type Identity struct {
	ID          int // 0 if there is none
	Fingerprint string
	// Subjects are those that have the schema, with false if only a deleted version has it. The map must not be changed.
	Subjects map[string]bool
}

// Identify finds the schema whose id a key or value begins with. Binary data can begin with an id too; see Matches. An
// error is a *pipeline.AbortError.
func (s *Session) Identify(data []byte) (Identity, error) {
	id, _ := schema.ID(data) // 0 for data without an id
	if id <= 0 {
		return Identity{}, nil
	}
	if _, err := s.schemaWithID(id, ""); err != nil && pipeline.Aborts(err) {
		return Identity{}, err
	}
	if e := s.known[id].entry; e != nil {
		return Identity{id, e.fingerprint, e.subjects}, nil
	}
	return Identity{}, nil
}

// Matches reports whether a serializer may have written a key or value with the schema that Identify has found.
func (s *Session) Matches(data []byte) (matches bool, _ error) {
	compiled, _, err := s.schemaOf(data, "")
	switch {
	case err != nil:
		return false, err
	case compiled.Language() == schema.JSON: // serializers do not validate by default
		return json.Valid(schema.Payload(data)), nil
	case !compiled.Usable():
		return true, nil
	}
	err = s.metered(func() { matches = compiled.Check(&s.scratch, data) == nil })
	return matches, err
}
