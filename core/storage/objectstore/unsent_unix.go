//go:build linux || darwin

package objectstore

import (
	"syscall"

	"golang.org/x/sys/unix"
)

const maxUnsentBytes = 128 << 10

// limitUnsent makes writes to a TCP socket follow the speed of the connection. Otherwise the kernel accepts megabytes at
// once, and a slow upload shows no progress while they drain. Data in flight is not limited, so throughput stays.
func limitUnsent(_, _ string, socket syscall.RawConn) error {
	return socket.Control(func(fd uintptr) {
		// Without the option, progress is only coarser.
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsentBytes)
	})
}
