package jsondoc

import (
	"encoding/base64"
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"
)

// AppendString appends valid UTF-8 as a JSON string, with the escapes that JavaScript uses.
func AppendString[T string | []byte](dst []byte, s T) []byte {
	const hex, short = "0123456789abcdef", "........btn.fr"
	dst = append(dst, '"')
	from := 0
	for i := range len(s) {
		c := s[i]
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		dst, from = append(dst, s[from:i]...), i+1
		switch {
		case c >= ' ':
			dst = append(dst, '\\', c)
		case int(c) < len(short) && short[c] != '.':
			dst = append(dst, '\\', short[c])
		default:
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
	}
	return append(append(dst, s[from:]...), '"')
}

// PlainPrefix returns the number of bytes at the start of s that are ASCII and need no escape.
func PlainPrefix(s []byte) int {
	const ones = 0x0101010101010101
	n := 0
	for ; n+8 <= len(s); n += 8 {
		word := binary.LittleEndian.Uint64(s[n:])
		// A borrow can mark further bytes, but only after the first that is rightly marked.
		marks := word | (word - ' '*ones) | (word ^ '"'*ones - ones) | (word ^ '\\'*ones - ones)
		if marks &= 0x80 * ones; marks != 0 {
			return n + bits.TrailingZeros64(marks)/8
		}
	}
	for n < len(s) && s[n]-' ' < 0x80-' ' && s[n] != '"' && s[n] != '\\' {
		n++
	}
	return n
}

// StringSize is the number of bytes that AppendString appends.
func StringSize[T string | []byte](s T) int {
	size := len(s) + len(`""`)
	for i := range len(s) {
		switch c := s[i]; {
		case c >= ' ' && c != '"' && c != '\\':
		case c >= ' ' || c == '\b' || c == '\t' || c == '\n' || c == '\f' || c == '\r':
			size++
		default:
			size += len(`\u0000`) - 1
		}
	}
	return size
}

// AppendBytes appends a string in base64.
func AppendBytes(dst, b []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), b), '"')
}

// AppendFloat appends a number, or "NaN", "Infinity" or "-Infinity".
func AppendFloat(dst []byte, f float64, bits int) []byte {
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		return append(dst, `"NaN"`...)
	case math.IsInf(f, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(f, -1):
		return append(dst, `"-Infinity"`...)
	case size != 0 && size < 1e-6 || size >= 1e15: // without an exponent, large numbers would pass for exact integers
		return strconv.AppendFloat(dst, f, 'e', -1, bits)
	}
	return strconv.AppendFloat(dst, f, 'f', -1, bits)
}
