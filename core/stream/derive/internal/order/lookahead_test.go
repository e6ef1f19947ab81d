package order

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestLookaheadKnowsTheLeastRemainingTimestamp(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var l lookahead
	var read []int64 // by offset
	for next := 0; next < 1000; next++ {
		for len(read) <= next || r.IntN(3) == 0 {
			read = append(read, int64(len(read))+r.Int64N(30))
			l.add(minimum{read[len(read)-1], int64(len(read))})
		}
		if l.dropBefore(int64(next)); l.minima[0].at != slices.Min(read[next:]) {
			t.Fatalf("at offset %d, the minima are %v, and the timestamps %v", next, l.minima, read[next:])
		}
	}
}
