//go:build unix

package wire

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// socketClosed reports whether the other side has closed a socket that has no unread data.
func socketClosed(c net.Conn) bool {
	var next [1]byte
	_, err := receive(c, next[:], unix.MSG_PEEK)
	return errors.Is(err, io.EOF) || errors.Is(err, unix.ECONNRESET)
}

// readNow reads the data that has arrived, regardless of the deadline. Without data it returns os.ErrDeadlineExceeded.
func readNow(c net.Conn, p []byte) (int, error) { return receive(c, p, 0) }

func receive(c net.Conn, p []byte, flags int) (n int, err error) {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return 0, os.ErrDeadlineExceeded
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0, err
	}
	closed := raw.Control(func(fd uintptr) { n, _, err = unix.Recvfrom(int(fd), p, flags|unix.MSG_DONTWAIT) })
	switch {
	case closed != nil:
		return 0, closed
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EINTR):
		return 0, os.ErrDeadlineExceeded
	case err != nil:
		return 0, err
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}
