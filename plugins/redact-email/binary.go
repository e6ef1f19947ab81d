package main

import (
	"bytes"
	"unicode/utf8"
)

const codeBinary = 3

// isBinary reports whether a value that contains an address is neither UTF-8 nor Latin-1 text.
func isBinary(value []byte) bool {
	// Short Protobuf messages and Avro strings can consist of printable bytes only.
	protobuf := value[0] == '\n' && int(value[1]) == len(value)-2
	avro := value[0] < '0' && int(value[0]) == 2*(len(value)-1) && !bytes.ContainsAny(value[1:], ` ")`)
	if protobuf || avro {
		return true
	}
	latin1 := value[0] < utf8.RuneSelf
	for i, c := range value {
		colour := c == 0x1b && i+1 < len(value) && value[i+1] == '['
		if c < ' ' && c != '\t' && c != '\n' && c != '\r' && !colour {
			return true
		}
		latin1 = latin1 && utf8.RuneStart(c)
	}
	return !latin1 && !utf8.Valid(value)
}
