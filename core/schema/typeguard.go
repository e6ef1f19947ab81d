package schema

import (
	"errors"
	"math/big"
	"slices"
	"strconv"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// Conversion describes how the JSON of a value reaches a stage that encodes it with a schema.
type Conversion struct {
	Route Route
	// Direct is set if the value is the Original of Schema.Convert, which checks the fields that stay in place.
	Direct bool
}

// valueGuard refuses the values of one field whose meaning a conversion would change.
type valueGuard struct {
	clashes   [][2]notation // from, to
	floatBits int           // if set, an exact number becomes a floating-point number of this size
	objects   []objectGuard
}

// objectGuard has the guards of members by their real names. Those under "" apply to all members.
type objectGuard map[string][]*valueGuard

type builtGuards struct {
	guards []*valueGuard
	err    error
}

// CheckTypes refuses a value with a field that would arrive at a type of another meaning, as a date would at a timestamp.
// Every call must have the same target and conversion.
func (r *Renames) CheckTypes(w *Scratch, value []byte, target *Schema, c *Conversion) error {
	if _, typed := r.schema.format.(renamingFormat); !typed {
		return nil
	}
	message, err := r.schema.messageOf(w.Meter, value)
	if err != nil {
		return err
	}
	built := r.guardsOf(message, target, c)
	if built.guards == nil {
		return built.err
	}
	if w.text, err = r.schema.AppendJSONWithin(w.Meter, w.text[:0], value); err != nil {
		return err
	}
	if err := index(w.Meter, &w.old, w.text); err != nil {
		return err
	}
	return checkGuards(built.guards, w.old.Root())
}

func (r *Renames) guardsOf(message object, target *Schema, c *Conversion) builtGuards {
	const maxSteps = 2_000_000
	if known, ok := r.guards.Load(message); ok {
		return known.(builtGuards)
	}
	var built builtGuards
	b := guardBuilder{
		renameFinder: renameFinder{steps: maxSteps, members: map[object][]member{}},
		route:        c.Route, source: position{member: r.schema.root(message), view: r.root},
		direct:     c.Direct && r.schema.language == target.language,
		interprets: slices.ContainsFunc(c.Route, func(m Mapping) bool { return m.Interprets }),
		compared:   map[objectPair]objectGuard{},
	}
	written := target.counterpart(nil)
	if c.Direct {
		written = target.counterpart(message)
	}
	b.target(nil, target.root(written))
	if b.steps < 0 {
		built.err = errors.New("its schema is too large to compare with that of the output; convert it with pass,encode=json first")
	} else if b.found {
		built.guards = b.guards
	}
	r.guards.Store(message, built)
	return built
}

// guardBuilder compares each type of a target schema with the types that its values come from.
type guardBuilder struct {
	renameFinder
	route              Route
	source             position
	direct, interprets bool
	compared           map[objectPair]objectGuard
	guards             []*valueGuard
	found              bool // one of the guards can refuse a value
}

// position is a field of the source schema.
type position struct {
	member
	view  *view
	trail []string // the real names that lead to it
}

type objectPair struct {
	from, to object
	view     *view
	checked  bool
}

// target adds the guards for the field of the target at a path.
func (b *guardBuilder) target(keys []string, to member) {
	sources, divided := b.route.trace(keys)
	for _, source := range sources {
		for _, from := range b.descend(b.source, source) {
			checked := b.direct && slices.Equal(from.trail, keys)
			g := b.scalars(from, []member{to}, checked)
			if !divided {
				g.objects = b.objects(from, []member{to}, checked)
			}
			for _, name := range slices.Backward(from.trail) {
				g = &valueGuard{objects: []objectGuard{{name: {g}}}}
			}
			b.guards = append(b.guards, g)
		}
	}
	if !divided {
		return
	}
	for _, o := range to.objects() {
		for _, m := range b.membersOf(o) {
			names := append([]string{m.name}, m.aliases...)
			if m.anyKey {
				names = b.route.namesWithin(keys)
			}
			for _, name := range names {
				b.target(append(slices.Clip(keys), name), m)
			}
		}
	}
}

// namesWithin returns the names that the stages give to members of the object at a path.
func (r Route) namesWithin(keys []string) (names []string) {
	for _, m := range r {
		for _, move := range m.Moves {
			if len(move.To) > len(keys) && hasPrefix(move.To, keys) {
				names = append(names, move.To[len(keys)])
			}
		}
	}
	return names
}

// descend returns the fields that keys lead to, under any name that a stage sees.
func (b *guardBuilder) descend(from position, keys []string) (found []position) {
	if len(keys) == 0 {
		return []position{from}
	}
	for _, o := range from.objects() {
		for _, m := range b.membersOf(o) {
			if m.anyKey {
				m.name = keys[0]
			}
			if v := from.view.child(ownerOf(o), m.name); v.answersTo(m.name, keys[0]) {
				found = append(found, b.descend(position{m, v, append(slices.Clip(from.trail), m.name)}, keys[1:])...)
			}
		}
	}
	return found
}

// scalars returns the guard of the strings and numbers in a field. With checked, Schema.Convert compares their notations.
func (b *guardBuilder) scalars(from position, to []member, checked bool) *valueGuard {
	g, own := new(valueGuard), from.scalarTypes()
	var theirs []scalarType
	for _, m := range to {
		theirs = append(theirs, m.scalarTypes()...)
	}
	if v := from.view; v != nil && v.text[laterStages] {
		own = []scalarType{{notation: textNotation}}
	} else if v != nil && v.text[ownStage] { // it stays text if the stage moves it
		own = append(own, scalarType{notation: textNotation})
	}
	for _, t := range own {
		if t.exact && !slices.ContainsFunc(theirs, func(o scalarType) bool { return o.exact }) {
			for _, o := range theirs {
				g.floatBits = max(g.floatBits, o.floatBits)
			}
		}
		if checked || t.name == "" || b.interprets && t.notation != textNotation && t.notation != bytesNotation {
			continue
		}
		// A value takes the first branch of a union that it fits.
		alike := func(o scalarType) bool { return o.isNumber == t.isNumber }
		first := slices.IndexFunc(theirs, alike)
		several := slices.ContainsFunc(own, func(o scalarType) bool { return alike(o) && o.notation != t.notation })
		if first >= 0 && t.clashes(theirs[first].notation) &&
			(!several || !slices.ContainsFunc(theirs, func(o scalarType) bool { return o.notation == t.notation })) {
			g.clashes = append(g.clashes, [2]notation{t.notation, theirs[first].notation})
		}
	}
	b.found = b.found || g.clashes != nil || g.floatBits > 0
	return g
}

// objects returns the guards of the objects in a field.
func (b *guardBuilder) objects(from position, to []member, checked bool) (guards []objectGuard) {
	var all []object
	for _, m := range to {
		all = append(all, m.objects()...)
	}
	byName := typeSetOf(all)
	for _, o := range from.objects() {
		candidates := byName[typeName(o)]
		if candidates == nil {
			candidates = all
		}
		for _, other := range candidates {
			guards = append(guards, b.pair(objectPair{o, other, from.view, checked}))
		}
	}
	return guards
}

func (b *guardBuilder) pair(p objectPair) objectGuard {
	g, known := b.compared[p]
	if !b.spend(1) || known {
		return g
	}
	g = objectGuard{}
	b.compared[p] = g
	named, others := map[string][]member{}, []member(nil)
	for _, m := range b.membersOf(p.to) {
		if m.anyKey {
			others = append(others, m)
			continue
		}
		for _, name := range append([]string{m.name}, m.aliases...) {
			named[name] = append(named[name], m)
		}
	}
	add := func(m member, to []member) {
		from := position{member: m, view: p.view.child(ownerOf(p.from), m.name)}
		checked := p.checked && from.view.outputName(m.name) == m.name
		inner := b.scalars(from, to, checked)
		inner.objects = b.objects(from, to, checked)
		g[m.name] = append(g[m.name], inner)
	}
	for _, m := range b.membersOf(p.from) {
		to := named[p.view.child(ownerOf(p.from), m.name).outputName(m.name)]
		if to == nil {
			to = others
		}
		if to != nil {
			add(m, to)
		}
		if m.anyKey { // a map can become a record
			for m.name, to = range named {
				add(m, to)
			}
		}
	}
	return g
}

func checkGuards(guards []*valueGuard, v jsondoc.Value) error {
	if !v.Is('{') && !v.Is('[') {
		for _, g := range guards {
			if err := g.checkScalar(v); err != nil {
				return err
			}
		}
		return nil
	}
	for child := range v.Children {
		if v.Is('[') {
			if err := checkGuards(guards, child); err != nil {
				return err
			}
			continue
		}
		name, _ := child.Key()
		var buffer [4]*valueGuard
		inner, declared := buffer[:0], false
		for _, g := range guards {
			for _, o := range g.objects {
				declared = declared || o[string(name)] != nil
				inner = appendNew(appendNew(inner, o[string(name)]), o[""])
			}
		}
		if len(inner) == 0 {
			continue
		}
		if err := checkGuards(inner, child); err != nil && declared {
			return inField(string(name), err)
		} else if err != nil { // the key of a map is data
			return err
		}
	}
	return nil
}

func appendNew(all, more []*valueGuard) []*valueGuard {
	for _, g := range more {
		if !slices.Contains(all, g) {
			all = append(all, g)
		}
	}
	return all
}

var errRounded = errors.New("a floating-point number cannot hold all its digits; use a decimal, or cast it to a string")

func (g *valueGuard) checkScalar(v jsondoc.Value) error {
	for _, c := range g.clashes {
		if c[0].isNumber && v.IsNumber() || !c[0].isNumber && v.Is('"') {
			if err := checkNotation(c[0], c[1], v); err != nil {
				return err
			}
		}
	}
	const alwaysExact = 6 // digits, even in 32 bits
	if g.floatBits == 0 || !v.IsNumber() || len(v.Raw()) <= alwaysExact {
		return nil
	}
	f, _ := v.Float(g.floatBits)
	exact, _ := v.Rat()
	if rounded, ok := new(big.Rat).SetString(strconv.FormatFloat(f, 'e', -1, g.floatBits)); !ok || rounded.Cmp(exact) != 0 {
		return errRounded
	}
	return nil
}
