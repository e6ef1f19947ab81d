package log

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

func openJournal(t *testing.T, fsys vfs.FS, o JournalOptions) *Journal {
	t.Helper()
	if err := vfs.MkdirAllSynced(fsys, "/data"); err != nil {
		t.Fatal(err)
	}
	j, err := OpenJournal(fsys, journalName, o)
	if err == nil {
		err = j.maintain(false)
	}
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// journaledLogs leaves two open logs with three entries each, of which only the journal has two durably.
func journaledLogs(t *testing.T, fsys vfs.FS, guard func(bool) error) (*Journal, []*Log) {
	t.Helper()
	j := openJournal(t, fsys, JournalOptions{Bytes: journalBytes, Guard: guard, eager: true})
	var logs []*Log
	for _, dir := range journalDirs {
		l, err := Open(fsys, dir, Options{Journal: j, inline: true})
		if err != nil {
			t.Fatal(err)
		}
		for i := range uint64(3) {
			store(t, l, command(i+1, 1, recordtest.Opaque(1, 1, 1000, 1)))
		}
		logs = append(logs, l)
	}
	return j, logs
}

func wantEnd(t *testing.T, fsys vfs.FS, j *Journal, dir string, want int64) {
	t.Helper()
	l, err := Open(fsys, dir, Options{Journal: j})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(checkOffsets(l), l.Close()); err != nil || l.EndOffset() != want {
		t.Fatalf("%s ends at %d, expected %d: %v", dir, l.EndOffset(), want, err)
	}
}

func TestJournalIsGuardedAndRemoved(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	var calls []bool
	j, logs := journaledLogs(t, disk, func(exists bool) error {
		if _, err := disk.CrashClone(nil).Stat(journalName); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the file exists during Guard(%v): %v", exists, err)
		}
		calls = append(calls, exists)
		return nil
	})
	if err := errors.Join(logs[0].Close(), logs[1].Close(), j.Close()); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(calls, []bool{false, true, false}) {
		t.Errorf("Guard was called with %v", calls)
	}
	wantEnd(t, disk.CrashClone(nil), nil, journalDirs[0], 3)
}

func TestUnwritableLogKeepsTheJournal(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	journaledLogs(t, disk, nil)
	faulty := vfs.NewFaulty(disk.CrashClone(nil), func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && strings.HasPrefix(op.Name, journalDirs[0]) {
			return syscall.EIO
		}
		return nil
	})
	j := openJournal(t, faulty, JournalOptions{Bytes: journalBytes, eager: true})
	wantEnd(t, faulty, j, journalDirs[1], 3)
	if _, err := Open(faulty, journalDirs[0], Options{Journal: j}); !errors.Is(err, syscall.EIO) {
		t.Fatalf("a log without its records: %v", err)
	}
	if err := j.Close(); !errors.Is(err, syscall.EIO) {
		t.Fatalf("Close: %v", err)
	}
	j = openJournal(t, faulty, JournalOptions{})
	faulty.SetHook(nil)
	wantEnd(t, faulty, j, journalDirs[0], 3)
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := faulty.Stat(journalName); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("the journal is left: %v", err)
	}
}

func TestDamagedHeaderDoesNotKeepTheJournal(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	_, logs := journaledLogs(t, disk, nil)
	after := disk.CrashClone(nil)
	f, err := after.Open(logs[0].active.name)
	if err == nil {
		_, err = f.WriteAt([]byte("rot"), 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	j := openJournal(t, after, JournalOptions{})
	if _, err := after.Stat(journalName); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the journal is left: %v", err)
	}
	var damage *CorruptionError
	if _, err := Open(after, journalDirs[0], Options{Journal: j}); !errors.As(err, &damage) {
		t.Errorf("a log without its records: %v", err)
	}
	wantEnd(t, after, j, journalDirs[1], 3)
}

func TestJournalIgnoresResetAndReplacedLogs(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	j, logs := journaledLogs(t, disk, nil)
	err := errors.Join(logs[0].Reset(50, 2, 70), logs[1].Close(), disk.RemoveAll(journalDirs[1]))
	if err != nil {
		t.Fatal(err)
	}
	store(t, logs[0], command(51, 2, recordtest.Opaque(1, 1, 1000, 2)))
	replacement, err := Open(disk, journalDirs[1], Options{Journal: j, inline: true})
	if err != nil {
		t.Fatal(err)
	}
	store(t, replacement, command(1, 1, recordtest.Opaque(1, 1, 2500, 2)))
	after := disk.CrashClone(nil)
	j = openJournal(t, after, JournalOptions{})
	wantEnd(t, after, j, journalDirs[0], 71)
	wantEnd(t, after, j, journalDirs[1], 1)
}

func TestJournalNeedsFreeSpace(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem(vfs.WithCapacity(createRoom*journalBytes - 1))
	journaledLogs(t, disk, nil)
	if _, err := disk.Stat(journalName); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("a journal on a small disk: %v", err)
	}
	wantEnd(t, disk.CrashClone(nil), nil, journalDirs[0], 3)
}

// TestConcurrentLogsShareTheJournal runs the policy as a broker does, and loses power while the logs are written.
func TestConcurrentLogsShareTheJournal(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem()
	var commits atomic.Int64
	enough := make(chan struct{})
	faulty := vfs.NewFaulty(disk, func(op vfs.Op) error {
		if op.Kind == vfs.OpSyncData && strings.HasPrefix(op.Name, journalName) && commits.Add(1) == 100 {
			close(enough)
		}
		return nil
	})
	j := openJournal(t, faulty, JournalOptions{Bytes: journalBytes})
	j.syncs.Add(crowdedSyncs) // syncs in memory are too short to overlap reliably
	ctx, stop := context.WithCancel(t.Context())
	var work sync.WaitGroup
	work.Go(func() { j.Run(ctx) })
	acknowledged := make([]atomic.Int64, 8)
	for i := range acknowledged {
		l, err := Open(faulty, fmt.Sprint("/data/", i), Options{Journal: j, SegmentBytes: 64 << 10})
		if err != nil {
			t.Fatal(err)
		}
		work.Go(func() {
			for n := int64(1); ctx.Err() == nil && err == nil; n++ {
				if err = l.StoreLog(command(uint64(n), 1, recordtest.Opaque(1, 1, 300, 1))); err == nil {
					acknowledged[i].Store(n)
				}
			}
			if err := errors.Join(err, l.Close()); err != nil {
				t.Error(err)
			}
		})
	}
	<-enough
	want := make([]int64, len(acknowledged))
	for i := range want {
		want[i] = acknowledged[i].Load()
	}
	after := disk.CrashClone(rand.New(rand.NewSource(1)))
	stop()
	work.Wait()
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	j = openJournal(t, after, JournalOptions{})
	for i := range want {
		l, err := Open(after, fmt.Sprint("/data/", i), Options{Journal: j})
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(checkOffsets(l), l.Close()); err != nil || l.EndOffset() < want[i] {
			t.Errorf("log %d ends at %d, but %d were acknowledged: %v", i, l.EndOffset(), want[i], err)
		}
	}
}
