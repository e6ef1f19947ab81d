package logs

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// dryRunFS reads from a file system and discards every change. It does not embed the file system, so that no method can
// write to it by omission.
type dryRunFS struct{ files vfs.FS }

func (d dryRunFS) Open(name string) (vfs.File, error) {
	f, err := d.files.OpenReadOnly(name)
	if err != nil {
		return nil, err
	}
	return dryRunFile{f}, nil
}

func (d dryRunFS) OpenReadOnly(name string) (vfs.File, error) { return d.files.OpenReadOnly(name) }
func (d dryRunFS) ReadDir(dir string) ([]fs.DirEntry, error)  { return d.files.ReadDir(dir) }
func (d dryRunFS) Stat(name string) (fs.FileInfo, error)      { return d.files.Stat(name) }
func (d dryRunFS) FreeBytes(dir string) (uint64, error)       { return d.files.FreeBytes(dir) }

func (dryRunFS) Create(string) (vfs.File, error) { return vfs.NewMem().Create("discarded") }
func (dryRunFS) Remove(string) error             { return nil }
func (dryRunFS) RemoveAll(string) error          { return nil }
func (dryRunFS) Rename(_, _ string) error        { return nil }
func (dryRunFS) MkdirAll(string) error           { return nil }
func (dryRunFS) SyncDir(string) error            { return nil }

func (dryRunFS) Lock(string) (io.Closer, error)          { return nil, errors.ErrUnsupported }
func (dryRunFS) CommitMapped(string, func() error) error { return errors.ErrUnsupported }
func (dryRunFS) OpenMapped(string, int, fs.FileMode) (*os.File, error) {
	return nil, errors.ErrUnsupported
}

// dryRunFile is a read-only file that accepts the writes of a log's recovery.
type dryRunFile struct{ vfs.File }

func (dryRunFile) WriteAt(b []byte, _ int64) (int, error) { return len(b), nil }
func (dryRunFile) Sync() error                            { return nil }
func (dryRunFile) SyncData() error                        { return nil }
