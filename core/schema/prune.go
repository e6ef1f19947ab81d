package schema

import (
	"slices"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// Prune returns JSON text without the members for which the schema has no field. from is as in Convert. The result is
// valid until the next call with w.
func (s *Schema) Prune(w *Scratch, text []byte, from Original) ([]byte, error) {
	objects, err := s.indexFor(w, text, from)
	if err != nil {
		return nil, err
	}
	p := pruner{kept: w.unpruned[:0]}
	if f, ok := s.format.(*avroFormat); ok && f.root.ambiguous && w.Tracer != nil {
		p.all = w.made.Objects()
	}
	w.pruned = p.append(slices.Grow(w.pruned[:0], len(text)), w.made.Root(), objects)
	w.unpruned = p.kept
	return w.pruned, nil
}

// indexFor parses text into w.made, and charges the memory for a copy. It returns what the value can be in the schema.
func (s *Schema) indexFor(w *Scratch, text []byte, from Original) (_ []object, err error) {
	var message object
	if from.Schema != nil {
		if message, err = from.Schema.messageOf(w.Meter, from.Value); err != nil {
			return nil, err
		}
	}
	if err := index(w.Meter, &w.made, text); err != nil {
		return nil, err
	}
	return s.root(s.counterpart(message)).objects(), w.Meter.Charge(len(text))
}

// pruner notes which objects it keeps, unless all is nil.
type pruner struct {
	all  []int32 // the nodes that are objects
	kept []int32 // indexes in all
}

// keep notes the objects among count nodes from v on.
func (p *pruner) keep(v jsondoc.Value, count int) {
	for i, _ := slices.BinarySearch(p.all, v.Index); i < len(p.all) && int(p.all[i]-v.Index) < count; i++ {
		p.kept = append(p.kept, int32(i))
	}
}

// append keeps the members that any of the objects has. It leaves a value of another type to the encoder.
func (p *pruner) append(dst []byte, v jsondoc.Value, objects []object) []byte {
	raw := v.Raw()
	if len(objects) == 0 || !v.Is('{') && !v.Is('[') {
		if p.all != nil {
			p.keep(v, v.Count())
		}
		return append(dst, raw...)
	}
	p.keep(v, 1)
	dst = append(dst, raw[0])
	start := len(dst)
	for child := range v.Children {
		inner, declared := objects, true
		if v.Is('{') {
			name, _ := child.Key()
			inner, declared = fieldIn(objects, name, child)
		}
		if !declared {
			continue
		}
		if len(dst) > start {
			dst = append(dst, ',')
		}
		if v.Is('{') {
			dst = append(append(dst, child.RawKey()...), ':')
		}
		dst = p.append(dst, child, inner)
	}
	return append(dst, raw[len(raw)-1])
}

// fieldIn reports whether one of the objects has a field for a member. If the member is an object or an array, it also
// returns what those fields can be.
func fieldIn(objects []object, name []byte, v jsondoc.Value) (inner []object, declared bool) {
	add := func(of func() []object) {
		if declared = true; !v.Is('{') && !v.Is('[') {
			return
		}
		for _, o := range of() {
			if !slices.Contains(inner, o) {
				inner = append(inner, o)
			}
		}
	}
	for _, o := range objects {
		if t, ok := o.(*avroType); ok && t.kind == avroRecord {
			if at, known := t.fieldNamed(name, true); known {
				add(t.fields[at].typ.objects)
			}
		} else if p, ok := o.(protoObject); ok && !p.message.IsMapEntry() {
			if fd := p.extensions.fieldByName(p.message, string(name)); fd != nil {
				add(p.member("", fd).objects)
			}
		} else {
			for _, m := range o.members() {
				if m.anyKey || m.name == string(name) {
					add(m.objects)
				}
			}
		}
	}
	return inner, declared
}

// StoredPaths returns the paths of the schema's fields, the outer ones first. A stage that prunes needs them, because it
// would take a renamed field for an extra one.
func (s *Schema) StoredPaths() (paths []Path) {
	type step struct {
		keys  []string
		trail []object
	}
	var queue []step
	for _, root := range s.format.roots() {
		queue = append(queue, step{trail: []object{root}})
	}
	for ; len(queue) > 0 && len(paths) < maxTypeNodes; queue = queue[1:] {
		outer := queue[0]
		for _, m := range outer.trail[len(outer.trail)-1].members() {
			if m.anyKey {
				continue
			}
			keys := append(slices.Clip(outer.keys), m.name)
			paths = append(paths, Path{Text: pathText(keys), Readings: [][]string{keys}, Use: Stored})
			for _, o := range m.objects() {
				if !slices.Contains(outer.trail, o) {
					queue = append(queue, step{keys, append(slices.Clip(outer.trail), o)})
				}
			}
		}
	}
	return paths
}
