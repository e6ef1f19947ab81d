package serde

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/wasm/pipeline"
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

// Respell returns a key in the schema with an id, or nil if that schema cannot hold its value. Renamed fields are followed, and
// a field that the schema lacks must have its default. An error is a *pipeline.AbortError.
func (s *Session) Respell(key []byte, id int) ([]byte, error) {
	text, err := s.Decode(nil, key)
	var made []byte
	if err == nil {
		made, err = s.createSame(key, text, id, text)
	}
	if err != nil && !pipeline.Aborts(err) && text != nil {
		made, err = s.respellFields(key, text, id)
	}
	if pipeline.Aborts(err) {
		return nil, err
	} else if err != nil {
		made = nil
	}
	return slices.Clone(made), nil
}

var errOtherValue = errors.New("the JSON lacks a part of the key")

// createSame is Create for text, provided that own is all that there is in key. It would not be with unknown Protobuf fields.
func (s *Session) createSame(key, own []byte, id int, text []byte) ([]byte, error) {
	ownID, _ := schema.ID(key) // it has been decoded
	again, err := s.Create(ownID, own)
	if err != nil {
		return nil, err
	} else if !slices.Equal(again, key) {
		return nil, errOtherValue
	}
	return s.Create(id, text)
}

// respellFields is Respell for schemas with different top-level fields. text is the key as JSON.
func (s *Session) respellFields(key, text []byte, id int) ([]byte, error) {
	framed := slices.Clone(key) // only its header counts
	binary.BigEndian.PutUint32(framed[1:], uint32(id))
	own, ownErr := s.FieldIdentities(key)
	other, otherErr := s.FieldIdentities(framed)
	var members map[string]json.RawMessage
	if err := errors.Join(ownErr, otherErr, json.Unmarshal(text, &members)); err != nil {
		return nil, err
	}
	renamed := map[string]json.RawMessage{}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if to, found := counterpart(name, own, other); found && renamed[to] == nil {
			renamed[to] = members[name]
		} else {
			delete(members, name)
		}
	}
	kept, _ := json.Marshal(members) // they have been read as JSON
	text, _ = json.Marshal(renamed)
	return s.createSame(key, kept, id, text)
}

// counterpart returns the name that a field of own has in other. Both are results of FieldIdentities.
func counterpart(name string, own, other map[string][]string) (_ string, found bool) {
	if _, found := other[name]; found {
		return name, true
	}
	for _, to := range slices.Sorted(maps.Keys(other)) {
		_, taken := own[to]
		if !taken && (slices.Contains(own[name], to) || slices.Contains(other[to], name) ||
			slices.ContainsFunc(own[name], func(identity string) bool { return slices.Contains(other[to], identity) })) {
			return to, true
		}
	}
	return "", false
}
