package members

import "hash/maphash"

// item is an element of an array in the module's frame.
type item struct {
	at   int32 // in the frame
	from int32 // the place of the input element that it is, or one of the constants
}

const (
	isNew     int32 = -1
	isUnknown int32 = -2
)

// arrayWriter is the part of writing an array that depends on the kind of frame.
type arrayWriter interface {
	// changeElement applies the element at an offset of the module's frame to place p.
	changeElement(n *node, p int32, at int)
	freshElement(n *node, at int)
	// moved reports whether the first elements cannot be taken for those of the array in place p.
	moved(n *node, p int32, items []item) bool
}

// writeItems changes the array in place p to w.items from an index on, which it pops. n describes the elements.
func (w *writer) writeItems(a arrayWriter, n *node, p int32, first int) {
	items, end := w.items[first:], w.places[p].next // they stay where they are if the stack grows
	child, same := p+1, 0
	for ; same < len(items) && child < end && items[same].from == child; child = w.places[child].next {
		same++
	}
	if same < len(items) {
		w.identify(a, n, p, items)
		for ; same < len(items) && child < end && items[same].from == child; child = w.places[child].next {
			same++
		}
	}
	outer, isMember := w.numbers, w.places[p].key != w.places[p].from
	if isMember { // nested arrays share their numbers, since they have no origins
		w.numbers = numbers{array: p}
	}
	inPlace := child == end // no input element has moved or gone
	if !inPlace {
		w.cut(p)
		w.out, same = append(w.out, '['), 0
	}
	for k := 0; k < len(items) && w.ok(); k++ {
		it := items[k]
		switch {
		case k < same:
			a.changeElement(n, it.from, int(it.at))
			continue
		case inPlace:
			w.append(p)
		default:
			w.separate()
		}
		if it.from < 0 {
			a.freshElement(n, int(it.at))
		} else {
			w.insert(it.from, func() { a.changeElement(n, it.from, int(it.at)) })
		}
	}
	if !inPlace {
		w.out = append(w.out, ']')
	}
	if w.items = w.items[:first]; isMember {
		w.numbers = outer
	}
}

// identify matches the unknown elements with those of the array in place p by position, unless they have moved. They are then
// new, which must not lose undeclared members.
func (w *writer) identify(a arrayWriter, n *node, p int32, items []item) {
	unknown, anchored, child, end := false, true, p+1, w.places[p].next
	for _, it := range items {
		unknown = unknown || it.from == isUnknown
		anchored = anchored && (it.from < 0 || it.from == child && child < end)
		if child < end {
			child = w.places[child].next
		}
	}
	if !unknown {
		return
	}
	// A typed object cannot be compared with another one: its zeros could stand for missing members.
	careful := w.places[p].hides || n.kind == kindObject
	if anchored && (!careful || child == end && !a.moved(n, p, items)) {
		for k, child := 0, p+1; k < len(items) && child < end; k, child = k+1, w.places[child].next {
			items[k].from = child
		}
	} else if w.places[p].hides && w.losesMembers(p, items) {
		w.fail(n.errorf("its elements have undeclared members, and the module reordered, removed or wholly changed elements " +
			"without their origin; add an Origin to the element's type, or in a script keep the element objects or declare the whole array"))
	}
}

// column sums up how one innermost field differs between the input's elements and the module's.
type column struct {
	total    uint64 // 0 if the elements have the same values in any order
	weighted uint64 // 0 if each element has the same value
}

// moved is true if the first elements differ although elements were added, or if the values of one of their fields other
// than a boolean were reordered. Undeclared members also need a field that every element has kept, since a sort that changes
// all fields looks like a change in place. That does not matter if the changed elements have become equal.
func (t *typedWriter) moved(n *node, p int32, items []item) bool {
	if len(items) == 1 {
		return false
	}
	columns, count, varied := t.compareElements(n, p, items)
	kept := false
	for i, c := range columns {
		f := t.plan.nodes[int(n.index)+i]
		if c.weighted != 0 && (count < len(items) || c.total == 0 && f.kind != kindBool) {
			return true
		}
		kept = kept || c.weighted == 0 && f.kind != kindObject && f.of == nil
	}
	return varied && !kept && t.places[p].hides
}

// compareElements compares the count elements of the array in place p with the first items. It returns a column for n and
// for each node within it, and whether the changed items differ from each other.
func (t *typedWriter) compareElements(n *node, p int32, items []item) (columns []column, count int, varied bool) {
	w, last := (*writer)(t), n
	for last.of != nil || len(last.fields) > 0 {
		if last.of != nil {
			last = last.of
		} else {
			last = last.fields[len(last.fields)-1]
		}
	}
	if len(w.sums) <= int(last.index) {
		w.sums, w.columns = make([]uint64, len(w.plan.nodes)), make([]column, len(w.plan.nodes))
	}
	row, columns := w.sums[n.index:last.index+1], w.columns[n.index:last.index+1]
	clear(columns)
	var previous uint64 // the digest of a changed item
	for child := p + 1; child < w.places[p].next && w.ok(); count, child = count+1, w.places[child].next {
		w.spend(len(row))
		clear(row)
		w.digests(w.sums, n, w.made, int(items[count].at), 0)
		digest, changed := uint64(0), false
		for i := range row {
			digest, row[i] = mix(digest+row[i]), -row[i]
		}
		w.digests(w.sums, n, w.frame, int(w.places[child].at), 0)
		for i, difference := range row {
			columns[i].total += difference
			columns[i].weighted += difference * mix(uint64(count))
			changed = changed || difference != 0
		}
		if changed {
			varied, previous = varied || previous != 0 && previous != digest, digest
		}
	}
	return columns, count, varied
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

// mix is the finalizer of SplitMix64.
func mix(v uint64) uint64 {
	v += 0x9e3779b97f4a7c15
	v = (v ^ v>>30) * 0xbf58476d1ce4e5b9
	v = (v ^ v>>27) * 0x94d049bb133111eb
	return v ^ v>>31
}

var seed = maphash.MakeSeed()

func digestOf(b []byte) uint64 { return maphash.Bytes(seed, b) }

// view is take for either frame.
func (w *writer) view(frame []byte, at, length uint64) []byte {
	if len(w.frame) > 0 && &frame[0] == &w.frame[0] {
		return frame[at : at+length]
	}
	return w.take(at, length)
}
