package members

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"unicode/utf8"
)

const (
	// maxWork bounds the bytes of a text that all its writes pass, and those that they make. A small frame can name a large
	// part of the text many times.
	maxWork = 128 << 20
	// readsPerByte bounds how often a frame is read. Overlapping ranges could otherwise take exponential time.
	readsPerByte = 16
)

var (
	errFrame = errors.New("the module returned an invalid frame")
	errWork  = fmt.Errorf("the outputs of one record repeat more than %d bytes of its value", maxWork)
)

// writer copies a text, and replaces the parts that differ in a frame. After an error, its methods do no harm, and its loops end.
type writer struct {
	*source
	plan    *Plan
	places  []place // of the source
	marks   *marks
	schemas Schemas
	trace   *trace // nil except in Frames.Origins

	made   []byte // the frame from the module
	reads  int    // the bytes of made that may still be read
	out    []byte
	limit  int // of out
	copied int // the text before this position is in out, or replaced
	err    error

	name    []byte
	items   []item  // a stack
	entries []entry // a stack
	numbers numbers
	changes []Scalar // see Frames.Changes

	fractions map[uint64][]byte // see restoreDigits; nil until it is needed
}

func (w *writer) reset() {
	const itemBytes, entryBytes, scalarBytes = 8, 40, 48
	clear(w.changes[:cap(w.changes)])
	clear(w.entries[:cap(w.entries)])
	*w = writer{
		out: emptied(w.out, 1), name: emptied(w.name, 1),
		items: emptied(w.items, itemBytes), entries: emptied(w.entries, entryBytes), changes: emptied(w.changes, scalarBytes),
	}
}

func (w *writer) write(made []byte, limit int) (text []byte, same bool, err error) {
	w.made, w.reads, w.out, w.limit, w.copied, w.err = made, readsPerByte*len(made), w.out[:0], limit, 0, nil
	w.items, w.entries, w.fractions = w.items[:0], w.entries[:0], nil
	w.spend(len(w.text))
	switch root := w.plan.root; {
	case !w.ok():
	case root.kind == kindDynamic:
		w.writeDynamic(root)
	case len(made) < root.size:
		w.fail(errFrame)
	case w.text == nil:
		w.fresh(root, 0, false)
	default:
		w.change(root, 0, 0, 0)
	}
	if w.ok() && w.text != nil && w.copied == 0 && len(w.out) == 0 {
		return w.text, true, nil
	}
	w.copyTo(len(w.text))
	if w.spend(max(len(w.out)-len(w.text), 0)); !w.ok() {
		return nil, false, w.err
	}
	return w.out, false, nil
}

func (w *writer) fail(err error) {
	if w.err == nil {
		w.err = err
	}
}

func (w *writer) ok() bool {
	if len(w.out) > w.limit {
		w.overflow()
	}
	return w.err == nil
}

func (w *writer) overflow() { w.fail(fmt.Errorf("the value would have more than %d bytes", w.limit)) }

func (w *writer) spend(work int) {
	if w.work += work; w.work > maxWork {
		w.fail(errWork)
	}
}

// take returns the bytes of the module's frame at an offset. It returns nil if they are not there, or after an error.
func (w *writer) take(at, length uint64) []byte {
	if w.reads -= int(length); at+length > uint64(len(w.made)) || w.reads < 0 || w.err != nil {
		w.fail(errFrame)
		return nil
	}
	return w.made[at : at+length]
}

// copyTo copies the text up to a position.
func (w *writer) copyTo(to int) {
	if w.err != nil {
		return
	}
	if w.trace != nil {
		w.trace.copies = append(w.trace.copies, span{len(w.out), to - w.copied, w.copied})
	}
	w.out, w.copied = append(w.out, w.text[w.copied:to]...), to
}

// cut prepares to write another value in place p.
func (w *writer) cut(p int32) {
	w.copyTo(int(w.places[p].from))
	w.copied = int(w.places[p].to)
}

// insert writes the value of place p at the end of the output, with the changes that change makes.
func (w *writer) insert(p int32, change func()) {
	at, resume := &w.places[p], w.copied
	w.copied = int(at.from)
	if w.spend(int(at.to - at.from)); w.ok() {
		change()
		w.copyTo(int(at.to))
	}
	w.copied = resume
}

const whiteSpace = " \t\r\n"

