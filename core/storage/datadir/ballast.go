package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// The ballast takes a hundredth of what is free, within these bounds.
const (
	minBallast = 1 << 20
	maxBallast = 16 << 20
	// ballastUnit is a multiple of the blocks of file systems: a part of one that is given up frees nothing.
	ballastUnit = 64 << 10
)

// Ballast is a file that takes space only to give it up: on a full disk the changes that free space need some
// themselves. It is given up piece by piece, each less than the segment of a log takes, so that records do not
// take it instead. Safe for concurrent use.
type Ballast struct {
	fs   vfs.FS
	name string

	mu   sync.Mutex // covers size, and is held while the file is changed
	size int64      // bytes that the file takes
}

// OpenBallast opens the ballast of the data directory, which may have none yet.
func (d *Dir) OpenBallast() (*Ballast, error) {
	b := &Ballast{fs: d.fs, name: d.Ballast()}
	info, err := d.fs.Stat(b.name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("open ballast: %w", err)
	}
	if err == nil {
		b.size = info.Size()
	}
	return b, nil
}

// GiveUp frees up to n bytes, but leaves keep bytes of the ballast. It returns how many bytes it freed.
func (b *Ballast) GiveUp(n, keep int64) int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	n = min(n, b.size-keep)
	if n <= 0 {
		return 0
	}
	f, err := b.fs.Open(b.name)
	if err != nil {
		return 0
	}
	defer f.Close()
	if err := f.Truncate(b.size - n); err != nil {
		return 0
	}
	_ = f.Sync() // some file systems free the space only then
	b.size -= n
	return n
}

// Renew brings the ballast to its full size when free bytes, those of its file system, are enough for that and leave
// as much for others.
func (b *Ballast) Renew(free int64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	want := min(max((free+b.size)/100, minBallast), maxBallast) / ballastUnit * ballastUnit
	if missing := want - b.size; missing <= 0 || free < 2*missing {
		return nil
	}
	if err := b.extendLocked(want); err != nil {
		return fmt.Errorf("renew ballast: %w", err)
	}
	b.size = want
	return nil
}

func (b *Ballast) extendLocked(want int64) error {
	f, err := b.fs.Open(b.name)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = b.fs.Create(b.name)
	}
	if err != nil {
		return err
	}
	err = f.Allocate(want)
	if err != nil {
		err = errors.Join(err, f.Truncate(b.size))
	}
	return errors.Join(err, f.Close())
}
