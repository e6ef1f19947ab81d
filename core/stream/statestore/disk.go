package statestore

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/wasmill/wasmill/core/errcode"
)

const retryWritesEvery = 200 * time.Millisecond

// patientFS hides write errors from Pebble, which would retry without a pause or treat them as fatal. A failed write is
// retried until it succeeds. Nothing is synced, because the files do not survive a restart.
type patientFS struct {
	vfs.FS
	retries atomic.Bool // the database is open
	closing chan struct{}
	abandon func() // makes failing writes report success, so that the database can close

	mu      sync.Mutex // covers the fields below
	waiting int        // writes that are being retried
	signal  context.Context
	raise   context.CancelCauseFunc
}

func newPatientFS(fs vfs.FS) *patientFS {
	p := &patientFS{FS: fs, closing: make(chan struct{})}
	p.abandon = sync.OnceFunc(func() { close(p.closing) })
	p.signal, p.raise = context.WithCancelCause(context.Background())
	return p
}

func (p *patientFS) beginRetries() { p.retries.Store(true) }

func (p *patientFS) abandoned() bool {
	select {
	case <-p.closing:
		return true
	default:
		return false
	}
}

// stuck returns a context that ends, with the error as its cause, when a write is waiting for the disk.
func (p *patientFS) stuck() context.Context {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.signal
}

func (p *patientFS) retry(write func() error) error {
	err := write()
	if err == nil || !p.retries.Load() {
		return err
	}
	p.mu.Lock()
	p.waiting++
	p.raise(err)
	p.mu.Unlock()
	for err != nil && !p.abandoned() {
		select {
		case <-p.closing:
		case <-time.After(retryWritesEvery):
			err = write()
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waiting--; p.waiting == 0 {
		p.signal, p.raise = context.WithCancelCause(context.Background())
	}
	return nil
}

func (p *patientFS) Create(name string, category vfs.DiskWriteCategory) (file vfs.File, err error) {
	err = p.retry(func() (err error) {
		file, err = p.FS.Create(name, category)
		return err
	})
	if err == nil && file == nil { // abandoned
		return vfs.NewMem().Create("abandoned", category)
	}
	if err != nil {
		return nil, err
	}
	return patientFile{File: file, fs: p}, nil
}

// OpenDir returns a directory that is never synced. Pebble panics if such a sync fails.
func (p *patientFS) OpenDir(name string) (vfs.File, error) {
	dir, err := p.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return patientFile{File: dir, fs: p}, nil
}

func (p *patientFS) Unwrap() vfs.FS { return p.FS }

type patientFile struct {
	vfs.File
	fs *patientFS
}

func (f patientFile) Write(b []byte) (int, error) {
	rest := b
	err := f.fs.retry(func() error {
		n, err := f.File.Write(rest)
		rest = rest[n:]
		return err
	})
	if err != nil {
		return len(b) - len(rest), err
	}
	return len(b), nil
}

func (patientFile) Preallocate(_, _ int64) error { return nil }
func (patientFile) Sync() error                  { return nil }
func (patientFile) SyncData() error              { return nil }
func (patientFile) SyncTo(int64) (bool, error)   { return true, nil }

func storageError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.ENOSPC):
		return errcode.New(errcode.DiskFull, "no room for the local copy of the state: %w; free disk space", err)
	}
	return errcode.New(errcode.StorageFailed, "the local copy of the state is unusable: %w", err)
}
