package backup

import (
	"time"

	"golang.org/x/sys/unix"
)

// identify returns the birth time and inode of a file, or zero for what is unknown.
func identify(name string) (born time.Time, inode uint64) {
	var x unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, name, 0, unix.STATX_BTIME, &x) == nil && x.Mask&unix.STATX_BTIME != 0 && x.Btime.Sec > 0 {
		born = time.Unix(x.Btime.Sec, int64(x.Btime.Nsec))
	}
	var s unix.Stat_t
	if unix.Stat(name, &s) == nil {
		inode = s.Ino
	}
	return born, inode
}
