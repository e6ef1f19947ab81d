package log

import (
	"errors"
	"fmt"
	"math/rand"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

const (
	journalName  = "/data/journal"
	journalBytes = 64 << 10
)

var journalDirs = []string{"/data/a/0", "/data/b/0"}

// journalScript runs a crashScript on each of two logs that share a journal and a recycler.
type journalScript struct {
	rng     *rand.Rand
	scripts []*crashScript
	fs      vfs.FS
	options Options
	logs    []*Log
}

func newJournalScript(seed int64) *journalScript {
	return &journalScript{
		rng:     rand.New(rand.NewSource(seed)),
		scripts: []*crashScript{newCrashScript(seed), newCrashScript(-seed)},
	}
}

// open opens everything and compares the logs with what was acknowledged.
func (s *journalScript) open(fsys vfs.FS) (err error) {
	s.fs, s.logs = fsys, make([]*Log, len(journalDirs))
	if s.options, err = crashOptions(fsys, FlushFsync); err != nil {
		return err
	}
	if s.options.Journal, err = OpenJournal(fsys, journalName, JournalOptions{Bytes: journalBytes, eager: true}); err != nil {
		return err
	}
	for i := range s.logs {
		if err := s.openLog(i); err != nil {
			return err
		}
	}
	return nil
}

func (s *journalScript) openLog(i int) (err error) {
	if s.logs[i], err = Open(s.fs, journalDirs[i], s.options); err != nil {
		return err
	}
	return s.scripts[i].compare(s.logs[i])
}

func (s *journalScript) run(fsys vfs.FS, steps int) error {
	err := s.open(fsys)
	if err == nil {
		err = s.options.Journal.maintain(false)
	}
	for ; steps > 0 && err == nil; steps-- {
		err = s.step(s.rng.Intn(len(s.logs)))
	}
	return err
}

func (s *journalScript) close() error {
	return errors.Join(s.logs[0].Close(), s.logs[1].Close(), s.options.Journal.Close())
}

func (s *journalScript) step(i int) error {
	l, c, j := s.logs[i], s.scripts[i], s.options.Journal
	j.crowdedUntil.Store(0)
	j.o.eager = s.rng.Intn(5) > 0 // journaled and direct syncs alternate
	switch p := s.rng.Intn(24); {
	case p < 3:
		return j.maintain(p == 0)
	case p < 4:
		if err := l.Close(); err != nil {
			return err
		}
		return s.openLog(i)
	case p < 5:
		return s.storeRelaxed(l, c)
	case p < 8:
		return s.storeAsLeader(l, c)
	}
	return c.step(l, FlushFsync)
}

func (s *journalScript) storeRelaxed(l *Log, c *crashScript) error {
	err := l.SetFlush(FlushRelaxed)
	for n := 0; n < 3 && err == nil; n++ {
		err = c.store(l, FlushRelaxed)
	}
	if err == nil {
		err = l.SetFlush(FlushFsync)
	}
	if err == nil {
		c.want.minLast = c.last
	}
	return err
}

// storeAsLeader defers the sync, and sometimes lets a checkpoint come first.
func (s *journalScript) storeAsLeader(l *Log, c *crashScript) error {
	c.fill++
	e := command(c.last+1, c.term, recordtest.Opaque(1, 1, s.rng.Intn(3000), c.fill))
	c.want.entries[e.Index], c.want.maxLast = e, e.Index
	_, err := l.StoreUnsynced([]*raft.Log{e})
	if err == nil && s.rng.Intn(3) == 0 {
		err = s.options.Journal.maintain(true)
	}
	if err == nil {
		err = l.Sync()
	}
	if err == nil {
		c.last, c.want.minLast = e.Index, e.Index
	}
	return err
}

// check verifies a disk offline, and then opens it.
func (s *journalScript) check(disk vfs.FS) error {
	replayed, err := WithJournal(disk, journalName)
	if err != nil {
		return err
	}
	ends := make([]uint64, len(journalDirs))
	for i, dir := range journalDirs {
		if err := vfs.OpenDirSynced(disk, dir); err != nil {
			return err
		}
		found, err := Verify(replayed, dir)
		if err != nil || len(found.Faults) > 0 {
			return fmt.Errorf("verify finds %v: %w", found.Faults, err)
		}
		ends[i] = found.LastIndex
	}
	if err := s.open(disk); err != nil {
		return err
	}
	for i, c := range s.scripts {
		if ends[i] != 0 && ends[i] != c.last {
			return fmt.Errorf("log %d ends at %d, but verify says %d", i, c.last, ends[i])
		}
	}
	return s.close()
}

// stopJournalEverywhere stops the script at each operation in turn, by a power loss or by a kill. The next process is
// stopped by a power loss, often during its replay.
func stopJournalEverywhere(seed int64, stop error, wrap func(vfs.FS) vfs.FS) error {
	for k := uint64(1); ; k++ {
		disk, s, rng := vfs.NewMem(), newJournalScript(seed), rand.New(rand.NewSource(seed<<32+int64(k)))
		faulty := vfs.NewFaulty(disk, vfs.FailFrom(k, stop))
		err := s.run(wrap(faulty), 50)
		if err == nil {
			err = s.close()
		}
		if faulty.Ops() < k {
			return err
		}
		if err != nil && !errors.Is(err, stop) {
			return fmt.Errorf("seed %d, operation %d: %w", seed, k, err)
		}
		if !errors.Is(stop, vfs.ErrKilled) {
			disk = disk.CrashClone([]*rand.Rand{nil, rng, rng}[k%3])
		}
		err = s.run(wrap(vfs.NewFaulty(disk, vfs.FailFrom(uint64(1+rng.Intn(150)), errLogPowerLoss))), 10)
		if err == nil || errors.Is(err, errLogPowerLoss) {
			err = s.check(wrap(disk.CrashClone(rng)))
		}
		if err != nil {
			return fmt.Errorf("seed %d, stopped at operation %d: %w", seed, k, err)
		}
	}
}

func TestJournalSurvivesCrashes(t *testing.T) {
	t.Parallel()
	for seed := range int64(*logCrashSeeds) {
		for _, stop := range []error{errLogPowerLoss, vfs.ErrKilled} {
			if err := stopJournalEverywhere(seed+1, stop, asIs); err != nil {
				t.Fatalf("%v: %v", stop, err)
			}
		}
	}
}

// TestJournalOperationsFail fails each operation alone. The process reopens a log that has failed and continues until a
// power loss.
func TestJournalOperationsFail(t *testing.T) {
	t.Parallel()
	failure := errors.New("input/output error")
	for seed := range int64(*logCrashSeeds) {
		for k := uint64(1); ; k++ {
			disk, s := vfs.NewMem(), newJournalScript(seed+1)
			faulty := vfs.NewFaulty(disk, nil)
			if err := s.run(faulty, 0); err != nil {
				t.Fatal(err)
			}
			at := faulty.Ops() + k
			faulty.SetHook(vfs.FailAt(at, failure))
			for range 40 {
				i := s.rng.Intn(len(s.logs))
				err := s.step(i)
				if errors.Is(err, failure) {
					err = s.reopenLogs()
				}
				if err != nil {
					t.Fatalf("seed %d, operation %d: %v", seed+1, k, err)
				}
			}
			if faulty.Ops() < at {
				break
			}
			if err := s.check(disk.CrashClone(nil)); err != nil {
				t.Fatalf("seed %d, operation %d failed: %v", seed+1, k, err)
			}
		}
	}
}

func (s *journalScript) reopenLogs() error {
	for i, l := range s.logs {
		if l != nil {
			_ = l.Close()
		}
		if err := s.openLog(i); err != nil {
			return err
		}
	}
	return nil
}

// forgetfulFS has a journal that no later process finds.
type forgetfulFS struct{ vfs.FS }

func (f forgetfulFS) OpenReadOnly(name string) (vfs.File, error) {
	return f.FS.OpenReadOnly(strings.Replace(name, journalName, "/none", 1))
}

// staleJournalFS replays records although their segment was cut since: the replay is the only reader of a header
// between the journal's Read and its removal.
type staleJournalFS struct {
	vfs.FS
	replaying *bool
}

func (f staleJournalFS) OpenReadOnly(name string) (vfs.File, error) {
	file, err := f.FS.OpenReadOnly(name)
	if name == journalName {
		*f.replaying = err == nil
	} else if err == nil && *f.replaying {
		return withoutCuts{file}, nil
	}
	return file, err
}

func (f staleJournalFS) SyncDir(dir string) error {
	*f.replaying = false
	return f.FS.SyncDir(dir)
}

type withoutCuts struct{ vfs.File }

func (f withoutCuts) ReadAt(b []byte, pos int64) (int, error) {
	n, err := f.File.ReadAt(b, pos)
	if pos == 0 && n == segmentHeaderSize {
		clear(b[cutPos : cutPos+2*sectorSize])
	}
	return n, err
}

func TestCrashTestCatchesBrokenJournals(t *testing.T) {
	t.Parallel()
	for name, wrap := range map[string]func(vfs.FS) vfs.FS{
		"no replay":    func(fsys vfs.FS) vfs.FS { return forgetfulFS{fsys} },
		"stale replay": func(fsys vfs.FS) vfs.FS { return staleJournalFS{fsys, new(bool)} },
		"no sync": func(fsys vfs.FS) vfs.FS {
			return brokenFS{fsys, func(f vfs.File) vfs.File {
				if strings.HasPrefix(f.Name(), journalName) {
					return unsyncedFile{f}
				}
				return f
			}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range int64(10) {
				if err := stopJournalEverywhere(seed+1, errLogPowerLoss, wrap); err != nil {
					t.Log("caught:", err)
					return
				}
			}
			t.Fatal("the crash test did not notice")
		})
	}
}
