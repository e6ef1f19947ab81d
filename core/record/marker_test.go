package record

import (
	"encoding/hex"
	"testing"
)

func TestMarkerWithSerialGolden(t *testing.T) {
	const (
		head   = "0030" + "00000000" + "00000000000003e8" + "00000000000003e8" + "0000000000000007"
		record = "00000001" + "30000000" + "08" + "00000001" + "1c" + "000000000000" + "0000000000000009" + "00"
	)
	for keeps, epochAndSequence := range map[bool]string{false: "0004" + "ffffffff", true: "0003" + "fffffffd"} {
		m := Marker{Of: Numbered{Transaction{7, 3}, 9}, Commit: true, KeepsEpoch: keeps}
		b := m.Batch(1000)
		if got := hex.EncodeToString(b[offAttributes:]); got != head+epochAndSequence+record {
			t.Errorf("%+v is written as %s", m, got)
		}
		if got, err := ParseMarker(b); got != m || err != nil || b.Validate(Limits{}) != nil || b.HasSequence() {
			t.Errorf("%+v is read as %+v, %v", m, got, err)
		}
	}
}

func FuzzNumbered(f *testing.F) {
	for _, seed := range []string{"7.3", "7.3.9", "7.3.0", "7.3.-1", "7.3.9.1", "7"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		n, err := ParseNumbered(text)
		if err != nil {
			return
		}
		if again, err := ParseNumbered(n.String()); err != nil || again != n {
			t.Errorf("%v is parsed as %v, %v", n, again, err)
		}
		if m, err := ParseMarker(Marker{Of: n, KeepsEpoch: true}.Batch(0)); err != nil || m.Of != n {
			t.Errorf("the marker of %v is read as %+v, %v", n, m, err)
		}
	})
}
