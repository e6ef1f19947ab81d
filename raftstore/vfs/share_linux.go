package vfs

import (
	"errors"
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Share opens a file for sendfile. Evict fails while the result is open.
func Share(fsys FS, name string) (*os.File, error) {
	f, err := fsys.OpenMapped(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Evict removes a file from the page cache, and reports whether it may be overwritten. It fails while a socket holds one
// of the pages after sendfile, because that socket would send the new bytes.
func Evict(fsys FS, name string) bool {
	f, err := fsys.OpenMapped(name, os.O_RDWR, 0) // mincore reports only on files that the caller may write
	if err != nil {
		return errors.Is(err, errors.ErrUnsupported) // then no socket has seen the file
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) != nil ||
		unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) != nil {
		return false
	}
	mapped, err := unix.Mmap(int(f.Fd()), 0, int(info.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return false
	}
	cached := make([]byte, (len(mapped)+os.Getpagesize()-1)/os.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE,
		uintptr(unsafe.Pointer(&mapped[0])), uintptr(len(mapped)), uintptr(unsafe.Pointer(&cached[0])))
	return unix.Munmap(mapped) == nil && errno == 0 && !slices.ContainsFunc(cached, func(b byte) bool { return b&1 != 0 })
}
