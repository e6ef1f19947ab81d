package schema

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/internal/schema/jsondoc"
	"github.com/wasmill/wasmill/core/internal/schema/workmem"
)

// History is the versions of a subject around the schema of a value, in ascending order.
type History struct{ Before, After []*Schema }

// Renames converts the values of a schema for a redaction. A field that one of the redaction's paths names in another
// version appears under the name in the path. It is safe for concurrent use.
//
// Such a member has tabs before its colon, whose number identifies the real name. The built-in redactions preserve
// them, and no other JSON form of Avro or Protobuf has a tab.
type Renames struct {
	schema     *Schema
	root       *view           // nil if nothing is renamed
	marked     []renamedKey    // by the number of tabs, less one
	incomplete map[object]bool // roots that lack a path, if there was no history
	err        error
}

// renamedKey has two names in quotes.
type renamedKey struct{ shown, real string }

// view says how a value and its members are shown. A nil view changes nothing.
type view struct {
	as      string // the name that a path needs it to have
	key     string // as with its quotes and tabs, if that is not its real name
	err     error  // a value with this member fails
	members map[memberKey]*view
}

// memberKey is a name within an *avroType, or within the Protobuf message of a full name.
type memberKey struct {
	owner any
	name  string
}

func (v *view) member(of *avroType, name string) *view {
	if v == nil {
		return nil
	}
	return v.members[memberKey{of, name}]
}

// ErrNeedsHistory is returned for a value whose type lacks a path, by Renames that were made without a history.
var ErrNeedsHistory = errors.New("the other versions of the schema are needed")

// RenameError is returned for a value with a field that a redaction may have to cover, but cannot.
type RenameError struct{ reason string }

func (e *RenameError) Error() string { return e.reason }

// renamingFormat is a format whose fields have an identity beyond their names.
type renamingFormat interface {
	appendRenamed(m *workmem.Meter, dst, payload []byte, renames *Renames) ([]byte, error)
}

