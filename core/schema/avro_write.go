package schema

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

var (
	errRequired  = errors.New("it is required; replace its value instead of removing it")
	errAmbiguous = errors.New("it takes too long to match with the schema")
)

// typeError says which type a value should have had.
type typeError string

func (e typeError) Error() string { return "it is not a valid " + string(e) }

// writeMode says where the JSON of a value comes from.
type writeMode uint8

const (
	editing    writeMode = iota // a stage has changed an original
	creating                    // the default that replaces a missing field
	converting                  // it is plain JSON, or was made from an original of another schema
	defaulting                  // a default in a schema, in which each character of a string stands for a byte
)

// avroWriter converts JSON to a payload. Values whose JSON is unchanged are copied from the original.
type avroWriter struct {
	*Scratch
	output
	mode     writeMode
	lenient  bool // an object that fits several branches of a union takes the first
	original []byte
	links    *jsondoc.Links // nil unless the schema has twins
	out      []byte
	steps    int // left; trying the branches of nested unions is exponential
}

func (f *avroFormat) encode(s *Scratch, dst, text, original []byte) (_ []byte, err error) {
	if err := index(s.Meter, &s.made, text); err != nil {
		return nil, err
	}
	if err := f.indexOriginal(s, text, original, f.root.ambiguous); err != nil {
		return nil, err
	}
	defer clear(s.types) // they would keep an evicted schema alive
	w := avroWriter{Scratch: s, output: unlimited(s.Meter, dst), original: original, out: dst}
	return w.write(f, text, s.old.Root())
}

// indexOriginal reads a payload into s.old, and charges the memory for comparing it with text, which is in s.made.
func (f *avroFormat) indexOriginal(s *Scratch, text, original []byte, traced bool) (err error) {
	s.spans, s.choices, s.types, s.old.Nodes, s.fields = s.spans[:0], s.choices[:0], s.types[:0], s.old.Nodes[:0], s.fields[:0]
	if s.text, err = f.read(s.Meter, s.text[:0], original, s); err != nil {
		return err
	}
	s.old.Text = s.text
	perValue := pairingBytes
	if traced {
		perValue += tracingBytes
	}
	return s.Meter.Charge(perValue*max(len(s.made.Nodes), len(s.old.Nodes)) + len(text))
}

func (f *avroFormat) create(s *Scratch, dst, text []byte) ([]byte, error) {
	if err := index(s.Meter, &s.made, text); err != nil {
		return nil, err
	}
	s.fields = s.fields[:0]
	w := avroWriter{Scratch: s, output: unlimited(s.Meter, dst), mode: converting, lenient: true, out: dst}
	return w.write(f, text, jsondoc.Value{})
}

// write converts text, which must have been parsed into w.made.
func (w *avroWriter) write(f *avroFormat, text []byte, old jsondoc.Value) (_ []byte, err error) {
	if f.root.ambiguous && old.Exists() {
		if w.links, err = w.link(); err != nil {
			return nil, err
		}
	}
	w.steps = 1<<16 + 16*len(text)
	err = w.value(f.root, w.made.Root(), old)
	return w.out, err
}

// bytesOf returns the part of the original that a value came from.
func (w *avroWriter) bytesOf(old jsondoc.Value) []byte {
	s := w.spans[old.Index]
	return w.original[s.From:s.To]
}

func (w *avroWriter) value(t *avroType, v, old jsondoc.Value) error {
	if err := w.admit(len(w.out)); err != nil { // default values can make the payload much larger than its JSON
		w.steps = -1
		return err
	}
	if w.links != nil && t.ambiguous {
		if from := w.links.Origin(v); from.Exists() && from != old {
			return w.moved(t, v, from)
		}
	}
	switch {
	case w.mode == converting && t.kind == avroUnion:
		return w.convertedUnion(t, v, old)
	case w.mode == converting:
		if v.Same(old) {
			if err := checkNotation(w.types[old.Index].notation(), t.notation(), v); err != nil {
				return err
			}
		}
		if old.Exists() && w.types[old.Index].kind != t.kind {
			old = jsondoc.Value{}
		}
	case w.links.Same(v, old):
		w.out = append(w.out, w.bytesOf(old)...)
		return nil
	case t.kind == avroUnion:
		return w.union(t, v, old)
	}
	return w.changed(t, v, old)
}

