package log

import (
	"errors"
	"math"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

func TestRecentHeadsEqualTheStoredOnes(t *testing.T) {
	l := openLog(t, vfs.NewMem(), Options{SegmentBytes: 16 << 10})
	// expect compares all heads with the entries, and counts those that come from memory.
	expect := func(step string, last uint64, want int) {
		t.Helper()
		fromMemory := 0
		for index := uint64(1); index <= last; index++ {
			var head, entry raft.Log
			whole, err := l.GetHead(index, math.MaxInt, &head)
			if err = errors.Join(err, l.GetLog(index, &entry)); err != nil || head.Index != index || head.Term != entry.Term ||
				head.Type != entry.Type || !head.AppendedAt.Equal(entry.AppendedAt) {
				t.Fatalf("%s: head %+v of entry %d in term %d: %v", step, head, entry.Index, entry.Term, err)
			}
			if !whole {
				fromMemory++
			}
		}
		if fromMemory != want {
			t.Errorf("%s: %d heads come from memory, want %d", step, fromMemory, want)
		}
	}
	write := func(first, last, term uint64) {
		for i := first; i <= last; i++ {
			store(t, l, command(i, term, recordtest.Opaque(1, int64(i), 1000, 1)))
		}
	}
	write(1, 3, 1)
	expect("before the first lookup", 3, 0)
	write(4, 40, 1)
	expect("across a roll", 40, recentEntries)
	if err := l.DeleteRange(38, 40); err != nil {
		t.Fatal(err)
	}
	var head raft.Log
	if _, err := l.GetHead(39, 0, &head); err != nil || head.Term != 0 {
		t.Errorf("a removed entry has the term %d: %v", head.Term, err)
	}
	store(t, l, noop(38, 2), noop(39, 2))
	write(40, 40, 2)
	expect("after a truncation", 40, int(l.state.Load().segmentOfIndex(37).baseIndex)-(41-recentEntries)+1)
}
