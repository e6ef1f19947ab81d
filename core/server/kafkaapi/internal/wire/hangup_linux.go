package wire

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// hungUp reports whether the client has closed its side of the connection, even if its requests are still unread.
func (s *socket) hungUp() (closed bool) {
	conn, ok := s.raw.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Control(func(fd uintptr) {
		events := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}} // a reset is always reported
		n, err := unix.Poll(events, 0)
		closed = err == nil && n > 0
	})
	return closed || err != nil
}
