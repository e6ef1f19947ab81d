package derive

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/shuffle"
)

const handoverPartitions = 3

// newCountingFlow aggregates "orders" by key into "totals". Its await also starts the version that a NoteStrays has made.
func newCountingFlow(t *testing.T, b *builtins, config string) (f *flow, await func(what string, done func() bool)) {
	f = b.newFlow(t, map[string]int{"orders": handoverPartitions, "totals": 1})
	f.timeouts["totals"], f.made = off, 1000 // the changelog must not get the id that the metadata gives the shuffle topic
	f.options.NoteStrays = func(_ context.Context, c metadata.NoteStrays) error {
		for {
			old := f.image.Load()
			image, _, err := metadata.Apply(old, metadata.Entry{At: time.UnixMilli(1), Command: c})
			if err != nil || f.image.CompareAndSwap(old, image) {
				return err
			}
		}
	}
	f.restart()
	put := regroup("orders", "totals", 0, metadata.GroupByKey, builtinStage("aggregate", config))
	put.Grouping.Regroups = false
	f.apply(put)
	return f, func(what string, done func() bool) {
		t.Helper()
		f.await(what, func() bool {
			f.reconcile()
			return done()
		})
	}
}

// TestHandoverUnderKills kills the broker at each write after the first record without a key. The partitioner 0 is an unknown
// one, whose state the derivation follows as it does that of a user's module.
func TestHandoverUnderKills(t *testing.T) {
	b := loadBuiltins(t)
	for partitioner, by := range map[metadata.Partitioners]string{
		metadata.Murmur2: metadata.GroupByKey, metadata.CRC32: metadata.GroupByKey, 0: metadata.GroupByPartition,
	} {
		for writes := range int64(40) {
			t.Run(fmt.Sprint("partitioner ", partitioner, " after ", writes, " writes"), func(t *testing.T) {
				t.Parallel()
				f, await := newCountingFlow(t, b, "")
				shift := int32(0)
				if d := f.image.Load().Derivation("totals"); partitioner == 0 {
					shift = 1
					f.apply(metadata.NoteStrays{ID: d.ID, Version: d.Version, RuledOut: metadata.AllPartitioners, Foreign: true})
				}
				want, total := map[string]int{}, 0
				send := func(number int, key []byte) {
					f.at("orders", number).produce(t, record.Record{Timestamp: epoch, Key: key, Value: []byte("{}")})
					want[string(key)]++
					total++
				}
				sendKeys := func() {
					for _, key := range []string{"a", "b", "c", "d", "e", "f"} {
						send(int(shuffle.PartitionBy(partitioner, []byte(key), handoverPartitions)+shift)%handoverPartitions, []byte(key))
					}
				}
				counted := func() bool { return len(f.records("totals", 0)) >= total }
				sendKeys()
				await("the keys are counted", counted)
				f.alive.Store(1 + writes)
				for number := range handoverPartitions {
					sendKeys()
					send(number, nil)
				}
				await("all records are counted", counted)
				f.alive.Store(0)
				f.restart()
				sendKeys()
				await("the counts continue after a restart", counted)

				got := map[string]int{}
				for _, r := range f.records("totals", 0) {
					if got[string(r.Key)]++; string(r.Value) != fmt.Sprintf(`{"count":%d}`, got[string(r.Key)]) {
						t.Errorf("result %d of %q is %s", got[string(r.Key)], r.Key, r.Value)
					}
				}
				if s := f.image.Load().Derivation("totals").Shuffle; !maps.Equal(got, want) || s.By != by {
					t.Errorf("the counts are %v, want %v; the shuffle is %+v", got, want, s)
				}
			})
		}
	}
}

// TestHandoverKeepsWindows has each partition far ahead of the first record without a key, which is in order in its own.
func TestHandoverKeepsWindows(t *testing.T) {
	b := loadBuiltins(t)
	for behind := range handoverPartitions {
		f, await := newCountingFlow(t, b, `{"size":"1m"}`)
		keys := map[int]string{}
		for i := 0; len(keys) < handoverPartitions; i++ {
			keys[int(record.PartitionForKey(fmt.Append(nil, "k", i), handoverPartitions))] = fmt.Sprint("k", i)
		}
		send := func(number int, key []byte, at int64) {
			f.at("orders", number).produce(t, record.Record{Timestamp: epoch + at, Key: key, Value: []byte("{}")})
		}
		want := []string{"@0=1"}
		for number, key := range keys {
			if number != behind {
				send(number, []byte(key), 5*minute)
				want = append(want, fmt.Sprintf("%s@%d=2", key, 5*minute))
			}
		}
		f.awaitCaughtUp("totals")
		send(behind, nil, 0)
		for number, key := range keys {
			if number != behind {
				send(number, []byte(key), 5*minute+1)
			}
			send(number, []byte(key), 7*minute)
		}
		await("the windows close", func() bool { return len(f.windows("totals")) >= len(want) })
		f.expectWindows("totals", want...)
	}
}

// TestHeadWithOutdatedMetadataKeepsOffTheState restarts with the image from before the repartitioning.
func TestHeadWithOutdatedMetadataKeepsOffTheState(t *testing.T) {
	f, await := newCountingFlow(t, loadBuiltins(t), "")
	outdated := f.image.Load()
	f.order("orders", 0, "a", 0)
	await("the record is counted", func() bool { return len(f.records("totals", 0)) == 1 })
	f.manager.Close()
	f.image.Store(outdated)
	f.restart()
	f.await("the task refuses the state", func() bool { return f.progress("totals")[0].Err != "" })
	if got := f.progress("totals")[0].Err; got != "resume from the saved position: find the last checkpoint of the state: "+errUnknownHandover.Error() {
		t.Errorf("the task fails with %q", got)
	}
}
