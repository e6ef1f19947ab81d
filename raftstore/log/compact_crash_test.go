package log

import (
	"errors"
	"fmt"
	"math/rand"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// compactionScript writes, compacts and goes on, until an operation fails. It returns how many entries were acknowledged.
func compactionScript(t testing.TB, k *keyedLog, rounds int) (stored uint64, err error) {
	for round := range rounds {
		for i := range 12 {
			values := []string{fmt.Sprintf("%d=%d %s", i%5, round, strings.Repeat("v", 900)), fmt.Sprintf("r%d=%d", round, i), "no key"}
			if i == 7 {
				values = append(values, fmt.Sprintf("r%d=", round-1))
			}
			if err := k.store(pairs(t, values...)); err != nil {
				return stored, err
			}
			stored = k.index
		}
		if _, err := k.Compact(compactAll(stored)); err != nil {
			return stored, err
		}
	}
	return stored, k.Close()
}

// compactionCrash runs the script until each operation in turn is the last before a power loss, and after it once more.
func compactionCrash(t testing.TB, wrap func(vfs.FS) vfs.FS) error {
	for n := uint64(1); ; n++ {
		mem := vfs.NewMem()
		k := &keyedLog{fs: wrap(vfs.NewFaulty(mem, vfs.FailFrom(n, errLogPowerLoss))), o: Options{SegmentBytes: 8 << 10, inline: true}}
		var stored uint64
		var err error
		if k.Log, err = Open(k.fs, crashDir, k.o); err == nil {
			stored, err = compactionScript(t, k, 4)
		}
		if err == nil {
			return nil
		}
		if !errors.Is(err, errLogPowerLoss) {
			return fmt.Errorf("operation %d: %w", n, err)
		}
		for seed := range int64(3) {
			var rng *rand.Rand
			if seed > 0 {
				rng = rand.New(rand.NewSource(int64(n)*10 + seed))
			}
			if err := afterCompactionCrash(t, k, mem.CrashClone(rng), stored); err != nil {
				return fmt.Errorf("power lost at operation %d, variant %d: %w", n, seed, err)
			}
		}
	}
}

// afterCompactionCrash opens what a crash has left, compares it with what was written, and compacts that.
func afterCompactionCrash(t testing.TB, before *keyedLog, disk vfs.FS, stored uint64) error {
	if report, err := Verify(disk, crashDir); stored > 0 && (err != nil || len(report.Faults) > 0) {
		return fmt.Errorf("verify finds %+v: %w", report.Faults, err)
	}
	l, err := Open(disk, crashDir, before.o)
	if err != nil {
		return err
	}
	defer l.Close()
	if last := l.state.Load().tail().lastIndex; last < stored {
		return fmt.Errorf("the log ends at %d, and %d was stored", last, stored)
	}
	after := &keyedLog{Log: l, fs: disk, o: before.o, index: l.state.Load().tail().lastIndex, written: before.written}
	if stored < after.index { // its entry was not noted, as it was not acknowledged
		if err := l.DeleteRange(stored+1, after.index); err != nil {
			return err
		}
		after.index = stored
	}
	if err := errors.Join(after.compare(after.all(t)), checkFiles(disk, l)); err != nil {
		return err
	}
	after.compact(t, nil)
	return after.compare(after.all(t))
}

func TestCompactionSurvivesPowerLoss(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	if err := compactionCrash(t, asIs); err != nil {
		t.Fatal(err)
	}
}

// unsyncedWhole is a compaction that does not make its file durable before that takes the place of others.
type unsyncedWhole struct{ vfs.File }

func (unsyncedWhole) Sync() error { return nil }

// unsyncedNames is a compaction that removes what it has replaced before that is durable.
type unsyncedNames struct{ vfs.FS }

func (unsyncedNames) SyncDir(string) error { return nil }

func TestCompactionCrashTestCatches(t *testing.T) {
	for name, wrap := range map[string]func(vfs.FS) vfs.FS{
		"file not synced": func(fsys vfs.FS) vfs.FS {
			return brokenFS{fsys, func(f vfs.File) vfs.File { return unsyncedWhole{f} }}
		},
		"name not synced": func(fsys vfs.FS) vfs.FS { return unsyncedNames{fsys} },
	} {
		t.Run(name, func(t *testing.T) {
			if err := compactionCrash(t, wrap); err == nil {
				t.Fatal("the crash test did not notice")
			} else {
				t.Log("caught:", err)
			}
		})
	}
}

// TestCompactionFails: whatever operation fails, the log goes on or takes nothing more, and nothing is lost.
func TestCompactionFails(t *testing.T) {
	failure := errors.New("input/output error")
	for n := uint64(1); ; n++ {
		mem := vfs.NewMem()
		k := newKeyedLog(t, mem, 8<<10)
		if _, err := compactionScript(t, k, 2); err != nil {
			t.Fatal(err)
		}
		faulty := vfs.NewFaulty(mem, nil)
		k.fs = faulty
		k.open(t)
		for i := range 30 {
			if err := k.store(pairs(t, fmt.Sprintf("%d=%s", i%4, strings.Repeat("w", 900)))); err != nil {
				t.Fatal(err)
			}
		}
		before := faulty.Ops()
		faulty.SetHook(vfs.FailAt(before+n, failure))
		_, err := k.Compact(compactAll(k.index))
		if err != nil && !errors.Is(err, failure) {
			t.Fatalf("operation %d: %v", n, err)
		}
		reached := faulty.Ops() >= before+n
		faulty.SetHook(nil)
		k.check(t)
		if k.Failed() == nil {
			k.compact(t, nil)
			k.check(t)
		}
		_ = k.Close()
		k.open(t)
		k.check(t)
		if err := k.Close(); err != nil {
			t.Fatal(err)
		}
		if !reached {
			return
		}
	}
}
