package jsondoc

import "slices"

// Tracer knows where the objects of the text that is being encoded come from. That is so after a module with declared fields.
type Tracer interface {
	// Origins returns the fields of members.Origins, or nil if they are unknown. It is expensive.
	Origins() (of []int32, inputs int, _ error)
}

// The negative origins, as in package members. -1 is a new object.
const (
	unassigned int32 = -2
	opaque     int32 = -3
)

// Links connects the objects of a document with those of its earlier version from which they are known to come. A nil Links knows
// nothing.
type Links struct {
	made, old *Doc
	from      []int32 // for each node of made, a node of old or a negative origin; opaque unless it is an object
}

// Objects returns the indexes of the nodes that are objects.
func (d *Doc) Objects() (indexes []int32) {
	for i, n := range d.Nodes {
		if d.Text[n.From] == '{' {
			indexes = append(indexes, int32(i))
		}
	}
	return indexes
}

// Link takes the results of a Tracer. It returns nil if they do not describe these documents.
func Link(made, old *Doc, of []int32, inputs int) *Links {
	objects, olds := made.Objects(), old.Objects()
	if len(objects) != len(of) || len(olds) != inputs {
		return nil
	}
	l := &Links{made, old, slices.Repeat([]int32{opaque}, len(made.Nodes))}
	for i, from := range of {
		if from >= 0 {
			from = olds[from]
		}
		l.from[objects[i]] = from
	}
	return l
}

func (l *Links) of(v Value) int32 {
	if l == nil || v.doc != l.made {
		return opaque
	}
	return l.from[v.Index]
}

// Origin returns the object that v is known to come from, or the zero Value.
func (l *Links) Origin(v Value) Value {
	if from := l.of(v); from >= 0 {
		return Value{l.old, from}
	}
	return Value{}
}

// Unassigned reports whether v is an element that the module has returned without an origin.
func (l *Links) Unassigned(v Value) bool { return l.of(v) == unassigned }

// Same is v.Same, except that it is false if objects with the same text have changed places.
func (l *Links) Same(v, old Value) bool {
	if same := v.Same(old); !same || l == nil || v.doc != l.made {
		return same
	}
	for i, from := range l.from[v.Index:l.made.Nodes[v.Index].End] {
		if from >= 0 && from != old.Index+int32(i) {
			return false
		}
	}
	return true
}

// Origins is v.Origins, except that it lists none for a child that has an Origin, and does not judge an element by its text if the
// module could have told its origin. A zero Origin in a list means that the element can also be new.
func (l *Links) Origins(v, old Value, hidden Hidden, steps *int) [][]Origin {
	if l == nil {
		return v.Origins(old, hidden, steps)
	}
	children := slices.Collect(v.Children)
	isGuessed := func(child Value) bool { return l.of(child) == opaque || l.of(child) < 0 && v.Is('{') }
	origins := make([][]Origin, len(children))
	if slices.ContainsFunc(children, isGuessed) {
		origins = v.Origins(old, hidden, steps)
	}
	for i, child := range children {
		if !isGuessed(child) {
			origins[i] = nil
		}
	}
	if slices.ContainsFunc(children, l.Unassigned) {
		l.assign(origins, children, old, hidden)
	}
	return origins
}

// assign lists the origins of the unassigned elements. One that is unchanged in its position stays there, unless the array has
// shrunk. Each other one can be any object that is left.
func (l *Links) assign(origins [][]Origin, elements []Value, old Value, hidden Hidden) {
	olds, claimed := slices.Collect(old.Children), map[Value]bool{}
	for _, element := range elements {
		claimed[l.Origin(element)] = true
	}
	var open, free []int
	for i, element := range elements {
		switch {
		case !l.Unassigned(element):
		case i < len(olds) && len(olds) <= len(elements) && !claimed[olds[i]] && element.Same(olds[i]):
			origins[i], claimed[olds[i]] = []Origin{{olds[i], i}}, true
		default:
			open = append(open, i)
		}
	}
	t := tracer{Hidden: hidden}
	for at, o := range olds {
		if t.old = append(t.old, Origin{o, at}); o.Is('{') && !claimed[o] {
			free = append(free, at)
		}
	}
	var candidates []Origin
	for _, at := range t.distinct(free) {
		candidates = append(candidates, t.old[at])
	}
	if len(open) > len(free) && slices.ContainsFunc(candidates, func(o Origin) bool { return hidden.Class(o) != 0 }) {
		candidates = append(candidates, Origin{})
	}
	for _, i := range open {
		origins[i] = candidates
	}
}
