package wire

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// failingListener accepts with each of the errors, then a connection, and then waits to be closed.
type failingListener struct {
	net.Listener
	errs   []error
	closed chan struct{}
}

func (l *failingListener) Accept() (net.Conn, error) {
	if len(l.errs) > 0 {
		err := l.errs[0]
		l.errs = l.errs[1:]
		if err == nil {
			c, other := net.Pipe()
			return c, other.Close()
		}
		return nil, &net.OpError{Op: "accept", Net: "tcp", Err: os.NewSyscallError("accept4", err)}
	}
	<-l.closed
	return nil, net.ErrClosed
}

func (l *failingListener) Close() error {
	close(l.closed)
	return nil
}

// TestAcceptWaitsForMeans: too many open files, and the like, are waited out, longer and longer; other errors are not.
func TestAcceptWaitsForMeans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner := &failingListener{closed: make(chan struct{})}
		l := newPatientListener(inner, slog.New(slog.DiscardHandler))
		for range 10 {
			inner.errs = append(inner.errs, syscall.EMFILE)
		}
		inner.errs = append(inner.errs, syscall.ECONNABORTED, nil, syscall.EINVAL)
		begin := time.Now()
		c, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		// 5 ms, 10 ms ... 640 ms, then a second three times
		if took := time.Since(begin); took != 1275*time.Millisecond+3*time.Second {
			t.Errorf("it took %v", took)
		}
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("the connection: %v", err)
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
		if _, err := l.Accept(); !errors.Is(err, syscall.EINVAL) {
			t.Errorf("an error that does not pass: %v", err)
		}
		if err := errors.Join(l.Close(), l.Close()); err != nil {
			t.Error(err)
		}
	})
}

// TestCloseEndsTheWaitForMeans: a listener that is closed is not accepted from again.
func TestCloseEndsTheWaitForMeans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner := &failingListener{errs: []error{syscall.ENFILE}, closed: make(chan struct{})}
		l := newPatientListener(inner, slog.New(slog.DiscardHandler))
		ended := make(chan error)
		begin := time.Now()
		go func() {
			_, err := l.Accept()
			ended <- err
		}()
		synctest.Wait() // it waits
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		if err := <-ended; !errors.Is(err, net.ErrClosed) || time.Since(begin) != 0 {
			t.Errorf("%v after %v", err, time.Since(begin))
		}
	})
}
