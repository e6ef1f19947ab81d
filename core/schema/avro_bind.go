package schema

import (
	"slices"

	"github.com/wasmill/wasmill/sdk/go/members"
)

// The limits of a binding, which also exclude recursive types. The depth is that of declared and undeclared values together, and is
// less than that of a frame's JSON.
const maxBindings, maxBoundDepth, maxUnboundDepth = 1024, 24, 32

// avroBinding connects a type at one path of a schema with a declared field.
type avroBinding struct {
	*avroType
	field    members.Field
	scalar   members.ScalarKind // members.Text if the field takes only JSON
	isScalar bool               // the frame has nothing within it
	id       int32              // in Framer.scalars
	union    *avroType          // of which it is a branch, or nil
	before   []avroField        // the undeclared fields between the previous declared one and this one
	after    []avroField        // the undeclared fields at the end of a record
	cost     int                // in avroSkipper.budget, without that of the bindings and undeclared fields within it
	within   []avroBinding      // the declared fields of a record, the branches of a union, or the elements of an array
}

var scalarKinds = map[avroKind]members.ScalarKind{
	avroNull: members.Null, avroBoolean: members.Bool, avroInt: members.Int, avroLong: members.Int, avroDouble: members.Float,
	avroString: members.String, avroEnum: members.String,
}

// Framer returns nil unless s selects the fields of a plan in an Avro record, and they are not maps or of recursive types.
func (s *Selection) Framer(plan *members.Plan) *Framer {
	if s == nil {
		return nil
	}
	selection, ok := s.format.(*avroSelection)
	if !ok {
		return nil
	}
	f := &Framer{root: avroBinding{avroType: selection.whole.root, field: plan.Root()}}
	b := avroBinder{Framer: f}
	if !b.record(&f.root, selection.positions, 0) {
		return nil
	}
	return f
}

type avroBinder struct {
	*Framer
	count int
}

// bind completes a binding that has its type and field.
func (b *avroBinder) bind(to *avroBinding, depth int) bool {
	if b.count++; b.count > maxBindings || depth > maxBoundDepth {
		return false
	}
	switch to.cost += valueBytes; {
	case to.kind == avroUnion:
		to.within = make([]avroBinding, len(to.branches))
		for i, branch := range to.branches {
			if to.within[i] = (avroBinding{avroType: branch, field: to.field, union: to.avroType}); !b.bind(&to.within[i], depth) {
				return false
			}
		}
		return true
	case to.kind < avroArray || to.field.IsText():
		kind, known := scalarKinds[to.kind]
		if !known || !to.field.Takes(kind) {
			kind = members.Text
		}
		to.scalar, to.isScalar, to.id, b.scalars = kind, true, int32(len(b.scalars)), append(b.scalars, to)
		return true
	case to.kind == avroArray:
		element, ok := to.field.Element()
		to.within = []avroBinding{{avroType: to.items, field: element}}
		return ok && b.bind(&to.within[0], depth+1)
	case to.kind == avroRecord:
		positions := make([]int, len(to.fields))
		for i := range positions {
			positions[i] = i
		}
		return b.record(to, positions, depth)
	}
	return false
}

// record binds a record whose JSON has the fields at some positions.
func (b *avroBinder) record(to *avroBinding, positions []int, depth int) bool {
	names := make([]string, len(positions))
	for i, at := range positions {
		names[i] = to.fields[at].name
	}
	fields, ok := to.field.Members(names)
	if !ok {
		return false
	}
	next := 0
	for i, at := range positions {
		if f := &to.fields[at]; fields[i].Declared() {
			to.within = append(slices.Grow(to.within, len(positions)-i),
				avroBinding{avroType: f.typ, field: fields[i], before: to.fields[next:at], cost: len(f.key)})
			next = at + 1
		}
	}
	to.after = to.fields[next:]
	for i := range to.within {
		if !b.bind(&to.within[i], depth+1) {
			return false
		}
	}
	return true
}
