package disk

import (
	"errors"
	"log/slog"
	"math"
	"syscall"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// The databases of the metadata and of the votes grow by pages, and a commit of theirs that finds no room ends
// their groups: the metadata is left alone while there is less space than this. What takes something away, or
// lets retention do so, needs little, and is what a full disk wants.
const (
	ChangeRoom = 1 << 20
	RemoveRoom = 64 << 10
	// startRoom is what a start takes of the disk: terms and votes, and what Raft writes as a leader.
	startRoom = 256 << 10
	// MaintainRoom is what snapshots take as a rule.
	MaintainRoom = 256 << 10
	// ChangesKept is what maintenance leaves of the ballast, for changes of the metadata.
	ChangesKept = 512 << 10
	// recycleAbove is the free space that recycled files must leave. It is enough to renew the largest ballast.
	recycleAbove = 32 << 20
)

// Space is the disk of the data directory, and what the broker keeps on it for later. Before it says that the disk
// is full, dropped segment files that wait for reuse give way, and then, to what a full disk calls for, the
// ballast. Safe for concurrent use.
type Space struct {
	FS       vfs.FS
	Dir      string
	Recycler *log.Recycler    // may be nil
	Ballast  *datadir.Ballast // nil: could not be opened
	Logger   *slog.Logger
}

// Open opens what is given up for want of space, and makes some for the start. A broker can do without either:
// then it is told that the disk is full earlier.
func Open(fsys vfs.FS, path string, dir *datadir.Dir, recycleBytes int64, logger *slog.Logger) *Space {
	s := &Space{FS: fsys, Dir: path, Logger: logger}
	var err error
	if s.Ballast, err = dir.OpenBallast(); err != nil {
		logger.Warn("no disk space is reserved until the next startup", "error", err)
	}
	if recycleBytes > 0 {
		if s.Recycler, err = log.OpenRecycler(fsys, dir.Recycle(), recycleBytes); err != nil {
			logger.Warn("segment file recycling is disabled until the next startup", "error", err)
		}
	} else if err := fsys.RemoveAll(dir.Recycle()); err != nil {
		logger.Warn("deleted segments of an earlier run remain on disk", "error", err)
	}
	s.Make(startRoom, 0)
	s.Renew()
	return s
}

// free is how many bytes the disk has; false where that is not known.
func (s *Space) free() (int64, bool) {
	free, err := s.FS.FreeBytes(s.Dir)
	return int64(min(free, math.MaxInt64)), err == nil
}

// Need refuses what a full disk could not take.
func (s *Space) Need(bytes int64) error {
	free, known := s.free()
	if !known || free >= bytes {
		return nil // where it is not known, trying is the way to find out
	}
	if s.Recycler != nil && s.Recycler.Release(bytes-free) > 0 {
		free, _ = s.free()
	}
	if free >= bytes {
		return nil
	}
	return fullDisk("the disk has %d KiB free and the operation needs %d", free>>10, bytes>>10)
}

// NeedToFree is need for what frees space: it takes of the ballast too.
func (s *Space) NeedToFree(bytes int64) error {
	err := s.Need(bytes)
	if err != nil && s.giveUp(bytes, 0) >= bytes {
		return nil
	}
	return err
}

// Make frees space so that the disk has so many bytes, as far as there is something to give up; it leaves keep bytes
// of the ballast.
func (s *Space) Make(bytes, keep int64) {
	if s.Need(bytes) != nil {
		free, _ := s.free()
		s.giveUp(bytes-free, keep)
	}
}

func (s *Space) giveUp(bytes, keep int64) int64 {
	if s.Ballast == nil {
		return 0
	}
	freed := s.Ballast.GiveUp(bytes, keep)
	if freed > 0 {
		s.Logger.Warn("disk full; released reserved space", "bytes", freed)
	}
	return freed
}

// Renew keeps space for the next time when the disk is full, if there is enough now. Recycled files give way first.
func (s *Space) Renew() {
	_ = s.Need(recycleAbove) // a disk with less is not full
	free, known := s.free()
	if !known || s.Ballast == nil {
		return
	}
	if err := s.Ballast.Renew(free); err != nil {
		s.Logger.Warn("cannot reserve disk space; retrying", "error", err)
	}
}

// fullDisk is the refusal for want of space.
func fullDisk(format string, args ...any) *errcode.Error {
	return errcode.New(errcode.DiskFull, format+"; reads continue; delete a topic, lower retention.bytes or "+
		"retention.ms, or remove other files, and retry", args...).With("retry_after_ms", 1000)
}

// StorageError gives a failure of the storage its code, unless it has one.
func StorageError(err error) error {
	var known *errcode.Error
	switch {
	case err == nil, errors.As(err, &known):
		return err
	case vfs.IsFull(err):
		return fullDisk("the disk is full: %w", err)
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return errcode.New(errcode.TooManyOpenFiles, "%w; raise the limit (ulimit -n, LimitNOFILE), close connections or delete topics", err)
	}
	return errcode.New(errcode.StorageFailed, "%w", err)
}
