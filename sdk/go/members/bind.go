package members

import "slices"

// Field is a declared field that is bound to a type of a binary format. The zero Field is undeclared.
type Field struct {
	node  *node
	head  []byte // what precedes a member in a dynamic frame, or the empty slot of a typed element
	hides bool   // it is an object with undeclared members
}

// Root returns the Field of a whole value.
func (p *Plan) Root() Field { return Field{node: p.root} }

// Declared reports whether f is not the zero Field.
func (f *Field) Declared() bool { return f.node != nil }

// Members binds f to an object that always has the same members, and returns their Fields. It is false if no such object fits
// the declaration, or if each write would add a member.
func (f *Field) Members(names []string) (fields []Field, ok bool) {
	n := f.node
	whole := n.kind == kindDynamic && n.fields == nil
	if n.kind != kindObject && n.kind != kindDynamic || whole && n.expects != "" {
		return nil, false
	}
	fields = make([]Field, len(names))
	has := func(member *node) bool {
		return slices.ContainsFunc(fields, func(f Field) bool { return f.node == member })
	}
	for i, name := range names {
		member, id := n, int16(0)
		if !whole {
			if member = n.field([]byte(name), new(int)); member == nil {
				f.hides = true
				continue
			}
			if id = member.index; has(member) {
				return nil, false
			}
		}
		if fields[i].node = member; n.kind == kindDynamic {
			fields[i].head = append(le.AppendUint64(nil, uint64(id)|uint64(len(name))<<32), name...)
		}
	}
	return fields, !slices.ContainsFunc(n.fields, func(member *node) bool { return (member.required || member.fill) && !has(member) })
}

// Element binds f to an array, and returns the Field of its elements. It is false if no array fits the declaration.
func (f *Field) Element() (_ Field, ok bool) {
	if f.node.kind == kindArray {
		return Field{node: f.node.of, head: make([]byte, f.node.of.size)}, true
	}
	return Field{node: f.node}, f.node.kind == kindDynamic
}

// IsText reports whether the frame has the JSON text of the field, which can then be any value.
func (f *Field) IsText() bool { return f.node.kind == kindJSON }

// Takes reports whether a Builder can convert a Scalar of a kind to the field. Otherwise it needs the kind Text.
func (f *Field) Takes(kind ScalarKind) bool {
	n := f.node
	allows := func(expects string) bool { return n.kind == kindDynamic && (n.expects == "" || n.expects == expects) }
	switch kind {
	case Null:
		return !n.required
	case Bool:
		return n.kind == kindBool || allows("a boolean")
	case Int:
		return n.kind == kindInt || n.kind == kindUint || allows("an integer") || f.Takes(Float)
	case Float:
		return n.kind == kindFloat && n.bits == 64 || allows("a number")
	case String:
		return n.kind == kindString || allows("a string")
	default:
		return true
	}
}
