package rebuild

import (
	"log/slog"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/statestore"
)

// The rows are large enough for several pages, and change their partitions at random.
func TestChangesMakeTheOutputEqualToItsStandIn(t *testing.T) {
	store, err := statestore.Open("", statestore.EvenBudget(64<<20), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	local, err := store.NewCopy()
	if err != nil {
		t.Fatal(err)
	}
	defer local.Drop()
	type place struct {
		key    string
		number int32
	}
	c, random, tables := newComparison(local), rand.New(rand.NewPCG(1, 2)), [2]map[place]string{{}, {}}
	apply := func(to side, number int32, r *record.Record) {
		if tables[to][place{string(r.Key), number}] = string(r.Value); r.Value == nil {
			delete(tables[to], place{string(r.Key), number})
		}
	}
	for range 6000 {
		to, number := side(random.IntN(2)), random.Int32N(2)
		r := record.Record{Key: []byte(strings.TrimPrefix(strconv.Itoa(random.IntN(1000)), "0")), Timestamp: 1000}
		if n := random.IntN(4); n > 0 {
			r.Value = []byte(strings.Repeat("x", (n-1)*4000))
		}
		if err := c.add(t.Context(), to, number, r, false); err != nil {
			t.Fatal(err)
		}
		apply(to, number, &r)
	}
	if err := c.flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	pages, written := 0, map[place]bool{}
	for from := firstEntry; from != ""; pages++ {
		from, err = c.changes(from, time.UnixMilli(5000), func(number int32, r *record.Record) error {
			at := place{string(r.Key), number}
			old, present := tables[stored][at]
			if written[at] || r.Value == nil && !present || r.Value != nil && present && old == string(r.Value) {
				t.Errorf("%v is written needlessly", at)
			}
			if _, moved := tables[rebuilt][place{at.key, 1 - number}]; r.Value == nil && moved != (r.Timestamp < 1000) {
				t.Errorf("the tombstone of %v has the timestamp %d", at, r.Timestamp)
			}
			written[at] = true
			apply(stored, number, r)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if pages < 2 || !maps.Equal(tables[stored], tables[rebuilt]) {
		t.Fatalf("after %d pages, the output has %d rows and the stand-in %d", pages, len(tables[stored]), len(tables[rebuilt]))
	}
}
