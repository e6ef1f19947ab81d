package vfs

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestDataEndIsUnknownWhereSeekIsUnreliable(t *testing.T) {
	for name, seek := range map[string]func(int64, int) (int64, error){
		"data at the end of the file": func(int64, int) (int64, error) { return 4096, nil },
		"not supported":               func(int64, int) (int64, error) { return -1, unix.EINVAL },
		"filtered":                    func(int64, int) (int64, error) { return -1, unix.EPERM },
	} {
		if end, known := dataEnd(seek); known {
			t.Errorf("%s: the data ends at %d", name, end)
		}
	}
}
