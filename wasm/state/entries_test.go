package state

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"runtime"
	"testing"
)

func TestBlocksKeepTheirBytesAndWasteLittle(t *testing.T) {
	var a arena
	r, blocks := rand.New(rand.NewPCG(1, 2)), map[block][]byte{}
	for size := 1; size < 2<<20; size += 1 + size/50 {
		if _, capacity := classOf(size); capacity < size || capacity > size+max(size/4, 15) {
			t.Fatalf("%d bytes get a capacity of %d", size, capacity)
		}
		content := bytes.Repeat([]byte{byte(r.Int())}, size)
		b := a.add(content[:size/3], content[size/3:])
		if r.IntN(2) == 0 {
			a.release(b)
		} else {
			blocks[b] = content
		}
	}
	for b, content := range blocks {
		if !bytes.Equal(a.bytes(b), content) {
			t.Fatalf("the block of %d bytes has changed", len(content))
		}
		a.release(b)
	}
	if a.used != 0 {
		t.Errorf("%d bytes are used after the release of all blocks", a.used)
	}
}

// Few keys make long probe sequences that wrap around, in which removals must move the later slots.
func TestEntriesAreFoundAfterRemovals(t *testing.T) {
	for _, keys := range []int{5, 40, 3000} {
		var s entrySet
		r, model := rand.New(rand.NewPCG(3, uint64(keys))), map[string]entryID{}
		for n := range 100_000 {
			key := fmt.Append(nil, n/10_000, "/", r.IntN(keys))
			switch id, hash := s.find(key); {
			case id != model[string(key)]:
				t.Fatalf("key %s has the entry %d, want %d", key, id, model[string(key)])
			case id == 0:
				model[string(key)] = s.insert(key, hash, nil)
			default:
				s.remove(id)
				delete(model, string(key))
			}
		}
		if s.count() != len(model) {
			t.Errorf("%d entries, want %d", s.count(), len(model))
		}
	}
}

func TestCompactionKeepsRecentValues(t *testing.T) {
	var s entrySet
	insert := func(key, value []byte) {
		_, hash := s.find(key)
		s.insert(key, hash, value)
	}
	for n := range 100 {
		insert(numbered(n), bytes.Repeat([]byte{byte(n)}, 1000))
	}
	if insert([]byte("absent"), nil); !s.compact(math.MaxInt) || s.count() != 100 {
		t.Fatalf("%d of 100 values are left", s.count())
	}
	for n := 90; n < 100; n++ {
		s.find(numbered(n))
	}
	if s.compact(20_000) || s.usedBytes() > 20_100 {
		t.Fatalf("%d values use %d bytes", s.count(), s.usedBytes())
	}
	for n := 90; n < 100; n++ {
		if id, _ := s.find(numbered(n)); id == 0 || !bytes.Equal(s.bytes(s.at(id).value), bytes.Repeat([]byte{byte(n)}, 1000)) {
			t.Errorf("value %d is lost", n)
		}
	}
}

func TestShortLivedKeysDoNotFillATable(t *testing.T) {
	const window = 100
	table := NewTable(mapBase{}, Usage{})
	s := table.Stage("s")
	for n := range int64(100_000) {
		s.Begin(n)
		s.Put(numbered(int(n)), make([]byte, 200), 0)
		s.SetTimer(numbered(int(n)), n+window)
		if key, _, due := s.PopTimer(); due {
			s.Delete(key)
		}
		table.Commit()
	}
	if changes := maps.Collect(table.Changes()); len(changes) != 2*window || table.Held() > 100<<10 || table.Changed() > 4*window {
		t.Errorf("the table has %d changes, counts %d and holds %d bytes", len(changes), table.Changed(), table.Held())
	}
}

// Growing values leave their blocks behind in the smaller classes.
func TestCheckpointReleasesUnusedMemory(t *testing.T) {
	base := mapBase{}
	table := NewTable(base, Usage{})
	table.SetLimit(1 << 20)
	s, size := table.Stage("s"), 0
	for !table.Full() {
		size += 64
		for n := range 100 {
			s.Put(numbered(n), make([]byte, size), 0)
		}
		table.Commit()
	}
	if table.Checkpointed(); table.Full() || table.Held() > 2*int(table.Usage().Bytes) || !table.complete {
		t.Errorf("the table holds %d bytes for %d; complete is %t", table.Held(), table.Usage().Bytes, table.complete)
	}
	for n := range 100 {
		s.Delete(numbered(n))
	}
	if table.Checkpointed(); table.Held() > 0 {
		t.Errorf("the empty table holds %d bytes", table.Held())
	}
}

func TestHeldCoversTheIndexOfScans(t *testing.T) {
	heap := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	const keys = 200_000
	before, table := heap(), NewTable(mapBase{}, Usage{})
	table.SetLimit(1 << 30)
	s := table.Stage("s")
	for n := range keys {
		if s.Put(fmt.Appendf(nil, "%010d", n), make([]byte, 8), 0); n%1000 == 0 {
			s.First(nil, nil)
			table.Checkpointed()
		}
	}
	if used := heap() - before; used > table.Held() {
		t.Errorf("the table takes %d bytes, and counts %d", used, table.Held())
	}
	for n := range keys {
		s.Delete(fmt.Appendf(nil, "%010d", n))
	}
	if table.indexBytes() != 0 {
		t.Errorf("the empty index counts %d bytes", table.indexBytes())
	}
}

func TestPrefetchedYieldsEachNumberAndChangesNothing(t *testing.T) {
	const keys = 2 * minPrefetchEntries
	table := NewTable(nil, Usage{})
	s := table.Stage("s")
	for n := range keys {
		s.Put(numbered(n), bytes.Repeat([]byte{byte(n)}, n%200), 0)
	}
	s.Delete(numbered(3))
	next := 0
	for n := range s.Prefetched(keys+prefetchKeys/2, numbered) {
		if value, found := s.Get(numbered(n)); n != next || found != (n < keys && n != 3) || found && len(value) != n%200 {
			t.Fatalf("number %d is %d, with %d bytes; found: %t", next, n, len(value), found)
		}
		next++
	}
	if next != keys+prefetchKeys/2 {
		t.Errorf("it has yielded %d numbers", next)
	}
}
