package main

import (
	"bytes"
	"encoding/binary"
	"unicode/utf8"
)

const (
	codeBinary   = 3
	binaryReason = "the value is binary and cannot be inspected; send JSON, or use a registered schema and decode=true"
)

// looksLikeJSON spares most values the search for binary bytes. Confluent's wire format starts with a zero byte.
func looksLikeJSON(value []byte) bool {
	if len(value) < 2 {
		return false
	}
	first, last := value[0], value[len(value)-1]
	return (first == '{' || first == '[') && (last == '}' || last == ']' || last == '\n')
}

// mayBeBinary reports whether a value that contains an address may be binary. Short Protobuf messages and Avro strings
// can consist of printable bytes only.
func mayBeBinary(value []byte) bool {
	protobuf := value[0] == '\n' && int(value[1]) == len(value)-2
	avro := value[0] < '0' && int(value[0]) == 2*(len(value)-1) && !bytes.ContainsAny(value[1:], ` ")`)
	return protobuf || avro || isBinary(value)
}

// skipPrintable skips leading printable ASCII, eight bytes at a time.
func skipPrintable(value []byte) []byte {
	const ones = 0x0101010101010101
	for ; len(value) >= 8; value = value[8:] {
		if word := binary.LittleEndian.Uint64(value); (word|(word-' '*ones))&(0x80*ones) != 0 {
			break
		}
	}
	return value
}

// isBinary reports whether a value is neither UTF-8 nor Latin-1 text.
func isBinary(value []byte) bool {
	latin1 := len(value) == 0 || value[0] < utf8.RuneSelf
	value = skipPrintable(value)
	for i, c := range value {
		colour := c == 0x1b && i+1 < len(value) && value[i+1] == '['
		if c < ' ' && c != '\t' && c != '\n' && c != '\r' && !colour {
			return true
		}
		latin1 = latin1 && utf8.RuneStart(c)
	}
	return !latin1 && !utf8.Valid(value)
}
