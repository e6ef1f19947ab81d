package rows

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/wasm/state"
)

// The set grows and shrinks between the pages of a scan, which must find each row that stays in it.
func TestScanOfReadersMissesNoRow(t *testing.T) {
	const location = 7
	for seed := range uint64(20) {
		random, table, model := rand.New(rand.NewPCG(seed, 1)), state.NewTable(nil, state.Usage{}), map[id]bool{}
		var s store
		s.begin(table)
		change := func(rows, inTen int) (removed id) {
			row, included := newID(kindRow, fmt.Append(nil, random.IntN(rows))), random.IntN(10) < inTen
			set := s.readersOf(location)
			if set.include(row, included); included {
				model[row] = true
				return id{}
			}
			delete(model, row)
			return row
		}
		rows := 1 + random.IntN(3000)
		for range rows {
			change(rows, 9)
		}
		missing := maps.Clone(model)
		for page := uint64(0); page < s.readersOf(location).pages; page++ {
			set := s.readersOf(location)
			ids := set.page(page)
			if len(ids) > 4*splitIDs*idBytes || set.count != uint64(len(model)) {
				t.Fatalf("seed %d: a page has %d ids; the set counts %d of %d", seed, len(ids)/idBytes, set.count, len(model))
			}
			for row := range slices.Chunk(ids, idBytes) {
				if delete(missing, id(row)); !model[id(row)] {
					t.Fatalf("seed %d: page %d has a row that was removed", seed, page)
				}
			}
			for range 10 {
				delete(missing, change(3*rows, 7))
			}
		}
		for row := range model {
			set := s.readersOf(location)
			set.include(row, false)
		}
		if len(missing) > 0 || table.Usage().Keys > 0 {
			t.Errorf("seed %d: the scan has missed %d rows, and the empty set has %d keys", seed, len(missing), table.Usage().Keys)
		}
	}
}
