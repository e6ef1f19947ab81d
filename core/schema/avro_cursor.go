package schema

import (
	"encoding/binary"
	"math"
	"unicode/utf8"
)

// AvroCursor reads an Avro value without making its JSON form. The caller walks the value's DataType: the fields of a
// struct in their order, and the blocks of a list or map. After an error, it returns zero values.
type AvroCursor struct{ r avroReader }

// HasCursor reports whether an AvroCursor can read this node of a type. Each such value takes at least one byte.
func (t *DataType) HasCursor() bool {
	return t.avro != nil && t.Kind != KindAny && t.Kind != KindDecimal && (t.avro.kind != avroFixed || t.avro.size > 0)
}

// Reset begins a value, which must have an ID.
func (c *AvroCursor) Reset(value []byte) { c.r.in, c.r.at, c.r.err = value[headerSize:], 0, nil }

// Failed reports whether the value is invalid so far.
func (c *AvroCursor) Failed() bool { return c.r.err != nil }

// Done reports whether the value was valid and has been read to its end.
func (c *AvroCursor) Done() bool { return c.r.err == nil && c.r.at == len(c.r.in) }

// Next begins the next value, and reads it unless it is a struct, list or map. number is an integer, 1 for true, or the
// bits of a float64. bytes, which are also those of a string or a symbol, are valid until the next call.
func (c *AvroCursor) Next(of *DataType) (number int64, bytes []byte, null bool) {
	r, t := &c.r, of.avro
	if t.kind == avroUnion {
		i, ok := r.choose(len(t.branches))
		if !ok {
			return 0, nil, true
		}
		t = t.branches[i]
	}
	switch t.kind {
	case avroBoolean:
		if b := r.take(1); b != nil && b[0] <= 1 {
			return int64(b[0]), nil, false
		}
		r.fail(errRange)
	case avroInt, avroLong:
		if number = r.long(); t.kind == avroInt && int64(int32(number)) != number {
			r.fail(errRange)
		}
	case avroFloat:
		if b := r.take(4); b != nil {
			number = int64(math.Float64bits(float64(math.Float32frombits(binary.LittleEndian.Uint32(b)))))
		}
	case avroDouble:
		if b := r.take(8); b != nil {
			number = int64(binary.LittleEndian.Uint64(b))
		}
	case avroString:
		bytes = c.Key()
	case avroBytes:
		bytes = r.take(r.long())
	case avroFixed:
		bytes = r.take(int64(t.size))
	case avroEnum:
		if i, ok := r.choose(len(t.symbols)); ok {
			r.out = append(r.out[:0], t.symbols[i]...)
			bytes = r.out
		}
	default:
	}
	return number, bytes, t.kind == avroNull
}

// Key reads the key before a value of a map.
func (c *AvroCursor) Key() []byte {
	key := c.r.take(c.r.long())
	if !utf8.Valid(key) {
		c.r.fail(errUTF8)
	}
	return key
}

// Block returns the number of elements that follow in a list or map, or 0 at its end.
func (c *AvroCursor) Block() int64 { return c.r.block() }
