package members

import (
	"encoding/base64"
	"math"
	"strconv"
	"time"
)

// typed decodes the value at i into the slot at an offset in r.slots, which is zero.
func (r *reader) typed(n *node, key, i, slot, depth int) int {
	p, c := r.enter(n, key, i), at(r.text, i)
	if n.origin >= 0 {
		le.PutUint32(r.slots[slot+n.body()+n.origin:], r.origin(p))
	}
	if c == 'n' {
		if i = word(r.text, i, "null"); n.required && i != invalid {
			return r.fail(n.errorf("it is required, but null"))
		}
		r.places[p].lacks = n.fill
		return r.leave(p, i)
	}
	if n.optional {
		r.slots[slot], slot = 1, slot+slotBytes
	}
	switch n.kind {
	case kindFloat:
		i = r.float(n, i, slot)
	case kindInt, kindUint:
		i = r.integer(n, i, slot)
	case kindBool:
		i = r.boolean(n, i, slot)
	case kindTime:
		i = r.time(n, i, slot)
	case kindObject:
		i = r.object(n, p, i, slot, depth+1)
	case kindArray, kindMap:
		i = r.elements(n, p, i, slot, depth+1)
	default:
		from := len(r.frames)
		i = r.ranged(n, i, depth)
		r.setRange(slot, from, len(r.frames)-from)
	}
	return r.leave(p, i)
}

func (r *reader) setRange(slot, from, length int) {
	if length > 0 {
		le.PutUint64(r.slots[slot:], uint64(from-r.start)|uint64(length)<<32)
	}
}

func (r *reader) object(n *node, p, i, slot, depth int) int {
	b := r.text
	if at(b, i) != '{' {
		return r.mismatch(n, i, "an object")
	}
	object, hint, count, filled, hides, lacks := r.marks.newObject(), 0, 0, 0, false, false
	i, more := firstItem(b, i, '}')
	for more {
		name, from := r.key(i)
		switch f := n.field(name, &hint); {
		case f == nil || from == invalid:
			i, hides = value(b, from, depth), true
		case !r.mark(f, object):
			return invalid
		default:
			child := len(r.places)
			i = r.typed(f, i, from, slot+f.offset, depth)
			hides, lacks = hides || r.places[child].hides, lacks || r.places[child].lacks
			if count++; f.fill {
				filled++
			}
		}
		i, more = nextItem(b, i, '}')
	}
	r.places[p].hides, r.places[p].lacks = hides, lacks || filled < n.fills
	if count == len(n.fields) {
		return i
	}
	return r.checkRequired(n, object, i)
}

// elements reads an array or a map.
func (r *reader) elements(n *node, p, i, slot, depth int) int {
	b, opener, want := r.text, byte('['), "an array"
	if n.kind == kindMap {
		opener, want = '{', "an object"
	}
	if at(b, i) != opener {
		return r.mismatch(n, i, want)
	}
	base, stride, count, closer := len(r.slots), n.stride(), 0, opener+2
	i, more := firstItem(b, i, closer)
	for ; more; count++ {
		if r.full() {
			return r.fail(errTooLarge)
		}
		key, child := i, len(r.places)
		r.slots = extend(r.slots, stride)
		if n.kind == kindMap {
			name, from := r.key(i)
			r.setRange(len(r.slots)-stride, len(r.frames), len(name))
			r.frames, i = append(r.frames, name...), r.checkText(n, name, from)
		}
		i, more = nextItem(b, r.typed(n.of, key, i, len(r.slots)-n.of.size, depth), closer)
		r.inherit(p, child)
	}
	if i == invalid && n.kind == kindArray {
		r.nameElement(n, count-1)
	}
	if i == invalid || count == 0 {
		return i
	}
	r.moveElements(n, p, slot, base, count)
	return i
}

// moveElements pops the slots of an array or map from an offset on, and appends them to the frame.
func (r *reader) moveElements(n *node, p, slot, base, count int) {
	stride := n.stride()
	r.frames = extend(r.frames, -(len(r.frames)-r.start)&(slotBytes-1))
	r.setRange(slot, len(r.frames), count)
	element := len(r.frames) - r.start + stride - n.of.size
	for child := p + 1; child < len(r.places); child = r.first + int(r.places[child].next) {
		r.places[child].at, element = int32(element), element+stride
	}
	r.frames, r.slots = append(r.frames, r.slots[base:]...), r.slots[:base]
}

