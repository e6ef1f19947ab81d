package jsondoc

import (
	"encoding/json"
	"os"
	"testing"
)

// The plugins pass the same vectors. A difference would split a group between partitions.
func TestPlainNumber(t *testing.T) {
	data, err := os.ReadFile("../../../plugins/testdata/numbers.json")
	var vectors map[string]string
	if err != nil || json.Unmarshal(data, &vectors) != nil {
		t.Fatal("cannot read the vectors:", err)
	}
	for text, want := range vectors {
		if got := PlainNumber([]byte(text)); string(got) != want {
			t.Errorf("%s becomes %s, want %s", text, got, want)
		}
	}
}
