package step

import (
	"math"
	"testing"
)

func TestOriginsNameTheirDerivation(t *testing.T) {
	for _, id := range []uint64{0, 7, math.MaxUint64} {
		if got, ok := DerivationOf(Origin(id, 3)); !ok || got != id {
			t.Errorf("derivation %d: %d, %v", id, got, ok)
		}
	}
	for _, origin := range []string{"", "derivation/", "derivation/7", "derivation/x/0", "derivation/-1/0", "route/7/0/1"} {
		if id, ok := DerivationOf(origin); ok {
			t.Errorf("%q is derivation %d's", origin, id)
		}
	}
}
