package wire

import (
	"errors"
	"log/slog"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/wasmill/wasmill/core/task/backoff"
)

// The wait before a connection is accepted again after the system had no file, buffer or memory for it.
const (
	firstAcceptWait = 5 * time.Millisecond
	lastAcceptWait  = time.Second
)

// patientListener accepts again where the system had no means for a connection: others will end, and give theirs
// back. fasthttp ends with the first such error.
type patientListener struct {
	net.Listener
	log    *slog.Logger
	close  func() error
	closed chan struct{}
}

func newPatientListener(ln net.Listener, log *slog.Logger) *patientListener {
	l := &patientListener{Listener: ln, log: log, closed: make(chan struct{})}
	l.close = sync.OnceValue(func() error {
		close(l.closed)
		return ln.Close()
	})
	return l
}

// Close ends a wait in Accept too. Idempotent.
func (l *patientListener) Close() error { return l.close() }

// Accept implements net.Listener.
func (l *patientListener) Accept() (net.Conn, error) {
	for retry := backoff.New(firstAcceptWait, lastAcceptWait); ; {
		c, err := l.Listener.Accept()
		if err == nil {
			return &conn{Conn: c}, nil
		}
		if !passes(err) {
			return nil, err
		}
		l.log.Warn("cannot accept a connection; retrying", "after", retry.Delay(), "error", err)
		if !retry.Wait(l.closed) {
			return nil, net.ErrClosed
		}
	}
}

// passes reports whether accepting may succeed later.
func passes(err error) bool {
	for _, cause := range []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.ENOBUFS, syscall.ECONNABORTED, syscall.ECONNRESET} {
		if errors.Is(err, cause) {
			return true
		}
	}
	return false
}
