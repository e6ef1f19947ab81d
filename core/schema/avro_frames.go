package schema

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/sdk/go/members"
)

// maxFramedBudget limits the JSON that a Framer makes of single values, which no Meter counts.
const maxFramedBudget = 256 << 10

// unboundDepth is the depth from which an avroSkipper accepts maxUnboundDepth levels.
const unboundDepth = jsondoc.MaxDepth - maxUnboundDepth

// Framer converts Avro values to the frames of declared fields, and replaces scalars in them, without JSON. It does only what is
// common and certain to succeed, and leaves the rest to its Selection. It is not safe for concurrent use.
type Framer struct {
	root    avroBinding
	scalars []*avroBinding

	avroSkipper
	builder *members.Builder
	current members.Scalar
	text    []byte
}

// Frame validates a value, adds it to a series and returns its frame, or returns nil.
func (f *Framer) Frame(frames *members.Frames, value []byte) []byte {
	payload := value[headerSize:]
	if len(payload) > maxSelectedBytes {
		return nil
	}
	f.in, f.at, f.budget = value, headerSize, min(structureBudget(payload), maxFramedBudget)
	var top members.Container
	f.builder = frames.Begin(&f.root.field, &top)
	return f.builder.End(&top, value, f.record(&f.root, &top) && f.at == len(value) && f.budget >= 0)
}

func (f *Framer) record(b *avroBinding, c *members.Container) bool {
	for i := range b.within {
		field := &b.within[i]
		if len(field.before) > 0 && !f.fields(field.before, unboundDepth, nil) || !f.add(field, c) {
			return false
		}
	}
	return len(b.after) == 0 || f.fields(b.after, unboundDepth, nil)
}

// count reads the index of a branch or the size of a block. It is negative unless it is written as avroWriter would write it.
func (f *Framer) count() int64 {
	from := f.at
	if n, ok := f.long(); ok && (f.at == from+1 || f.in[f.at-1] != 0) {
		return n
	}
	return -1
}

func (f *Framer) add(b *avroBinding, in *members.Container) bool {
	from := f.at
	if f.budget -= b.cost; b.kind == avroUnion {
		branch := f.count()
		if uint64(branch) >= uint64(len(b.within)) {
			return false
		}
		b = &b.within[branch]
		f.budget -= b.cost
	}
	if b.isScalar {
		v := &f.current
		ok := f.scalar(b, v)
		v.Kind, v.ID, v.From, v.To = b.scalar, b.id, int32(from), int32(f.at)
		return ok && f.builder.Add(in, &b.field, v)
	}
	var c members.Container
	if !f.builder.Open(in, &b.field, &c, b.kind == avroArray) ||
		b.kind == avroArray && !f.elements(&b.within[0], &c) || b.kind == avroRecord && !f.record(b, &c) {
		return false
	}
	f.builder.Close(in, &c)
	return true
}

// elements reads an array of at most one block.
func (f *Framer) elements(b *avroBinding, c *members.Container) bool {
	count := f.count()
	if count <= 0 {
		return count == 0
	}
	for ; count > 0; count-- {
		if f.budget < 0 || !f.add(b, c) {
			return false
		}
	}
	return f.count() == 0
}

// scalar sets the content of v.
func (f *Framer) scalar(b *avroBinding, v *members.Scalar) bool {
	from := f.at
	switch b.scalar {
	case members.Null:
		return true
	case members.Bool:
		if !f.take(1) {
			return false
		}
		v.Bits = uint64(f.in[from])
		return v.Bits <= 1
	case members.Float:
		if !f.take(8) {
			return false
		}
		v.Bits = binary.LittleEndian.Uint64(f.in[from:])
		return math.Abs(math.Float64frombits(v.Bits)) <= math.MaxFloat64
	case members.Text:
		if !f.value(b.avroType, unboundDepth) || f.budget < 0 {
			return false
		}
		r := avroReader{in: f.in, at: from, out: f.text[:0], output: unlimited(nil, nil)}
		r.value(b.avroType, jsondoc.Span{}, 1)
		f.text, v.Bytes = r.out, r.out
		return r.err == nil
	default:
	}
	switch n, ok := f.long(); {
	case !ok:
		return false
	case b.kind == avroString:
		if !f.take(n) {
			return false
		}
		v.Bytes = f.in[f.at-int(n) : f.at]
		return f.isText(f.at - int(n))
	case b.kind == avroEnum:
		if uint64(n) >= uint64(len(b.symbols)) {
			return false
		}
		f.text = append(f.text[:0], b.symbols[n]...)
		v.Bytes, f.budget = f.text, f.budget-len(`\u0000`)*len(f.text)
		return true
	default:
		v.Bits = uint64(n)
		return b.kind == avroLong || int64(int32(n)) == n
	}
}

