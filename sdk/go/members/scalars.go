package members

import (
	"bytes"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// The characters with a short escape, and their letters.
const escaped, escapeLetters = "\"\\\b\f\n\r\t/", `"\bfnrt/`

// appendUnquoted appends the content of a valid string, without its escapes.
func appendUnquoted(dst, b []byte) []byte {
	for {
		plain, rest, found := bytes.Cut(b, []byte(`\`))
		if dst = append(dst, plain...); !found {
			return dst
		}
		if rest[0] != 'u' {
			dst, b = append(dst, escaped[strings.IndexByte(escapeLetters, rest[0])]), rest[1:]
			continue
		}
		c := hexRune(rest[1:5])
		if b = rest[5:]; utf16.IsSurrogate(c) && bytes.HasPrefix(b, []byte(`\u`)) {
			if pair := utf16.DecodeRune(c, hexRune(b[2:6])); pair != utf8.RuneError {
				c, b = pair, b[6:]
			}
		}
		dst = utf8.AppendRune(dst, c) // U+FFFD for a lone surrogate
	}
}

func hexRune(digits []byte) (c rune) {
	for _, digit := range digits {
		c = c<<4 | rune(digit&0xf+digit>>6*9)
	}
	return c
}

func appendQuoted(dst, b []byte) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	for {
		i := special(b, 0)
		if dst = append(dst, b[:i]...); i == len(b) {
			return append(dst, '"')
		}
		if short := strings.IndexByte(escaped, b[i]); short >= 0 {
			dst = append(dst, '\\', escapeLetters[short])
		} else {
			dst = append(dst, '\\', 'u', '0', '0', hex[b[i]>>4], hex[b[i]&0xf])
		}
		b = b[i+1:]
	}
}

// parseInteger converts a valid number, if it has only digits and fits in 64 bits.
func parseInteger(b []byte, signed bool) (v uint64, ok bool) {
	negative := b[0] == '-'
	if negative {
		b = b[1:]
	}
	for i, c := range b {
		digit := uint64(c - '0')
		if digit > 9 || i >= 19 && v > (math.MaxUint64-digit)/10 {
			return 0, false
		}
		v = v*10 + digit
	}
	if negative {
		return -v, v == 0 || signed && v <= 1<<63
	}
	return v, !signed || v <= math.MaxInt64
}

// shortDigits is the number of decimal digits that a float64 holds exactly.
const shortDigits = 15

var powersOfTen = [shortDigits + 1]float64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15}

// shortNumber returns the digits of the number at i as an integer, how many of them follow the point, and the position after it.
// The position is invalid for -0, an exponent, more than shortDigits digits, and anything that is not a number.
func shortNumber(b []byte, i int) (n int64, places, end int) {
	sign := int64(1)
	if at(b, i) == '-' {
		sign, i = -1, i+1
	}
	first := i
	for ; uint(i) < uint(len(b)) && b[i]-'0' <= 9; i++ {
		n = n*10 + int64(b[i]-'0')
	}
	whole := i - first
	if at(b, i) == '.' {
		for i++; uint(i) < uint(len(b)) && b[i]-'0' <= 9; i++ {
			n, places = n*10+int64(b[i]-'0'), places+1
		}
		if places == 0 {
			return 0, 0, invalid
		}
	}
	if whole == 0 || whole > 1 && b[first] == '0' || whole+places > shortDigits || at(b, i)|0x20 == 'e' || sign < 0 && n == 0 {
		return 0, 0, invalid
	}
	return sign * n, places, i
}

// shortFloat converts a result of shortNumber. Both operands are exact, so the division rounds correctly.
func shortFloat(n int64, places int) float64 { return float64(n) / powersOfTen[places] }

func isNonFinite(text []byte) bool {
	return string(text) == `"NaN"` || string(text) == `"Infinity"` || string(text) == `"-Infinity"`
}

// The JSON that Frames.Write makes of floats that are not finite. No encoder spells a string with these escapes, so that the
// conversion to a schema can refuse such a float for a string field.
const (
	NaN           = `"\u004Ea\u004e"`
	Infinity      = `"I\u006Efi\u006eity"`
	MinusInfinity = `"-I\u006Efi\u006eity"`
)

// appendFloat writes the shortest form of a finite number, as JavaScript does.
func appendFloat(dst []byte, v float64, bits int) []byte {
	const scale = 1e4 // amounts of money have at most four decimals
	switch size, n := math.Abs(v), math.Round(v*scale); {
	case bits == 64 && n != 0 && size < 1e15/scale && n/scale == v: // no other number of up to shortDigits digits is read as v
		return appendTenThousandths(dst, int64(n))
	case size == 0 || size >= 1e-6 && size < 1e21:
		return strconv.AppendFloat(dst, v, 'f', -1, bits)
	}
	dst = strconv.AppendFloat(dst, v, 'e', -1, bits)
	if n := len(dst); string(dst[n-4:n-1]) == "e-0" {
		dst = append(dst[:n-2], dst[n-1])
	}
	return dst
}

// appendTenThousandths writes n / 10,000 without trailing zeros.
func appendTenThousandths(dst []byte, n int64) []byte {
	if n < 0 {
		dst, n = append(dst, '-'), -n
	}
	dst = strconv.AppendInt(dst, n/1e4, 10)
	if rest := uint(n % 1e4); rest != 0 {
		dst = append(dst, '.', byte('0'+rest/1000), byte('0'+rest/100%10), byte('0'+rest/10%10), byte('0'+rest%10))
		for dst[len(dst)-1] == '0' {
			dst = dst[:len(dst)-1]
		}
	}
	return dst
}