func (w *avroWriter) changed(t *avroType, v, old jsondoc.Value) error {
	switch w.steps -= 1 + len(t.fields); {
	case w.steps < 0:
		return errAmbiguous
	case t.kind == avroRecord && v.Is('{'):
		return w.record(t, v, old)
	case t.kind == avroMap && v.Is('{'), t.kind == avroArray && v.Is('['):
		return w.collection(t, v, old)
	case w.scalar(t, v, old):
		return nil
	case t.precision > 0:
		return typeError("decimal of this precision and scale")
	case t.logical != "":
		return typeError(fmt.Sprintf("%s of the logical type %.32s", avroKinds[t.kind], t.logical))
	}
	return typeError(avroKinds[t.kind])
}

func (w *avroWriter) scalar(t *avroType, v, old jsondoc.Value) (ok bool) {
	var n int64
	var b []byte
	switch t.kind {
	case avroNull:
		return v.Is('n')
	case avroBoolean:
		if v.Is('t') {
			n = 1
		}
		w.out = append(w.out, byte(n))
		return v.Is('t') || v.Is('f')
	case avroFloat:
		f, ok := sameFloat(v, old, 32)
		w.out = binary.LittleEndian.AppendUint32(w.out, math.Float32bits(float32(f)))
		return ok
	case avroDouble:
		f, ok := sameFloat(v, old, 64)
		w.out = binary.LittleEndian.AppendUint64(w.out, math.Float64bits(f))
		return ok
	case avroFixed:
		b, ok = w.content(t, v, old)
		w.out = append(w.out, b...)
		return ok && len(b) == t.size
	case avroInt, avroLong:
		switch {
		case t.timeType != "" && w.mode == converting && v.Is('"'):
			n, ok = t.timeOf(v)
		case t.kind == avroInt:
			n, ok = v.Int(32)
		default:
			n, ok = v.Int(64)
		}
	case avroEnum:
		symbol, _ := v.Text()
		i, known := t.positions[string(symbol)]
		n, ok = int64(i), known
	case avroString:
		b, ok = v.Text()
		n = int64(len(b))
	case avroBytes:
		b, ok = w.content(t, v, old)
		n = int64(len(b))
	default:
	}
	w.out = append(binary.AppendVarint(w.out, n), b...)
	return ok && (w.mode == defaulting || t.fitsLogicalType(n, b))
}

// content returns a value of type bytes or fixed.
func (w *avroWriter) content(t *avroType, v, old jsondoc.Value) (b []byte, ok bool) {
	if w.mode != defaulting {
		return t.bytesOf(v, old)
	}
	text, ok := v.Text()
	for _, c := range string(text) {
		b, ok = append(b, byte(c)), ok && c <= math.MaxUint8
	}
	return b, ok
}

// sameFloat reads a number, and keeps the sign of an old zero, which JavaScript does not print.
func sameFloat(v, old jsondoc.Value, bits int) (float64, bool) {
	f, ok := v.Float(bits)
	if f == 0 && old.Exists() && string(old.Raw()) == "-0" {
		return math.Copysign(0, -1), ok
	}
	return f, ok
}

// bytesOf returns the content of a value of type bytes or fixed.
func (t *avroType) bytesOf(v, old jsondoc.Value) ([]byte, bool) {
	if t.precision == 0 {
		return v.Bytes()
	}
	r, ok := exactDecimal(v, old)
	if !ok {
		return nil, false
	}
	power := func(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }
	if r.Mul(r, new(big.Rat).SetInt(power(t.scale))); !r.IsInt() || r.Num().CmpAbs(power(t.precision)) >= 0 {
		return nil, false
	}
	n, negative := r.Num(), r.Sign() < 0
	if negative {
		n.Not(n)
	}
	size := n.BitLen()/8 + 1
	if t.kind == avroFixed {
		size = max(size, min(t.size, maxDecimalDigits/2))
	}
	b := n.FillBytes(make([]byte, size))
	for i := 0; negative && i < len(b); i++ {
		b[i] = ^b[i]
	}
	return b, true
}

