package derive

import (
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
)

func TestWindowMisses(t *testing.T) {
	for config, closesAt := range map[string]int64{
		`{"size":"1m"}`:                               120_000,
		`{"size":"1m","grace":"10s"}`:                 130_000,
		`{"size":"1m","advance":"25s","grace":"5ms"}`: 85_005, // from 25 s to 85 s
		`{"size":"1d","advance":"1h"}`:                3_600_000,
	} {
		w, ok := windowOf([]metadata.Stage{{StateName: "aggregate", Config: []byte(config)}})
		if !ok || w.misses(61_000, closesAt-1) || !w.misses(61_000, closesAt) {
			t.Errorf("%s: the first window of a record does not close at %d: %+v", config, closesAt, w)
		}
	}
	if w, ok := windowOf([]metadata.Stage{{StateName: "aggregate", Config: []byte(`{"by":"key"}`)}}); ok {
		t.Errorf("totals without an end have the windows %+v", w)
	}
}