// Splice appends a value that Frame has taken, with the result of members.Frames.Changes, or returns nil.
func (f *Framer) Splice(dst, value []byte, changes []members.Scalar) []byte {
	copied, room := int32(0), maxSelectedBytes
	for i := range changes {
		c := &changes[i]
		if room -= len(c.Bytes); room < 0 {
			return nil
		}
		b := f.scalars[c.ID]
		t := b.avroType
		if dst, copied = append(dst, value[copied:c.From]...), c.To; b.union != nil {
			branch := b.branchFor(c)
			if branch < 0 {
				return nil
			}
			dst, t = binary.AppendVarint(dst, int64(branch)), b.union.branches[branch]
		}
		var ok bool
		if dst, ok = t.appendScalar(dst, c); !ok {
			return nil
		}
		// sameFloat decides the sign of a zero.
		if t.kind == avroDouble && b.kind == avroDouble && isZeroDouble(dst) && isZeroDouble(value[:c.To]) {
			return nil
		}
	}
	return append(dst, value[copied:]...)
}

// isZeroDouble reports whether data ends in a double that is 0 or -0.
func isZeroDouble(data []byte) bool { return binary.LittleEndian.Uint64(data[len(data)-8:])<<1 == 0 }

// branchFor returns the branch that avroWriter.union tries first for a replacement of b, or -1.
func (b *avroBinding) branchFor(c *members.Scalar) int {
	branches := b.union.branches
	switch kept := slices.Index(branches, b.avroType); {
	case c.Kind == members.Null:
		return slices.IndexFunc(branches, func(t *avroType) bool { return t.kind == avroNull })
	case b.kind == avroNull && len(branches) == 2:
		return 1 - kept
	default:
		return kept
	}
}

// appendScalar reports whether a scalar certainly fits the type.
func (t *avroType) appendScalar(dst []byte, c *members.Scalar) (_ []byte, ok bool) {
	const maxExact = 1e11 // a longer float can stand for other digits; see sdk/spec/fields-v1.md
	n, f := int64(c.Bits), math.Float64frombits(c.Bits)
	switch isNumber := c.Kind == members.Int || c.Kind == members.Float; {
	case t.kind == avroString && c.Kind == members.String:
		n = int64(len(c.Bytes))
		return append(binary.AppendVarint(dst, n), c.Bytes...), t.fitsLogicalType(n, c.Bytes)
	case t.kind == avroDouble && isNumber:
		if c.Kind == members.Int {
			f = float64(n)
		}
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(f)), true
	case (t.kind == avroLong || t.kind == avroInt) && isNumber:
		if c.Kind == members.Float {
			if n = int64(f); math.Abs(f) >= maxExact || math.Float64bits(float64(n)) != c.Bits {
				return nil, false
			}
		}
		return binary.AppendVarint(dst, n), (t.kind == avroLong || int64(int32(n)) == n) && t.fitsLogicalType(n, nil)
	case t.kind == avroEnum && c.Kind == members.String:
		symbol, known := t.positions[string(c.Bytes)]
		return binary.AppendVarint(dst, int64(symbol)), known
	case t.kind == avroBoolean && c.Kind == members.Bool:
		return append(dst, byte(c.Bits)), true
	}
	return dst, t.kind == avroNull && c.Kind == members.Null
}
