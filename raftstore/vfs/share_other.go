//go:build !linux

package vfs

import (
	"errors"
	"os"
)

// Share fails, because this system cannot tell when sockets have released a file's pages.
func Share(FS, string) (*os.File, error) { return nil, errors.ErrUnsupported }

// Evict reports that a file may be overwritten, because Share opens none.
func Evict(FS, string) bool { return true }

// Cached reports that it is unknown whether bytes are in the page cache.
func Cached(File, int64, int64) bool { return false }

// ChangeTime reports that it is unknown when a file was changed.
func ChangeTime(File) int64 { return 0 }
