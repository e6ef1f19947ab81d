package boltfile

import (
	"bytes"
	"errors"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// EraseFreePages overwrites the pages that the newest transaction does not use: they hold deleted values. No write
// transaction may be open, nor a read transaction that began before the last commit.
func EraseFreePages(fsys vfs.FS, name string) (err error) {
	f, err := fsys.Open(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return err
	}
	c := &checker{file: f, name: name, seen: map[uint64]bool{0: true, 1: true}}
	if err := c.walkUsed(size); err != nil {
		return err
	}
	if c.freelist != noFreelist {
		if _, err := c.page(c.freelist); err != nil {
			return err
		}
	}
	page, zeros, erased := make([]byte, c.pageSize), make([]byte, c.pageSize), false
	for id := range size / c.pageSize {
		if c.seen[uint64(id)] {
			continue
		}
		if _, err := f.ReadAt(page, id*c.pageSize); err != nil {
			return err
		}
		if !bytes.Equal(page, zeros) {
			if _, err := f.WriteAt(zeros, id*c.pageSize); err != nil {
				return err
			}
			erased = true
		}
	}
	if !erased {
		return nil
	}
	return f.SyncData()
}
