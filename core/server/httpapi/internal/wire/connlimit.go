package wire

import (
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
	"golang.org/x/time/rate"

	"github.com/wasmill/wasmill/core/errcode"
)

// maxLingeringRefusals bounds the refused connections that stay open until their clients have read the response.
const maxLingeringRefusals = 64

// connLimiter enforces Options.MaxConnections over all listeners. fasthttp's own limit responds in plain text.
type connLimiter struct {
	open, lingering chan struct{} // semaphores
	ids             *requestIDs
	observer        Observer
	log             *slog.Logger
	warnings        rate.Sometimes
	refused         atomic.Int64
}

func newConnLimiter(o Options, ids *requestIDs) *connLimiter {
	return &connLimiter{
		open:      make(chan struct{}, o.MaxConnections),
		lingering: make(chan struct{}, min(maxLingeringRefusals, 4+o.MaxConnections/8)), // each takes a file descriptor
		ids:       ids, observer: o.Observer, log: o.Logger, warnings: rate.Sometimes{Interval: 10 * time.Second},
	}
}

// TakeConnection counts a connection of another protocol against Options.MaxConnections until release is called, once.
// At the limit it reports a refusal.
func (s *Server) TakeConnection() (release func(), ok bool) {
	select {
	case s.limiter.open <- struct{}{}:
		return func() { <-s.limiter.open }, true
	default:
		s.limiter.countRefusal()
		return nil, false
	}
}

func (l *connLimiter) countRefusal() {
	total := l.refused.Add(1)
	l.warnings.Do(func() {
		l.log.Warn("connection limit reached; refusing connections", "max_connections", cap(l.open), "refused", total)
	})
	if o, ok := l.observer.(interface{ ConnectionRefused() }); ok {
		o.ConnectionRefused()
	}
}

// refuse responds with OVERLOADED and closes c. With linger it waits for the request and drains it: closing a
// connection with unread data resets it, which can discard the response. Without linger it does not block, so a
// TLS client, which needs a handshake, gets no response.
func (l *connLimiter) refuse(c net.Conn, linger bool) {
	defer c.Close()
	l.countRefusal()
	if linger {
		// Errors here mean that the client is gone or slow.
		_ = c.SetReadDeadline(time.Now().Add(lingerTime))
		_, _ = c.Read(make([]byte, 1)) // clients discard a response that precedes their request
	}
	refusal := errcode.New(errcode.Overloaded,
		"the broker has reached its limit of %d connections; retry, close idle connections or raise --max-connections",
		cap(l.open)).With("max_connections", cap(l.open))
	if writeRefusal(c, refusal, l.ids) == nil && linger {
		drain(c)
	}
}

// writeRefusal responds with a problem on a connection that fasthttp does not serve.
func writeRefusal(c net.Conn, refusal *errcode.Error, ids *requestIDs) error {
	var ctx fasthttp.RequestCtx
	id := ids.forRequest(nil, nil)
	ctx.Response.Header.SetBytesV(headerRequestID, id)
	ctx.SetConnectionClose()
	writeProblem(&ctx, refusal, id)
	if err := c.SetWriteDeadline(time.Now().Add(lingerTime)); err != nil {
		return err
	}
	_, err := ctx.Response.WriteTo(c)
	return err
}

// limitedListener returns the connections of a patientListener that are within the limit, and refuses the others.
type limitedListener struct {
	net.Listener
	limiter  *connLimiter
	refusals sync.WaitGroup
}

// Accept implements net.Listener.
func (ln *limitedListener) Accept() (net.Conn, error) {
	for l := ln.limiter; ; {
		accepted, err := ln.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c := accepted.(*conn)
		if _, secured := c.Conn.(*tlsConn); secured {
			c.reads.exact, c.writes.exact = true, true
		}
		select {
		case l.open <- struct{}{}:
			c.release = sync.OnceFunc(func() { <-l.open })
			return c, nil
		default:
		}
		select {
		case l.lingering <- struct{}{}:
			ln.refusals.Go(func() {
				l.refuse(c.Conn, true)
				<-l.lingering
			})
		default:
			l.refuse(c.Conn, false)
		}
	}
}
