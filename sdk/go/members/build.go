package members

import "math"

// A value in a binary format can become a frame without its JSON form. The frame is the one that Frames.Read makes of that form.
// This path reports no errors. Whenever it returns false, the caller takes the way through JSON, which decides.

// ScalarKind is the type of a Scalar.
type ScalarKind uint8

// The kinds of scalars.
const (
	Null   ScalarKind = iota
	Bool              // Bits is 0 or 1
	Int               // Bits is an int64
	Float             // Bits is a finite float64
	String            // Bytes is valid UTF-8
	Text              // Bytes is JSON; only for a Field that IsText can it be an object or array
)

// Scalar is a part of a binary value that has no declared fields within it, or a replacement for that part.
type Scalar struct {
	Bytes    []byte
	Bits     uint64
	From, To int32 // in the binary value
	ID       int32 // any number of the caller that is not negative
	Kind     ScalarKind
}

// Builder makes the frame of a binary value. The caller adds the declared values in the order of the JSON form, and must limit
// their depth as that of JSON is limited.
type Builder reader

// Container is an object or an array that a Builder has opened.
type Container struct {
	node    *node
	place   int
	slot    int // in a typed frame, of the body; in a dynamic one, the offset of the count
	base    int // of the elements in reader.slots
	count   int
	isArray bool
}

// Begin starts a value, and opens its top-level object.
func (f *Frames) Begin(root *Field, top *Container) *Builder {
	r := &f.reader
	r.Frames, r.err, r.first, r.start = f, nil, len(f.places), len(f.frames)
	r.frames, r.slots = extend(r.frames, root.node.size), extend(r.slots[:0], root.node.size)
	b := (*Builder)(r)
	b.Open(new(Container), root, top, false)
	return b
}

// End adds the value to the series and returns its frame, or returns nil if complete is false or the frame is too large. The value
// must stay unchanged until Reset. Changes takes the place of Write for it.
func (b *Builder) End(top *Container, value []byte, complete bool) []byte {
	r := (*reader)(b)
	if !complete || r.full() {
		r.places, r.frames = r.places[:r.first], r.frames[:r.start]
		return nil
	}
	b.finish(top)
	copy(r.frames[r.start:], r.slots[:top.node.size])
	return r.addSource(value, true)
}

// next prepares for the next member or element of a container, and returns its slot in a typed frame.
func (b *Builder) next(in *Container, f *Field) (slot int) {
	if in.count++; in.isArray {
		slot = len(b.slots)
		b.slots = append(b.slots, f.head...)
		return slot
	}
	if len(f.head) > 0 {
		b.frames = append(b.frames, f.head...)
	}
	return in.slot + f.node.offset
}

// enter adds the place of a value. In a typed frame, it returns the offset of the body.
func (b *Builder) enter(n *node, slot int, null bool) (p, body int) {
	r := (*reader)(b)
	if p = r.enter(n, 0, 0); n.kind == kindDynamic {
		r.places[p].at = int32(len(r.frames) - r.start)
		return p, 0
	}
	if n.origin >= 0 {
		le.PutUint32(r.slots[slot+n.body()+n.origin:], r.origin(p))
	}
	if n.optional && !null {
		r.slots[slot] = 1
	}
	return p, slot + n.body()
}

// Open adds an object or an array to a container, and sets c. It is false if the frame is too large.
func (b *Builder) Open(in *Container, f *Field, c *Container, isArray bool) bool {
	r := (*reader)(b)
	c.place, c.slot = b.enter(f.node, b.next(in, f), false)
	c.node, c.base, c.count, c.isArray = f.node, len(r.slots), 0, isArray
	r.places[c.place].hides = f.hides
	if f.node.kind != kindDynamic {
		return !r.full()
	}
	if isArray {
		r.frames = append(r.frames, tagArray, 0, 0, 0, 0)
	} else {
		origin := r.origin(c.place)
		if f.hides {
			origin |= originHides
		}
		r.frames = le.AppendUint64(append(r.frames, tagObject), uint64(origin))
	}
	c.slot = len(r.frames) - 4
	return !r.full()
}

// Close ends a container that was opened in another.
func (b *Builder) Close(in, c *Container) {
	b.finish(c)
	(*reader)(b).inherit(in.place, c.place)
}

func (b *Builder) finish(c *Container) {
	r := (*reader)(b)
	if r.leave(c.place, 0); c.node.kind == kindDynamic {
		le.PutUint32(r.frames[c.slot:], uint32(c.count))
	} else if c.isArray && c.count > 0 {
		r.moveElements(c.node, c.place, c.slot, c.base, c.count)
	}
}

// Add adds a scalar to a container. The field must take its kind. It is false if the value does not fit the declaration.
func (b *Builder) Add(in *Container, f *Field, v *Scalar) (ok bool) {
	r, n := (*reader)(b), f.node
	p, slot := len(r.places), b.next(in, f)
	switch {
	case v.Kind == Text:
		ok = b.parse(n, slot, v.Bytes)
	case n.kind == kindDynamic:
		r.enter(n, 0, 0)
		r.places[p].at = int32(len(r.frames) - r.start)
		b.tagged(v)
		ok = true
	case v.Kind == Null:
		b.enter(n, slot, true)
		r.places[p].lacks, ok = n.fill, !r.full() // its slot can be large
		r.inherit(in.place, p)
	default:
		if r.enter(n, 0, 0); n.optional {
			r.slots[slot], slot = 1, slot+slotBytes
		}
		if ok = v.Kind == Float; ok {
			le.PutUint64(r.slots[slot:], v.Bits)
		} else {
			ok = b.typed(n, slot, v)
		}
	}
	at := &r.places[p]
	if at.key, at.from, at.to, at.next = v.ID, v.From, v.To, int32(p+1-r.first); v.Kind == Null {
		at.key = ^v.ID
	}
	return ok
}

func (b *Builder) parse(n *node, slot int, text []byte) bool {
	r := (*reader)(b)
	if r.text = text; n.kind == kindDynamic {
		return r.dynamic(n, 0, 0, 0) == len(text)
	}
	return r.typed(n, 0, 0, slot, 0) == len(text)
}

func (b *Builder) typed(n *node, slot int, v *Scalar) bool {
	bits := v.Bits
	switch {
	case v.Kind == String:
		(*reader)(b).setRange(slot, len(b.frames), len(v.Bytes))
		b.frames = append(b.frames, v.Bytes...)
		return true
	case v.Kind != Int:
	case n.kind == kindFloat:
		bits = math.Float64bits(float64(int64(bits)))
	case !n.holds(bits) || n.kind == kindUint && int64(bits) < 0:
		return false
	}
	le.PutUint64(b.slots[slot:], bits)
	return true
}

func (b *Builder) tagged(v *Scalar) {
	switch v.Kind {
	case Null:
		b.frames = append(b.frames, tagNull)
	case Bool:
		b.frames = append(b.frames, tagFalse+byte(v.Bits))
	case String:
		b.frames = append(le.AppendUint32(append(b.frames, tagString), uint32(len(v.Bytes))), v.Bytes...)
	default:
		tag, bits := tagInt, v.Bits
		if v.Kind == Float {
			// The JSON form of a small integral float has no fraction or exponent.
			if f := math.Float64frombits(bits); math.Abs(f) < powersOfTen[shortDigits] && math.Float64bits(float64(int64(f))) == bits {
				bits = uint64(int64(f))
			} else {
				tag = tagFloat
			}
		}
		b.frames = le.AppendUint64(append(b.frames, tag), bits)
	}
}
