package schema

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/schema/workmem"
)

// History is the versions of a subject around the schema of a value, in ascending order.
type History struct {
	Before, After []*Schema
	Versions      []Version // all of them; nil if the schema is not among them
}

// Renames converts the values of a schema for stages that name fields. A field that one of their paths names in another
// version appears under the name in the path, and as text if it has changed from text to bytes. It is safe for
// concurrent use.
//
// A member that Restore must change back has tabs before its colon, whose number identifies the change. The built-in
// plugins preserve them, and no other JSON form of Avro or Protobuf has a tab.
type Renames struct {
	schema     *Schema
	root       *view           // nil if nothing is renamed
	marked     []renamedKey    // by the number of tabs, less one
	incomplete map[object]bool // roots that lack a path, if there was no history
	needsUnits bool            // a stage compares a time, and there was no history
	hides      bool            // a path is that of a redaction
	aliases    [][]byte        // in plain JSON, the quoted names that the view changes
	err        error

	guards  sync.Map // result of messageOf → builtGuards
	connect struct {
		once     sync.Once
		envelope []byte
	}
	lenient atomic.Pointer[Renames]
}

// ErrNeedsHistory is returned for a value whose type lacks a path or has a compared time there, by Renames that were made without a history.
var ErrNeedsHistory = errors.New("the other versions of the schema are needed")

// RenameError is returned for a value with a field that a stage may need, but cannot find.
type RenameError struct{ reason string }

func (e *RenameError) Error() string { return e.reason }

// renamingFormat is a format whose fields have an identity beyond their names.
type renamingFormat interface {
	appendRenamed(m *workmem.Meter, dst, payload []byte, renames *Renames) ([]byte, error)
}

// Renames finds the fields of s that paths stand for. With nil histories, it uses only the aliases of s.
func (s *Schema) Renames(paths []Path, histories []History) *Renames {
	r := &Renames{schema: s, incomplete: map[object]bool{}}
	matches := r.find(paths, histories)
	r.needsUnits = histories == nil && slices.ContainsFunc(matches, func(m match) bool { return m.comparesTime() })
	r.compareUnits(matches, histories)
	r.show(matches)
	return r
}

// NeedsOnlyUnits reports whether r, which was made without a history, needs one only for the units of times.
func (r *Renames) NeedsOnlyUnits() bool { return r.needsUnits && len(r.incomplete) == 0 }

func (r *Renames) needsHistory() bool { return r.needsUnits || len(r.incomplete) > 0 }

// find returns the matches of paths in r's schema. It sets r.err if the search takes too long.
func (r *Renames) find(paths []Path, histories []History) []match {
	const maxSteps = 20_000_000
	s := r.schema
	if _, ok := s.format.(renamingFormat); !ok {
		return nil
	}
	f := renameFinder{steps: maxSteps, members: map[object][]member{}}
	roots, lacking := s.format.roots(), map[object][]*Path{}
	for _, root := range roots {
		for i := range paths {
			complete := false
			f.path, r.hides = &paths[i], r.hides || paths[i].Use == Hidden
			for _, f.keys = range f.path.Readings {
				complete = f.walk(root, nil, "", relatives{}) || complete
			}
			if !complete {
				lacking[root] = append(lacking[root], f.path)
			}
		}
		if histories == nil && lacking[root] != nil {
			r.incomplete[root] = true
		}
	}
	for _, h := range histories {
		f.search(s, h, lacking)
	}
	if f.steps < 0 {
		r.err = &RenameError{"the subject is too large to search for renamed fields; permanently delete unused versions"}
		return nil
	}
	return f.matches
}

// renameFinder searches the objects of a schema for the readings of paths.
type renameFinder struct {
	path    *Path
	keys    []string // its current reading
	matches []match
	members map[object][]member
	steps   int // left
}

// match is a field that a reading stands for.
type match struct {
	path  *Path
	keys  []string
	trail []memberKey
	doubt string // see candidate
	text  bool   // it is bytes, and was text in an earlier version
	field member
	unit  *unitChange // nil if the stage expects the unit that the field has
}

