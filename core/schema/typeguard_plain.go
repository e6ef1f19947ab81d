package schema

import "slices"

// PlainGuard refuses plain JSON with a field that would arrive at a type of another meaning than it had in a schema
// upstream. It is safe for concurrent use after the last Add.
type PlainGuard struct {
	fields []typedField
	guards []*valueGuard
	err    error
}

// typedField is a field of the output that can refuse a string or number.
type typedField struct {
	keys []string
	member
}

// NewPlainGuard returns a guard for JSON that is encoded with s. It accepts everything until Add is called.
func (s *Schema) NewPlainGuard() *PlainGuard {
	type step struct {
		keys  []string
		trail []object
	}
	g, queue, nodes := new(PlainGuard), []step(nil), 0
	if _, typed := s.format.(renamingFormat); !typed {
		return g
	}
	for _, root := range s.root(s.counterpart(nil)).objects() {
		queue = append(queue, step{trail: []object{root}})
	}
	for ; len(queue) > 0 && nodes < maxTypeNodes; queue = queue[1:] {
		outer := queue[0]
		for _, m := range outer.trail[len(outer.trail)-1].members() {
			if m.anyKey {
				continue
			}
			for _, name := range append([]string{m.name}, m.aliases...) {
				keys := append(slices.Clip(outer.keys), name)
				if nodes++; slices.ContainsFunc(m.scalarTypes(), func(t scalarType) bool { return t.name != "" || t.floatBits > 0 }) {
					g.fields = append(g.fields, typedField{keys, m})
				}
				for _, o := range m.objects() {
					if !slices.Contains(outer.trail, o) {
						queue = append(queue, step{keys, append(slices.Clip(outer.trail), o)})
					}
				}
			}
		}
	}
	return g
}

// Paths returns the fields whose origins matter.
func (g *PlainGuard) Paths() []Path {
	paths := make([]Path, len(g.fields))
	for i, f := range g.fields {
		paths[i] = Path{Text: pathText(f.keys), Readings: [][]string{f.keys}, Use: Read}
	}
	return paths
}

// Add compares the types in the versions of a subject, whose values reach the encoder by a route. since is Path.Since.
func (g *PlainGuard) Add(versions []Version, route Route, since int64) {
	var sources []Path
	for i, f := range g.fields {
		traced, _ := route.trace(f.keys)
		for _, keys := range traced {
			if len(keys) > 0 {
				sources = append(sources, Path{Readings: [][]string{keys}, Use: Stored, Stage: i})
			}
		}
	}
	b := guardBuilder{interprets: slices.ContainsFunc(route, func(m Mapping) bool { return m.Interprets })}
	for _, at := range possibleVersions(versions, since) {
		found, err := findIn(versions, at, sources)
		if err != nil {
			g.err = err
		}
		written := versions[at].root(versions[at].counterpart(nil)).objects()
		for _, m := range found {
			to := g.fields[m.path.Stage]
			if m.doubt != "" || !slices.ContainsFunc(written, func(o object) bool { return ownerOf(o) == m.trail[0].owner }) {
				continue
			}
			if guard := b.scalars(position{member: m.field}, []member{to.member}, false); guard.clashes != nil || guard.floatBits > 0 {
				g.add(to.keys, guard)
			}
		}
	}
}

// add merges the guard of a field with those that other versions have given it.
func (g *PlainGuard) add(keys []string, guard *valueGuard) {
	if g.guards == nil {
		g.guards = []*valueGuard{{}}
	}
	at := g.guards[0]
	for _, name := range keys {
		if at.objects == nil {
			at.objects = []objectGuard{{}}
		}
		if at.objects[0][name] == nil {
			at.objects[0][name] = []*valueGuard{{}}
		}
		at = at.objects[0][name][0]
	}
	for _, clash := range guard.clashes {
		if !slices.Contains(at.clashes, clash) {
			at.clashes = append(at.clashes, clash)
		}
	}
	at.floatBits = max(at.floatBits, guard.floatBits)
}

// Check returns why JSON text must not be encoded. g may be nil.
func (g *PlainGuard) Check(w *Scratch, text []byte) error {
	if g == nil {
		return nil
	}
	if g.guards == nil || g.err != nil {
		return g.err
	}
	if err := index(w.Meter, &w.made, text); err != nil {
		return err
	}
	return checkGuards(g.guards, w.made.Root())
}
