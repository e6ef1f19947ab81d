package schema

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/twmb/avro"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

var (
	errTruncated = errors.New("the data ends too early")
	errRange     = errors.New("a number, length or index is out of range")
	errUTF8      = errors.New("a string is not valid UTF-8")
	errTrailing  = errors.New("there are bytes after the end of the data")
)

// avroReader converts a payload to JSON. It stops at the first error, and returns zero values from then on.
type avroReader struct {
	output
	in      []byte
	at      int
	out     []byte
	err     error
	index   *Scratch  // if set, gets a node and the span in the payload for each value
	view    *view     // of the current value
	choices *[]Choice // if set, gets the branch of each union with twins
}

func (f *avroFormat) check(w *Scratch, payload []byte) (err error) {
	if k := (avroSkipper{in: payload, budget: structureBudget(payload)}); k.value(f.root, 0) && k.at == len(payload) {
		return nil
	}
	w.text, err = f.read(w.Meter, w.text[:0], payload, nil)
	return err
}

func (f *avroFormat) appendJSON(m *workmem.Meter, dst, payload []byte) ([]byte, error) {
	return f.read(m, dst, payload, nil)
}

func (f *avroFormat) read(m *workmem.Meter, dst, payload []byte, index *Scratch) ([]byte, error) {
	r := avroReader{in: payload, out: dst, output: outputFor(m, dst, payload), index: index}
	return r.all(f.root)
}

func (f *avroFormat) appendRenamed(m *workmem.Meter, dst, payload []byte, renames *Renames) ([]byte, error) {
	if renames.needsHistory() {
		return dst, ErrNeedsHistory
	}
	r := avroReader{in: payload, out: dst, output: outputFor(m, dst, payload), view: renames.root}
	return r.all(f.root)
}

func (r *avroReader) all(root *avroType) ([]byte, error) {
	if r.value(root, jsondoc.Span{}, 0); r.at < len(r.in) {
		r.fail(errTrailing)
	}
	return r.out, r.err
}

// fail ignores nil.
func (r *avroReader) fail(err error) {
	if err != nil && r.err == nil {
		r.err, r.at = err, len(r.in)
	}
}

func (r *avroReader) long() int64 {
	if uint(r.at) < uint(len(r.in)) && r.in[r.at] < 0x80 {
		b := int64(r.in[r.at])
		r.at++
		return b>>1 ^ -(b & 1)
	}
	v, n := binary.Varint(r.in[r.at:])
	switch {
	case n == 0:
		r.fail(errTruncated)
	case n < 0:
		r.fail(errRange)
	default:
		r.at += n
	}
	return v
}

func (r *avroReader) take(n int64) []byte {
	if n < 0 || n > int64(len(r.in)-r.at) {
		r.fail(errTruncated)
		return nil
	}
	r.at += int(n)
	return r.in[r.at-int(n) : r.at]
}

// choose reads an index below n.
func (r *avroReader) choose(n int) (int, bool) {
	i := r.long()
	if i < 0 || i >= int64(n) {
		r.fail(errRange)
	}
	return int(i), r.err == nil
}

func (r *avroReader) value(t *avroType, key jsondoc.Span, depth int) {
	node, text, payload := 0, len(r.out), r.at
	if r.index != nil {
		const indexBytes = growth * (jsondoc.NodeBytes + 20)
		r.fail(r.meter.Charge(indexBytes))
		node = len(r.index.spans)
		r.index.spans, r.index.old.Nodes = append(r.index.spans, jsondoc.Span{}), append(r.index.old.Nodes, jsondoc.Node{})
		r.index.choices, r.index.types = append(r.index.choices, 0), append(r.index.types, nil)
	}
	if t.kind == avroUnion {
		i, ok := r.choose(len(t.branches))
		if !ok {
			return
		}
		if t.twins && r.index != nil {
			r.index.choices[node] = int32(i) + 1
		}
		if t.twins && r.choices != nil && t.branches[i].kind != avroNull {
			r.fail(r.meter.Charge(growth * (choiceBytes + len(t.branches[i].name))))
			*r.choices = append(*r.choices, Choice{int32(text), t.branches[i].branchName()})
		}
		t = t.branches[i]
	}
	switch {
	case t.kind < avroArray:
		r.scalar(t)
	case depth >= jsondoc.MaxDepth:
		r.fail(jsondoc.ErrTooDeep)
	case t.kind == avroRecord:
		r.record(t, depth+1)
	default:
		r.collection(t, depth+1)
	}
	r.fail(r.admit(len(r.out)))
	if r.index != nil {
		r.index.spans[node], r.index.types[node] = span(payload, r.at), t
		r.index.old.Nodes[node] = jsondoc.Node{Span: span(text, len(r.out)), Key: key, End: int32(len(r.index.spans))}
	}
}

