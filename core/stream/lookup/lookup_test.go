package lookup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/statestore"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// scriptedLog is a table whose history a test can rewrite, as compaction and recovery do. Each record is a batch, and
// each fetch returns one per partition.
type scriptedLog struct {
	mu      sync.Mutex
	batches [2][][]byte // by partition and offset; nil where compaction has removed one
	start   int64       // of partition 0
	epoch   int32
	common  int64 // the records of partition 0 that earlier epochs share with this one
	broken  error
	budget  int // fetches that succeed although the log is broken
}

func (l *scriptedLog) change(do func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	do()
}

func (l *scriptedLog) Fetch(ctx context.Context, _ *metadata.Topic, offsets []int64, wait time.Duration, visit func(int32, *Fetched) error) error {
	pause(ctx, wait)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.budget--; l.broken != nil && l.budget < 0 {
		return l.broken
	}
	for number, offset := range offsets {
		batches := l.batches[number]
		got := Fetched{Next: offset, End: int64(len(batches)), LeaderEpoch: l.epoch, PastEnd: offset > int64(len(batches))}
		if number == 0 {
			got.LogStart = l.start
		}
		if offset >= got.LogStart && offset < got.End {
			got.Batches, got.Next = batches[offset], offset+1
		}
		if err := visit(int32(number), &got); err != nil {
			return err
		}
	}
	return nil
}

func (l *scriptedLog) End(_ context.Context, _ string, partition int32, _ bool) (end int64, err error) {
	l.change(func() { end, err = int64(len(l.batches[partition])), l.broken })
	return end, err
}

// Truncated is called during a fetch, which holds the lock.
func (l *scriptedLog) Truncated(_ context.Context, _ string, partition, _ int32, offset int64) (bool, error) {
	return partition == 0 && offset > l.common, nil
}

type fixture struct {
	*scriptedLog
	tb      testing.TB
	manager *Manager
	binding *Binding
}

func newFixture(tb testing.TB, dir string, o Options) *fixture {
	f := &fixture{scriptedLog: &scriptedLog{epoch: 1}, tb: tb}
	image, _, err := metadata.Apply(metadata.NewImage(), metadata.Entry{Command: metadata.CreateTopic{
		Name: "t", Partitions: 2, Config: map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "0"},
	}})
	f.must(err)
	o.Log, o.Image, o.Logger = f.scriptedLog, func() *metadata.Image { return image }, slog.New(slog.DiscardHandler)
	o.Unpack = record.NewBudget(admission.Default().Unpack)
	o.Store, err = statestore.Open(dir, statestore.EvenBudget(256<<20), o.Logger)
	f.must(err)
	f.manager = NewManager(o)
	tb.Cleanup(func() {
		f.manager.Close()
		f.must(o.Store.Close())
	})
	f.binding, err = f.manager.BindFor(image, []string{"t"}, nil, User{Node: flow.View.Named("")})
	f.must(err)
	return f
}

// simulate runs a test on a simulated clock.
func simulate(t *testing.T, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) { test(newFixture(t, "", Options{MaxBytes: 1 << 10})) })
}

func (f *fixture) must(err error) {
	f.tb.Helper()
	if err != nil {
		f.tb.Fatal(err)
	}
}

func (f *fixture) append(partition int, records ...record.Record) {
	var b record.Builder
	b.Reset(record.BuilderOptions{})
	for _, r := range records {
		b.Append(r)
	}
	data, err := b.Build(nil)
	f.must(err)
	f.change(func() {
		record.Batch(data).SetBaseOffset(int64(len(f.batches[partition])))
		f.batches[partition] = append(append(f.batches[partition], data), make([][]byte, len(records)-1)...)
	})
}

// put writes a row, or a tombstone if the value is empty.
func (f *fixture) put(partition int, key, value string) {
	r := record.Record{Key: []byte(key), Timestamp: time.Now().UnixMilli()}
	if value != "" {
		r.Value = []byte(value)
	}
	f.append(partition, r)
}

