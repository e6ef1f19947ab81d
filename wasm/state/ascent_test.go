package state

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// countingBase counts the reads of a base.
type countingBase struct {
	mapBase
	gets, scans int
}

func (b *countingBase) Get(key []byte) ([]byte, error) {
	b.gets++
	return b.mapBase.Get(key)
}

func (b *countingBase) Scan(from, to string, visit func(key, value []byte) bool) error {
	b.scans++
	return b.mapBase.Scan(from, to, visit)
}

// evenKeys returns a table whose stage "s" has the even keys below n, each as its own value. Its usage is too large for it to load them all.
func evenKeys(n int) (*Table, *countingBase) {
	base := &countingBase{mapBase: mapBase{}}
	for i := 0; i < n; i += 2 {
		base.mapBase[prefixOf("s", kindValue)+string(numbered(i))] = append(appendHeader(nil, never), numbered(i)...)
	}
	return NewTable(base, Usage{Keys: int64(len(base.mapBase)), Bytes: defaultLimit}), base
}

func numbered(i int) []byte { return fmt.Appendf(nil, "%05d", i) }

func TestReadsInKeyOrderShareScans(t *testing.T) {
	const n = 2000
	shuffled := rand.New(rand.NewPCG(1, 2)).Perm(n)
	for name, c := range map[string]struct {
		key                 func(i int) int
		mostGets, mostScans int
	}{
		"in order": {func(i int) int { return i }, 50, 40},
		"shuffled": {func(i int) int { return shuffled[i] }, n + 1, 0},
		"absent":   {func(i int) int { return n + i }, n + 1, 0},
	} {
		table, base := evenKeys(n)
		for i := range n {
			key := c.key(i)
			value, found := table.Stage("s").Get(numbered(key))
			if found != (key%2 == 0 && key < n) || found && string(value) != string(numbered(key)) {
				t.Fatalf("%s: key %d has %q, found: %t", name, key, value, found)
			}
		}
		if base.gets > c.mostGets || base.scans > c.mostScans {
			t.Errorf("%s: %d reads and %d scans", name, base.gets, base.scans)
		}
	}
}

func TestAValueThatWasReadAheadCanBeDeleted(t *testing.T) {
	table, base := evenKeys(100)
	s := table.Stage("s")
	for i := range 40 {
		s.Get(numbered(i))
	}
	s.Delete(numbered(50))
	table.Checkpointed()
	if value, found := s.Get(numbered(50)); found || base.scans == 0 {
		t.Errorf("got %q after %d scans", value, base.scans)
	}
}

func TestScanAfterACheckpointReadsAhead(t *testing.T) {
	const n = 2000
	table, base := evenKeys(2)
	s := table.Stage("s")
	for i := range n {
		s.Put(numbered(i), nil, 0)
	}
	s.First(nil, nil)
	table.Checkpointed()
	count := 0
	for key, _, found := s.First(nil, nil); found; key, _, found = s.First(append(key, 0), nil) {
		count++
	}
	if count != n || base.scans > 2*n/readAheadEntries {
		t.Errorf("%d keys in %d scans", count, base.scans)
	}
}
