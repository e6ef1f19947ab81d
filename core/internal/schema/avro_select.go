package schema

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/internal/schema/jsondoc"
)

// Selection converts only some top-level fields of Avro records to JSON and back, and validates the others. A value
// that is large or may be invalid is converted whole, so errors are those of the Schema. It is safe for concurrent use.
type Selection struct {
	whole     *avroFormat
	part      avroFormat // a record of the selected fields
	positions []int      // of those in the whole record, ascending
}

// Select returns a Selection of the fields with one of the names, or nil if the schema does not allow one.
func (s *Schema) Select(names []string) *Selection {
	f, ok := s.format.(*avroFormat)
	if !ok || f.root.kind != avroRecord {
		return nil
	}
	root := &avroType{kind: avroRecord, name: f.root.name, positions: map[string]int{}}
	sel := &Selection{whole: f, part: avroFormat{root: root}}
	for _, name := range names {
		if at, ok := f.root.positions[name]; ok && !slices.Contains(sel.positions, at) {
			sel.positions = append(sel.positions, at)
		}
	}
	slices.Sort(sel.positions)
	for i, at := range sel.positions {
		field := f.root.fields[at]
		if field.typ.ambiguous { // the effort that is allowed for it depends on the length of the whole text
			return nil
		}
		root.fields, root.positions[field.name] = append(root.fields, field), i
	}
	return sel
}

// Select is Schema.Select. It returns nil if a field is renamed, or may be.
func (r *Renames) Select(names []string) *Selection {
	if r.root != nil || r.err != nil || r.needsHistory() {
		return nil
	}
	return r.schema.Select(names)
}

// AppendJSON is Schema.AppendJSONWithin for the selected fields.
func (s *Selection) AppendJSON(w *Scratch, dst, value []byte) ([]byte, error) {
	payload := value[headerSize:]
	if !s.split(w, payload) {
		return s.whole.appendJSON(w.Meter, dst, payload)
	}
	r := avroReader{in: w.part, out: dst, output: outputFor(w.Meter, dst, payload)}
	return r.all(s.part.root)
}

// Encode is Schema.Encode for text that was made from the result of AppendJSON.
func (s *Selection) Encode(w *Scratch, dst, text, original []byte) (_ []byte, err error) {
	dst, payload := append(dst, original[:headerSize]...), original[headerSize:]
	if !s.split(w, payload) {
		return s.whole.encode(w, dst, text, payload)
	}
	if w.changed, err = s.part.encode(w, w.changed[:0], text, w.part); err != nil {
		return nil, err
	}
	if err := w.Meter.Charge(growth * (len(payload) + len(w.changed))); err != nil {
		return nil, err
	}
	made, copied := avroSkipper{in: w.changed, budget: math.MaxInt, trusted: true}, int32(0)
	for i, old := range w.selected {
		from := made.at
		if !made.value(s.part.root.fields[i].typ, 1) {
			return nil, errors.New("an encoded field cannot be read")
		}
		dst, copied = append(append(dst, payload[copied:old.From]...), w.changed[from:made.at]...), old.To
	}
	return append(dst, payload[copied:]...), nil
}

// split puts the ranges of the selected fields into w.selected and their bytes into w.part. It returns false unless the
// whole payload certainly converts to JSON.
func (s *Selection) split(w *Scratch, payload []byte) bool {
	const maxPayloadBytes = 16 << 10
	if len(payload) > maxPayloadBytes {
		return false
	}
	// The other half of the limit covers the text of strings and bytes.
	k, wanted := avroSkipper{in: payload, budget: jsonLimit(payload) / 2}, s.positions
	w.selected, w.part = w.selected[:0], w.part[:0]
	for i := range s.whole.root.fields {
		f, from := &s.whole.root.fields[i], k.at
		if k.budget -= len(f.key); !k.value(f.typ, 1) {
			return false
		}
		if len(wanted) > 0 && wanted[0] == i {
			w.selected, w.part, wanted = append(w.selected, span(from, k.at)), append(w.part, payload[from:k.at]...), wanted[1:]
		}
	}
	return k.at == len(payload) && k.budget >= 0
}

// avroSkipper skips values. It accepts only what avroReader accepts, but refuses unusual decimals and values whose JSON
// may exceed the budget.
type avroSkipper struct {
	in      []byte
	at      int
	budget  int  // bytes of JSON, apart from the content of strings and bytes
	trusted bool // avroWriter made the input, so decimals of any size are accepted
}

func (k *avroSkipper) long() (int64, bool) {
	if uint(k.at) < uint(len(k.in)) && k.in[k.at] < 0x80 {
		b := int64(k.in[k.at])
		k.at++
		return b>>1 ^ -(b & 1), true
	}
	v, n := binary.Varint(k.in[k.at:])
	k.at += max(n, 0)
	return v, n > 0
}

func (k *avroSkipper) take(n int64) bool {
	if n < 0 || n > int64(len(k.in)-k.at) {
		return false
	}
	k.at += int(n)
	return true
}

func (k *avroSkipper) text() bool {
	n, ok := k.long()
	return ok && k.take(n) && utf8.Valid(k.in[k.at-int(n):k.at])
}

func (k *avroSkipper) bytes(t *avroType, n int64) bool {
	const maxDecimal = 100 // bytes and digits
	k.budget -= t.precision
	return (t.precision == 0 || k.trusted || n <= maxDecimal && t.precision <= maxDecimal) && k.take(n)
}

func (k *avroSkipper) value(t *avroType, depth int) bool {
	const valueBytes = 32 // the longest number, and separators
	if k.budget -= valueBytes; k.budget < 0 {
		return false
	}
	switch t.kind {
	case avroString:
		return k.text()
	case avroNull:
		return true
	case avroBoolean:
		return k.take(1) && k.in[k.at-1] <= 1
	case avroFloat:
		return k.take(4)
	case avroDouble:
		return k.take(8)
	case avroFixed:
		return k.bytes(t, int64(t.size))
	case avroRecord:
		return depth < jsondoc.MaxDepth && k.record(t, depth+1)
	case avroArray, avroMap:
		return depth < jsondoc.MaxDepth && k.collection(t, depth+1)
	default:
	}
	switch n, ok := k.long(); {
	case !ok:
		return false
	case t.kind == avroUnion:
		return uint64(n) < uint64(len(t.branches)) && k.value(t.branches[n], depth)
	case t.kind == avroBytes:
		return k.bytes(t, n)
	case t.kind == avroEnum:
		if uint64(n) >= uint64(len(t.symbols)) {
			return false
		}
		k.budget -= len(`\u0000`) * len(t.symbols[n])
		return true
	default:
		return t.kind == avroLong || int64(int32(n)) == n
	}
}

func (k *avroSkipper) record(t *avroType, depth int) bool {
	for i := range t.fields {
		if k.budget -= len(t.fields[i].key); !k.value(t.fields[i].typ, depth) {
			return false
		}
	}
	return true
}

func (k *avroSkipper) collection(t *avroType, depth int) bool {
	for {
		count, ok := k.long()
		if !ok || count == 0 {
			return ok
		}
		if count < 0 { // the size of the block follows
			if _, ok := k.long(); !ok || count == math.MinInt64 {
				return false
			}
			count = -count
		}
		for ; count > 0; count-- {
			if t.kind == avroMap && !k.text() || !k.value(t.items, depth) {
				return false
			}
		}
	}
}
