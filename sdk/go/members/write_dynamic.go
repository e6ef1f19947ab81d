package members

import (
	"bytes"
	"math"
	"strconv"
)

// writeDynamic validates the whole frame first, so the other functions of this file need no checks of bounds.
func (w *writer) writeDynamic(root *node) {
	switch {
	case at(w.made, 0) != tagObject || w.validate(0, 0) > len(w.made):
		w.fail(errFrame)
	case w.text == nil:
		w.freshValue(root, 0)
	default:
		w.changeValue(root, 0, 0)
	}
}

// validate returns the offset after the value at an offset of the module's frame, or one beyond the frame.
func (w *writer) validate(i, depth int) int {
	tag := at(w.made, i)
	if i >= len(w.made) || tag > tagObject || i+headBytes[tag] > len(w.made) {
		return invalid
	}
	if tag < tagArray {
		return min(scalarEnd(w.made, i), invalid)
	}
	count, items := itemsOf(w.made, i)
	if count > maxPlaces || count > 0 && depth >= maxDepth || tag == tagObject && int(w.originNumber(i)) > len(w.places) {
		return invalid
	}
	for i = items; count > 0 && i <= len(w.made); count-- {
		if tag == tagObject {
			if i+8 > len(w.made) || int(le.Uint32(w.made[i:])) >= len(w.plan.nodes) {
				return invalid
			}
			i = valueOf(w.made, i)
		}
		i = w.validate(i, depth+1)
	}
	return i
}

// headBytes is the size of a value without its bytes or items.
var headBytes = [...]int{tagNull: 1, tagFalse: 1, tagTrue: 1, tagInt: 9, tagFloat: 9, tagString: 5, tagText: 5, tagArray: 5, tagObject: 9}

func scalarEnd(frame []byte, i int) int {
	if frame[i] >= tagString {
		return i + 5 + int(le.Uint32(frame[i+1:]))
	}
	return i + headBytes[frame[i]]
}

// itemsOf returns the number of members or elements of the value at i, and the offset of the first.
func itemsOf(frame []byte, i int) (count, first int) {
	first = i + headBytes[frame[i]]
	return int(le.Uint32(frame[first-4:])), first
}

// valueOf returns the offset of the value of the member at i.
func valueOf(frame []byte, i int) int { return i + 8 + int(le.Uint32(frame[i+4:])) }

// nameAt returns the name of the member at i.
func (w *writer) nameAt(frame []byte, i int) []byte {
	if id := le.Uint32(frame[i:]); id != 0 {
		return w.plan.nodes[id].text
	}
	return frame[i+8 : valueOf(frame, i)]
}

// skip returns the offset after the value at i. A frame is passed once for each of at most maxDepth levels.
func skip(frame []byte, i int) int {
	tag := frame[i]
	if tag < tagArray {
		return scalarEnd(frame, i)
	}
	count, i := itemsOf(frame, i)
	for range count {
		if tag == tagObject {
			i = valueOf(frame, i)
		}
		i = skip(frame, i)
	}
	return i
}

// originNumber returns 0 for a new object, and otherwise its place plus one.
func (w *writer) originNumber(made int) int32 {
	return int32(le.Uint32(w.made[made+1:]) &^ originHides)
}

// originAt returns item.from for the value at an offset of the module's frame.
func (w *writer) originAt(made int) int32 {
	if w.made[made] != tagObject || w.originNumber(made) == 0 {
		return isUnknown
	}
	p := w.originNumber(made) - 1
	if w.text[w.places[p].from] != '{' {
		w.fail(errFrame)
		return isUnknown
	}
	return p
}

