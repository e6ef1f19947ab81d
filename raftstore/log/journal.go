package log

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/raftstore/internal/journal"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

const (
	// maxJournaled is the largest append that is journaled. For a larger one, writing it twice costs more than its sync.
	maxJournaled = 32 << 10
	// Appends are journaled for crowdedFor after one has found crowdedSyncs in progress. That number alone is unsteady:
	// during short system calls, the Go scheduler starts no further ones.
	crowdedSyncs = 2
	crowdedFor   = time.Second
	// createAfter is how many appends must have met that condition before the file is created.
	createAfter = 100
	// createRoom is the free space, as a multiple of the journal's size, without which the file is not created.
	createRoom = 16
	// checkpointEvery bounds the time for which records exist only in the journal and the page cache.
	checkpointEvery = 5 * time.Second
)

// ErrJournalDamaged means that acknowledged entries of unknown logs may be missing.
var ErrJournalDamaged = journal.ErrDamaged

// JournalOptions configure OpenJournal.
type JournalOptions struct {
	// Bytes is the size of the file, from 64 KiB to 1 GiB. With 0, no file is created.
	Bytes int64
	// Guard is called with true before the file is created, and with false when there is none. In between, a program that
	// ignores the journal must not open the logs. It may be nil.
	Guard  func(exists bool) error
	Logger *slog.Logger // nil: no logs

	// eager journals every small append, so that tests need no concurrency.
	eager bool
}

// Journal lets the logs below one directory share their syncs. When several of them sync at once, a small append is
// copied to the journal, and its segment is synced later. A log syncs its own segment whenever the journal is absent,
// full or broken. Safe for concurrent use.
type Journal struct {
	fs   vfs.FS
	name string
	o    JournalOptions

	opened       time.Time
	crowdedUntil atomic.Int64 // a time.Duration since opened

	writer  atomic.Pointer[journal.Writer] // nil until the file is created
	syncs   atomic.Int32                   // in progress, of all logs
	crowded atomic.Int64                   // appends that found no file
	due     chan struct{}                  // has an element when Run has work
	erase   atomic.Bool                    // Erase was called since the last erasure
	// inherited means that the file of an earlier process could not be replayed completely. It is not written then.
	inherited bool

	mu sync.Mutex // held during a replay; below head.mu
	// behind holds the closed logs whose segments may lack records of the journal.
	behind map[string]bool
}

