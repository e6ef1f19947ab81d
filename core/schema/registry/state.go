package registry

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/storage/statelog"
)

// The kinds of records: a key is a kind, a slash and a name.
const (
	kindSchema  = "schema"  // by id
	kindVersion = "version" // by number, a slash and the subject
	kindLevel   = "level"   // by subject
	kindMode    = "mode"    // by subject
	kindLastID  = "last_id" // optionally with the recoveries that it covers, which earlier releases ignore
)

type storedSchema struct {
	schema.Definition
	Fingerprint string `json:"fingerprint"`
	// These are set for Protobuf only; see schema.Schema. A broker of an earlier release ignores them, and drops them
	// when it rewrites the state, so Text alone must never be misread.
	Registered string `json:"registered,omitempty"`
	Shape      string `json:"shape,omitempty"`
}

func (s storedSchema) size() int { return sizeOf(s.Definition) + len(s.Registered) }

// served returns the definition for clients: a text as it was registered, and a descriptor as text.
func (s storedSchema) served() schema.Definition {
	return Served(&schema.Source{Definition: s.Definition, Registered: s.Registered})
}

// cacheKey changes when the schema is repaired.
func (s storedSchema) cacheKey() string {
	if s.Type != schema.Protobuf {
		return s.Fingerprint
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(s.Fingerprint+s.Text+s.Registered)))
}

type storedVersion struct {
	ID      int  `json:"id"`
	Deleted bool `json:"deleted,omitempty"`
	// Recoveries is Version.recoveries. An earlier release drops it when it rewrites the state, which only repeats a gap.
	Recoveries int `json:"recoveries,omitempty"`
	Lifetime
}

// state is the content of the registry. It does not change once it is published.
type state struct {
	schemas  map[int]storedSchema
	subjects map[string][]Version // ascending, without definitions; never empty
	settings map[string]string    // levels and modes, by their keys
	lastID   int
	revision uint64 // random, so that the states of different leaders differ too
	// recoveries is how many recoveries of the cluster lastID has skipped ids for.
	recoveries int
}

func newState() *state {
	return &state{map[int]storedSchema{}, map[string][]Version{}, map[string]string{}, 0, rand.Uint64(), 0}
}

func put(key string, value any) statelog.Record {
	data, _ := json.Marshal(value) // plain data
	return statelog.Record{Key: []byte(key), Value: data}
}

func remove(key string) statelog.Record { return statelog.Record{Key: []byte(key)} }

func lastIDRecord(id, recoveries int) statelog.Record {
	if recoveries == 0 {
		return put(kindLastID, id)
	}
	return put(kindLastID+"/"+strconv.Itoa(recoveries), id)
}

func schemaKey(id int) string { return kindSchema + "/" + strconv.Itoa(id) }

func (v *Version) key() string { return fmt.Sprintf("%s/%d/%s", kindVersion, v.Version, v.Subject) }

func (v *Version) record() statelog.Record {
	return put(v.key(), storedVersion{v.ID, v.Deleted, v.recoveries, v.lifetime})
}

// with returns the state after some records.
func (s *state) with(records []statelog.Record) (*state, error) {
	if len(records) == 0 {
		return s, nil
	}
	next := &state{maps.Clone(s.schemas), maps.Clone(s.subjects), maps.Clone(s.settings), s.lastID, rand.Uint64(), s.recoveries}
	for _, r := range records {
		if err := next.restore(r); err != nil {
			return nil, err
		}
	}
	return next, nil
}

func (s *state) restore(r statelog.Record) error {
	switch kind, name, _ := strings.Cut(string(r.Key), "/"); kind {
	case kindLastID:
		if n, err := strconv.Atoi(name); err == nil {
			s.recoveries = n
		}
		return json.Unmarshal(r.Value, &s.lastID)
	case kindLevel, kindMode:
		return restoreEntry(s.settings, string(r.Key), r.Value)
	case kindSchema:
		id, err := strconv.Atoi(name)
		return cmp.Or(err, restoreEntry(s.schemas, id, r.Value))
	case kindVersion:
		return s.restoreVersion(name, r.Value)
	default:
		return fmt.Errorf("unknown kind of record %.32q; upgrade this broker", kind)
	}
}

