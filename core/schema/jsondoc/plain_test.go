package jsondoc

import (
	"bytes"
	"testing"
)

func TestPlainPrefixEndsAtEachSpecialByte(t *testing.T) {
	const size = 19
	for c := range 256 {
		for at := range size {
			text, want := bytes.Repeat([]byte{' '}, size), size
			if text[at] = byte(c); c < ' ' || c == '"' || c == '\\' || c >= 0x80 {
				want = at
			}
			if got := PlainPrefix(text); got != want {
				t.Fatalf("%q: %d, want %d", text, got, want)
			}
		}
	}
}
