package members

import (
	"errors"
	"math/bits"
	"strconv"
	"unicode/utf8"
)

// reader validates a text and makes its frame in one pass. Like the scanner's functions, its methods take the position of a
// value and return the position after it, or invalid.
type reader struct {
	*Frames
	text  []byte
	first int    // the text's first index in places
	start int    // of its frame in frames
	slots []byte // a stack of the typed slots that have no position in the frame yet
	name  []byte // the latest key with an escape
	err   error  // nil if the result is invalid because of the syntax
}

func (r *reader) read() error {
	i := space(r.text, 0)
	if at(r.text, i) != '{' {
		return errNoObject
	}
	if root := r.plan.root; root.kind == kindDynamic {
		i = r.dynamic(root, 0, i, 0)
	} else {
		r.frames, r.slots = extend(r.frames, root.size), extend(r.slots[:0], root.size)
		i = r.typed(root, 0, i, 0, 0)
		copy(r.frames[r.start:], r.slots[:root.size])
	}
	switch {
	case r.err != nil:
		return r.err
	case space(r.text, i) != len(r.text):
		return errNotJSON
	case r.full():
		return errTooLarge
	}
	return nil
}

// extend appends n zeros.
func extend(b []byte, n int) []byte { return append(b, make([]byte, n)...) }

func (r *reader) fail(err error) int {
	if r.err == nil {
		r.err = err
	}
	return invalid
}

// nameElement adds the index of an element of array n to the error, unless that names a field within the element.
func (r *reader) nameElement(n *node, index int) {
	if e, ok := errors.AsType[*fieldError](r.err); ok && e.path == n.path {
		e.indexes = "[" + strconv.Itoa(index) + "]" + e.indexes
	}
}

func (r *reader) full() bool {
	return len(r.places)-r.first > maxPlaces || len(r.frames)-r.start+len(r.slots) > maxFrameBytes
}

// enter adds the place of a value, and returns its index in places.
func (r *reader) enter(n *node, key, from int) int {
	r.places = append(r.places, place{}) // copying a filled one would stall the processor
	p := len(r.places) - 1
	at := &r.places[p]
	at.key, at.from, at.node = int32(key), int32(from), n.index
	return p
}

// leave completes a place, and returns to.
func (r *reader) leave(p, to int) int {
	at := &r.places[p]
	at.to, at.next = int32(to), int32(len(r.places)-r.first)
	return to
}

// origin identifies a place in frames.
func (r *reader) origin(p int) uint32 { return uint32(p - r.first + 1) }

// inherit notes that place p hides and lacks what its child does.
func (r *reader) inherit(p, child int) {
	outer, inner := &r.places[p], &r.places[child]
	outer.hides, outer.lacks = outer.hides || inner.hides, outer.lacks || inner.lacks
}

// firstItem returns the position of the first member or element of the object or array at i, or that after it and false.
func firstItem(b []byte, i int, closer byte) (int, bool) {
	if i = space(b, i+1); at(b, i) == closer {
		return i + 1, false
	}
	return i, true
}

// nextItem is firstItem for the item after the one that ends at i.
func nextItem(b []byte, i int, closer byte) (int, bool) {
	if at(b, i) == ',' && at(b, i+1) > ' ' {
		return i + 1, true
	}
	switch i = space(b, i); at(b, i) {
	case ',':
		return space(b, i+1), true
	case closer:
		return i + 1, false
	}
	return invalid, false
}

// key returns the name of the member at i, which is valid until the next call, and the position of its value.
func (r *reader) key(i int) (name []byte, _ int) {
	b := r.text
	if i+12 <= len(b) && b[i] == '"' { // most keys are short, and have no white space around their colon
		w := b[i : i+12 : i+12]
		if n := bits.TrailingZeros64(specialBits(le.Uint64(w[1:]))) >> 3; w[1+n] == '"' && w[2+n] == ':' && w[3+n] > ' ' {
			return b[i+1 : i+1+n], i + 3 + n
		}
	}
	if at(b, i) != '"' {
		return nil, invalid
	}
	end := special(b, i+1)
	if at(b, end) == '"' {
		name, end = b[i+1:end], end+1
	} else if end = escapes(b, end); end != invalid {
		r.name = appendUnquoted(r.name[:0], b[i+1:end-1])
		name = r.name
	}
	if end = space(b, end); at(b, end) != ':' {
		return nil, invalid
	}
	return name, space(b, end+1)
}

// mark notes that an object has a field. It fails at the second time: a change of one occurrence would leave the other.
func (r *reader) mark(field *node, object uint64) bool {
	if r.marks.nodes[field.index] == object {
		r.fail(field.errorf("it occurs twice in one object"))
		return false
	}
	r.marks.nodes[field.index] = object
	return true
}

// checkRequired returns end if an object has had its required fields.
func (r *reader) checkRequired(n *node, object uint64, end int) int {
	for k := 0; n.requires && end != invalid && k < len(n.fields); k++ {
		if f := n.fields[k]; f.required && r.marks.nodes[f.index] != object {
			return r.fail(f.errorf("it is required, but missing"))
		}
	}
	return end
}

// content appends the content of the string at i to the frame.
func (r *reader) content(n *node, i int) int {
	b := r.text
	rest := ascii(b, i+1)
	if r.frames = append(r.frames, b[i+1:rest]...); at(b, rest) == '"' {
		return rest + 1
	}
	from, end := len(r.frames), escapes(b, special(b, rest))
	if end != invalid {
		r.frames = appendUnquoted(r.frames, b[rest:end-1])
	}
	return r.checkText(n, r.frames[from:], end)
}

// checkText returns end if the text is UTF-8.
func (r *reader) checkText(n *node, text []byte, end int) int {
	if !utf8.Valid(text) {
		return r.fail(n.errorf("it is not valid UTF-8"))
	}
	return end
}

// mismatch fails at a value of another type. The error does not quote the value, which may be confidential.
func (r *reader) mismatch(n *node, i int, want string) int {
	if value(r.text, i, 0) == invalid {
		return invalid
	}
	found := "a number"
	switch r.text[i] {
	case '"':
		found = "a string"
	case '{':
		found = "an object"
	case '[':
		found = "an array"
	case 't', 'f':
		found = "a boolean"
	}
	return r.fail(n.errorf("expected %s, found %s", want, found))
}