func restoreEntry[K comparable, V any](entries map[K]V, key K, data []byte) error {
	if delete(entries, key); data == nil {
		return nil
	}
	var value V
	err := json.Unmarshal(data, &value)
	entries[key] = value
	return err
}

func (s *state) restoreVersion(name string, data []byte) error {
	digits, subject, _ := strings.Cut(name, "/")
	number, err := strconv.Atoi(digits)
	if err != nil {
		return err
	}
	versions := slices.Clone(s.subjects[subject]) // earlier states share it
	at, found := slices.BinarySearchFunc(versions, number, func(v Version, n int) int { return cmp.Compare(v.Version, n) })
	if found {
		versions = slices.Delete(versions, at, at+1)
	}
	if data != nil {
		var stored storedVersion
		err = json.Unmarshal(data, &stored)
		v := Version{Subject: subject, Version: number, ID: stored.ID, Deleted: stored.Deleted, recoveries: stored.Recoveries}
		v.lifetime = stored.Lifetime
		versions = slices.Insert(versions, at, v)
	}
	if s.subjects[subject] = versions; len(versions) == 0 {
		delete(s.subjects, subject)
	}
	return err
}

func (s *state) count() int {
	n := 1 + len(s.schemas) + len(s.settings)
	for _, versions := range s.subjects {
		n += len(versions)
	}
	return n
}

func (s *state) records() []statelog.Record {
	all := []statelog.Record{lastIDRecord(s.lastID, s.recoveries)}
	for id, stored := range s.schemas {
		all = append(all, put(schemaKey(id), stored))
	}
	for key, setting := range s.settings {
		all = append(all, put(key, setting))
	}
	for _, v := range s.where(func(Version) bool { return true }) {
		all = append(all, v.record())
	}
	return all
}

// where returns versions by subject and number.
func (s *state) where(match func(Version) bool) (found []Version) {
	for _, versions := range s.subjects {
		for _, v := range versions {
			if match(v) {
				found = append(found, v)
			}
		}
	}
	slices.SortStableFunc(found, func(a, b Version) int { return cmp.Compare(a.Subject, b.Subject) })
	return found
}

// versions returns those of a subject in a new slice, or refuses a subject without any.
func (s *state) versions(subject string, deleted bool) ([]Version, error) {
	found := slices.DeleteFunc(slices.Clone(s.subjects[subject]), func(v Version) bool { return v.Deleted && !deleted })
	if len(found) == 0 {
		return nil, Refuse(SubjectNotFound, "Subject %.255q not found.", subject)
	}
	return found, nil
}

func (s *state) version(subject string, number int, deleted bool) (Version, error) {
	versions, err := s.versions(subject, deleted)
	if err != nil {
		return Version{}, err
	}
	for _, v := range slices.Backward(versions) {
		if v.Version == number || number == Latest {
			return v, nil
		}
	}
	return Version{}, Refuse(VersionNotFound, "Version %d of subject %.255q not found.", number, subject)
}

// referrers returns the versions whose schemas reference a version.
func (s *state) referrers(to Version, deleted bool) []Version {
	return s.where(func(v Version) bool {
		return (deleted || !v.Deleted) && slices.ContainsFunc(s.schemas[v.ID].References, func(r schema.Reference) bool {
			return r.Subject == to.Subject && r.Version == to.Version
		})
	})
}

func (s *state) source(stored storedSchema) (schema.Source, error) {
	source, err := schema.Resolve(stored.Definition, func(r schema.Reference) (schema.Definition, error) {
		v, err := s.version(r.Subject, r.Version, true)
		return s.schemas[v.ID].Definition, err
	})
	source.Registered = stored.Registered
	return source, err
}
