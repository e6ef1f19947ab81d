package statestore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/state"
)

func newCopy(t testing.TB, fs vfs.FS) *Copy {
	s := newStore(fs, "state", StateBudget(64<<20), slog.New(slog.DiscardHandler))
	t.Cleanup(func() { _ = s.Close() })
	c, err := s.NewCopy()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func fetchOnce(data []byte) Fetch {
	return func(context.Context, int64) ([]byte, int64, error) { return data, 1, nil }
}

func exampleCheckpoint(t testing.TB) []byte {
	c := newCopy(t, vfs.NewMem())
	table := state.NewTable(c, state.Usage{})
	s := table.Stage("m")
	s.Put([]byte("c"), nil, 0)
	table.Checkpointed()
	s.Begin(16)
	s.Put([]byte("a"), []byte("1"), 0)
	s.Put([]byte("b"), []byte("2"), 16)
	s.Delete([]byte("c"))
	s.Put([]byte("never stored"), nil, 0)
	s.Delete([]byte("never stored"))
	s.SetTimer([]byte("a"), 48)
	s.Flush()
	data, err := Checkpoint(table, 7, time.UnixMilli(0))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// The records are those of docs/formats/state.md.
func TestCheckpointFormat(t *testing.T) {
	data := exampleCheckpoint(t)
	records, err := record.NewDecoder(record.StoredLimits()).Decode(data, nil)
	var got []string
	for _, r := range records {
		got = append(got, fmt.Sprintf("%x=%x", r.Key, r.Value))
	}
	want := []string{
		"6d006b61=0031", "6d006b62=01800000000000002032", "6d006b63=", "6d0074800000000000003061=00",
		"6d0063=8000000000000010", "00=01" + "0000000000000007" + "000000000000002c" + "0000000000000001" +
			"0000000000000004",
	}
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("records %q, %v; want %q", got, err, want)
	}
	c := newCopy(t, vfs.NewMem())
	table, position, err := c.Load(t.Context(), fetchOnce(data), 7)
	if err != nil {
		t.Fatal(err)
	}
	if value, _ := table.Stage("m").Get([]byte("b")); position != 7 || string(value) != "2" {
		t.Errorf("loaded %q at %d", value, position)
	}
	if _, _, err := c.Load(t.Context(), fetchOnce(data), 8); err == nil || !strings.Contains(err.Error(), "ends at") {
		t.Errorf("a changelog without its last checkpoint: %v", err)
	}
}

// A state is in memory after a restart if it fits, although it is larger than an even share.
func TestLoadUsesTheDiskOnlyForAStateThatDoesNotFit(t *testing.T) {
	const checkpoints, keys, valueBytes = 40, 100, 1000
	source := state.NewTable(nil, state.Usage{})
	var log [][]byte
	for n := range checkpoints {
		for k := range keys {
			source.Stage("m").Put(fmt.Append(nil, n*keys+k), make([]byte, valueBytes), 0)
		}
		source.Stage("m").Delete(fmt.Append(nil, n/2))
		data, err := Checkpoint(source, int64(n), time.UnixMilli(0))
		if log = append(log, data); err != nil {
			t.Fatal(err)
		}
		source.Checkpointed()
	}
	fetch := func(_ context.Context, at int64) ([]byte, int64, error) {
		return log[min(at, checkpoints-1)], min(at+1, checkpoints), nil
	}
	for budget, fits := range map[int64]bool{4 << 20: true, 1 << 20: false} {
		c := newCopy(t, vfs.NewMem())
		c.store.budget.Tables = budget
		table, position, err := c.Load(t.Context(), fetch, checkpoints-1)
		if err != nil {
			t.Fatal(err)
		}
		if table.Complete() != fits || table.Usage() != source.Usage() || position != checkpoints-1 || int64(table.Held()) > 2*budget {
			t.Errorf("with %d bytes, complete is %t, and it holds %d bytes for %+v at %d", budget, table.Complete(), table.Held(), table.Usage(), position)
		}
		for k := range checkpoints * keys {
			if value, found := table.Stage("m").Get(fmt.Append(nil, k)); found != (k >= checkpoints/2) || found && len(value) != valueBytes {
				t.Fatalf("with %d bytes, key %d has %d bytes; found: %t", budget, k, len(value), found)
			}
		}
	}
}

func FuzzLoad(f *testing.F) {
	f.Add([]byte("m\x00ka"), []byte("\x01short"))
	f.Add([]byte("m\x00t"), []byte{0})
	f.Add([]byte("m\x00c"), []byte("12345678"))
	f.Add([]byte(markerKey), []byte{markerVersion})
	store := newCopy(f, vfs.NewMem()).store
	f.Fuzz(func(t *testing.T, key, value []byte) {
		var w record.Builder
		w.Reset(record.BuilderOptions{})
		w.Append(record.Record{Key: key, Value: value})
		w.Append(record.Record{Key: []byte(markerKey), Value: Marker{}.encode()})
		data, err := w.Build(nil)
		c, copyErr := store.NewCopy()
		if err != nil || copyErr != nil {
			t.Fatal(err, copyErr)
		}
		table, _, err := c.Load(t.Context(), fetchOnce(data), 0)
		if err != nil {
			if !errcode.Is(err, errcode.CorruptMessage) {
				t.Fatal(err)
			}
			return
		}
		s := table.Stage("m")
		s.First(nil, nil)
		s.PopTimer()
	})
}

func TestFullDiskFailsWritesUntilThereIsRoom(t *testing.T) {
	var full atomic.Bool
	c := newCopy(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if full.Load() && op.Kind == errorfs.OpFileWrite {
			return syscall.ENOSPC
		}
		return nil
	})))
	value := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	write := func(n int) error {
		b := c.NewBatch()
		b.Set(fmt.Append(nil, n), value)
		return b.Apply(t.Context())
	}
	fill := func() {
		full.Store(true)
		var err error
		for n := 0; err == nil; n++ {
			err = write(n)
		}
		if !errcode.Is(err, errcode.DiskFull) {
			t.Fatal(err)
		}
	}
	if err := write(-1); err != nil {
		t.Fatal(err)
	}
	fill()
	full.Store(false)
	for write(0) != nil {
		<-time.After(time.Millisecond)
	}
	if got, err := c.Get([]byte("-1")); err != nil || !slices.Equal(got, value) {
		t.Errorf("a value from before the disk was full: %d bytes, %v", len(got), err)
	}
	fill() // the store must close in this condition too
}

func TestFailedSyncsAreHarmless(t *testing.T) {
	c := newCopy(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData {
			return syscall.EIO
		}
		return nil
	})))
	b := c.NewBatch()
	b.Set([]byte("key"), []byte("value"))
	if err := errors.Join(b.Apply(t.Context()), c.store.db.(pebbleDB).Flush()); err != nil {
		t.Fatal(err)
	}
	if got, err := c.Get([]byte("key")); err != nil || string(got) != "value" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestStateBudget(t *testing.T) {
	for memory, want := range map[int64]Budget{8: {4, 2}, 128: {64, 32}, 192: {64, 64}, 256: {64, 96}, 1024: {256, 384}} {
		if got := StateBudget(memory << 20); got != (Budget{want.Database << 20, want.Tables << 20}) {
			t.Errorf("%d MiB are divided into %+v, want %+v MiB", memory, got, want)
		} else if memory <= 128 && got != EvenBudget(memory<<20) {
			t.Errorf("%d MiB are not divided evenly: %+v", memory, got)
		}
	}
}
