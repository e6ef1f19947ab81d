package wire

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"
)

// Options configure a Server.
type Options struct {
	Env
	TLS *tls.Config // nil for plaintext
}

// Server serves connections. It is safe for concurrent use.
type Server struct {
	Options
	apis table
	gate Gate

	calls    context.Context // ends when a shutdown runs out of time
	endCalls context.CancelFunc
	open     context.Context // ends when a shutdown begins
	endOpen  context.CancelFunc

	mu    sync.Mutex // orders additions to tasks before the end of open
	tasks sync.WaitGroup
}

// NewServer makes a server for some APIs and ApiVersions.
func NewServer(o Options, gate Gate, apis []API) *Server {
	s := &Server{Options: o, apis: newTable(apis), gate: gate}
	s.calls, s.endCalls = context.WithCancel(context.Background())
	s.open, s.endOpen = context.WithCancel(s.calls)
	return s
}

// Serve accepts connections and closes ln. After Shutdown it returns nil.
func (s *Server) Serve(ln net.Listener) error {
	defer ln.Close()
	defer context.AfterFunc(s.open, func() { _ = ln.Close() })()
	for {
		socket, err := ln.Accept()
		if err == nil && s.spawn(socket) {
			continue
		}
		if s.open.Err() != nil {
			return nil
		}
		return err
	}
}

func (s *Server) spawn(socket net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open.Err() != nil {
		_ = socket.Close() // the client retries elsewhere
		return false
	}
	s.tasks.Go(func() { s.serveConn(socket) })
	return true
}

func (s *Server) serveConn(socket net.Conn) {
	defer socket.Close()
	defer context.AfterFunc(s.calls, func() { _ = socket.Close() })()
	defer context.AfterFunc(s.open, func() { _ = socket.SetReadDeadline(time.Now()) })()
	c := &conn{
		server: s, socket: socket, address: socket.RemoteAddr().String(), id: "k" + rand.Text()[:10] + "-",
		session: &Session{Local: socket.LocalAddr(), Remote: socket.RemoteAddr()}, slots: make(chan struct{}, maxInFlight),
	}
	c.waits, c.endWaits = context.WithCancel(s.open)
	if s.TLS != nil {
		secured := tls.Server(socket, s.TLS)
		if err := secured.HandshakeContext(s.open); err != nil {
			c.fail(err)
			return
		}
		c.socket, c.session.TLS = secured, new(secured.ConnectionState())
	}
	c.in = bufio.NewReader(c.socket)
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
