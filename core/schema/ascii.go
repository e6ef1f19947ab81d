package schema

import "encoding/binary"

// isASCII reports whether in[from:to] is. It reads the bytes before a short range too, and may be false if there are none.
func isASCII(in []byte, from, to int) bool {
	if to < 8 {
		return false
	}
	var bits uint64
	for ; from+8 < to; from += 8 {
		bits |= binary.LittleEndian.Uint64(in[from:])
	}
	return (bits|binary.LittleEndian.Uint64(in[to-8:])>>(uint(8-(to-from))*8))&0x8080808080808080 == 0
}