// want checks a row, which is empty if it is missing, or the error of a table that is unavailable.
func (f *fixture) want(key, want string) {
	f.tb.Helper()
	r, err := f.binding.Open(f.tb.Context())
	if err != nil {
		if !errcode.Is(err, errcode.TableUnavailable) || len(want) < 2 || !strings.Contains(err.Error(), want) {
			f.tb.Errorf("%s: %v, want %q", key, err, want)
		}
		return
	}
	defer r.Close()
	if got, _, err := r.Get("t", []byte(key)); err != nil || string(got) != want {
		f.tb.Errorf("%s is %q, %v; want %q", key, got, err, want)
	}
}

var errCutOff = errors.New("cut off")

func TestAnUnusableCopyIsNeverEmpty(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.put(0, "a", "1")
		f.change(func() { f.broken = errCutOff })
		began := time.Now()
		f.want("a", "it is loading")
		f.want("a", "cut off")
		if waited := time.Since(began); waited != maxWait {
			t.Errorf("two runs have waited for %v", waited)
		}
		f.change(func() { f.broken = nil })
		time.Sleep(time.Second)
		f.want("a", "1")

		f.change(func() { f.broken = errCutOff })
		time.Sleep(maxAge / 2)
		f.want("a", "1")
		time.Sleep(maxAge)
		f.want("a", "was last current")
	})
}

func TestAMissedTombstoneReloadsTheCopy(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.put(0, "kept", "1")
		f.put(0, "deleted", "1")
		f.want("deleted", "1")
		f.change(func() { f.broken = errCutOff })
		f.put(0, "deleted", "")
		time.Sleep(minTombstoneAge - time.Second)
		f.change(func() { f.batches[0][1], f.batches[0][2] = nil, nil })
		time.Sleep(2 * time.Second)
		f.change(func() { f.broken = nil })
		time.Sleep(5 * time.Second)
		f.want("deleted", "")
		f.want("kept", "1")
	})
}

func TestATruncatedLogReloadsTheCopy(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.put(0, "kept", "1")
		f.put(0, "lost", "1")
		f.want("lost", "1")
		f.change(func() { f.batches[0], f.common, f.epoch = f.batches[0][:1], 1, 2 })
		f.put(0, "new", "2")
		time.Sleep(time.Second)
		f.want("lost", "")
		f.want("new", "2")
	})
}

func TestCompactionAheadOfTheCopyHidesNoRow(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.put(0, "a", "1")
		f.want("a", "1")
		f.put(0, "b", "1")
		f.put(0, "a", "2")
		f.change(func() { f.start, f.broken, f.budget = 1, errCutOff, 1 })
		time.Sleep(time.Second)
		f.want("b", "1")
		f.want("a", "1")
	})
}

func TestTombstonesStayWhileTheyHideARow(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.put(0, "a", "1")
		f.put(0, "b", "")
		f.want("a", "1")
		time.Sleep(time.Millisecond) // a later timestamp
		f.put(1, "a", "")
		time.Sleep(2 * sweepEvery)
		f.want("a", "")
		if age, u := f.manager.Tombstones(f.manager.Image().Topic("t"), 0).MinAge, f.manager.find("t").status.Load().usage; age != math.MaxInt64 || u.entries != 1 {
			t.Errorf("tombstones stay for %v in the log, and the copy has %+v", age, u)
		}
		f.put(0, "a", "")
		time.Sleep(time.Second)
		if age := f.manager.Tombstones(f.manager.Image().Topic("t"), 0).MinAge; age != minTombstoneAge {
			t.Errorf("tombstones stay for %v", age)
		}
	})
}

// A replay repeats the timestamps, and writes each key to the partition that it now belongs to.
func TestAtEqualTimestampsThePartitionOfTheKeyDecides(t *testing.T) {
	simulate(t, func(f *fixture) {
		keys := []string{"a", "b", "c", "d", "e"}
		for _, key := range keys {
			home := int(record.PartitionForKey([]byte(key), 2))
			f.put(1-home, key, "old")
			f.put(home, key, "new")
		}
		for _, key := range keys {
			f.want(key, "new")
		}
	})
}

