package wire

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"golang.org/x/time/rate"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/task/backoff"
)

// Options configure a Server.
type Options struct {
	Env
	// StallTimeout ends a connection that makes too little progress with a handshake, a request or a response.
	StallTimeout time.Duration
	// TakeConnection counts a connection until release is called, or refuses it. Nil means no limit.
	TakeConnection func() (release func(), ok bool)
	Observer       Observer // may be nil
}

// Observer is told of each handled request. It must be safe for concurrent use.
type Observer interface {
	KafkaRequest(api string, took time.Duration, bytesIn, bytesOut int)
}

// Server serves connections. It is safe for concurrent use.
type Server struct {
	Options
	apis      table
	gate      Gate
	bodies    *admission.Budget   // half of the total: requests here wait for memory, and would starve other listeners
	overdraft chan struct{}       // see frameMemory
	waiting   func(time.Duration) // see frameMemory
	lines     *rate.Limiter

	calls    context.Context // ends when a shutdown runs out of time
	endCalls context.CancelFunc
	open     context.Context // ends when a shutdown begins
	endOpen  context.CancelFunc

	mu    sync.Mutex // orders additions to tasks before the end of open
	tasks sync.WaitGroup
}

// NewServer makes a server for some APIs and ApiVersions.
func NewServer(o Options, gate Gate, apis []API) *Server {
	s := &Server{Options: o, apis: newTable(apis), gate: gate, lines: rate.NewLimiter(1, 20)}
	s.waiting = o.Broker.NoteWaitingWrite
	s.bodies, s.overdraft = o.Admission.KafkaBodies, make(chan struct{}, 1)
	s.calls, s.endCalls = context.WithCancel(context.Background())
	s.open, s.endOpen = context.WithCancel(s.calls)
	return s
}

// Serve accepts connections and closes ln. After Shutdown it returns nil.
func (s *Server) Serve(ln net.Listener, l Listener) error {
	defer func() { _ = ln.Close() }() // closed already after a shutdown
	defer context.AfterFunc(s.open, func() { _ = ln.Close() })()
	for {
		raw, err := s.accept(ln)
		if err == nil {
			s.spawn(raw, l)
		}
		if s.open.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// accept retries while the system lacks the means for a connection.
func (s *Server) accept(ln net.Listener) (net.Conn, error) {
	for retry := backoff.New(5*time.Millisecond, time.Second); ; {
		raw, err := ln.Accept()
		errno, _ := errors.AsType[syscall.Errno](err)
		if !errno.Temporary() && errno != syscall.ENOMEM && errno != syscall.ENOBUFS {
			return raw, err
		}
		s.warn("cannot accept a Kafka connection; retrying", "error", err)
		if !retry.Wait(s.open.Done()) {
			return nil, err
		}
	}
}

// warn logs what clients can cause at will.
func (s *Server) warn(message string, args ...any) {
	if s.lines.Allow() {
		s.Logger.Warn(message, args...)
	}
}

func (s *Server) spawn(raw net.Conn, l Listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	release, ok := func() {}, s.open.Err() == nil
	if ok && s.TakeConnection != nil {
		release, ok = s.TakeConnection()
	}
	if !ok {
		_ = raw.Close() // the protocol has no refusal
		return
	}
	s.tasks.Go(func() {
		defer release()
		s.serveConn(raw, l)
	})
}

func (s *Server) serveConn(raw net.Conn, l Listener) {
	defer raw.Close()
	defer context.AfterFunc(s.calls, func() { _ = raw.Close() })()
	// A shutdown does not wait long for a client that has stopped reading.
	defer context.AfterFunc(s.open, func() { _ = raw.SetWriteDeadline(time.Now().Add(time.Second)) })()
	c := &conn{
		socket: socket{raw: raw, stream: raw, in: bufio.NewReader(raw), stall: s.StallTimeout},
		server: s, address: raw.RemoteAddr().String(), id: "k" + rand.Text()[:10] + "-", opened: time.Now(),
		session: &Session{Listener: l, Local: raw.LocalAddr(), Remote: raw.RemoteAddr()}, slots: make(chan struct{}, maxInFlight),
	}
	c.open, c.end = context.WithCancelCause(s.open)
	c.serve()
}

// Shutdown stops accepting connections and reading requests, and answers the requests that have begun. When ctx ends
// first, it cancels them and returns ctx's error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	s.endOpen()
	s.mu.Unlock()
	defer s.endCalls()
	stop := context.AfterFunc(ctx, s.endCalls)
	s.tasks.Wait()
	if !stop() {
		return errors.Join(errors.New("canceled unfinished Kafka requests"), ctx.Err())
	}
	return nil
}
