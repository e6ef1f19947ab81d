package objectstore

import (
	"os"
	"syscall"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// directBlock is a multiple of the alignment that O_DIRECT requires.
const directBlock = 4096

// writeDirect writes a prefix of data at an offset, past the page cache, and returns its length. That saves CPU
// time and does not evict the records that consumers need. If the file system, the offset or the buffer's address does
// not allow it, the result is 0; the ordinary write that follows reports any real error.
func writeDirect(fsys vfs.FS, name string, data []byte, offset int64) int {
	if len(data) < 64*directBlock || offset%directBlock != 0 {
		return 0
	}
	f, err := fsys.OpenMapped(name, os.O_WRONLY|syscall.O_DIRECT, 0)
	if err != nil {
		return 0
	}
	n, err := f.WriteAt(data[:len(data)/directBlock*directBlock], offset)
	if f.Close() != nil || err != nil {
		return 0
	}
	return n
}
