package sink

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestPendingSetEqualsAList(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var set pendingSet
	var want, finished []*entry
	for offset := range int64(2000) {
		e := &entry{Record: Record{Offset: offset}}
		set.add(e)
		want = append(want, e)
		if len(set.slots) > 2*len(want) {
			t.Fatalf("%d entries occupy %d slots", len(want), len(set.slots))
		}
		for len(want) > 0 && random.IntN(100) < 49 {
			at := random.IntN(len(want))
			set.remove(want[at])
			finished = append(finished, want[at])
			want = slices.Delete(want, at, at+1)
		}
		lacks := func(e *entry) bool { return !set.has(e) }
		if !slices.Equal(slices.Collect(set.entries), want) || set.count != len(want) ||
			slices.ContainsFunc(want, lacks) || slices.ContainsFunc(finished, set.has) {
			t.Fatalf("the set differs after offset %d", offset)
		}
	}
	set.dropEntries()
	open := set.offsets()
	if len(want) == 0 || open.countBelow(endless) != int64(len(want)) ||
		slices.ContainsFunc(want, func(e *entry) bool { return !open.contains(e.Offset) }) {
		t.Errorf("%d entries have the offsets %v", len(want), open)
	}
}
