package jsonscan

import "math/bits"

// IndexASCII is like Index for three bytes, which must be ASCII.
func IndexASCII(b []byte, first, second, third byte) int {
	x, y, z := ones*uint64(first), ones*uint64(second), ones*uint64(third)
	mark := func(w uint64) uint64 { return ((w ^ x - ones) | (w ^ y - ones) | (w ^ z - ones)) &^ w }
	i := 0
	for i+32 <= len(b) && (mark(word(b, i))|mark(word(b, i+8))|mark(word(b, i+16))|mark(word(b, i+24)))&highs == 0 {
		i += 32
	}
	for ; i+8 <= len(b); i += 8 {
		if m := mark(word(b, i)) & highs; m != 0 {
			return i + bits.TrailingZeros64(m)>>3
		}
	}
	for ; i < len(b); i++ {
		if c := b[i]; c == first || c == second || c == third {
			return i
		}
	}
	return -1
}
