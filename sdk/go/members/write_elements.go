package members

import (
	"hash/maphash"
	"slices"
)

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
	// identify matches the unknown items with elements of the array in place p, or leaves them as new ones.
	identify(n *node, p int32, items []item)
}

// writeItems changes the array in place p to w.items from an index on, which it pops. n describes the elements.
func (w *writer) writeItems(a arrayWriter, n *node, p int32, first int) {
	items, end := w.items[first:], w.places[p].next // they stay where they are if the stack grows
	child, same := p+1, 0
	for ; same < len(items) && child < end && items[same].from == child; child = w.places[child].next {
		same++
	}
	var returned []item // the items before identify, in a trace
	if slices.ContainsFunc(items[same:], func(it item) bool { return it.from == isUnknown }) {
		if w.trace != nil {
			returned = slices.Clone(items)
		}
		a.identify(n, p, items)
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
		case k < same && returned == nil:
			a.changeElement(n, it.from, int(it.at))
			continue
		case k < same:
		case inPlace:
			w.append(p)
		default:
			w.separate()
		}
		if returned != nil && returned[k].from == isUnknown {
			if k < same {
				w.copyTo(int(w.places[it.from].from))
			}
			w.trace.unassigned = append(w.trace.unassigned, len(w.out))
		}
		switch {
		case k < same:
			a.changeElement(n, it.from, int(it.at))
		case it.from < 0:
			a.freshElement(n, int(it.at))
		default:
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

func (w *writer) identifyByPosition(p int32, items []item) {
	for k, child := 0, p+1; k < len(items) && child < w.places[p].next; k, child = k+1, w.places[child].next {
		items[k].from = child
	}
}

// identify goes by position, and therefore refuses any change of an element with undeclared members. No comparison of values can
// tell a change in place from a move with other changes.
func (t *typedWriter) identify(n *node, p int32, items []item) {
	w := (*writer)(t)
	if w.places[p].hides && n.innermost().origin < 0 {
		for k, child := 0, p+1; child < w.places[p].next && w.ok(); k, child = k+1, w.places[child].next {
			at := &w.places[child]
			if at.hides && (k >= len(items) || w.losesTrack(n, at, int(items[k].at))) {
				w.fail(n.errorf("its elements have undeclared members, and the module changed, moved or removed elements " +
					"without their origin; add an Origin to the element's type"))
			}
		}
	}
	w.identifyByPosition(p, items)
}

// losesTrack reports whether an element has undeclared members, and differs from one in the module's frame.
func (w *writer) losesTrack(n *node, element *place, made int) bool {
	return element.hides && w.digest(n, w.made, made) != w.digest(n, w.frame, int(element.at))
}

// digest stands for the content of a slot. It ignores where ranges lie, and the order of the keys of a map.
func (w *writer) digest(n *node, frame []byte, at int) (sum uint64) {
	if n.optional && le.Uint64(frame[at:]) == 0 {
		return 0
	}
	switch at += n.body(); {
	case n.kind == kindObject:
		if n.origin >= 0 {
			sum = le.Uint64(frame[at+n.origin:])
		}
		for _, f := range n.fields {
			sum = mix(sum) + w.digest(f, frame, at+f.offset)
		}
	case n.of != nil:
		from, to := w.elementsAt(n, frame, at)
		for at := from; at < to && w.err == nil; at += n.stride() {
			position := uint64(at - from)
			if n.kind == kindMap {
				position = w.digest(mapKey, frame, at)
			}
			sum += mix(mix(position) + w.digest(n.of, frame, at+n.stride()-n.of.size))
		}
	default:
		sum = maphash.Bytes(seed, w.data(n, frame, at))
	}
	return mix(sum)
}

// mix is the finalizer of SplitMix64.
func mix(v uint64) uint64 {
	v += 0x9e3779b97f4a7c15
	v = (v ^ v>>30) * 0xbf58476d1ce4e5b9
	v = (v ^ v>>27) * 0x94d049bb133111eb
	return v ^ v>>31
}

var seed = maphash.MakeSeed()

// view is take for either frame.
func (w *writer) view(frame []byte, at, length uint64) []byte {
	if len(w.frame) > 0 && &frame[0] == &w.frame[0] {
		return frame[at : at+length]
	}
	return w.take(at, length)
}
