package jsondoc

import (
	"bytes"
	"strconv"
)

// maxZeros is the number of zeros that AppendNumber writes instead of an exponent.
const maxZeros = 64

func cutDigits(text []byte) (digits, rest []byte) {
	end := 0
	for end < len(text) && text[end] >= '0' && text[end] <= '9' {
		end++
	}
	return text[:end], text[end:]
}

// CutInteger splits off the sign and the digits before the point of a JSON number. digits is empty for other text.
func CutInteger(text []byte) (negative bool, digits, rest []byte) {
	text, negative = bytes.CutPrefix(text, []byte("-"))
	if digits, rest = cutDigits(text); len(digits) > 1 && digits[0] == '0' {
		digits = nil
	}
	return negative, digits, rest
}

// AppendNumber appends a JSON number without an exponent or needless zeros, as plugins/json/src/number.rs spells it.
// Only a number that would need many zeros keeps an exponent.
func AppendNumber(dst, text []byte) (_ []byte, ok bool) {
	negative, whole, rest := CutInteger(text)
	if len(rest) == 0 && len(whole) > 0 && len(whole) <= maxZeros && whole[0] != '0' {
		return append(dst, text...), true
	}
	var fraction []byte
	if len(rest) > 0 && rest[0] == '.' {
		if fraction, rest = cutDigits(rest[1:]); len(fraction) == 0 {
			return dst, false
		}
	}
	if len(whole) == 0 || len(rest) > 0 && rest[0] != 'e' && rest[0] != 'E' {
		return dst, false
	}
	var exponent int64
	if len(rest) > 0 {
		var err error
		if exponent, err = strconv.ParseInt(string(rest[1:]), 10, 16); err != nil {
			return dst, false
		}
	}
	var buffer [40]byte
	digits := bytes.TrimLeft(append(append(buffer[:0], whole...), fraction...), "0")
	point := len(digits) - len(fraction) + int(exponent)
	if digits = bytes.TrimRight(digits, "0"); len(digits) == 0 {
		return append(dst, '0'), true
	}
	if negative {
		dst = append(dst, '-')
	}
	zeros := func(dst []byte, count int) []byte {
		for range count {
			dst = append(dst, '0')
		}
		return dst
	}
	switch {
	case point < -maxZeros || point-len(digits) > maxZeros:
		return strconv.AppendInt(append(append(dst, digits...), 'e'), int64(point-len(digits)), 10), true
	case point >= len(digits):
		return zeros(append(dst, digits...), point-len(digits)), true
	case point <= 0:
		return append(zeros(append(dst, "0."...), -point), digits...), true
	}
	return append(append(append(dst, digits[:point]...), '.'), digits[point:]...), true
}

// PlainNumber returns the AppendNumber form of a JSON number, and any other text as it is.
func PlainNumber(text []byte) []byte {
	if _, rest := cutDigits(text); len(rest) == 0 && len(text) <= maxZeros {
		return text
	}
	if plain, ok := AppendNumber(nil, text); ok {
		return plain
	}
	return text
}
