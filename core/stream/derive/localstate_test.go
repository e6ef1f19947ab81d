package derive

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// Each round adds one to all counts, and the state is read without a pause, so most checkpoints are applied during a read.
func TestStatePageShowsOneCheckpoint(t *testing.T) {
	const keys, rounds = 3000, 8
	f := loadBuiltins(t).newFlow(t, map[string]int{"visits": 1, "counts": 1})
	f.derive("visits", "counts", 0, builtinStage("aggregate", `{}`))
	records := make([]record.Record, keys)
	for i := range records {
		records[i] = record.Record{Key: fmt.Append(nil, i), Value: []byte("{}"), Timestamp: epoch}
	}
	query := StateQuery{ID: f.image.Load().Derivation("counts").StateID(), Limit: keys}
	read := func() (next int64) {
		page, err := f.manager.ReadState(t.Context(), query)
		if err != nil {
			return -1
		}
		for _, e := range page.Entries {
			var totals struct{ Count int64 }
			f.check(json.Unmarshal(e.Value, &totals))
			next += totals.Count
		}
		if next != max(page.NextOffset, 0) {
			t.Fatalf("the page of offset %d counts %d records", page.NextOffset, next)
		}
		return next
	}
	for round := int64(1); round <= rounds; round++ {
		f.at("visits", 0).produce(t, records...)
		f.await("a checkpoint", func() bool {
			for range 10 {
				read()
			}
			return read() == round*keys
		})
	}
}

func TestReadStateSaysWhyTheStateIsNotLoaded(t *testing.T) {
	f := loadBuiltins(t).newFlow(t, map[string]int{"visits": 1, "counts": 1})
	f.derive("visits", "counts", 0, builtinStage("aggregate", `{}`))
	f.order("visits", 0, "a", 0)
	f.awaitCaughtUp("counts")
	id := f.image.Load().Derivation("counts").StateID()
	f.manager.Close()
	changelog := f.at(changelogOf(id), 0)
	changelog.set(func() { changelog.fail = errors.New("the disk is full") })
	f.restart()
	f.await("the error has the cause", func() bool {
		_, err := f.manager.ReadState(t.Context(), StateQuery{ID: id, Limit: 1})
		return errcode.Is(err, errcode.NotLeaderOrFollower) && strings.Contains(err.Error(), "the disk is full")
	})
}
