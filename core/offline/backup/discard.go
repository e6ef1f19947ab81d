package backup

import (
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// discardFS lets a log.Importer run its checks without a disk. It has only the methods that an importer
// of the root directory calls.
type discardFS struct{ vfs.FS }

func (discardFS) SyncDir(string) error            { return nil }
func (discardFS) Remove(string) error             { return nil }
func (discardFS) Rename(_, _ string) error        { return nil }
func (discardFS) Create(string) (vfs.File, error) { return discardFile{}, nil }

type discardFile struct{ vfs.File }

func (discardFile) WriteAt(b []byte, _ int64) (int, error) { return len(b), nil }
func (discardFile) WritevAt([][]byte, int64) (int, error)  { return 0, nil }
func (discardFile) Allocate(int64) error                   { return nil }
func (discardFile) Sync() error                            { return nil }
func (discardFile) Close() error                           { return nil }
