package vfs

import (
	"errors"
	"io"

	"golang.org/x/sys/unix"
)

// maxIovecs is the kernel's limit (UIO_MAXIOV) of buffers in one pwritev.
const maxIovecs = 1024

// keepAccessTime saves an update of the inode for each read that follows a write, which relatime still makes. Only the owner of
// a file may ask for that.
func keepAccessTime(fd int) { _, _ = unix.FcntlInt(uintptr(fd), unix.F_SETFL, unix.O_NOATIME) }

func fallocate(fd int, size int64) error { return unix.Fallocate(fd, 0, 0, size) }

func (f *osFile) zeroRange(from, to int64) error {
	return f.control("fallocate", func(fd int) error { return unix.Fallocate(fd, unix.FALLOC_FL_ZERO_RANGE, from, to-from) })
}

func (f *osFile) DataEnd() (end int64, err error) {
	known := false
	err = f.control("seek", func(fd int) error { // nothing else uses the file's own position
		end, known = dataEnd(func(from int64, whence int) (int64, error) { return unix.Seek(fd, from, whence) })
		return nil
	})
	if err != nil || !known {
		return f.Size()
	}
	return end, nil
}

// dataEnd skips from hole to hole. The end is not known if the file system refuses that, or if it reports data at the end of
// the file, as some versions of gVisor and FUSE do.
func dataEnd(seek func(from int64, whence int) (int64, error)) (end int64, known bool) {
	for {
		data, err := seek(end, unix.SEEK_DATA)
		if err != nil {
			return end, errors.Is(err, unix.ENXIO) // there is none from here on
		}
		hole, err := seek(data, unix.SEEK_HOLE)
		if err != nil || hole <= end {
			return 0, false
		}
		end = hole
	}
}

func (f *osFile) SyncData() error {
	wakePoller()
	return f.control("fdatasync", unix.Fdatasync)
}

// ReadAt first reads what the page cache has, to learn whether it must wait for the disk. The plain read of the rest reports
// any error, and serves the file systems that refuse RWF_NOWAIT.
func (f *osFile) ReadAt(p []byte, off int64) (int, error) {
	cached := 0
	if off >= 0 { // -1 would mean the file's own position
		err := f.control("preadv2", func(fd int) (err error) {
			cached, err = unix.Preadv2(fd, [][]byte{p}, off, unix.RWF_NOWAIT)
			return err
		})
		if err != nil {
			cached = 0
		} else if cached == len(p) {
			return cached, nil
		}
	}
	wakePoller()
	n, err := f.File.ReadAt(p[cached:], off+int64(cached))
	return cached + n, err
}

func (f *osFile) WritevAt(bufs [][]byte, off int64) (int, error) {
	written, total := 0, totalLen(bufs)
	for written < total {
		// The common case hands the caller's slice on as it is; only more buffers than fit in one call,
		// or a short write, make a copy.
		pending := bufs
		if written > 0 || len(bufs) > maxIovecs {
			pending = pendingBufs(bufs, written)
		}
		n := 0
		err := f.control("pwritev", func(fd int) (err error) {
			n, err = unix.Pwritev(fd, pending, off+int64(written))
			return err
		})
		if err != nil {
			return written, err
		}
		if n == 0 {
			return written, io.ErrShortWrite
		}
		written += n
	}
	return written, nil
}

// pendingBufs is what of bufs follows the first skip bytes, at most maxIovecs buffers.
func pendingBufs(bufs [][]byte, skip int) [][]byte {
	out := make([][]byte, 0, min(len(bufs), maxIovecs))
	for _, b := range bufs {
		if skip >= len(b) {
			skip -= len(b)
			continue
		}
		out = append(out, b[skip:])
		skip = 0
		if len(out) == maxIovecs {
			break
		}
	}
	return out
}
