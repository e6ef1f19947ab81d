package members

import (
	"bytes"
	"encoding/base64"
	"math"
	"strconv"
	"time"
)

// In this file, given and made are the offsets of a slot in the source's frame and in the module's. Both slots are in bounds.

// change applies a slot to the value in place p.
func (w *writer) change(n *node, p int32, given, made int) {
	if n.flat && !w.places[p].lacks && string(w.frame[given:given+n.size]) == string(w.made[made:made+n.size]) {
		return
	}
	first, absent := w.text[w.places[p].from], n.optional && w.isEmpty(n, made)
	if first == 'n' || absent || w.isMoved(n, p, made) {
		if first != 'n' || !w.isEmpty(n, made) {
			w.cut(p)
			w.fresh(n, made, true)
		}
		return
	}
	given, made = given+n.body(), made+n.body()
	switch n.kind {
	case kindObject:
		w.changeObject(n, p, given, made)
	case kindArray:
		w.changeArray(n, p, given, made)
	case kindMap:
		w.changeMap(n, p, made)
	default:
		old, data := w.data(n, w.frame, given), w.data(n, w.made, made)
		if !bytes.Equal(old, data) && (n.kind != kindFloat || !bothNaN(old, data)) {
			w.cut(p)
			w.scalar(n, data, first)
		}
	}
}

// data returns the content of a slot that has no fields: the slot itself, or its range.
func (w *writer) data(n *node, frame []byte, at int) []byte {
	if n.flat && n.kind != kindObject {
		return frame[at : at+n.size-n.body()]
	}
	from, length := uint64(le.Uint32(frame[at:])), uint64(le.Uint32(frame[at+4:]))
	if n.of != nil {
		length *= uint64(n.stride())
	}
	if length == 0 {
		return nil
	}
	return w.view(frame, from, length)
}

// elementsAt returns the offsets at which the elements of an array or map begin and end. Both are 0 after an error.
func (w *writer) elementsAt(n *node, frame []byte, at int) (from, to int) {
	if data := w.data(n, frame, at); len(data) > 0 {
		from = int(le.Uint32(frame[at:]))
		to = from + len(data)
	}
	if to-from > maxPlaces*n.stride() {
		w.fail(n.errorf("it has more than %d elements", maxPlaces))
		return 0, 0
	}
	return from, to
}

// isEmpty reports whether a slot is that of a missing value. A field that its schema leaves unset is not filled.
func (w *writer) isEmpty(n *node, made int) bool {
	return (!n.fill || w.schemas != nil) && w.isUnset(n, made) // short enough to be inlined
}

func (w *writer) isUnset(n *node, made int) bool {
	return w.isZero(n, made) && (!n.fill || w.schemas.CanBeUnset(n.path))
}

func (w *writer) isZero(n *node, made int) bool {
	switch {
	case n.optional:
		return le.Uint64(w.made[made:]) == 0
	case n.kind == kindObject:
		if from := w.originOf(n, made); from >= 0 && w.places[from].hides {
			return false
		}
		for _, f := range n.fields {
			if !w.isZero(f, made+f.offset) {
				return false
			}
		}
		return true
	case n.flat, n.of != nil, n.kind == kindBytes: // an empty range with an offset is a value
		return le.Uint64(w.made[made:])|le.Uint64(w.made[made+n.size-slotBytes:]) == 0
	}
	return le.Uint32(w.made[made+4:]) == 0
}

func (w *writer) changeObject(n *node, p int32, given, made int) {
	object, count := w.marks.newObject(), 0
	for child := p + 1; child < w.places[p].next && w.ok(); child = w.places[child].next {
		f := w.plan.nodes[w.places[child].node]
		w.marks.nodes[f.index], count = object, count+1
		if f.omit && w.isEmpty(f, made+f.offset) && w.text[w.places[child].from] != 'n' {
			w.remove(child)
		} else {
			w.change(f, child, given+f.offset, made+f.offset)
		}
	}
	if count == len(n.fields) {
		return
	}
	for _, f := range n.fields {
		if w.ok() && w.marks.nodes[f.index] != object && !w.isEmpty(f, made+f.offset) {
			w.append(p)
			w.out = append(w.out, f.key...)
			w.fresh(f, made+f.offset, true)
		}
	}
}

func (w *writer) changeArray(n *node, p int32, given, made int) {
	from, to := w.elementsAt(n, w.made, made)
	if n.of.flat && !w.places[p].lacks && bytes.Equal(w.made[from:to], w.data(n, w.frame, given)) {
		return
	}
	first := len(w.items)
	for at := from; at < to; at += n.of.size {
		origin := w.originOf(n.of, at)
		if origin >= 0 && w.places[origin].node != n.of.index { // fresh fetches it from its field
			origin = isNew
		}
		w.items = append(w.items, item{int32(at), origin})
	}
	w.writeItems((*typedWriter)(w), n.of, p, first)
}

// originOf returns item.from for a slot.
func (w *writer) originOf(n *node, made int) int32 {
	if n.origin < 0 {
		return isUnknown
	}
	origin := le.Uint64(w.made[made+n.body()+n.origin:])
	if origin == 0 || n.optional && le.Uint64(w.made[made:]) == 0 {
		return isNew
	}
	if origin > uint64(len(w.places)) || w.plan.nodes[w.places[origin-1].node].shape != n.shape {
		w.fail(n.errorf("its origin is not that of an object of this type and this record"))
		return isNew
	}
	return int32(origin - 1)
}

// isMoved reports whether a slot has an object from another place than p.
func (w *writer) isMoved(n *node, p int32, made int) bool {
	if n.origin < 0 {
		return false
	}
	from := w.originOf(n, made)
	return from >= 0 && from != p
}

