package schema

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// The audiences of a view. The stage's module gets a field under the name in its own paths, and the stage's output has
// it under the name in the paths of later stages.
const (
	ownStage = iota
	laterStages
)

// view says how a value and its members are shown. A nil view changes nothing.
type view struct {
	as      [2]string // by audience, the name that a path needs it to have
	text    [2]bool   // by audience, whether a path needs its bytes as text
	key     string    // the shown name with its quotes and tabs, unless it is the real name without tabs
	err     error     // a value with this member fails
	exposes bool      // a redaction may miss this member, and err is set
	unit    *unitChange
	members map[memberKey]*view
}

// memberKey is a name within an *avroType, or within the Protobuf message of a full name.
type memberKey struct {
	owner any
	name  string
}

func ownerOf(o object) any {
	if p, ok := o.(protoObject); ok {
		return p.message.FullName()
	}
	return o
}

// renamedKey says how Restore changes a member. Its names are in quotes.
type renamedKey struct {
	shown, output   string
	toBytes         bool   // the value is text, and becomes base64
	shownUnit, unit string // if set, the value is a time that gets its own unit back
}

func (v *view) child(owner any, name string) *view {
	if v == nil {
		return nil
	}
	return v.members[memberKey{owner, name}]
}

func (v *view) outputName(real string) string {
	if v == nil {
		return real
	}
	return cmp.Or(v.as[laterStages], real)
}

func (v *view) shownName(real string) string {
	if v == nil {
		return real
	}
	return cmp.Or(v.as[ownStage], v.outputName(real))
}

// answersTo reports whether a stage can find the field of a real name under a key.
func (v *view) answersTo(real, key string) bool {
	return key == v.shownName(real) || key == v.outputName(real)
}

func (v *view) showsText() bool { return v != nil && (v.text[ownStage] || v.text[laterStages]) }

// Lenient returns a variant of r for values that have passed the stage before the registry changed. It leaves a doubtful field
// or time unit as it is, unless a redaction may need the field. Its results are restored and encoded with r.
func (r *Renames) Lenient() *Renames {
	if r.lenient.Load() == nil {
		r.lenient.Store(&Renames{schema: r.schema, root: r.root.lenient(), marked: r.marked, hides: r.hides, aliases: r.aliases, err: r.err})
	}
	return r.lenient.Load()
}

func (v *view) lenient() *view {
	if v == nil {
		return nil
	}
	c := *v
	if !c.exposes {
		c.err = nil
	}
	if c.unit != nil && c.unit.err != nil {
		c.unit = nil
	}
	c.members = make(map[memberKey]*view, len(v.members))
	for key, member := range v.members {
		c.members[key] = member.lenient()
	}
	return &c
}

// show builds the view, which is nil if every path finds its field as it is.
func (r *Renames) show(matches []match) {
	changed := slices.DeleteFunc(slices.Clone(matches), func(m match) bool { return !m.text && m.unit == nil && m.byName() })
	if len(changed) == 0 {
		return
	}
	r.root = new(view)
	// A field keeps its name for a reader that knows it by no other. The remaining fields take the first name that is free.
	hasOtherName := func(m match) bool {
		return slices.ContainsFunc(changed, func(other match) bool {
			return slices.Equal(other.trail, m.trail) && other.path.sameReader(m.path) && !other.byName()
		})
	}
	for _, m := range matches {
		if m.byName() && !hasOtherName(m) {
			r.claim(m)
		}
	}
	for _, m := range matches {
		if m.doubt == "" && !r.covered(m, matches) {
			r.claim(m)
		}
	}
	for _, m := range matches {
		views := r.views(m)
		last := views[len(views)-1]
		if !r.covered(m, matches) {
			last.err, last.exposes = m.failure(), last.exposes || m.path.Use == Hidden
		}
		last.text[m.path.audience()] = last.text[m.path.audience()] || m.text
		if m.unit != nil && (last.unit == nil || m.unit.err != nil) {
			last.unit = m.unit
		}
	}
	for _, m := range matches { // a name for later stages must not hide the field from this one
		for i, v := range r.views(m) {
			v.as[m.path.audience()] = cmp.Or(v.as[m.path.audience()], m.trail[i].name)
		}
	}
	if !r.mark(r.root) {
		r.root = nil
	}
}

