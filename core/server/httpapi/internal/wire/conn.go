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
)

// conn is a client's connection, with fewer calls into the runtime and the system than fasthttp makes of it: it sets five
// deadlines a request, most of them later than the one before, and writes a large answer in pieces.
type conn struct {
	net.Conn
	client        client
	reads, writes deadline
	head          requestHead
	release       func() // frees its place in the connLimiter; idempotent, may be nil
	// unread is set while the client may still be sending a request that has been refused.
	unread atomic.Bool

	joining bool    // the next Write is kept for the one after it. Of the goroutine that writes
	kept    *Buffer // nil: nothing
}

// tlsState returns the result of the TLS handshake, or nil for a plaintext connection. It is complete once a request has
// been read. PeerCertificates is verified if it is not empty.
func (c *conn) tlsState() *tls.ConnectionState {
	if secured, ok := c.Conn.(*tlsConn); ok {
		if session := secured.session.Load(); session != nil {
			return session.state
		}
	}
	return nil
}

// closedByPeer reports whether the client has closed a connection. One that has sent unread data counts as connected.
func closedByPeer(c net.Conn) bool {
	if secured, ok := c.(*tlsConn); ok {
		return secured.closedByPeer()
	}
	return socketClosed(c)
}

// Close implements net.Conn. It first drains a refused request, because a reset could discard the response.
func (c *conn) Close() error {
	if c.unread.Swap(false) {
		drain(c.Conn)
	}
	if c.client.leave != nil {
		c.client.leave()
	}
	if c.release != nil {
		c.release()
	}
	return c.Conn.Close()
}

// Read implements net.Conn.
func (c *conn) Read(p []byte) (int, error) {
	if c.client.headerTimeout > 0 && !c.client.used.Load() {
		return c.readFirst(p)
	}
	return c.read(p)
}

// readFirst waits for the first request. fasthttp counts that wait against the time for headers, and responds to a
// timeout. A client that has opened the connection in advance would take that for the response to its request.
func (c *conn) readFirst(p []byte) (int, error) {
	n, err := c.read(p)
	switch {
	case n > 0:
		c.client.used.Store(true)
		if err == nil {
			err = c.SetReadDeadline(time.Now().Add(c.client.headerTimeout))
		}
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = io.EOF
	}
	return n, err
}

func (c *conn) read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		c.head.observe(p[:n])
		if n == 0 && errors.Is(err, io.EOF) && c.reads.expired() {
			// crypto/tls repeats io.EOF regardless of the deadline, so lastChunkSeen would accept a truncated body.
			return 0, os.ErrDeadlineExceeded
		}
		if err == nil || !c.reads.tooEarly(err, c.Conn.SetReadDeadline) {
			return n, err
		}
		if n > 0 {
			return n, nil
		}
	}
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (written int, err error) {
	switch {
	case c.joining:
		c.joining, c.kept = false, newBuffer(len(p))
		c.kept.B = append(c.kept.B, p...)
		return len(p), nil
	case c.kept != nil:
		return c.writeBehindKept(p)
	}
	for {
		n, err := c.Conn.Write(p[written:])
		written += n
		if err == nil || !c.writes.tooEarly(err, c.Conn.SetWriteDeadline) {
			return written, err
		}
	}
}

// writeBehindKept sends what is kept and p, with one call if the system has that.
func (c *conn) writeBehindKept(p []byte) (int, error) {
	kept := c.kept
	c.kept = nil
	defer kept.free()
	parts := net.Buffers{kept.B, p}
	written := -len(kept.B)
	for {
		n, err := parts.WriteTo(c.Conn)
		written += int(n)
		if err == nil || !c.writes.tooEarly(err, c.Conn.SetWriteDeadline) {
			return max(0, written), err
		}
	}
}

// join sends the next two writes as one: a reader is not woken for the first bytes of an answer. Where a second one is not
// certain, separate must follow.
func (c *conn) join() { c.joining = true }

// separate ends join, and sends what is kept if there was no second write.
func (c *conn) separate() error {
	c.joining = false
	if c.kept == nil {
		return nil
	}
	_, err := c.writeBehindKept(nil)
	return err
}

// writeBuffer is in how many bytes fasthttp gathers what it writes. It sends more than that in two pieces: headers and the
// beginning of the body from the buffer, and the rest from where it is.
const writeBuffer = 4 << 10

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error { return c.reads.set(t, c.Conn.SetReadDeadline) }

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(t time.Time) error { return c.writes.set(t, c.Conn.SetWriteDeadline) }

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// deadline is one that reaches the connection only when it is earlier than what the connection has. When that expires
// too early, it is set again.
type deadline struct {
	mu     sync.Mutex // covers all fields: who reads and who ends the reading may be two goroutines
	wanted time.Time  // zero: none
	armed  time.Time  // what the connection has; zero: none
	// exact passes every deadline on, because TLS cannot resume a write that timed out. It is set before the first use.
	exact bool
}

func (d *deadline) set(t time.Time, arm func(time.Time) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.wanted = t
	if d.exact {
		return arm(t)
	}
	if !d.armed.IsZero() && (t.IsZero() || !t.Before(d.armed)) || t.IsZero() && d.armed.IsZero() {
		return nil
	}
	d.armed = t
	return arm(t)
}

// expired reports whether the wanted deadline has passed.
func (d *deadline) expired() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.wanted.IsZero() && !time.Now().Before(d.wanted)
}

// tooEarly reports whether an error is the expiry of a deadline before the one that is wanted, which is set then.
func (d *deadline) tooEarly(err error, arm func(time.Time) error) bool {
	if d.exact || !errors.Is(err, os.ErrDeadlineExceeded) {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.wanted.IsZero() && !time.Now().Before(d.wanted) {
		return false
	}
	d.armed = d.wanted
	return arm(d.wanted) == nil
}
