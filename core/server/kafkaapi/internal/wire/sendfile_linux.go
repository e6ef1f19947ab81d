package wire

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// fileWriter returns the writer for a Segment.File.
func (s *socket) fileWriter() io.Writer {
	if tcp, ok := s.stream.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			return &fileSender{socket: s, conn: raw}
		}
	}
	return s
}

// fileSender sends ranges of files with sendfile. Unlike net.TCPConn.ReadFrom, it needs no seek for each range.
type fileSender struct {
	*socket
	conn syscall.RawConn
	room int64 // bytes that the current write deadline still covers
}

// SendFile sends a range of a file, unless the client stalls.
func (s *fileSender) SendFile(f *os.File, pos, size int64) error {
	for end := pos + size; pos < end; {
		if s.room <= 0 {
			if err := s.raw.SetWriteDeadline(time.Now().Add(s.stall)); err != nil {
				return err
			}
			s.room = step
		}
		var n int
		var failed error
		err := s.conn.Write(func(fd uintptr) bool {
			n, failed = unix.Sendfile(int(fd), int(f.Fd()), &pos, int(end-pos)) // advances pos
			return !errors.Is(failed, unix.EAGAIN)
		})
		switch {
		case err != nil:
			return err
		case errors.Is(failed, unix.EINTR):
		case failed != nil || n == 0: // some file systems refuse sendfile; the copy reports any other cause
			if _, err := io.CopyN(s.socket, io.NewSectionReader(f, pos, end-pos), end-pos); err != nil {
				return fmt.Errorf("send %s: %w", f.Name(), err)
			}
			return nil
		default:
			s.room -= int64(n)
		}
	}
	return nil
}
