package jsonscan

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestIndexASCIIAgreesWithPackageBytes(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		b := make([]byte, rng.IntN(100))
		for i := range b {
			b[i] = byte(rng.Uint32())
		}
		if got, want := IndexASCII(b, '@', '\\', '%'), bytes.IndexAny(b, `@\%`); got != want {
			t.Fatalf("%q: got %d, want %d", b, got, want)
		}
	}
}