func (m *match) byName() bool {
	return slices.EqualFunc(m.trail, m.keys, func(step memberKey, key string) bool { return step.name == key })
}

func (m *match) names() []string {
	names := make([]string, len(m.trail))
	for i, step := range m.trail {
		names[i] = step.name
	}
	return names
}

// spend reports whether the search may go on.
func (f *renameFinder) spend(steps int) bool {
	f.steps -= steps
	return f.steps >= 0
}

func (f *renameFinder) membersOf(o object) []member {
	members, ok := f.members[o]
	if !ok {
		members = o.members()
		f.members[o] = members
	}
	if !f.spend(1 + len(members)) {
		return nil
	}
	return members
}

// search walks the readings that each root of s lacks, with its relatives in a history.
func (f *renameFinder) search(s *Schema, h History, lacking map[object][]*Path) {
	roots := s.format.roots()
	all := []typeSet{typeSetOf(roots)}
	var sides [2][]typeSet
	for i, versions := range [2][]*Schema{h.Before, h.After} {
		for _, v := range versions {
			if _, ok := v.format.(renamingFormat); ok && v.language == s.language {
				sides[i] = append(sides[i], typeSetOf(v.format.roots()))
			}
		}
		all = append(all, sides[i]...)
	}
	slices.Reverse(sides[0])
	for _, root := range roots {
		if lacking[root] == nil || f.steps < 0 {
			continue
		}
		var kin relatives
		for i, side := range sides {
			for _, theirs := range side {
				kin[i] = append(kin[i], f.counterparts(root, all[0], theirs, all)...)
			}
		}
		for _, f.path = range lacking[root] {
			for _, f.keys = range f.path.Readings {
				f.walk(root, nil, "", kin)
			}
		}
	}
}

// walk adds the matches in an object that is reached by trail. It reports whether they are certain without a history:
// every object on the way has its key, and the field is not bytes.
func (f *renameFinder) walk(o object, trail []memberKey, doubt string, kin relatives) (complete bool) {
	const stepsPerMatch = 100 // bounds their memory
	key := f.keys[len(trail)]
	found := f.candidates(o, key, kin)
	if at := slices.IndexFunc(found, func(c candidate) bool { return c.name == key }); at >= 0 && f.path.Use != Hidden {
		found = found[at : at+1] // the name has been given to another field than the one with the alias
	}
	complete = found != nil
	for _, c := range found {
		if c.anyKey {
			c.name = key
		}
		m := match{path: f.path, keys: f.keys, trail: append(slices.Clip(trail), memberKey{ownerOf(o), c.name}), doubt: cmp.Or(doubt, c.doubt)}
		if !f.spend(stepsPerMatch) {
			break
		}
		if len(m.trail) == len(f.keys) {
			if f.path.Use != Stored && c.isBytes() {
				complete, m.text = false, f.wasText(o, key, c.member, kin)
			}
			m.field = c.member
			f.matches = append(f.matches, m)
			continue
		}
		for _, inner := range c.objects() {
			complete = f.walk(inner, m.trail, m.doubt, f.inside(inner, o, key, c.member, kin)) && complete
		}
	}
	return complete
}

// AppendJSON is Schema.AppendJSONWithin with the names that the paths use.
func (r *Renames) AppendJSON(m *workmem.Meter, dst, value []byte) ([]byte, error) {
	if r.err != nil {
		return dst, r.err
	}
	if f, ok := r.schema.format.(renamingFormat); ok {
		return f.appendRenamed(m, dst, value[headerSize:], r)
	}
	return r.schema.AppendJSONWithin(m, dst, value)
}

// Encode is Schema.Encode for text that was made from the result of AppendJSON.
func (r *Renames) Encode(w *Scratch, dst, text, original []byte) ([]byte, error) {
	text, err := r.Restore(w, text)
	if err != nil {
		return dst, err
	}
	return r.schema.Encode(w, dst, text, original)
}