// slotOf returns the offset of the slot of place p in the source's frame. Those of members are found when an object first moves.
func (w *writer) slotOf(p int32) int {
	for parent := int32(0); !w.located && int(parent) < len(w.places); parent++ {
		n := w.plan.nodes[w.places[parent].node]
		for child := parent + 1; n.kind == kindObject && child < w.places[parent].next; child = w.places[child].next {
			w.places[child].at = w.places[parent].at + int32(n.body()+w.plan.nodes[w.places[child].node].offset)
		}
	}
	w.located = true
	return int(w.places[p].at)
}

// typedWriter is the arrayWriter of typed frames.
type typedWriter writer

func (t *typedWriter) changeElement(n *node, p int32, at int) {
	(*writer)(t).change(n, p, int(t.places[p].at), at)
}

func (t *typedWriter) freshElement(n *node, at int) { (*writer)(t).fresh(n, at, false) }

// mapKey is the type of the keys of maps.
var mapKey = &node{kind: kindString, size: slotBytes}

func (w *writer) changeMap(n *node, p int32, made int) {
	first := len(w.entries)
	for at, to := w.elementsAt(n, w.made, made); at < to; at += n.stride() {
		w.entries = append(w.entries, entry{name: w.data(mapKey, w.made, at), at: at + slotBytes})
	}
	w.merge(n, p, first,
		func(child int32, at int) { w.change(n.of, child, int(w.places[child].at), at) },
		func(_ []byte, at int) { w.fresh(n.of, at, false) })
}

// fresh writes a value that the text does not have in this place. If sparse is set, the module has seen zeros for it, which are written
// only for fields that fill.
func (w *writer) fresh(n *node, made int, sparse bool) {
	from := w.originOf(n, made)
	if from >= 0 && w.text[w.places[from].from] == '{' {
		own := w.plan.nodes[w.places[from].node]
		w.insert(from, func() { w.changeObject(own, from, w.slotOf(from)+own.body(), made+n.body()) })
		return
	}
	if (n.optional || from >= 0) && w.isEmpty(n, made) {
		w.out = append(w.out, "null"...)
		return
	}
	switch made += n.body(); n.kind {
	case kindObject:
		w.out = append(w.out, '{')
		sparse = (sparse || from >= 0) && !n.optional
		for _, f := range n.fields {
			if w.ok() && (!sparse && !f.omit || !w.isEmpty(f, made+f.offset)) {
				w.separate()
				w.out = append(w.out, f.key...)
				w.fresh(f, made+f.offset, sparse)
			}
		}
		w.out = append(w.out, '}')
	case kindArray:
		w.freshArray(n, made)
	case kindMap:
		w.out = append(w.out, '{')
		for at, to := w.elementsAt(n, w.made, made); at < to && w.ok(); at += n.stride() {
			w.separate()
			w.member(n, w.data(mapKey, w.made, at))
			w.fresh(n.of, at+slotBytes, false)
		}
		w.out = append(w.out, '}')
	default:
		w.scalar(n, w.data(n, w.made, made), 0)
	}
}

func (w *writer) freshArray(n *node, made int) {
	w.out = append(w.out, '[')
	for at, to := w.elementsAt(n, w.made, made); at < to && w.ok(); at += n.of.size {
		w.separate()
		w.fresh(n.of, at, false)
	}
	w.out = append(w.out, ']')
}

// scalar writes the data of a slot. first is the first byte of the value that it replaces, or 0.
func (w *writer) scalar(n *node, data []byte, first byte) {
	switch n.kind {
	case kindBool:
		w.out = strconv.AppendBool(w.out, le.Uint64(data) != 0)
	case kindInt:
		w.out = strconv.AppendInt(w.out, int64(le.Uint64(data)), 10)
	case kindUint:
		w.out = strconv.AppendUint(w.out, le.Uint64(data), 10)
	case kindFloat:
		v := math.Float64frombits(le.Uint64(data))
		if p := w.findNumber(v, false); p != 0 {
			w.repeat(p)
		} else {
			w.float(n, v, n.bits)
		}
	case kindString:
		w.quote(n, data)
	case kindBytes:
		w.out = append(base64.StdEncoding.AppendEncode(append(w.out, '"'), data), '"')
	case kindTime:
		w.time(n, data, first == '"' || n.perSecond == 0)
	default:
		switch {
		case len(data) == 0:
			w.out = append(w.out, "null"...)
		case n.kind == kindDecimal && number(data, 0) != len(data):
			w.fail(n.errorf("it is not a decimal number"))
		case n.kind == kindDecimal && first == '"':
			w.quote(n, data)
		default:
			w.json(n, data)
		}
	}
}

func (w *writer) time(n *node, data []byte, asText bool) {
	seconds, nanos, zone := int64(le.Uint64(data)), int64(le.Uint32(data[8:])), int(int32(le.Uint32(data[12:])))
	if !asText {
		whole := seconds * n.perSecond
		v := whole + nanos/(1e9/n.perSecond)
		if whole/n.perSecond != seconds || v < whole {
			w.fail(n.errorf("the time does not fit in 64 bits of its unit"))
		}
		w.out = strconv.AppendInt(w.out, v, 10)
		return
	}
	t := time.Unix(seconds, nanos).UTC()
	if zone != 0 && zone%60 == 0 { // RFC 3339 has no seconds in an offset
		t = t.In(time.FixedZone("", zone))
	}
	text, err := t.AppendText(append(w.out, '"'))
	if err != nil {
		w.fail(n.errorf("RFC 3339 cannot hold the time: %w", err))
		return
	}
	w.out = append(text, '"')
}
