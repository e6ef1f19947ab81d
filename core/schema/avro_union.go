package schema

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

var errUnclearBranch = errors.New("it fits several branches of a union, and the branch that it had cannot be determined; " +
	unclearRemedy)

const unclearRemedy = "with declared fields, return the origins of elements; " +
	"otherwise keep the order of the list, and leave an identifying field unchanged or change the list and its elements in separate stages"

// hasTwins reports whether two branches of a union can have the same JSON.
func (t *avroType) hasTwins() bool {
	var objects, texts, numbers int
	for _, b := range t.branches {
		switch {
		case b.kind == avroRecord, b.kind == avroMap:
			objects++
		case b.kind == avroFloat, b.kind == avroDouble: // NaN is a string
			numbers, texts = numbers+1, texts+1
		case b.kind == avroInt, b.kind == avroLong, b.precision > 0:
			numbers++
		case b.kind >= avroString && b.kind <= avroEnum:
			texts++
		}
	}
	return max(objects, texts, numbers) > 1
}

// markAmbiguous finds the unions with twins, and the types that contain them.
func markAmbiguous(all []*avroType) {
	parents := map[*avroType][]*avroType{}
	var marked []*avroType
	for _, t := range all {
		for _, child := range append([]*avroType{t.items}, t.branches...) {
			parents[child] = append(parents[child], t)
		}
		for _, f := range t.fields {
			parents[f.typ] = append(parents[f.typ], t)
		}
		if t.twins = t.hasTwins(); t.twins {
			marked = append(marked, t)
		}
	}
	for i := 0; i < len(marked); i++ {
		if t := marked[i]; !t.ambiguous {
			t.ambiguous, marked = true, append(marked, parents[t]...)
		}
	}
}

// union keeps the original branch if the value still fits it. A record changes its branch only by gaining a field.
func (w *avroWriter) union(t *avroType, v, old jsondoc.Value) error {
	var kept int64
	if old.Exists() {
		kept, _ = binary.Varint(w.bytesOf(old))
	}
	if !old.Exists() || t.roundsNeedlessly(t.branches[kept], v) {
		return w.newBranch(t, v, -1, typeError("value of any branch of the union"))
	}
	if len(t.branches) == 2 && t.branches[kept].kind == avroNull && !v.Is('n') { // the error then names the inner field
		kept, old = 1-kept, jsondoc.Value{}
	}
	return w.keepBranch(t, kept, v, old)
}

// moved writes an object that comes from another place of the original, which can have another type.
func (w *avroWriter) moved(t *avroType, v, from jsondoc.Value) error {
	had := w.types[from.Index]
	switch kept := slices.Index(t.branches, had); {
	case w.mode == converting:
		return w.value(t, v, from)
	case kept >= 0:
		return w.keepBranch(t, int64(kept), v, from)
	case t.kind == avroUnion:
		return w.union(t, v, jsondoc.Value{})
	case t != had:
		from = jsondoc.Value{}
	}
	return w.changed(t, v, from)
}

func (w *avroWriter) keepBranch(t *avroType, kept int64, v, old jsondoc.Value) error {
	start := len(w.out)
	w.out = binary.AppendVarint(w.out, kept)
	err := w.changed(t.branches[kept], v, old)
	if err == nil || errors.Is(err, errUnclearBranch) || t.branches[kept].hasFieldsFor(v) {
		return err
	}
	w.out = w.out[:start]
	return w.newBranch(t, v, int(kept), err)
}

// hasFieldsFor reports whether t is a record with a field for each member of an object.
func (t *avroType) hasFieldsFor(v jsondoc.Value) bool {
	if t.kind != avroRecord || !v.Is('{') {
		return false
	}
	for member := range v.Children {
		name, _ := member.Key()
		if _, known := t.positions[string(name)]; !known {
			return false
		}
	}
	return true
}

