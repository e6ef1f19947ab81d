package members

import (
	"bytes"
	"math"
	"strconv"
)

// The tags of the values in a dynamic frame.
const (
	tagNull byte = iota
	tagFalse
	tagTrue
	tagInt
	tagFloat
	tagString
	tagText
	tagArray
	tagObject
)

// originHides is set in the origin of an object that has undeclared members of its own.
const originHides = 1 << 31

// dynamic appends the value at i to the frame. n is the last key of a path on the way to it.
func (r *reader) dynamic(n *node, key, i, depth int) int {
	p, b, tag := r.enter(n, key, i), r.text, len(r.frames)
	r.places[p].at = int32(tag - r.start)
	switch at(b, i) {
	case '"':
		if r.NonFinite && n.expects == "a number" {
			i = r.nonFinite(n, i)
			break
		}
		r.frames = append(r.frames, tagString, 0, 0, 0, 0)
		i = r.content(n, i)
		le.PutUint32(r.frames[tag+1:], uint32(len(r.frames)-tag-5))
	case '{':
		r.frames = append(le.AppendUint32(append(r.frames, tagObject), r.origin(p)), 0, 0, 0, 0)
		i = r.dynamicObject(n, p, i, depth+1)
	case '[':
		r.frames = append(r.frames, tagArray, 0, 0, 0, 0)
		i = r.dynamicArray(n, p, i, depth+1)
	case 'n':
		r.frames, i = append(r.frames, tagNull), word(b, i, "null")
	case 'f':
		r.frames, i = append(r.frames, tagFalse), word(b, i, "false")
	case 't':
		r.frames, i = append(r.frames, tagTrue), word(b, i, "true")
	default:
		i = r.dynamicNumber(i)
	}
	if n.expects != "" && i != invalid {
		i = r.checkType(n, r.frames[tag], int(r.places[p].from), i)
	}
	return r.leave(p, i)
}

// checkType returns to if the value in a range of the text has the type of its path. Arrays and objects have been checked.
func (r *reader) checkType(n *node, tag byte, from, to int) int {
	var fits bool
	switch tag {
	case tagNull:
		if fits = true; n.required {
			return r.fail(n.errorf("it is required, but null"))
		}
	case tagFalse, tagTrue:
		fits = n.expects == "a boolean"
	case tagString:
		fits = n.expects == "a string"
	case tagArray, tagObject:
		fits = true
	default:
		fits = n.expects == "a number" || n.expects == "an integer" && !bytes.ContainsAny(r.text[from:to], ".eE")
	}
	if !fits {
		return r.mismatch(n, from, n.expects)
	}
	return to
}

func (r *reader) dynamicNumber(i int) int {
	switch n, places, end := shortNumber(r.text, i); {
	case places > 0:
		r.frames = le.AppendUint64(append(r.frames, tagFloat), math.Float64bits(shortFloat(n, places)))
		return end
	case end != invalid:
		r.frames = le.AppendUint64(append(r.frames, tagInt), uint64(n))
		return end
	}
	end := number(r.text, i)
	if end == invalid {
		return invalid
	}
	text := r.text[i:end]
	if v, ok := parseInteger(text, true); ok && string(text) != "-0" {
		r.frames = le.AppendUint64(append(r.frames, tagInt), v)
		return end
	}
	if v, err := strconv.ParseFloat(string(text), 64); err != nil || v != 0 && !bytes.ContainsAny(text, ".eE") {
		r.frames = append(le.AppendUint32(append(r.frames, tagText), uint32(len(text))), text...)
	} else {
		r.frames = le.AppendUint64(append(r.frames, tagFloat), math.Float64bits(v))
	}
	return end
}

// nonFinite appends the number for which the string at i stands.
func (r *reader) nonFinite(n *node, i int) int {
	end := value(r.text, i, 0)
	if end == invalid || !isNonFinite(r.text[i:end]) {
		return r.mismatch(n, i, "a number")
	}
	v, _ := strconv.ParseFloat(string(r.text[i+1:end-1]), 64)
	r.frames = le.AppendUint64(append(r.frames, tagFloat), math.Float64bits(v))
	return end
}

func (r *reader) dynamicArray(n *node, p, i, depth int) int {
	counter, count := len(r.frames)-4, uint32(0)
	i, more := firstItem(r.text, i, ']')
	for ; more; count++ {
		if depth > maxDepth {
			return invalid
		} else if r.full() {
			return r.fail(errTooLarge)
		}
		child := len(r.places)
		i, more = nextItem(r.text, r.dynamic(n, i, i, depth), ']')
		r.inherit(p, child)
	}
	if i == invalid {
		r.nameElement(n, int(count)-1)
	}
	le.PutUint32(r.frames[counter:], count)
	return i
}

func (r *reader) dynamicObject(n *node, p, i, depth int) int {
	if n.expects != "" && n.fields == nil {
		return r.mismatch(n, i, n.expects)
	}
	counter, count := len(r.frames)-4, uint32(0)
	object, hint := r.marks.newObject(), 0
	i, more := firstItem(r.text, i, '}')
	for ; more; i, more = nextItem(r.text, i, '}') {
		name, from := r.key(i)
		if from == invalid || depth > maxDepth {
			return invalid
		} else if r.full() {
			return r.fail(errTooLarge)
		}
		f, id := n, int16(0)
		if n.fields == nil {
			from = r.checkText(n, name, from)
		} else if f = n.field(name, &hint); f == nil {
			i, r.places[p].hides = value(r.text, from, depth), true
			r.frames[counter-1] |= originHides >> 24
			continue
		} else if id = f.index; !r.mark(f, object) {
			return invalid
		}
		r.frames = append(le.AppendUint64(r.frames, uint64(id)|uint64(len(name))<<32), name...)
		child := len(r.places)
		i, count = r.dynamic(f, i, from, depth), count+1
		r.inherit(p, child)
	}
	le.PutUint32(r.frames[counter:], count)
	return r.checkRequired(n, object, i)
}
