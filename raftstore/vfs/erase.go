package vfs

import (
	"bytes"
	"errors"
)

// erasePiece is the size of the reads and writes of Erase.
const erasePiece = 256 << 10

// Erase makes the bytes from one position up to another, or to the end of the file, read as zeros. The file keeps its
// size and its reserved space. Erase writes nothing if the bytes are zero already, and does not sync.
func Erase(f File, from, to int64) error {
	end, err := f.DataEnd()
	if to = min(to, end); err != nil || from >= to {
		return err
	}
	size := min(erasePiece, to-from)
	found, zeros := make([]byte, size), make([]byte, size)
	for ; from < to; from += size {
		n := min(size, to-from)
		if _, err := f.ReadAt(found[:n], from); err != nil {
			return err
		}
		if bytes.Equal(found[:n], zeros[:n]) {
			continue
		}
		if f, ok := f.(*osFile); ok {
			if err := f.zeroRange(from, to); !errors.Is(err, errors.ErrUnsupported) {
				return err
			}
		}
		if _, err := f.WriteAt(zeros[:n], from); err != nil {
			return err
		}
	}
	return nil
}
