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
	// moved reports whether the first elements are evidently not those of the array in place p.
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
	w.items = w.items[:first]
}

// identify matches the unknown elements with those of the array in place p by position, unless that is evidently wrong. They are
// then new, which must not lose undeclared members.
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
		w.fail(n.errorf("its elements have undeclared members, and the module reordered or removed elements without their origin; " +
			"declare the origin in the element's type, or in a script keep the element objects or declare the whole array"))
	}
}

// moved is true if the first elements differ although elements were added, or if the values of one of their fields were
// reordered. Booleans are no evidence of that.
func (t *typedWriter) moved(n *node, p int32, items []item) bool {
	w := (*writer)(t)
	if len(items) == 1 {
		return false
	}
	const few = 16
	columns := len(n.fields) + 2 // an element that is no object, and booleans
	if cap(w.sums) < 3*columns {
		w.sums = make([]uint64, 3*max(columns, few))
	}
	sums := w.sums[:3*columns]
	clear(sums)
	row, total, weighted := sums[:columns], sums[columns:2*columns], sums[2*columns:]
	k := 0
	for child := p + 1; child < w.places[p].next && w.ok(); k, child = k+1, w.places[child].next {
		if items[k].from >= 0 {
			continue
		}
		clear(row)
		t.digests(row, n, w.frame, int(w.places[child].at))
		for i := range row {
			row[i] = -row[i]
		}
		t.digests(row, n, w.made, int(items[k].at))
		for i, difference := range row {
			total[i] += difference
			weighted[i] += difference * mix(uint64(k))
		}
	}
	for i := range columns {
		if weighted[i] != 0 && (k < len(items) || total[i] == 0 && i < columns-1) {
			return true
		}
	}
	return false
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
