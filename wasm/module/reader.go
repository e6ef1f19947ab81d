package module

import (
	"encoding/binary"
	"fmt"
	"unicode/utf8"
)

// Reader walks the bytes of a module, or of a part of it. It keeps the first error: every read after it
// returns zero and moves nothing, so that parsing code checks once at the end of each entry. Nothing that
// it returns was allocated for a number that the bytes do not bear out.
type Reader struct {
	b    []byte
	pos  int
	base int // offset of b[0] in the module
	err  error
}

// NewReader reads b, which begins at a byte offset of the module.
func NewReader(b []byte, offset int) *Reader { return &Reader{b: b, base: offset} }

// Err is the first error, an *Error.
func (r *Reader) Err() error { return r.err }

// Left is the number of bytes that were not read; 0 after an error.
func (r *Reader) Left() int { return len(r.b) - r.pos }

// Peek returns a reader of the same bytes.
func (r *Reader) Peek() *Reader {
	ahead := *r
	return &ahead
}

// Rest is what was not read; it belongs to the module.
func (r *Reader) Rest() []byte { return r.b[r.pos:] }

// Offset is the position in the module.
func (r *Reader) Offset() int { return r.base + r.pos }

// Fail sets the error, unless there is one. cause is one of this package's errors.
func (r *Reader) Fail(cause error, format string, args ...any) {
	r.FailAt(r.Offset(), cause, format, args...)
}

// FailAt is Fail for a fault that lies before what was read last.
func (r *Reader) FailAt(offset int, cause error, format string, args ...any) {
	if r.err == nil {
		r.err = &Error{Cause: cause, Offset: offset, Reason: fmt.Sprintf(format, args...)}
		r.b = r.b[:r.pos]
	}
}

func (r *Reader) short(n int) {
	r.Fail(ErrTruncated, "%d bytes are needed and %d are left; upload the file again", n, r.Left())
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if r.pos < len(r.b) {
		b := r.b[r.pos]
		r.pos++
		return b
	}
	r.short(1)
	return 0
}

// Bytes returns the next n bytes; they belong to the module.
func (r *Reader) Bytes(n int) []byte {
	if n < 0 || n > r.Left() {
		r.short(n)
		return nil
	}
	r.pos += n
	return r.b[r.pos-n : r.pos : r.pos]
}

// Sized returns a reader of the next n bytes, n being read first: a section, a function body.
func (r *Reader) Sized() *Reader {
	n := r.U32()
	offset := r.Offset()
	return &Reader{b: r.Bytes(int(n)), base: offset, err: r.err}
}

// U32 reads an unsigned LEB128 number of at most 32 bits.
func (r *Reader) U32() uint32 {
	if r.pos < len(r.b) && r.b[r.pos] < 0x80 {
		r.pos++
		return uint32(r.b[r.pos-1])
	}
	start := r.Offset()
	var v uint32
	for shift := 0; shift < 35; shift += 7 {
		c := r.Byte()
		if shift == 28 && c > 0x0f {
			break
		}
		v |= uint32(c&0x7f) << shift
		if c < 0x80 {
			return v
		}
	}
	r.FailAt(start, ErrMalformed, "a number is longer than 32 bits")
	return 0
}

// Signed reads a signed LEB128 number of at most bits (32, 33 or 64).
func (r *Reader) Signed(bits int) int64 {
	start := r.Offset()
	var v int64
	for shift := 0; shift < bits; shift += 7 {
		c := r.Byte()
		v |= int64(c&0x7f) << shift
		if left := bits - shift; left < 7 {
			// What lies above the number's bits must repeat its sign.
			if top := int8(c<<1) >> left; top != 0 && top != -1 {
				break
			}
		}
		if c < 0x80 {
			if shift += 7; shift < 64 && c&0x40 != 0 {
				v |= -1 << shift
			}
			return v
		}
	}
	r.FailAt(start, ErrMalformed, "a number is longer than %d bits", bits)
	return 0
}

// Count reads the number of entries that follow. Each entry takes at least one byte, so a number above
// that of the bytes left is wrong; it is refused before anything is allocated for it.
func (r *Reader) Count(what string, limit int) int {
	start := r.Offset()
	n := r.U32()
	switch {
	case r.err != nil:
		return 0
	case uint64(n) > uint64(r.Left()):
		r.FailAt(start, ErrMalformed, "%d %s are declared in %d bytes", n, what, r.Left())
		return 0
	case uint64(n) > uint64(limit):
		r.FailAt(start, ErrTooLarge, "%d %s, the limit is %d", n, what, limit)
		return 0
	}
	return int(n)
}

// maxName is far above what toolchains write; mangled names reach a few thousand bytes.
const maxName = 100_000

// Name reads a length and as many bytes of UTF-8; they belong to the module.
func (r *Reader) Name() []byte {
	start := r.Offset()
	n := r.U32()
	if n > maxName {
		r.FailAt(start, ErrTooLarge, "a name of %d bytes, the limit is %d", n, maxName)
		return nil
	}
	name := r.Bytes(int(n))
	if !utf8.Valid(name) {
		r.FailAt(start, ErrMalformed, "a name is not UTF-8")
	}
	return name
}

// AppendU32 appends an unsigned LEB128 number.
func AppendU32(b []byte, v uint32) []byte { return binary.AppendUvarint(b, uint64(v)) }

// AppendSigned appends a signed LEB128 number.
func AppendSigned(b []byte, v int64) []byte {
	for v < -0x40 || v >= 0x40 {
		b = append(b, byte(v)|0x80)
		v >>= 7
	}
	return append(b, byte(v)&0x7f)
}