func (r *reader) boolean(n *node, i, slot int) int {
	switch at(r.text, i) {
	case 't':
		r.slots[slot] = 1
		return word(r.text, i, "true")
	case 'f':
		return word(r.text, i, "false")
	}
	return r.mismatch(n, i, "a boolean")
}

func (r *reader) integer(n *node, i, slot int) int {
	short, places, end := shortNumber(r.text, i)
	v, ok := uint64(short), true
	if end == invalid || places > 0 || short < 0 {
		if end = number(r.text, i); end == invalid {
			return r.mismatch(n, i, "an integer")
		}
		v, ok = parseInteger(r.text[i:end], n.kind == kindInt)
	}
	if !ok || !n.holds(v) {
		least, most := n.bounds()
		return r.fail(n.errorf("expected an integer from %d to %d, found another number", least, most))
	}
	le.PutUint64(r.slots[slot:], v)
	return end
}

func (n *node) bounds() (least int64, most uint64) {
	if n.kind == kindInt {
		return -1 << (n.bits - 1), 1<<(n.bits-1) - 1
	}
	return 0, math.MaxUint64 >> (64 - n.bits)
}

// holds reports whether the slot of an integer is in the range of its type.
func (n *node) holds(v uint64) bool {
	least, most := n.bounds()
	return v-uint64(least) <= most-uint64(least)
}

func (r *reader) float(n *node, i, slot int) int {
	short, places, end := shortNumber(r.text, i)
	v := shortFloat(short, places)
	if end == invalid || n.bits == 32 {
		end = number(r.text, i)
		text := r.text[min(i, len(r.text)):min(end, len(r.text))]
		if end == invalid {
			if end = value(r.text, i, 0); end == invalid || !r.NonFinite || !isNonFinite(r.text[i:end]) {
				return r.mismatch(n, i, "a number")
			}
			text = r.text[i+1 : end-1]
		}
		var err error
		if v, err = strconv.ParseFloat(string(text), n.bits); err != nil {
			return r.fail(n.errorf("the number is too large for %d bits", n.bits))
		}
	}
	le.PutUint64(r.slots[slot:], math.Float64bits(v))
	return end
}

// ranged appends the data of a string, bytes, a decimal or JSON text to the frame.
func (r *reader) ranged(n *node, i, depth int) int {
	b, from, quoted := r.text, len(r.frames), at(r.text, i) == '"'
	switch {
	case n.kind == kindJSON, n.kind == kindDecimal && !quoted:
		if n.kind == kindDecimal && number(b, i) == invalid {
			return r.mismatch(n, i, "a number")
		}
		end := value(b, i, depth)
		if end == invalid {
			return invalid
		}
		r.frames = append(r.frames, b[i:end]...)
		return r.checkText(n, b[i:end], end)
	case !quoted:
		return r.mismatch(n, i, "a string")
	}
	end := r.content(n, i)
	switch text := r.frames[from:]; {
	case end == invalid:
	case n.kind == kindDecimal && number(text, 0) != len(text):
		return r.fail(n.errorf("expected a number, found a string without one"))
	case n.kind == kindBytes:
		var err error
		if r.name, err = base64.StdEncoding.AppendDecode(r.name[:0], text); err != nil {
			return r.fail(n.errorf("expected Base64, found another string"))
		}
		r.frames = append(r.frames[:from], r.name...)
	}
	return end
}

func (r *reader) time(n *node, i, slot int) int {
	var t time.Time
	end := number(r.text, i)
	switch {
	case at(r.text, i) == '"':
		from := len(r.frames)
		if end = r.content(n, i); end != invalid && t.UnmarshalText(r.frames[from:]) != nil {
			return r.fail(n.errorf("expected an RFC 3339 time, found another string"))
		}
		r.frames = r.frames[:from]
	case end == invalid:
		return r.mismatch(n, i, "a time")
	case n.perSecond == 0:
		return r.fail(n.errorf("expected an RFC 3339 time, found a number; declare its unit: s, ms, us or ns"))
	default:
		v, ok := parseInteger(r.text[i:end], true)
		if !ok {
			return r.fail(n.errorf("expected a time as an integer, found another number"))
		}
		t = time.Unix(int64(v)/n.perSecond, int64(v)%n.perSecond*(1e9/n.perSecond)).UTC()
	}
	_, zone := t.Zone()
	le.PutUint64(r.slots[slot:], uint64(t.Unix()))
	le.PutUint64(r.slots[slot+slotBytes:], uint64(t.Nanosecond())|uint64(uint32(zone))<<32)
	return end
}
