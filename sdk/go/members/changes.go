package members

import (
	"bytes"
	"math"
	"unicode/utf8"
)

// IsBinary reports whether a Builder has made the frame of value i of the series.
func (f *Frames) IsBinary(i int) bool { return f.sources[i].isBinary }

// Changes is Write for a binary value. It returns the scalars that a frame replaces, in their order; none has the kind Text. It is
// false if the frame has any other change, or may be invalid. The result is valid until the next call.
func (f *Frames) Changes(i int, frame []byte) (_ []Scalar, ok bool) {
	w := f.writerOf(i)
	w.made, w.reads, w.err, w.changes = frame, readsPerByte*len(frame), nil, w.changes[:0]
	w.spend(len(w.text))
	if root := w.plan.root; root.kind == kindDynamic {
		_, end := (*differ)(w).dynamic(0, 0)
		ok = end != invalid
	} else {
		ok = len(frame) >= root.size && (*differ)(w).typed(root, 0, 0, 0)
	}
	return w.changes, ok && w.err == nil
}

// differ compares frames. Its methods take the same places and offsets as those of writer. They may leave an error in writer.err.
type differ writer

// replace notes the new value of place p, and reports whether JSON can hold it.
func (d *differ) replace(p int32, kind ScalarKind, bits uint64, text []byte) bool {
	d.changes = append(d.changes, Scalar{})
	at, c := &d.places[p], &d.changes[len(d.changes)-1]
	c.Bytes, c.Bits, c.From, c.To, c.ID, c.Kind = text, bits, at.from, at.to, max(at.key, ^at.key), kind
	if kind == Float {
		return math.Abs(math.Float64frombits(bits)) <= math.MaxFloat64
	}
	return kind != String || utf8.Valid(text)
}

func (d *differ) typed(n *node, p int32, given, made int) bool {
	w, at := (*writer)(d), &d.places[p]
	if n.flat && !at.lacks && string(d.frame[given:given+n.size]) == string(d.made[made:made+n.size]) {
		return true
	}
	null := at.key < 0
	if (null || n.optional) && w.isEmpty(n, made) {
		return null || n.kind < kindObject && !n.omit && d.replace(p, Null, 0, nil)
	}
	moved := w.isMoved(n, p, made)
	switch given, made = given+n.body(), made+n.body(); n.kind {
	case kindObject:
		return !null && !moved && d.object(n, p, given, made)
	case kindArray:
		return !null && d.array(n, p, given, made)
	case kindMap:
		return false
	default:
	}
	data := w.data(n, d.made, made)
	if !null && bytes.Equal(w.data(n, d.frame, given), data) {
		return true
	}
	switch n.kind {
	case kindString:
		return d.replace(p, String, 0, data)
	case kindBool:
		return d.replace(p, Bool, min(le.Uint64(data), 1), nil)
	case kindInt, kindUint:
		return (n.kind == kindInt || int64(le.Uint64(data)) >= 0) && d.replace(p, Int, le.Uint64(data), nil)
	default:
		return n.kind == kindFloat && n.bits == 64 && d.replace(p, Float, le.Uint64(data), nil)
	}
}

func (d *differ) object(n *node, p int32, given, made int) bool {
	object, count := d.marks.newObject(), 0
	for child := p + 1; child < d.places[p].next; child = d.places[child].next {
		f := d.plan.nodes[d.places[child].node]
		if d.marks.nodes[f.index], count = object, count+1; !d.typed(f, child, given+f.offset, made+f.offset) {
			return false
		}
	}
	for i := 0; count < len(n.fields) && i < len(n.fields); i++ {
		if f := n.fields[i]; d.marks.nodes[f.index] != object && !(*writer)(d).isEmpty(f, made+f.offset) {
			return false
		}
	}
	return true
}

func (d *differ) array(n *node, p int32, given, made int) bool {
	w, old := (*writer)(d), (*writer)(d).data(n, d.frame, given)
	from, to := w.elementsAt(n, d.made, made)
	if to-from != len(old) {
		return false
	}
	if n.of.flat && !d.places[p].lacks && bytes.Equal(d.made[from:to], old) {
		return true
	}
	for child := p + 1; from < to; child, from = d.places[child].next, from+n.of.size {
		at, origin := &d.places[child], w.originOf(n.of, from)
		if origin != child && (origin != isUnknown || w.losesTrack(n.of, at, from)) || !d.typed(n.of, child, int(at.at), from) {
			return false
		}
	}
	return true
}

// dynamic returns the offsets after the value of place p in the source's frame and in the module's. The second can be invalid.
func (d *differ) dynamic(p int32, made int) (_, _ int) {
	given, tag := int(d.places[p].at), at(d.made, made)
	if made >= len(d.made) || tag > tagObject || made+headBytes[tag] > len(d.made) || tag != d.frame[given] && max(tag, d.frame[given]) >= tagArray {
		return 0, invalid
	}
	if tag < tagArray {
		x, y := scalarEnd(d.frame, given), scalarEnd(d.made, made)
		if y > len(d.made) || !d.scalar(p, d.frame[given:x], made, y) {
			return 0, invalid
		}
		return x, y
	}
	x, y := given+headBytes[tag], made+headBytes[tag]
	if string(d.frame[given:x]) != string(d.made[made:y]) {
		return 0, invalid
	}
	for child := p + 1; child < d.places[p].next && y != invalid; child = d.places[child].next {
		if tag == tagObject {
			y = d.member(x, y)
		}
		x, y = d.dynamic(child, y)
	}
	return x, y
}

// member returns the offset of the value of a member in the module's frame, or invalid unless it has the name of a given one.
func (d *differ) member(given, made int) int {
	if made+8 > len(d.made) || valueOf(d.made, made) > len(d.made) {
		return invalid
	}
	id, value := le.Uint32(d.made[made:]), valueOf(d.made, made)
	if id != 0 && id != le.Uint32(d.frame[given:]) || id == 0 && string(d.made[made+8:value]) != string(d.frame[given+8:valueOf(d.frame, given)]) {
		return invalid
	}
	return value
}

// scalar compares the tagged scalar of place p with a range of the module's frame.
func (d *differ) scalar(p int32, old []byte, made, end int) bool {
	switch now := d.made[made:end]; {
	case string(old) == string(now):
		return true
	case old[0] == tagText || now[0] == tagText:
		return false
	case now[0] == tagString:
		return d.replace(p, String, 0, now[headBytes[tagString]:])
	case now[0] == tagNull:
		return d.replace(p, Null, 0, nil)
	case now[0] < tagInt:
		return d.replace(p, Bool, uint64(now[0]-tagFalse), nil)
	case (*writer)(d).sameScalar(p, made):
		return true
	case now[0] == tagInt:
		return d.replace(p, Int, le.Uint64(now[1:]), nil)
	default:
		return d.replace(p, Float, le.Uint64(now[1:]), nil)
	}
}
