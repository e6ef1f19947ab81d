package schema

import (
	"bytes"
	"testing"
)

func TestIsASCIINoticesEachByte(t *testing.T) {
	for size := 8; size < 30; size++ {
		for odd := range size {
			in := bytes.Repeat([]byte{'a'}, size)
			in[odd] = 0x80
			for from := range size + 1 {
				if got := isASCII(in, from, size); got != (from > odd) {
					t.Fatalf("%q from %d: %t", in, from, got)
				}
			}
		}
	}
}
