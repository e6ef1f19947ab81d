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

// keepsInodes is false for file systems that may number their files anew at each mount. gVisor presents volumes as 9P.
func keepsInodes(name string) bool {
	var s unix.Statfs_t
	if unix.Statfs(name, &s) != nil {
		return false
	}
	switch uint32(s.Type) {
	case unix.V9FS_MAGIC, unix.FUSE_SUPER_MAGIC, unix.OVERLAYFS_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC,
		unix.MSDOS_SUPER_MAGIC, unix.EXFAT_SUPER_MAGIC:
		return false
	}
	return true
}