// changeValue applies the value at an offset of the module's frame to place p. n is the last key of a path on the way to it.
func (w *writer) changeValue(n *node, p int32, made int) {
	given := int(w.places[p].at)
	switch tag := w.made[made]; {
	case w.repeats(given, made):
	case tag == tagObject && w.frame[given] == tagObject && w.originAt(made) < 0 && p != 0 && w.places[p].hides:
		// It can be a copy of this object, a copy of another one, or meant to erase the members.
		w.fail(n.errorf("it has undeclared members, so a new object cannot replace it; change it in place, or declare it whole"))
	case tag == tagObject && w.frame[given] == tagObject && (w.originAt(made) < 0 || w.originAt(made) == p):
		w.changeMembers(n, p, made)
	case tag == tagArray && w.frame[given] == tagArray:
		first := len(w.items)
		count, at := itemsOf(w.made, made)
		for range count {
			w.items, at = append(w.items, item{int32(at), w.originAt(at)}), skip(w.made, at)
		}
		w.writeItems((*dynamicWriter)(w), n, p, first)
	case tag >= tagArray || w.frame[given] >= tagArray || !w.sameScalar(p, made):
		w.cut(p)
		w.freshValue(n, made)
	}
}

// repeats reports whether a value of the module's frame is evidently a given one. That is common, and much faster to find out than
// the differences.
func (w *writer) repeats(given, made int) bool {
	_, end := w.compare(given, made)
	return end != invalid
}

// compare returns the offsets after two values with the same tags, data, origins and order of members, and otherwise invalid.
func (w *writer) compare(given, made int) (_, _ int) {
	a, b := w.frame, w.made
	tag := a[given]
	if b[made] != tag {
		return invalid, invalid
	}
	if tag < tagArray {
		if x, y := scalarEnd(a, given), scalarEnd(b, made); string(a[given:x]) == string(b[made:y]) {
			return x, y
		}
		return invalid, invalid
	}
	count, x := itemsOf(a, given)
	y := made + x - given
	if string(a[given:x]) != string(b[made:y]) {
		return invalid, invalid
	}
	for ; count > 0 && x != invalid; count-- {
		if tag == tagObject {
			if !bytes.Equal(w.nameAt(a, x), w.nameAt(b, y)) {
				return invalid, invalid
			}
			x, y = valueOf(a, x), valueOf(b, y)
		}
		x, y = w.compare(x, y)
	}
	return x, y
}

func (w *writer) sameScalar(p int32, made int) bool {
	given := int(w.places[p].at)
	old, now := w.frame[given:scalarEnd(w.frame, given)], w.made[made:scalarEnd(w.made, made)]
	switch {
	case old[0] == now[0]: // see repeats
		return old[0] == tagFloat && bothNaN(old[1:], now[1:])
	case now[0] == tagText:
		return bytes.Equal(now[5:], w.text[w.places[p].from:w.places[p].to])
	case now[0] == tagInt && old[0] == tagFloat:
		v, f := int64(le.Uint64(now[1:])), numberAt(old)
		return f == float64(v) && f < 1<<63 && int64(f) == v
	case now[0] == tagFloat && (old[0] == tagInt || old[0] == tagText):
		return numberAt(old) == numberAt(now)
	}
	return false
}

// numberAt returns the float64 nearest to a number at the start of b, or 0.
func numberAt(b []byte) float64 {
	switch b[0] {
	case tagInt:
		return float64(int64(le.Uint64(b[1:])))
	case tagFloat:
		return math.Float64frombits(le.Uint64(b[1:]))
	}
	v, _ := strconv.ParseFloat(string(b[5:scalarEnd(b, 0)]), 64) // infinity if it is too large
	return v
}

func (w *writer) changeMembers(n *node, p int32, made int) {
	first := len(w.entries)
	count, at := itemsOf(w.made, made)
	for range count {
		value := valueOf(w.made, at)
		w.entries, at = append(w.entries, entry{name: w.nameAt(w.made, at), at: value}), skip(w.made, value)
	}
	w.merge(n, p, first,
		func(child int32, at int) { w.changeValue(w.plan.nodes[w.places[child].node], child, at) },
		func(name []byte, at int) { w.freshValue(w.declared(n, name), at) })
}

