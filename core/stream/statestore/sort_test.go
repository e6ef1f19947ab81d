package statestore

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

// The keys share prefixes, are prefixes of each other, and have the zeros that pad a short key.
func TestChangesAreSortedByKey(t *testing.T) {
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		changes := make([]change, rng.IntN(1<<rng.IntN(12)))
		for i := range changes {
			var key []byte
			for range int(seed%4) + rng.IntN(5) {
				key = append(key, []string{"\x00", "\x00\x00\x00\x00", "a", "\xff", "a long common part"}[rng.IntN(5)]...)
			}
			changes[i] = change{key, key}
		}
		got := sorted(changes)
		slices.SortFunc(changes, func(a, b change) int { return bytes.Compare(a.key, b.key) })
		if !slices.EqualFunc(got, changes, func(a, b change) bool { return bytes.Equal(a.key, b.key) && bytes.Equal(a.value, b.value) }) {
			t.Fatalf("seed %d: got %q", seed, got)
		}
	}
}
