package disk

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

const (
	// probeFile is rewritten at each probe, so that an idle broker notices a broken disk too.
	probeFile  = "probe"
	probeEvery = 2 * time.Second
	// stallAfter is how long a probe may take.
	stallAfter = 4 * time.Second
	// calmFor is how long a disk must work before it counts as healthy again. It keeps leaders from bouncing.
	calmFor = 5 * time.Second
	// recoveredRoom is the free space that ends api.DiskFull. It exceeds what the ballast releases at a time.
	recoveredRoom = 4 * ChangeRoom
	// refusalMemory is how long a segment that did not fit counts. A replica that still needs it tries again sooner.
	refusalMemory = 30 * time.Second
)

// Health finds out whether the disk can be written. Safe for concurrent use.
type Health struct {
	Space *Space

	mu        sync.Mutex // covers the fields below
	problem   string     // found by the last probe that found one
	problemAt time.Time
	probing   time.Time // when the probe in progress began
	refused   int64     // size of the last segment that did not fit
	refusedAt time.Time
}

// Problem returns api.DiskFull, DiskFailing or DiskStalled, or "" for a healthy disk. It does not access the disk.
func (h *Health) Problem() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case !h.probing.IsZero() && time.Since(h.probing) > stallAfter:
		return api.DiskStalled
	case time.Since(h.problemAt) < calmFor, h.problem != "" && !h.probing.IsZero():
		return h.problem
	}
	return ""
}

// Run probes the disk until ctx ends.
func (h *Health) Run(ctx context.Context) {
	for {
		select {
		case <-time.After(probeEvery):
			h.probe()
		case <-ctx.Done():
			return
		}
	}
}

func (h *Health) probe() {
	need := int64(ChangeRoom)
	h.mu.Lock()
	if time.Since(h.problemAt) >= calmFor+probeEvery {
		h.problem = ""
	}
	if h.problem == api.DiskFull {
		need = recoveredRoom
	}
	if time.Since(h.refusedAt) < refusalMemory {
		need = max(need, h.refused)
	}
	h.probing = time.Now()
	h.mu.Unlock()

	problem := h.examine(need)

	h.mu.Lock()
	defer h.mu.Unlock()
	if time.Since(h.probing) > stallAfter {
		problem = api.DiskStalled
	}
	if problem != "" {
		h.problem, h.problemAt = problem, time.Now()
	} else if time.Since(h.problemAt) >= calmFor {
		h.problem = ""
	}
	h.probing = time.Time{}
}

// examine checks that the disk has room for need bytes and accepts a write.
func (h *Health) examine(need int64) string {
	s := h.Space
	if s.Need(need) != nil {
		s.Make(RemoveRoom, ChangesKept) // a leadership transfer stores terms and votes
		return api.DiskFull
	}
	switch err := rewrite(s.FS, path.Join(s.Dir, probeFile)); {
	case vfs.IsFull(err):
		return api.DiskFull
	case IsFailure(err):
		return api.DiskFailing
	}
	return "" // other errors, such as too many open files, are not the disk's
}

func rewrite(fsys vfs.FS, name string) error {
	f, err := fsys.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = fsys.Create(name)
	}
	if err != nil {
		return err
	}
	if _, err = f.WriteAt([]byte{0}, 0); err == nil {
		err = f.SyncData()
	}
	return errors.Join(err, f.Close())
}

// IsFailure reports whether an error comes from a broken disk.
func IsFailure(err error) bool { return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EROFS) }

// Watch returns the file system for partitions. A log allocates whole segments, so it can be out of space while the
// disk still has many megabytes free.
func (h *Health) Watch() vfs.FS { return watchedFS{h.Space.FS, h} }

type watchedFS struct {
	vfs.FS
	health *Health
}

// Create watches the temporary files that become segments.
func (w watchedFS) Create(name string) (vfs.File, error) {
	f, err := w.FS.Create(name)
	if err != nil || !strings.HasSuffix(name, ".tmp") {
		return f, err
	}
	return watchedFile{f, w.health}, nil
}

type watchedFile struct {
	vfs.File
	health *Health
}

// Unwrap exposes the file to vfs.Cached and vfs.ChangeTime.
func (f watchedFile) Unwrap() vfs.File { return f.File }

func (f watchedFile) Allocate(size int64) error {
	err := f.File.Allocate(size)
	h := f.health
	h.mu.Lock()
	defer h.mu.Unlock()
	if vfs.IsFull(err) {
		h.refused, h.refusedAt = size, time.Now()
	} else if err == nil && size >= h.refused {
		h.refused = 0
	}
	return err
}