func TestADeletionInAnotherSpellingWinsAtEqualTimestamps(t *testing.T) {
	simulate(t, func(f *fixture) {
		for id := range 12 {
			plain, named := fmt.Sprint(id), fmt.Sprintf(`{"id":%d}`, id)
			f.put(int(record.PartitionForKey([]byte(plain), 2)), plain, "row")
			f.put(int(record.PartitionForKey([]byte(named), 2)), named, "")
			f.want(plain, "")
		}
	})
}

func TestACopyFarOverItsQuotaIsDroppedAndRetried(t *testing.T) {
	simulate(t, func(f *fixture) {
		for i := range 17 {
			f.put(0, fmt.Sprint(i), strings.Repeat("x", 1<<20))
		}
		f.put(0, "a", "1")
		f.want("a", "--max-table-bytes")
		if f.manager.find("t").status.Load().rows != nil {
			t.Error("the copy is kept")
		}
		f.change(func() { f.start = 17 })
		time.Sleep(reloadOverQuota + time.Second)
		f.want("a", "1")
	})
}

func TestAnIdleCopyIsReleased(t *testing.T) {
	simulate(t, func(f *fixture) {
		go f.manager.Run(f.tb.Context())
		f.put(0, "a", "1")
		r, err := f.binding.Open(f.tb.Context())
		f.must(err)
		defer r.Close()
		time.Sleep(keepIdle + time.Second)
		if _, _, err := r.Get("t", []byte("a")); f.manager.find("t") != nil || !pipeline.Aborts(err) {
			t.Errorf("a reader of the released copy gets %v", err)
		}
		f.want("a", "1")
	})
}

func TestSpellingsOfAKeyAreOneRow(t *testing.T) {
	simulate(t, func(f *fixture) {
		const plain, wrapped = `{"id": 42, "at": "eu"}`, `{"schema":{},"payload":{"at":"e\u0075","id":42.0}}`
		for _, step := range []struct{ key, value string }{{plain, "1"}, {wrapped, "2"}, {plain, ""}, {wrapped, "3"}} {
			f.put(0, step.key, step.value)
			f.must(f.binding.Sync(f.tb.Context()))
			f.want(`{"at":"eu","id":"42"}`, step.value)
			// Without the tombstone, compaction would bring back the row of the other spelling.
			if age := f.manager.Tombstones(f.manager.Image().Topic("t"), 0).MinAge; age == math.MaxInt64 != (step.value == "") {
				t.Errorf("after %q, tombstones stay for %v", step, age)
			}
		}
	})
}

func TestDifferentKeysStayApart(t *testing.T) {
	simulate(t, func(f *fixture) {
		for _, key := range []string{`{"user":1}`, `{"order":1}`, `1.1`, `1.10`, `2.5`, `{"price":3.50}`} {
			f.put(0, key, key)
		}
		for key, want := range map[string]string{
			`{"user": 1}`: `{"user":1}`, `{"order":1}`: `{"order":1}`, `{"other":1}`: "", `1.1`: `1.1`, `1.10`: `1.10`, `2.50`: "",
			`3.5`: `{"price":3.50}`, `3.500`: `{"price":3.50}`,
		} {
			f.want(key, want)
		}
	})
}

// BenchmarkGet reads random rows of about 80 bytes from a table of a million.
func BenchmarkGet(b *testing.B) {
	const keys = 1_000_000
	for name, cache := range map[string]int64{"cache": 128 << 20, "store": 0} {
		b.Run(name, func(b *testing.B) {
			f := newFixture(b, b.TempDir(), Options{MaxBytes: 1 << 30, CacheBytes: cache})
			records := make([]record.Record, 10_000)
			for first := 0; first < keys; first += len(records) {
				for i := range records {
					records[i] = record.Record{Key: fmt.Append(nil, first+i), Value: fmt.Appendf(nil, `{"name":"%070d"}`, first+i)}
				}
				f.append(0, records...)
			}
			for f.binding.Sync(b.Context()) != nil {
				pause(b.Context(), retryAfter)
			}
			r, err := f.binding.Open(b.Context())
			f.must(err)
			defer r.Close()
			var key []byte
			for i := 0; b.Loop(); i = (i + 618_033) % keys {
				key = strconv.AppendInt(key[:0], int64(i), 10)
				if _, found, err := r.Get("t", key); !found {
					b.Fatal(i, err)
				}
			}
		})
	}
}
