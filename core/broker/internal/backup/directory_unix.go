//go:build unix && !linux

package backup

import (
	"time"

	"golang.org/x/sys/unix"
)

// identify returns only the inode of a file, because copies on macOS can preserve the birth time.
func identify(name string) (born time.Time, inode uint64) {
	var s unix.Stat_t
	if unix.Stat(name, &s) == nil {
		inode = s.Ino
	}
	return born, inode
}