// newBranch takes the first branch that a value fits, or returns misfit. An edited object must single out its branch:
// it fits only one, or has all fields of only one.
func (w *avroWriter) newBranch(t *avroType, v jsondoc.Value, skip int, misfit error) error {
	start, isDefault := len(w.out), w.mode == defaulting || w.mode == creating
	var fitting, complete [][]byte
	for i, branch := range t.branches {
		if i == skip || !isDefault && (t.reinterprets(branch, v) || t.roundsNeedlessly(branch, v)) {
			continue
		}
		w.out = binary.AppendVarint(w.out[:start], int64(i))
		switch err := w.changed(branch, v, jsondoc.Value{}); {
		case w.steps < 0:
			return errAmbiguous
		case errors.Is(err, errUnclearBranch):
			return err
		case err != nil:
			continue
		case w.mode != editing && w.mode != converting || !t.twins || !v.Is('{'):
			return nil
		}
		if fitting = append(fitting, slices.Clone(w.out[start:])); branch.kind == avroRecord && len(branch.fields) == v.Len() {
			complete = append(complete, fitting[len(fitting)-1])
		}
	}
	if len(complete) > 0 {
		fitting = complete
	}
	switch {
	case len(fitting) == 0:
		return misfit
	case len(fitting) == 1 || w.lenient:
		w.out = append(w.out[:start], fitting[0]...)
		return nil
	}
	return errUnclearBranch
}

// reinterprets reports whether a branch of union t would read a text as a time or as Base64, although another holds it as it is.
func (t *avroType) reinterprets(branch *avroType, v jsondoc.Value) bool {
	return v.Is('"') && (branch.timeType != "" || branch.kind == avroBytes || branch.kind == avroFixed) &&
		slices.ContainsFunc(t.branches, func(b *avroType) bool { return b.kind == avroString && b.logical != "uuid" })
}

// traced writes the children of an array or a map whose values contain unions with twins.
func (w *avroWriter) traced(t *avroType, v, old jsondoc.Value) error {
	origins := w.links.Origins(v, old, jsondoc.Hidden{Class: w.branchesOf, Confusable: w.confusable}, &w.steps)
	if w.steps < 0 {
		return errAmbiguous
	}
	i := 0
	for child := range v.Children {
		if err := w.key(t, child); err != nil {
			return err
		}
		if err := w.fromAny(t.items, child, origins[i]); err != nil {
			return err
		}
		i++
	}
	return nil
}

// branchesOf hashes the choices between twins in a part of the original.
func (w *avroWriter) branchesOf(old jsondoc.Origin) (hash uint64) {
	for i, choice := range w.choices[old.Index:w.old.Nodes[old.Index].End] {
		if choice != 0 {
			hash = (hash ^ uint64(i)<<32 ^ uint64(choice)) * 0x9e3779b97f4a7c15
			hash ^= hash >> 29
		}
	}
	return hash
}

// confusable reports whether two parts of the original have, in the same place, objects of different types with the same names.
// The branch of a scalar does not count, because it rightly moves with its value.
func (w *avroWriter) confusable(a, b jsondoc.Value) bool {
	if !w.types[a.Index].ambiguous && w.types[a.Index] == w.types[b.Index] || !(a.Is('{') && b.Is('{') || a.Is('[') && b.Is('[')) {
		return false
	}
	these, those := slices.Collect(a.Children), slices.Collect(b.Children)
	if a.Is('{') && w.types[a.Index] != w.types[b.Index] {
		return slices.Equal(sortedKeys(these), sortedKeys(those))
	}
	for i := range min(len(these), len(those)) {
		if w.confusable(these[i], those[i]) {
			return true
		}
	}
	return false
}

func sortedKeys(members []jsondoc.Value) (keys []string) {
	for _, member := range members {
		keys = append(keys, string(member.RawKey()))
	}
	slices.Sort(keys)
	return keys
}

// fromAny writes a value that comes from one of several origins, provided that the choice makes no difference.
func (w *avroWriter) fromAny(t *avroType, v jsondoc.Value, origins []jsondoc.Origin) error {
	if len(origins) == 0 {
		return w.value(t, v, jsondoc.Value{})
	}
	if len(origins) >= jsondoc.MaxOrigins {
		return errUnclearBranch
	}
	if links := w.links; len(origins) > 1 && links.Unassigned(v) { // the links within it presume its position
		w.links = nil
		defer func() { w.links = links }()
	}
	start := len(w.out)
	if err := w.value(t, v, origins[0].Value); err != nil {
		return err
	}
	end := len(w.out)
	for _, other := range origins[1:] {
		if err := w.value(t, v, other.Value); err != nil {
			return err
		}
		if !bytes.Equal(w.out[start:end], w.out[end:]) {
			return errUnclearBranch
		}
		w.out = w.out[:end]
	}
	return nil
}
