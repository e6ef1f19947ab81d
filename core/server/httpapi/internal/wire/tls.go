package wire

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/wasmill/wasmill/core/errcode"
)

// ServeTLS is Serve with TLS. With allowPlaintext it also serves plain HTTP on the listener.
func (s *Server) ServeTLS(ln net.Listener, config *tls.Config, allowPlaintext bool) error {
	return s.Serve(&tlsListener{
		Listener: ln, server: s, config: config, allowPlaintext: allowPlaintext, warnings: rate.Sometimes{Interval: time.Second},
	})
}

// tlsListener returns connections that negotiate TLS on their first read.
type tlsListener struct {
	net.Listener
	server         *Server
	config         *tls.Config
	allowPlaintext bool
	warnings       rate.Sometimes
}

// Accept implements net.Listener.
func (ln *tlsListener) Accept() (net.Conn, error) {
	c, err := ln.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &tlsConn{Conn: c, listener: ln}, nil
}

// recordTypeHandshake is the first byte that a TLS client sends. No HTTP method starts with it.
const recordTypeHandshake = 0x16

var errNoSession = errors.New("no TLS session")

// tlsConn is a connection to the TLS port. Its deadlines and addresses are those of the socket.
type tlsConn struct {
	net.Conn // the socket
	listener *tlsListener
	session  atomic.Pointer[tlsSession] // nil until negotiation succeeds

	reading sync.Mutex // held during a read; guards the fields below
	failed  bool       // negotiation failed
	ahead   []byte     // decrypted by closedByPeer, and not read yet

	writing sync.Mutex // held during a write
}

// tlsSession is the result of a negotiation.
type tlsSession struct {
	wire   *tlsWire
	stream net.Conn             // a *tls.Conn over wire, or wire itself
	state  *tls.ConnectionState // nil for plaintext
}

// Read implements net.Conn. A failed negotiation reads as io.EOF, because it has been answered and logged.
func (c *tlsConn) Read(p []byte) (int, error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	if c.session.Load() == nil && (c.failed || !c.negotiate()) {
		c.failed = true
		return 0, io.EOF
	}
	if len(c.ahead) > 0 {
		n := copy(p, c.ahead)
		c.ahead = c.ahead[n:]
		return n, nil
	}
	return c.session.Load().stream.Read(p)
}

// Write implements net.Conn.
func (c *tlsConn) Write(p []byte) (int, error) {
	session := c.session.Load()
	if session == nil {
		return 0, errNoSession
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	return session.stream.Write(p)
}

// Close implements net.Conn.
func (c *tlsConn) Close() error {
	if session := c.session.Load(); session != nil {
		return session.stream.Close()
	}
	return c.Conn.Close()
}

// CloseWrite ends the output, with a close_notify alert if the connection is encrypted.
func (c *tlsConn) CloseWrite() error {
	session := c.session.Load()
	if session == nil || session.state == nil {
		return closeWrite(c.Conn)
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	return closeWrite(session.stream)
}

// negotiate selects TLS or plaintext by the client's first byte, under the caller's read deadline.
func (c *tlsConn) negotiate() bool {
	ln := c.listener
	first := make([]byte, maxRequestHead) // requestHead looks at the first read only
	n, err := io.ReadAtLeast(c.Conn, first, 1)
	if err != nil {
		return false
	}
	w := &tlsWire{Conn: c.Conn, unread: first[:n]}
	switch {
	case w.unread[0] == recordTypeHandshake:
		return c.handshake(w)
	case ln.allowPlaintext:
		c.session.Store(&tlsSession{stream: w, wire: w})
		return true
	}
	ln.warn("refused a plaintext request on the TLS port", "remote", c.RemoteAddr().String())
	refusal := errcode.New(errcode.InvalidRequest, "this port requires TLS; use https:// in the broker's address")
	if writeRefusal(c.Conn, refusal, &ln.server.ids) == nil {
		drain(c.Conn)
	}
	return false
}

func (c *tlsConn) handshake(w *tlsWire) bool {
	secured := tls.Server(w, c.listener.config)
	err := c.SetWriteDeadline(time.Now().Add(c.listener.server.opts.HeaderTimeout))
	if err == nil {
		err = secured.HandshakeContext(c.listener.server.base)
	}
	if err != nil {
		c.listener.warn("TLS handshake failed", "remote", c.RemoteAddr().String(), "error", err)
		drain(c.Conn) // so that the client receives the alert
		return false
	}
	state := secured.ConnectionState()
	c.session.Store(&tlsSession{stream: secured, wire: w, state: &state})
	return c.SetWriteDeadline(time.Time{}) == nil
}

func (ln *tlsListener) warn(message string, args ...any) {
	ln.warnings.Do(func() { ln.server.log.Warn(message, args...) })
}

// closedByPeer reports whether the client has closed the connection. It never blocks. A TLS client sends an encrypted
// alert before it closes, so unread bytes on the socket must be decrypted to tell an alert from another request.
func (c *tlsConn) closedByPeer() bool {
	session := c.session.Load()
	if session == nil || session.state == nil || !c.reading.TryLock() {
		return socketClosed(c.Conn)
	}
	defer c.reading.Unlock()
	if !c.writing.TryLock() {
		return socketClosed(c.Conn)
	}
	defer c.writing.Unlock()
	if len(c.ahead) > 0 {
		return false
	}
	session.wire.probing.Store(true)
	defer session.wire.probing.Store(false)
	next := probeBuffers.Get().(*[maxRequestHead]byte)
	defer probeBuffers.Put(next)
	n, err := session.stream.Read(next[:])
	c.ahead = append([]byte(nil), next[:n]...)
	return n == 0 && !errors.Is(err, os.ErrDeadlineExceeded)
}

var probeBuffers = sync.Pool{New: func() any { return new([maxRequestHead]byte) }}

// tlsWire is the socket as crypto/tls sees it. crypto/tls serializes its reads, and separately its writes.
type tlsWire struct {
	net.Conn
	// probing makes reads and writes return at once. A read without data times out, which crypto/tls can resume.
	probing atomic.Bool
	unread  []byte // read by negotiate
	unsent  []byte // written while probing, such as the reply to a key update
}

// Read implements net.Conn.
func (w *tlsWire) Read(p []byte) (int, error) {
	switch {
	case len(w.unread) > 0:
		n := copy(p, w.unread)
		w.unread = w.unread[n:]
		return n, nil
	case w.probing.Load():
		return readNow(w.Conn, p)
	}
	return w.Conn.Read(p)
}

// Write implements net.Conn.
func (w *tlsWire) Write(p []byte) (int, error) {
	if w.probing.Load() {
		w.unsent = append(w.unsent, p...)
		return len(p), nil
	}
	if unsent := w.unsent; unsent != nil {
		w.unsent = nil
		if _, err := w.Conn.Write(unsent); err != nil {
			return 0, err
		}
	}
	return w.Conn.Write(p)
}
