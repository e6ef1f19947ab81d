package lookup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/record"
)

func TestOnlyTombstonesThatHideRowsAreKept(t *testing.T) {
	simulate(t, func(f *fixture) {
		m := NewManager(f.manager.Options)
		defer m.Close()
		ctx, stop := context.WithCancel(context.Background())
		defer stop()
		go m.Run(ctx)
		rule := func() Tombstones { return m.Tombstones(m.Image().Topic("t"), 1) }
		inspect := func(wantKept ...int64) {
			f.tb.Helper()
			rule().Due()
			time.Sleep(time.Minute)
			synctest.Wait()
			kept := slices.DeleteFunc([]int64{1, 2, 3, 4, 9}, func(offset int64) bool { return !rule().Keeps(offset) })
			if !slices.Equal(kept, wantKept) {
				f.tb.Errorf("the tombstones at %v are kept, want %v", kept, wantKept)
			}
		}
		f.put(0, "ann", "row")
		f.put(1, `{"id": 1}`, "row")
		time.Sleep(time.Second)
		for _, key := range []string{`{"id":1}`, "ann", "absent", "returns"} {
			f.put(1, key, "")
		}
		time.Sleep(time.Second)
		f.put(0, "returns", "row")

		f.change(func() { f.broken = errors.New("no leader") })
		inspect(1, 2, 3, 4, 9)
		if age := rule().MinAge; age != math.MaxInt64 {
			f.tb.Errorf("tombstones that were never inspected are kept for %v", age)
		}
		f.change(func() { f.broken = nil })
		inspect(1, 2, 9) // 9 is beyond the end
		f.put(0, "ann", "")
		inspect(1, 9)
		if age := rule().MinAge; age > time.Minute || m.HasCopy("t") {
			f.tb.Errorf("harmless tombstones are kept for %v, or a copy remains", age)
		}
	})
}

func TestTombstonesAreInspectedInATopicThatExceedsATable(t *testing.T) {
	simulate(t, func(f *fixture) {
		for i := range 20 { // the keys alone exceed what a copy tolerates
			f.put(0, fmt.Sprint(i, strings.Repeat("x", 1<<20)), "row")
		}
		f.append(0, record.Record{Key: []byte("ann"), Value: []byte("row"), Timestamp: 1})
		for _, key := range []string{"ann", "bob", "eve"} {
			f.append(1, record.Record{Key: []byte(key), Timestamp: 2})
		}
		f.change(func() { f.start = 1 }) // makes a table's copy sweep old tombstones
		for maxBytes, want := range map[int][]int64{1000: {0}, 2 * fieldBytes: {0, 2}} {
			found, err := f.manager.inspect(f.tb.Context(), f.manager.Image().Topic("t"), maxBytes)
			f.must(err)
			kept := slices.DeleteFunc([]int64{0, 1, 2}, func(offset int64) bool { return !found.keeps(1, offset) })
			if !slices.Equal(kept, want) {
				f.tb.Errorf("within %d bytes, the tombstones at %v are kept, want %v", maxBytes, kept, want)
			}
		}
	})
}
