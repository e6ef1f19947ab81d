package schema

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// Aliases collects the other names that the fields of a stage can have in plain JSON, which an earlier step of the flow
// has made from values with a schema. The JSON does not say which version that was, so the names of all versions count.
type Aliases struct {
	Paths []Path

	matches []match
	units   map[*Path]*unitChange
	err     error
}

// Add searches the versions of a subject, in ascending order, whose values reach the stage by a route. With keepsTypes, no
// stage on the route encodes them with another schema.
func (a *Aliases) Add(versions []Version, route Route, keepsTypes bool) {
	for i := range a.Paths {
		p := &a.Paths[i]
		sources := route.Sources([]Path{*p})
		for at := range versions {
			found, err := findIn(versions, at, sources)
			for _, m := range found {
				a.add(p, m, route)
			}
			a.err = cmp.Or(err, a.err)
		}
		if !p.Compares || !keepsTypes {
			continue
		}
		history, err := unitHistory(versions, sources)
		a.err = cmp.Or(err, a.err)
		a.noteUnits(p, history, deleteVersion)
	}
}

func (a *Aliases) noteUnits(p *Path, history []FieldUnits, remedy string) {
	change := plainUnitChange(p, history, remedy)
	if change == nil {
		return
	}
	if a.units == nil {
		a.units = map[*Path]*unitChange{}
	}
	a.units[p] = change
}

// add records the names under which a match in a schema arrives. A stage on the route may have restored any of them.
func (a *Aliases) add(p *Path, m match, route Route) {
	names := m.names()
	var changed []string
	variants := [][]string{names}
	for i, name := range names {
		if name != m.keys[i] {
			changed, variants = append(changed, name), append(variants, slices.Concat(m.keys[:i], []string{name}, m.keys[i+1:]))
		}
	}
	corresponds := func(arrived, key string) bool {
		return arrived == key || slices.ContainsFunc(changed, func(name string) bool { return strings.Contains(arrived, name) })
	}
	for _, arrived := range route.targets(variants) {
		for _, keys := range p.Readings {
			if !slices.Equal(arrived, keys) && slices.EqualFunc(arrived, keys, corresponds) {
				a.note(match{path: p, keys: keys, trail: plainTrail(arrived), doubt: m.doubt})
			}
		}
	}
}

func (a *Aliases) note(m match) {
	if !slices.ContainsFunc(a.matches, func(other match) bool {
		return other.path == m.path && other.doubt == m.doubt && slices.Equal(other.keys, m.keys) && slices.Equal(other.trail, m.trail)
	}) {
		a.matches = append(a.matches, m)
	}
}

func plainTrail(names []string) []memberKey {
	trail := make([]memberKey, len(names))
	for i, name := range names {
		trail[i].name = name
	}
	return trail
}

// Renames returns nil if every field has only one name and unit. The result supports only AppendPlain and Restore.
func (a *Aliases) Renames() *Renames {
	r := &Renames{err: a.err}
	if a.matches == nil && a.units == nil && a.err == nil {
		return nil
	}
	var matches []match
	for i := range a.Paths {
		for _, keys := range a.Paths[i].Readings {
			matches = append(matches, match{path: &a.Paths[i], keys: keys, trail: plainTrail(keys)})
		}
	}
	matches = append(matches, a.matches...)
	for at := range matches {
		m := &matches[at]
		m.unit = a.units[m.path]
		for i, step := range m.trail {
			if name := jsondoc.AppendString(nil, step.name); (step.name != m.keys[i] || m.unit != nil) && !containsBytes(r.aliases, name) {
				r.aliases = append(r.aliases, name)
			}
		}
	}
	if r.show(matches); r.root == nil && r.err == nil {
		return nil
	}
	return r
}

func containsBytes(all [][]byte, b []byte) bool {
	return slices.ContainsFunc(all, func(other []byte) bool { return bytes.Equal(other, b) })
}

// AppendPlain is AppendJSON for plain JSON. It appends any other text as it is.
func (r *Renames) AppendPlain(w *Scratch, dst, text []byte) ([]byte, error) {
	if r.err != nil {
		return dst, r.err
	}
	if err := w.Meter.Charge(growth * len(text)); err != nil {
		return dst, err
	}
	p := plainPrinter{doc: &w.made, out: slices.Grow(dst, 1)} // an empty value must not become nil
	if slices.ContainsFunc(r.aliases, func(name []byte) bool { return bytes.Contains(text, name) }) && index(w.Meter, p.doc, text) == nil {
		if err := p.value(p.doc.Root(), r.root); err != nil {
			return dst, err
		}
	}
	return append(p.out, text[p.done:]...), nil
}

// plainPrinter copies a document and replaces the keys that a view changes.
type plainPrinter struct {
	doc  *jsondoc.Doc
	out  []byte
	done int32 // how much of the document is in out
}

func (p *plainPrinter) value(v jsondoc.Value, outer *view) error {
	for child := range v.Children {
		inner := outer
		if v.Is('{') {
			name, _ := child.Key()
			if inner = outer.members[memberKey{name: string(name)}]; inner == nil || isTaken(v, child, inner.shownName(string(name))) {
				continue
			}
			if inner.err != nil {
				return inner.err
			}
			if key := p.doc.Nodes[child.Index].Key; inner.key != "" {
				p.out, p.done = append(append(p.out, p.doc.Text[p.done:key.From]...), inner.key...), key.To
			}
		}
		if inner.unit != nil && child.IsNumber() {
			return inner.unit.err
		}
		if err := p.value(child, inner); err != nil {
			return err
		}
	}
	return nil
}

// isTaken reports whether another member of an object has the name that a member would get. They are different fields then.
func isTaken(object, member jsondoc.Value, name string) bool {
	if own, _ := member.Key(); string(own) == name {
		return false
	}
	for other := range object.Children {
		if key, _ := other.Key(); string(key) == name {
			return true
		}
	}
	return false
}
