package vfs

import (
	"errors"
	"os"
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
	cached, err := countMapped(int(f.Fd()), 0, info.Size())
	return err == nil && cached == 0
}

// Cached reports whether all bytes between two positions are in the page cache. It is false if that is unknown. It
// prefers cachestat, because mincore costs half as much as the wake-up that it avoids.
func Cached(f File, from, to int64) bool {
	page := int64(os.Getpagesize())
	from -= from % page
	var stat unix.Cachestat_t
	file, ok := unwrap(f)
	return ok && file.control("cachestat", func(fd int) (err error) {
		if unix.Cachestat(uint(fd), &unix.CachestatRange{Off: uint64(from), Len: uint64(to - from)}, &stat, 0) != nil {
			stat.Cache, err = countMapped(fd, from, to) // slower, but available before Linux 6.5
		}
		return err
	}) == nil && int64(stat.Cache)*page >= to-from
}

// countMapped counts the cached pages between two positions, of which the first is the start of a page.
func countMapped(fd int, from, to int64) (cached uint64, err error) {
	mapped, err := unix.Mmap(fd, from, int(to-from), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return 0, err
	}
	pages := make([]byte, (len(mapped)+os.Getpagesize()-1)/os.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE,
		uintptr(unsafe.Pointer(&mapped[0])), uintptr(len(mapped)), uintptr(unsafe.Pointer(&pages[0])))
	if err = unix.Munmap(mapped); errno != 0 {
		err = errno
	}
	for _, page := range pages {
		cached += uint64(page & 1)
	}
	return cached, err
}

// ChangeTime returns when any process last changed a file, in ns since 1970, or 0 if that is unknown.
func ChangeTime(f File) int64 {
	var stat unix.Stat_t
	file, ok := unwrap(f)
	if !ok || file.control("fstat", func(fd int) error { return unix.Fstat(fd, &stat) }) != nil {
		return 0
	}
	return stat.Ctim.Nano()
}

// unwrap returns the operating system's file. A wrapper that changes no reads or writes exposes it with an Unwrap method.
func unwrap(f File) (*osFile, bool) {
	if wrapper, ok := f.(interface{ Unwrap() File }); ok {
		return unwrap(wrapper.Unwrap())
	}
	file, ok := f.(*osFile)
	return file, ok
}
