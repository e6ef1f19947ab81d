package schema

import (
	"encoding/binary"
	"math"
	"math/bits"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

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
	return ok && k.take(n) && k.isText(k.at-int(n))
}

// isText reports whether the input from an offset to the current one is UTF-8.
func (k *avroSkipper) isText(from int) bool {
	return isASCII(k.in, from, k.at) || utf8.Valid(k.in[from:k.at])
}

func (k *avroSkipper) bytes(t *avroType, n int64) bool {
	const maxDecimal = 100 // bytes and digits
	k.budget -= t.precision
	return (t.precision == 0 || k.trusted || n <= maxDecimal && t.precision <= maxDecimal) && k.take(n)
}

func (k *avroSkipper) value(t *avroType, depth int) bool {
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
		return depth < jsondoc.MaxDepth && k.fields(t.fields, depth+1, nil)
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

// fields skips those of a record. ends, unless it is nil, gets the offset after each. Short strings, small integers and
// timestamps, which are most fields, take no call.
func (k *avroSkipper) fields(fields []avroField, depth int, ends []int32) bool {
	in, at, budget := k.in, k.at, k.budget
	for i := range fields {
		t, first := fields[i].typ, byte(0xff)
		if uint(at) < uint(len(in)) {
			first = in[at]
		}
		switch end := at + 1 + int(first>>1); {
		case t.kind == avroString && first&0x81 == 0 && end <= len(in) && isASCII(in, at+1, end):
			at, budget = end, budget-valueBytes
		case (t.kind == avroLong || t.kind == avroInt) && first < 0x80:
			at, budget = at+1, budget-valueBytes
		case t.kind == avroLong && at+8 <= len(in) && lastBytes(in[at:]) != 0:
			at, budget = at+1+bits.TrailingZeros64(lastBytes(in[at:]))/8, budget-valueBytes
		default:
			if k.at, k.budget = at, budget; !k.value(t, depth) {
				return false
			}
			at, budget = k.at, k.budget
		}
		if budget -= len(fields[i].key); ends != nil {
			ends[i] = int32(at)
		}
	}
	k.at, k.budget = at, budget
	return budget >= 0
}

// lastBytes marks those of the first eight bytes that can end a varint.
func lastBytes(b []byte) uint64 { return ^binary.LittleEndian.Uint64(b) & 0x8080808080808080 }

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