// exactDecimal reads a number. If that is only the old one after a trip through a float64, it returns the old one.
func exactDecimal(v, old jsondoc.Value) (*big.Rat, bool) {
	r, ok := v.Rat()
	if !ok || !old.Exists() {
		return r, ok
	}
	f, _ := old.Float(64)
	if rounded, finite := new(big.Rat).SetString(strconv.FormatFloat(f, 'e', -1, 64)); finite && rounded.Cmp(r) == 0 {
		return old.Rat()
	}
	return r, true
}

func (w *avroWriter) record(t *avroType, v, old jsondoc.Value) error {
	// w.fields is a stack. It gets the new value and the old value of each field.
	base, n := len(w.fields), len(t.fields)
	w.fields = slices.Grow(w.fields, 2*n)[:base+2*n]
	defer func() { w.fields = w.fields[:base] }()
	clear(w.fields[base:])
	if err := t.assign(w.fields[base:base+n], v, w.mode == converting); err != nil {
		return err
	}
	i := 0
	for member := range old.Children {
		known := true
		if w.mode == converting {
			name, _ := member.Key()
			i, known = t.fieldNamed(name, true)
		}
		if known {
			w.fields[base+n+i] = member
		}
		i++
	}
	for i := range t.fields {
		f, made, was := &t.fields[i], w.fields[base+i], w.fields[base+n+i]
		mode := w.mode
		if !made.Exists() {
			if made, was = f.fallback, (jsondoc.Value{}); !made.Exists() {
				return inField(f.name, errRequired)
			}
			if w.mode == converting && f.initial.Exists() {
				made = f.initial
			}
			w.mode = creating
		}
		err := w.value(f.typ, made, was)
		if w.mode = mode; err != nil {
			return inField(f.name, err)
		}
	}
	return nil
}

// fieldNamed returns the position of a field. A name takes precedence over an alias.
func (t *avroType) fieldNamed(name []byte, byAlias bool) (position int, known bool) {
	if position, known = t.positions[string(name)]; known || !byAlias {
		return position, known
	}
	position = slices.IndexFunc(t.fields, func(f avroField) bool { return slices.Contains(f.aliases, string(name)) })
	return position, position >= 0
}

// assign puts the members of an object at the positions of their fields.
func (t *avroType) assign(fields []jsondoc.Value, object jsondoc.Value, byAlias bool) error {
	i := 0
	for member := range object.Children {
		if i >= len(fields) || !bytes.Equal(member.RawKey(), []byte(t.fields[i].key)) {
			name, _ := member.Key()
			var known bool
			if i, known = t.fieldNamed(name, byAlias); !known {
				return unknownField(member.RawKey())
			}
		}
		if fields[i].Exists() {
			return inField(t.fields[i].name, errRepeatedField)
		}
		fields[i] = member
		i++
	}
	return nil
}

func (w *avroWriter) collection(t *avroType, v, old jsondoc.Value) error {
	if n := v.Len(); n > 0 {
		w.out = binary.AppendVarint(w.out, int64(n))
	}
	write := w.paired
	if t.ambiguous && old.Exists() {
		write = w.traced
	}
	err := write(t, v, old)
	w.out = append(w.out, 0)
	return err
}

func (w *avroWriter) paired(t *avroType, v, old jsondoc.Value) error {
	for child, origin := range v.Pairs(old) {
		if err := w.key(t, child); err != nil {
			return err
		}
		if err := w.value(t.items, child, origin.Value); err != nil {
			return err
		}
	}
	return nil
}

// key writes the key of a child, if t is a map.
func (w *avroWriter) key(t *avroType, child jsondoc.Value) error {
	if t.kind != avroMap {
		return nil
	}
	key, ok := child.Key()
	if !ok {
		return errUTF8
	}
	w.out = append(binary.AppendVarint(w.out, int64(len(key))), key...)
	return nil
}