// declared returns the key for a member below n, and fails if no path has it.
func (w *writer) declared(n *node, name []byte) *node {
	if n.fields == nil {
		return n
	}
	if f := n.field(name, new(int)); f != nil {
		return f
	}
	w.fail((&node{path: joinPath(n.path, string(name))}).errorf("it is not declared; add it to the module's paths"))
	return n
}

// freshValue writes a value that the text does not have in this place.
func (w *writer) freshValue(n *node, made int) {
	switch b := w.made[made:]; b[0] {
	case tagNull:
		w.out = append(w.out, "null"...)
	case tagFalse, tagTrue:
		w.out = strconv.AppendBool(w.out, b[0] == tagTrue)
	case tagInt, tagFloat:
		w.freshNumber(n, made)
	case tagString:
		w.quote(n, b[5:scalarEnd(b, 0)])
	case tagText:
		w.json(n, b[5:scalarEnd(b, 0)])
	default:
		if p := w.originAt(made); p >= 0 {
			w.insert(p, func() { w.changeMembers(w.plan.nodes[w.places[p].node], p, made) })
		} else {
			w.freshItems(n, made)
		}
	}
}

func (w *writer) freshNumber(n *node, made int) {
	b := w.made[made:]
	switch p := w.findNumber(numberAt(b), b[0] == tagInt); {
	case p != 0 && (w.repeats(int(w.places[p].at), made) || w.sameScalar(p, made)):
		w.repeat(p)
	case b[0] == tagInt:
		w.out = strconv.AppendInt(w.out, int64(le.Uint64(b[1:])), 10)
	default:
		start := len(w.out)
		w.float(n, numberAt(b), 64)
		w.restoreDigits(numberAt(b), start)
	}
}

func (w *writer) freshItems(n *node, made int) {
	isObject, brackets := w.made[made] == tagObject, "[]"
	if isObject {
		brackets = "{}"
	}
	w.out = append(w.out, brackets[0])
	for count, at := itemsOf(w.made, made); count > 0 && w.ok(); count, at = count-1, skip(w.made, at) {
		f := n
		if w.separate(); isObject {
			name := w.nameAt(w.made, at)
			w.member(n, name)
			f, at = w.declared(n, name), valueOf(w.made, at)
		}
		w.freshValue(f, at)
	}
	w.out = append(w.out, brackets[1])
}

// dynamicWriter is the arrayWriter of dynamic frames.
type dynamicWriter writer

func (d *dynamicWriter) changeElement(_ *node, p int32, at int) {
	(*writer)(d).changeValue(d.plan.nodes[d.places[p].node], p, at)
}

func (d *dynamicWriter) freshElement(n *node, at int) { (*writer)(d).freshValue(n, at) }

// identify goes by position if no known element has moved. changeValue then refuses a new object where its position would matter.
// Otherwise the unknown elements are new, which must not lose undeclared members.
func (d *dynamicWriter) identify(n *node, p int32, items []item) {
	w := (*writer)(d)
	anchored, child, end := true, p+1, w.places[p].next
	for _, it := range items {
		anchored = anchored && (it.from < 0 || it.from == child && child < end)
		if child < end {
			child = w.places[child].next
		}
	}
	if hides := w.places[p].hides; anchored && (!hides || child == end) {
		w.identifyByPosition(p, items)
	} else if hides && w.losesMembers(p, items) {
		w.fail(n.errorf("its elements have undeclared members, and the module replaced elements without their origin; " +
			"keep the element objects, or declare the whole array"))
	}
}

// losesMembers reports whether the array in place p has an element with undeclared members that no item comes from.
func (w *writer) losesMembers(p int32, items []item) bool {
	claimed := make(map[int32]bool)
	for _, it := range items {
		claimed[it.from] = true
	}
	for child := p + 1; child < w.places[p].next; child = w.places[child].next {
		if w.places[child].hides && !claimed[child] {
			return true
		}
	}
	return false
}