// OpenJournal replays and removes the journal that a crash has left. It must precede Open for every log below the
// journal's directory. If a log cannot be written, the journal is kept and Open of that log tries again.
func OpenJournal(fsys vfs.FS, name string, o JournalOptions) (*Journal, error) {
	if o.Bytes != 0 && (o.Bytes < journal.MinBytes || o.Bytes > journal.MaxBytes) {
		return nil, fmt.Errorf("a journal size of %d bytes is not in %d..%d", o.Bytes, journal.MinBytes, journal.MaxBytes)
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Guard == nil {
		o.Guard = func(bool) error { return nil }
	}
	j := &Journal{fs: fsys, name: name, o: o, opened: time.Now(), due: make(chan struct{}, 1), behind: map[string]bool{}}
	records, err := journal.Read(fsys, name)
	if err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	for dir, records := range byLog(records) {
		if err := replay(fsys, path.Dir(name), records); err != nil {
			o.Logger.Error("cannot replay the journal for a log, which stays unavailable", "dir", dir, "error", err)
			j.behind[dir], j.inherited = true, true
		}
	}
	if len(records) > 0 {
		o.Logger.Info("replayed the journal", "appends", len(records), "failed_logs", len(j.behind))
	}
	if !j.inherited {
		if err := j.remove(); err != nil { // a second replay is harmless
			o.Logger.Warn("cannot remove the journal; it is disabled until the next startup", "error", err)
			j.inherited = true
		}
	}
	return j, nil
}

func (j *Journal) remove() error {
	if err := journal.Remove(j.fs, j.name); err != nil {
		return err
	}
	return j.o.Guard(false)
}

// Run creates the file when it is needed, and empties it, until ctx ends.
func (j *Journal) Run(ctx context.Context) {
	tick := time.NewTicker(checkpointEvery)
	defer tick.Stop()
	for failing := false; ; {
		var err error
		select {
		case <-j.due:
			err = j.maintain(false)
		case <-tick.C:
			err = j.maintain(true)
		case <-ctx.Done():
			return
		}
		if err != nil && !failing {
			j.o.Logger.Warn("cannot maintain the journal; partitions sync their own files if necessary", "error", err)
		}
		failing = err != nil
	}
}

// Erase has Run overwrite the journal's copies of earlier appends. It does not wait.
func (j *Journal) Erase() {
	if j.writer.Load() != nil {
		j.erase.Store(true)
		j.wake()
	}
}

func (j *Journal) wake() {
	select {
	case j.due <- struct{}{}:
	default:
	}
}

func (j *Journal) maintain(all bool) error {
	if w := j.writer.Load(); w != nil {
		if j.erase.Swap(false) {
			return errors.Join(w.Erase(), w.Failure())
		}
		return errors.Join(w.Checkpoint(all), w.Failure())
	}
	if j.o.Bytes == 0 || j.inherited || j.crowded.Load() < createAfter && !j.o.eager {
		return nil
	}
	if free, err := j.fs.FreeBytes(path.Dir(j.name)); err == nil && free < uint64(createRoom*j.o.Bytes) {
		return nil
	}
	if err := j.o.Guard(true); err != nil {
		return err
	}
	w, err := journal.Create(j.fs, j.name, j.o.Bytes, j.wake)
	j.writer.Store(w)
	return err
}

// add returns nil if the log is to sync the append itself.
func (j *Journal) add(s journal.Source, p journal.Place, data [][]byte, size int64) *journal.Commit {
	if size > maxJournaled || !j.isCrowded() {
		return nil
	}
	if w := j.writer.Load(); w != nil {
		return w.Add(s, p, data, int(size))
	}
	if j.crowded.Add(1) == createAfter {
		j.wake()
	}
	return nil
}

// isCrowded reports whether several logs compete for the disk. j may be nil.
func (j *Journal) isCrowded() bool {
	if j == nil {
		return false
	}
	now := time.Since(j.opened)
	if j.syncs.Load() >= crowdedSyncs {
		j.crowdedUntil.Store(int64(now + crowdedFor))
	}
	return now < time.Duration(j.crowdedUntil.Load()) || j.o.eager
}

// admit prepares the opening of a log, and returns the name of its directory in the journal.
func (j *Journal) admit(dir string) (string, error) {
	name, err := filepath.Rel(path.Dir(j.name), dir)
	if name = filepath.ToSlash(name); err != nil || !fs.ValidPath(name) {
		return "", fmt.Errorf("the log is outside the directory of the journal %s", j.name)
	}
	return name, j.catchUp(name)
}

// leaveBehind notes that a log was closed without a sync of its journaled bytes.
func (j *Journal) leaveBehind(dir string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.behind[dir] = true
}

// catchUp replays the records of a log that is behind.
func (j *Journal) catchUp(dir string) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.catchUpLocked(dir)
}

func (j *Journal) catchUpLocked(dir string) (err error) {
	if !j.behind[dir] {
		return nil
	}
	var records []journal.Record
	if w := j.writer.Load(); w != nil {
		records, err = w.Read()
	} else {
		records, err = journal.Read(j.fs, j.name)
	}
	if err == nil {
		err = replay(j.fs, path.Dir(j.name), byLog(records)[dir])
	}
	if err != nil {
		return fmt.Errorf("replay the journal for %s: %w", dir, err)
	}
	delete(j.behind, dir)
	return nil
}

// Close removes the file, unless a log still needs it. Run must have returned, and all logs must be closed.
func (j *Journal) Close() (err error) {
	j.mu.Lock()
	for dir := range j.behind {
		err = errors.Join(err, j.catchUpLocked(dir))
	}
	j.mu.Unlock()
	w := j.writer.Load()
	if w != nil {
		err = errors.Join(err, w.Close())
	}
	if err == nil && (w != nil || j.inherited || j.crowded.Load() >= createAfter) {
		err = j.remove()
	}
	if err != nil {
		return fmt.Errorf("close journal: %w", err)
	}
	return nil
}