func (m *match) failure() error {
	own, configured := fmt.Sprintf("%.200q", pathText(m.names())), fmt.Sprintf("%.200q", pathText(m.keys))
	remedy := fmt.Sprintf("add %s to the stage", own)
	if m.path.Use != Hidden {
		remedy = "use one name for it in all stages"
	}
	switch {
	case m.byName():
		return &RenameError{fmt.Sprintf("field %s is needed under another name too; use one name for it in all stages", own)}
	case m.doubt == "":
		return &RenameError{fmt.Sprintf("field %s is %s in another version; %s", own, configured, remedy)}
	case m.path.Use != Hidden:
		remedy = fmt.Sprintf("use the name %s", own)
	}
	return &RenameError{fmt.Sprintf("field %s may be %s of another version; %s, or, if it is "+
		"unrelated, register a version of the subject that declares both %s", own, configured, remedy, m.doubt)}
}

// covered reports whether the reader of m finds its field, as it is shown, with any of its paths. A redaction may also
// cover a field around it.
func (r *Renames) covered(m match, matches []match) bool {
	views, audience := r.views(m), m.path.audience()
	finds := func(other match) bool {
		if len(other.keys) > len(m.trail) || len(other.keys) < len(m.trail) && m.path.Use != Hidden || !other.path.sameReader(m.path) {
			return false
		}
		for i, key := range other.keys {
			if cmp.Or(views[i].as[audience], m.trail[i].name) != key {
				return false
			}
		}
		return true
	}
	return finds(m) || slices.ContainsFunc(matches, finds)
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
func (r *Renames) claim(m match) {
	views, audience := r.views(m), m.path.audience()
	for i, v := range views {
		if v.as[audience] != "" && v.as[audience] != m.keys[i] {
			return
		}
	}
	for i, v := range views {
		v.as[audience] = m.keys[i]
	}
}

// mark sets the keys of the members of a view, and reports whether the view changes anything.
func (r *Renames) mark(outer *view) (changes bool) {
	quoted := func(name string) string { return string(jsondoc.AppendString(nil, name)) }
	for step, v := range outer.members {
		key := renamedKey{shown: quoted(v.shownName(step.name)), output: quoted(v.outputName(step.name))}
		key.toBytes = v.text[ownStage] && !v.text[laterStages]
		if v.unit != nil && v.unit.from != "" {
			key.shownUnit, key.unit = v.unit.expected[0], v.unit.from
		}
		if key.shown != key.output || key.toBytes || key.unit != "" {
			if !slices.Contains(r.marked, key) {
				r.marked = append(r.marked, key)
			}
			v.key = key.shown + strings.Repeat("\t", 1+slices.Index(r.marked, key))
		} else if key.shown != quoted(step.name) {
			v.key = key.shown
		}
		changes = r.mark(v) || changes || v.key != "" || v.err != nil || v.unit != nil || v.showsText()
	}
	return changes
}

// Restore returns text that was made from the result of AppendJSON, with the names that the stage's output has. A member
// that the module has renamed keeps its new name. The result is text itself, or valid until the next use of w. r may be nil.
func (r *Renames) Restore(w *Scratch, text []byte) ([]byte, error) {
	if r == nil || r.marked == nil {
		return text, nil
	}
	if err := w.Meter.Charge(growth * len(text)); err != nil {
		return nil, err
	}
	w.restored = w.restored[:0]
	for at := bytes.IndexByte(text, '\t'); at >= 0; at = bytes.IndexByte(text, '\t') {
		before, rest := text[:at], bytes.TrimLeft(text[at:], "\t")
		index := len(text) - at - len(rest) - 1
		marks := index < len(r.marked) && bytes.HasSuffix(before, []byte(`"`)) && bytes.HasPrefix(rest, []byte(":"))
		if !marks {
			before = text[:len(text)-len(rest)]
		}
		if text = rest; !marks || !bytes.HasSuffix(before, []byte(r.marked[index].shown)) {
			w.restored = append(w.restored, before...)
			continue
		}
		key := r.marked[index]
		w.restored = append(append(w.restored, before[:len(before)-len(key.shown)]...), key.output...)
		if key.toBytes && bytes.HasPrefix(rest, []byte(`:"`)) {
			content, length, ok := jsondoc.ReadString(rest[1:])
			if !ok {
				return nil, errors.New("the stage wrote an invalid string")
			}
			w.restored, text = jsondoc.AppendBytes(append(w.restored, ':'), content), rest[1+length:]
		} else if key.unit != "" {
			var err error
			if w.restored, text, err = restoreTime(append(w.restored, ':'), rest[1:], key.shownUnit, key.unit); err != nil {
				return nil, err
			}
		}
	}
	w.restored = append(w.restored, text...)
	return w.restored, nil
}
