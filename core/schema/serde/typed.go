package serde

import (
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/schema"
)

// TypeID identifies the type of a value. It is comparable.
type TypeID struct {
	Schema  int
	Message string // see schema.Typed
}

// DecodeWithChoices is Decode that also identifies the value's type. It refuses a value that its JSON form cannot hold whole.
func (s *Session) DecodeWithChoices(buffer, value []byte) (typed schema.Typed, _ TypeID, _ error) {
	compiled, id, err := s.schemaOf(value, "")
	if err != nil {
		return typed, TypeID{}, fmt.Errorf("cannot decode the value: %w", err)
	}
	text, err := s.decode(func() (_ []byte, err error) {
		typed, err = compiled.DecodeTyped(&s.meter, buffer, value)
		return typed.JSON, err
	})
	if err != nil {
		return typed, TypeID{}, undecodable("value", id, err)
	}
	typed.JSON = text
	return typed, TypeID{id, typed.Message}, nil
}

// Latest is the latest schema of a subject at some time.
type Latest struct {
	ID       int
	revision uint64 // of the registry
}

// Latest reflects every registration before the call. known is the previous result for the subject, or zero.
func (s *Session) Latest(subject string, known Latest) (Latest, error) {
	versions, err := s.versionsOf(subject)
	if err != nil {
		return known, fmt.Errorf("look up subject %q: %w", subject, err)
	}
	if versions.revision != 0 && versions.revision == known.revision {
		return known, nil
	}
	id, err := s.cache.Pin(s.ctx, subject, 0)
	if err != nil {
		return known, err
	}
	return Latest{id, versions.revision}, nil
}

// cachedType is valid while its schema has the same related versions.
type cachedType struct {
	*schema.DataType
	versions []versionID
}

// TypeWithHistory describes a type, with its schema.TypeHistory. The history is that of subject, or else of the subject that has
// the schema among the most versions. The result must not be modified.
func (s *Session) TypeWithHistory(t TypeID, subject string) (*schema.DataType, error) {
	compiled, err := s.schemaWithID(t.Schema, "")
	if err != nil {
		return nil, err
	}
	cache := &s.known[t.Schema].types
	stored, _ := cache.Load(t.Message)
	versions, err := s.versionsWith(t.Schema, subject)
	if cached, ok := stored.(cachedType); ok && (err != nil || slices.Equal(versions, cached.versions)) {
		return cached.DataType, nil
	}
	own := compiled.DataType(t.Message)
	if err == nil {
		err = s.addHistory(own, t, versions)
	}
	if err != nil {
		return nil, unavailable(fmt.Sprintf("the other versions of schema %d", t.Schema), err)
	}
	cache.Store(t.Message, cachedType{own, versions})
	return own, nil
}

// versionsWith returns versions that include id.
func (s *Session) versionsWith(id int, subject string) ([]versionID, error) {
	own, err := s.versionsOf(subject)
	if err != nil {
		return nil, err
	}
	subjects, err := s.relatedVersions(id, own.list)
	longest := []versionID{{id: id}}
	for _, versions := range subjects {
		if len(versions) > len(longest) && indexOf(versions, id) >= 0 {
			longest = versions
		}
	}
	return longest, err
}

// addHistory loads one version at a time.
func (s *Session) addHistory(own *schema.DataType, t TypeID, versions []versionID) error {
	var history schema.TypeHistory
	for i, v := range versions {
		if v.id == t.Schema && indexOf(versions[i+1:], v.id) < 0 {
			history.Add(own, v.DeletedMS != 0)
			continue
		}
		loaded := loadedVersions{Session: s}
		for _, version := range loaded.add(versions[i : i+1]) {
			if other := version.Schema.DataType(t.Message); t.Message == "" || other.Name == t.Message {
				history.Add(other, v.DeletedMS != 0)
			}
		}
		loaded.release()
		if loaded.err != nil {
			return loaded.err
		}
	}
	return nil
}

// FieldIdentities is schema.Schema.FieldIdentities for the schema of a value.
func (s *Session) FieldIdentities(value []byte) (identities map[string][]string, err error) {
	compiled, _, err := s.schemaOf(value, "")
	if err != nil {
		return nil, err
	}
	if lack := s.metered(func() { identities, err = compiled.FieldIdentities(&s.meter, value) }); lack != nil {
		return nil, lack
	}
	return identities, err
}
