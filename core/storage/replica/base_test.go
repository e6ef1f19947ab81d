package replica

import (
	"encoding/hex"
	"io"
	"strings"
	"testing"
)

// TestBaseHeaderGolden pins the bytes: replicas of several versions send them to each other, and they lie on
// disk. They were printed by this test and checked by hand against docs/formats/snapshot.md.
func TestBaseHeaderGolden(t *testing.T) {
	h := baseHeader{base: base{index: 0x0102, term: 3, offset: 0x0405}, state: 0x0607}
	const golden = "574d424153453031" + "00000000" + "0201000000000000" + "0300000000000000" + "0504000000000000" + "0706000000000000" + "f9993741"
	if got := hex.EncodeToString(h.encode()); got != golden {
		t.Errorf("the header is\n %s, want\n %s", got, golden)
	}
}

// TestStateWithoutAHeader: what a replica has taken itself has none, however short it is.
func TestStateWithoutAHeader(t *testing.T) {
	for _, text := range []string{"", "a", strings.Repeat("long", 100)} {
		_, found, state, err := readBaseHeader(strings.NewReader(text))
		if err != nil || found {
			t.Fatalf("%q: found %v, %v", text, found, err)
		}
		if b, err := io.ReadAll(state); err != nil || string(b) != text {
			t.Errorf("%q is read as %q, %v", text, b, err)
		}
	}
}

func FuzzDecodeBaseHeader(f *testing.F) {
	f.Add(baseHeader{base: base{index: 7, term: 2, offset: 5}, state: 9}.encode())
	f.Add([]byte(baseMagic))
	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := decodeBaseHeader(b)
		if err != nil {
			return
		}
		if got := string(h.encode()); got != string(b[:baseHeaderSize]) {
			t.Errorf("%x is read, and written as %x", b, got)
		}
	})
}