// remove leaves out the member of place p, and one comma.
func (w *writer) remove(p int32) {
	if w.copyTo(int(w.places[p].key)); w.err != nil {
		return
	}
	w.copied = int(w.places[p].to)
	if before := bytes.TrimRight(w.out, whiteSpace); before[len(before)-1] == ',' {
		w.out = before[:len(before)-1]
		w.trace.truncate(len(w.out))
	} else if comma := space(w.text, w.copied); w.text[comma] == ',' {
		w.copied = space(w.text, comma+1)
	}
}

// append prepares to write a further member of the object in place p.
func (w *writer) append(p int32) {
	end := int(w.places[p].to) - len("}")
	for end > w.copied && w.text[end-1] <= ' ' {
		end--
	}
	w.copyTo(end)
	w.separate()
}

// separate writes a comma, unless an object or array has just begun.
func (w *writer) separate() {
	last := len(w.out) - 1
	for last > 0 && w.out[last] <= ' ' {
		last--
	}
	if last >= 0 && w.out[last] != '{' && w.out[last] != '[' {
		w.out = append(w.out, ',')
	}
}

func (w *writer) quote(n *node, content []byte) {
	if ascii(content, 0) == len(content) {
		w.out = append(append(append(w.out, '"'), content...), '"')
		return
	}
	if !utf8.Valid(content) {
		w.fail(n.errorf("it is not valid UTF-8"))
	}
	w.out = appendQuoted(w.out, content)
}

func (w *writer) float(n *node, v float64, bits int) {
	if bits == 32 {
		v = float64(float32(v))
	}
	switch {
	case math.Abs(v) <= math.MaxFloat64:
		w.out = appendFloat(w.out, v, bits)
	case w.schemas == nil || !w.schemas.HoldsNonFinite():
		w.fail(n.errorf("JSON cannot hold the number %v", v))
	case v > 0:
		w.out = append(w.out, Infinity...)
	case v < 0:
		w.out = append(w.out, MinusInfinity...)
	default:
		w.out = append(w.out, NaN...)
	}
}

// bothNaN reports whether two floats are NaN. A module need not preserve the bits of one.
func bothNaN(a, b []byte) bool {
	return math.IsNaN(math.Float64frombits(le.Uint64(a))) && math.IsNaN(math.Float64frombits(le.Uint64(b)))
}

// json writes JSON text from the module.
func (w *writer) json(n *node, text []byte) {
	if space(text, value(text, space(text, 0), 0)) != len(text) || !utf8.Valid(text) {
		w.fail(n.errorf("it is not valid JSON"))
	}
	if w.trace != nil {
		w.trace.opaque = append(w.trace.opaque, span{at: len(w.out), length: len(text)})
	}
	w.out = append(w.out, text...)
}

// entry is a member of an object in the module's frame whose names are not fixed.
type entry struct {
	name []byte
	at   int // of its value
	used bool
}

// merge changes the object in place p so that its selected members are those of w.entries from an index on, which it pops.
func (w *writer) merge(n *node, p int32, first int, change func(child int32, at int), fresh func(name []byte, at int)) {
	const fewEntries = 16
	entries, next := w.entries[first:], 0 // they stay where they are if the stack grows
	var index map[string]int
	find := func(name []byte) int {
		if next < len(entries) && bytes.Equal(entries[next].name, name) {
			return next
		}
		if len(entries) > fewEntries && index == nil {
			index = make(map[string]int, len(entries))
			for i := range entries {
				index[string(entries[i].name)] = i + 1
			}
		}
		for i := 0; index == nil && i < len(entries); i++ {
			if bytes.Equal(entries[i].name, name) {
				return i
			}
		}
		return index[string(name)] - 1
	}
	for child := p + 1; child < w.places[p].next && w.ok(); child = w.places[child].next {
		if i := find(w.nameOf(child)); i < 0 {
			w.remove(child)
		} else {
			entries[i].used, next = true, i+1
			change(child, entries[i].at)
		}
	}
	for i := 0; i < len(entries) && w.ok(); i++ {
		if e := &entries[i]; !e.used {
			w.append(p)
			w.member(n, e.name)
			fresh(e.name, e.at)
		}
	}
	w.entries = w.entries[:first]
}

// member writes the name of a member.
func (w *writer) member(n *node, name []byte) {
	w.quote(n, name)
	w.out = append(w.out, ':')
}

// nameOf returns the name of the member in place p. It is valid until the next call.
func (w *writer) nameOf(p int32) []byte {
	from := int(w.places[p].key) + 1
	end := special(w.text, from)
	if w.text[end] == '"' {
		return w.text[from:end]
	}
	w.name = appendUnquoted(w.name[:0], w.text[from:escapes(w.text, end)-1])
	return w.name
}
