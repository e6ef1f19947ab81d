package serde

import (
	"slices"

	"github.com/wasmill/wasmill/core/internal/schema"
)

// IDs returns the ids of all versions of a subject, including soft-deleted ones. An error is a *pipeline.AbortError.
func (s *Session) IDs(subject string) (ids []int, _ error) {
	if s.cache == nil {
		return nil, nil
	}
	versions, err := s.versionsOf(subject)
	if err != nil {
		return nil, unavailable("the versions of subject "+subject, err)
	}
	for _, v := range versions.list {
		ids = append(ids, v.id)
	}
	return ids, nil
}

// Respell returns a key in the schema with an id, or nil if that schema cannot hold its value. An error is a
// *pipeline.AbortError.
func (s *Session) Respell(key []byte, id int) ([]byte, error) {
	own, err := schema.ID(key)
	var text, made []byte
	if err == nil {
		text, err = s.Decode(nil, key)
	}
	if err == nil {
		made, err = s.Create(own, text)
	}
	if err == nil && !slices.Equal(made, key) { // the JSON lacks something, such as unknown Protobuf fields
		return nil, nil
	}
	if err == nil {
		made, err = s.Create(id, text)
	}
	if aborts(err) {
		return nil, err
	} else if err != nil {
		made = nil
	}
	return slices.Clone(made), nil
}