func span(from, to int) jsondoc.Span { return jsondoc.Span{From: int32(from), To: int32(to)} }

func (r *avroReader) scalar(t *avroType) {
	switch t.kind {
	case avroBoolean:
		if b := r.take(1); b != nil && b[0] <= 1 {
			r.out = strconv.AppendBool(r.out, b[0] == 1)
		} else {
			r.fail(errRange)
		}
	case avroInt, avroLong:
		n := r.long()
		if t.kind == avroInt && int64(int32(n)) != n {
			r.fail(errRange)
		}
		if r.view == nil || r.view.unit == nil || t.timeType == "" {
			r.out = strconv.AppendInt(r.out, n, 10)
			break
		}
		var err error
		r.out, err = r.view.unit.appendTime(r.out, n, t.timeType)
		r.fail(err)
	case avroFloat:
		if b := r.take(4); b != nil {
			r.out = jsondoc.AppendFloat(r.out, float64(math.Float32frombits(binary.LittleEndian.Uint32(b))), 32)
		}
	case avroDouble:
		if b := r.take(8); b != nil {
			r.out = jsondoc.AppendFloat(r.out, math.Float64frombits(binary.LittleEndian.Uint64(b)), 64)
		}
	case avroString:
		r.text()
	case avroBytes:
		if r.view.showsText() {
			r.text()
		} else {
			r.bytes(t, r.take(r.long()))
		}
	case avroFixed:
		r.bytes(t, r.take(int64(t.size)))
	case avroEnum:
		if i, ok := r.choose(len(t.symbols)); ok {
			r.out = jsondoc.AppendString(r.out, t.symbols[i])
		}
	default:
		r.out = append(r.out, "null"...)
	}
}

func (r *avroReader) text() []byte {
	s := r.take(r.long())
	plain := jsondoc.PlainPrefix(s) == len(s)
	if !plain && !utf8.Valid(s) {
		r.fail(errUTF8)
	}
	switch r.fail(admitString(&r.output, len(r.out), s)); {
	case r.err != nil:
	case plain:
		r.out = append(append(append(r.out, '"'), s...), '"')
	default:
		r.out = jsondoc.AppendString(r.out, s)
	}
	return s
}

func (r *avroReader) bytes(t *avroType, b []byte) {
	switch {
	case t.precision == 0:
		if r.fail(r.admit(len(r.out) + len(b)/3*4)); r.err == nil {
			r.out = jsondoc.AppendBytes(r.out, b)
		}
	case len(b) > maxDecimalDigits/2:
		r.fail(errRange)
	default:
		r.out = append(r.out, avro.RatFromBytes(b, t.scale).FloatString(t.scale)...)
	}
}

func (r *avroReader) record(t *avroType, depth int) {
	r.out = append(r.out, '{')
	outer := r.view
	for i := range t.fields {
		f := &t.fields[i]
		if i > 0 {
			r.out = append(r.out, ',')
		}
		key := span(len(r.out), len(r.out)+len(f.key))
		name := f.key
		if r.view = outer.child(t, f.name); r.view != nil {
			if name = cmp.Or(r.view.key, name); r.view.err != nil {
				r.fail(r.view.err)
			}
		}
		r.out = append(append(r.out, name...), ':')
		if r.value(f.typ, key, depth); r.err != nil {
			r.err = inField(f.name, r.err)
			return
		}
	}
	r.out, r.view = append(r.out, '}'), outer
}

// block reads the number of elements in a block of an array or map.
func (r *avroReader) block() int64 {
	count := r.long()
	if count < 0 {
		count = -count
		r.long() // the size of the block
	}
	if count < 0 {
		r.fail(errRange)
	}
	return count
}

func (r *avroReader) collection(t *avroType, depth int) {
	brackets := "[]"
	if t.kind == avroMap {
		brackets = "{}"
	}
	r.out = append(r.out, brackets[0])
	start, outer := len(r.out), r.view
	for count := r.block(); count != 0 && r.err == nil; count = r.block() {
		for ; count > 0 && r.err == nil; count-- {
			if len(r.out) > start {
				r.out = append(r.out, ',')
			}
			var key jsondoc.Span
			if from := len(r.out); t.kind == avroMap {
				if name := r.text(); outer != nil {
					r.view = outer.child(t, string(name))
				}
				key, r.out = span(from, len(r.out)), append(r.out, ':')
			}
			r.value(t.items, key, depth)
		}
	}
	r.out, r.view = append(r.out, brackets[1]), outer
}
