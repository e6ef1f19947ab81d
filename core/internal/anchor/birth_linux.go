package anchor

import (
	"time"

	"golang.org/x/sys/unix"
)

// birthTime returns 0 if the kernel, a system call filter or the file system does not provide it.
func birthTime(name string) int64 {
	var s unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, name, 0, unix.STATX_BTIME, &s) != nil || s.Mask&unix.STATX_BTIME == 0 || s.Btime.Sec <= 0 {
		return 0
	}
	return time.Unix(s.Btime.Sec, int64(s.Btime.Nsec)).UnixNano()
}