// Renames finds the fields of s that paths stand for. With nil histories, it uses only the aliases of s.
func (s *Schema) Renames(paths []Path, histories []History) *Renames {
	const maxSteps = 20_000_000
	r := &Renames{schema: s, incomplete: map[object]bool{}}
	if _, ok := s.format.(renamingFormat); !ok {
		return r
	}
	f := renameFinder{steps: maxSteps, members: map[object][]member{}}
	roots, lacking := s.format.roots(), map[object][][]string{}
	for _, root := range roots {
		for _, p := range paths {
			complete := false
			for _, f.keys = range p.Readings {
				complete = f.walk(root, nil, "", relatives{}) || complete
			}
			if !complete {
				lacking[root] = append(lacking[root], p.Readings...)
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
		return r
	}
	r.show(f.matches, paths)
	return r
}

// renameFinder searches the objects of a schema for the readings of paths.
type renameFinder struct {
	keys    []string // the current reading
	matches []match
	members map[object][]member
	steps   int // left
}

// match is a field that a reading stands for.
type match struct {
	keys  []string
	trail []memberKey
	doubt string // see candidate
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
func (f *renameFinder) search(s *Schema, h History, lacking map[object][][]string) {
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
		for _, f.keys = range lacking[root] {
			f.walk(root, nil, "", kin)
		}
	}
}

// walk adds the matches in an object that is reached by trail. It reports whether every object on the way has its key.
func (f *renameFinder) walk(o object, trail []memberKey, doubt string, kin relatives) (complete bool) {
	const stepsPerMatch = 100 // bounds their memory
	key, owner := f.keys[len(trail)], any(o)
	if p, ok := o.(protoObject); ok {
		owner = p.message.FullName()
	}
	found := f.candidates(o, key, kin)
	complete = found != nil
	for _, c := range found {
		if c.anyKey {
			c.name = key
		}
		m := match{f.keys, append(slices.Clip(trail), memberKey{owner, c.name}), cmp.Or(doubt, c.doubt)}
		if !f.spend(stepsPerMatch) {
			break
		}
		if len(m.trail) == len(f.keys) {
			f.matches = append(f.matches, m)
			continue
		}
		for _, inner := range c.objects() {
			complete = f.walk(inner, m.trail, m.doubt, f.inside(inner, o, key, c.member, kin)) && complete
		}
	}
	return complete
}

// show builds the view. Matches by name keep their names, and fields that they cover need no other.
func (r *Renames) show(matches []match, paths []Path) {
	r.root = new(view)
	var renamed []match
	for _, m := range matches {
		names := m.names()
		covers := func(keys []string) bool { return len(keys) <= len(names) && slices.Equal(keys, names[:len(keys)]) }
		if slices.Equal(names, m.keys) {
			r.claim(m)
		} else if !slices.ContainsFunc(paths, func(p Path) bool { return slices.ContainsFunc(p.Readings, covers) }) {
			renamed = append(renamed, m)
		}
	}
	if renamed == nil {
		r.root = nil
	}
	var open []match
	for _, m := range renamed {
		if m.doubt != "" || !r.claim(m) {
			open = append(open, m)
		}
	}
	for _, m := range open {
		views := r.views(m)
		if slices.ContainsFunc(matches, func(other match) bool { return other.covers(m.trail, views) }) {
			continue
		}
		views[len(views)-1].err = m.failure()
	}
}

func (m *match) failure() error {
	own, configured := fmt.Sprintf("%.200q", pathText(m.names())), fmt.Sprintf("%.200q", pathText(m.keys))
	if m.doubt == "" {
		return &RenameError{fmt.Sprintf("field %s is %s in another version; add %[1]s to the stage", own, configured)}
	}
	return &RenameError{fmt.Sprintf("field %s may be %s of another version; add %[1]s to the stage, or, if it is "+
		"unrelated, register a version of the subject that declares both %[3]s", own, configured, m.doubt)}
}

// covers reports whether the reading of m matches the field at the end of a trail, or one around it, as they are shown.
func (m *match) covers(trail []memberKey, views []*view) bool {
	for i, key := range m.keys {
		if i == len(trail) || cmp.Or(views[i].as, trail[i].name) != key {
			return false
		}
	}
	return true
}

// views returns the view of each step of a match.
func (r *Renames) views(m match) (all []*view) {
	v := r.root
	for _, step := range m.trail {
		if v.members == nil {
			v.members = map[memberKey]*view{}
		}
		if v.members[step] == nil {
			v.members[step] = new(view)
		}
		v = v.members[step]
		all = append(all, v)
	}
	return all
}

// claim gives the steps of a match the names in its reading, unless another path needs one of them under another name.
func (r *Renames) claim(m match) bool {
	views := r.views(m)
	for i, v := range views {
		if v.as != "" && v.as != m.keys[i] {
			return false
		}
	}
	for i, v := range views {
		if v.as = m.keys[i]; v.as == m.trail[i].name {
			continue
		}
		key := renamedKey{string(jsondoc.AppendString(nil, v.as)), string(jsondoc.AppendString(nil, m.trail[i].name))}
		if !slices.Contains(r.marked, key) {
			r.marked = append(r.marked, key)
		}
		v.key = key.shown + strings.Repeat("\t", 1+slices.Index(r.marked, key))
	}
	return true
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

// Restore returns text that was made from the result of AppendJSON with the real names of its fields. The result is
// text itself, or valid until the next use of w. r may be nil.
func (r *Renames) Restore(w *Scratch, text []byte) ([]byte, error) {
	if r == nil || r.marked == nil {
		return text, nil
	}
	if err := w.Meter.Charge(growth * len(text)); err != nil {
		return nil, err
	}
	w.restored = w.restored[:0]
	for at := bytes.IndexByte(text, '\t'); at >= 0; at = bytes.IndexByte(text, '\t') {
		rest := bytes.TrimLeft(text[at:], "\t")
		index := len(text) - at - len(rest) - 1
		if index >= len(r.marked) || !bytes.HasSuffix(text[:at], []byte(r.marked[index].shown)) {
			return nil, errors.New("the stage changed the name of a renamed field")
		}
		key := r.marked[index]
		w.restored, text = append(append(w.restored, text[:at-len(key.shown)]...), key.real...), rest
	}
	w.restored = append(w.restored, text...)
	return w.restored, nil
}
