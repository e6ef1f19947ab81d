package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/task/workers"
)

const (
	maxInFlight   = 16        // pipelined requests of one connection
	maxSmallFrame = 64 << 10  // before authentication
	maxFrame      = 100 << 20 // Kafka's socket.request.max.bytes
	maxAgent      = 256
	// A frame's memory starts at firstPart and grows by frameGrowth, so a client must send bytes to occupy it.
	firstPart   = 64 << 10
	frameGrowth = 16
	// For earnedFor after a frame, the next one may start at earnedGrowth times the recent size, which saves a producer the copies.
	earnedGrowth = 4
	earnedFor    = time.Second

	idleTimeout = 10 * time.Minute // Kafka's connections.max.idle.ms
	// abandonAfter is how long after its last request the work of a disconnected client continues; see Request.Abandonable.
	abandonAfter = 5 * time.Second
	// hangUpCheck is how often a connection that cannot read its next request checks that the client is still there.
	hangUpCheck = time.Second
)

// conn is one connection. One goroutine reads requests; each request has another that handles it and then writes its
// response after the previous one.
type conn struct {
	socket
	server  *Server
	session *Session
	address string
	id      string
	opened  time.Time

	open   context.Context // ends when no more requests will be read
	end    context.CancelCauseFunc
	slots  chan struct{} // semaphore of requests in flight
	broken atomic.Bool   // a response is missing, so no later one may be sent

	// Only the reading goroutine uses these.
	last      chan struct{} // closed when the latest request is done
	pipelined bool          // the latest request lets the next one overlap
	requests  uint64
	recent    int             // see recentSize
	latest    time.Time       // when the latest request arrived
	wanted    context.Context // of abandonable requests
	present   context.Context // of waiting requests; ends with open, or earlier if the client has hung up
	hangUp    context.CancelCauseFunc
}

func (c *conn) serve() {
	c.last = make(chan struct{})
	close(c.last)
	var abandon context.CancelFunc
	c.wanted, abandon = context.WithCancel(c.server.calls)
	defer abandon()
	c.present, c.hangUp = context.WithCancelCause(c.open)
	defer c.hangUp(nil)
	stop := context.AfterFunc(c.open, c.interrupt)
	err := guarded(func() (err error) {
		if err = c.await(); err == nil {
			c.session.TLS, err = c.secure(c.open, c.session.Listener.TLS, c.session.Listener.AllowPlaintext)
		}
		for err == nil {
			err = c.next()
		}
		return err
	})
	stop()
	c.fail(err)
	if disconnected(context.Cause(c.open)) {
		timer := time.AfterFunc(abandonAfter-time.Since(c.latest), abandon)
		defer timer.Stop()
	}
	<-c.last
	c.session.close()
	if cause := context.Cause(c.open); !disconnected(cause) {
		if c.server.open.Err() == nil {
			c.server.warn("closed a Kafka connection", "remote", c.address, "reason", cause)
		}
		c.linger()
	}
}

var errIdle = errors.New("idle")

func disconnected(err error) bool {
	causes := []error{io.EOF, io.ErrUnexpectedEOF, net.ErrClosed, syscall.ECONNRESET, syscall.EPIPE, errIdle}
	for _, cause := range causes {
		if errors.Is(err, cause) {
			return true
		}
	}
	return false
}

// fail stops the reading of requests.
func (c *conn) fail(err error) {
	if p, ok := errors.AsType[*panicError](err); ok {
		c.server.Logger.Error("Kafka request panicked", "remote", c.address, "panic", p.cause, "stack", string(p.stack))
	}
	c.end(err)
}

func (c *conn) caller(parent context.Context, agent string) context.Context {
	return broker.CalledBy(parent, broker.Caller{
		Address: c.address, Agent: agent[:min(len(agent), maxAgent)], Identity: c.session.Identity(),
		RequestID: c.id + strconv.FormatUint(c.requests, 10), KafkaListener: c.session.Listener.Name,
	})
}

// anonymous reports whether the client has yet to authenticate.
func (c *conn) anonymous() bool {
	return c.session.Identity() == nil && c.server.Broker.Security().Mode() == broker.AuthOn
}

// await waits for the first byte of a request.
func (c *conn) await() error {
	for c.in.Buffered() == 0 {
		busy, anonymous, deadline := len(c.slots) > 0, c.anonymous(), time.Now().Add(idleTimeout)
		if anonymous {
			deadline = time.Now().Add(c.stall)
		}
		if err := c.readBy(c.open, deadline); err != nil {
			return err
		}
		_, err := c.in.Peek(1)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		if !busy && anonymous == c.anonymous() {
			return errIdle
		}
	}
	return nil
}

// awaitLast waits until the latest request is done. No read can notice a disconnect meanwhile, and that request may wait
// for minutes. A disconnect ends only the waits: the unread requests, such as writes with acks=0, are still handled.
func (c *conn) awaitLast() {
	for {
		select {
		case <-c.last:
			return
		default:
		}
		select {
		case <-c.last:
		case <-time.After(hangUpCheck):
			if c.hungUp() {
				c.hangUp(io.EOF)
			}
		}
	}
}

// next reads a request and starts its handler.
func (c *conn) next() error {
	if err := c.await(); err != nil {
		return err
	}
	if !c.pipelined {
		c.awaitLast()
	}
	if c.anonymous() && time.Since(c.opened) > 2*c.stall {
		return errors.New("the client did not authenticate in time")
	}
	c.requests++
	var head [sizeBytes + prefixBytes]byte
	if err := c.read(c.open, head[:sizeBytes]); err != nil {
		return err
	}
	size := int64(binary.BigEndian.Uint32(head[:]))
	if raw := c.session.takeRaw(); raw != nil {
		return c.exchangeRaw(raw, size)
	}
	if limit := min(maxFrame, c.server.Admission.Bodies.Limit()); size < prefixBytes || size > limit {
		return fmt.Errorf("%w: a frame of %d bytes, the limit is %d; is this a Kafka client?", errMalformed, size, limit)
	}
	if err := c.read(c.open, head[sizeBytes:]); err != nil {
		return err
	}
	prefix := kbin.Reader{Src: head[sizeBytes:]}
	key := kmsg.Key(prefix.Int16())
	r := &Request{Session: c.session, size: int(size), began: time.Now()}
	r.Version, r.correlation = prefix.Int16(), prefix.Int32()
	a := c.server.apis[key]
	if a == nil || key != kmsg.ApiVersions && !a.serves(r.Version) {
		return fmt.Errorf("unsupported request: %s (key %d) v%d", key.Name(), key, r.Version)
	}
	if err := c.admit(a, r); err != nil {
		return err
	}
	r.memory = frameMemory{budget: c.server.bodies, overdraft: c.server.overdraft, pipelined: a.pipelined, waiting: c.server.waiting}
	var finish Finish
	err := guarded(func() (err error) {
		finish, err = c.receive(a, r)
		return err
	})
	if err != nil {
		r.memory.release()
		return err
	}
	c.start(a, r, finish)
	return nil
}

// admit waits until the body of a request may be read.
func (c *conn) admit(a *API, r *Request) (err error) {
	if !a.pipelined {
		<-c.last
	}
	if err := c.open.Err(); err != nil {
		return err
	}
	if err := c.server.gate(c.caller(c.open, ""), c.session, a.Key); err != nil {
		return err
	}
	if r.size > maxSmallFrame && c.anonymous() {
		return fmt.Errorf("%w: a frame of %d bytes before authentication", errMalformed, r.size)
	}
	handshake := a.Key == kmsg.ApiVersions || a.Key == kmsg.SASLHandshake || a.Key == kmsg.SASLAuthenticate
	if c.session.Identity() != nil && !handshake {
		r.throttled, err = throttle(c.caller(c.open, ""), c.server.Broker.Security(), a.Work)
	}
	return err
}

// receive reads and decodes the rest of a request.
func (c *conn) receive(a *API, r *Request) (Finish, error) {
	m, size := &r.memory, r.size-prefixBytes
	pause := r.began.Sub(c.latest)
	first := m.begin(size, c.recent, pause)
	for had := 0; had < size; had = len(m.data) {
		if err := m.grow(c.open, min(size, max(first, had*frameGrowth))); err != nil {
			return nil, err
		}
		if err := c.read(c.open, m.data[had:]); err != nil {
			return nil, err
		}
	}
	if c.recent = recentSize(size, c.recent, pause); !a.serves(r.Version) {
		r.Version = 0
		return unsupportedVersions, nil
	}
	q, err := decode(a, r, m.data, func(elements int) error { return m.hold(c.open, cap(m.data)+elements*elementBytes) })
	if err != nil {
		return nil, err
	}
	return a.begin(r, q), nil
}

func (c *conn) exchangeRaw(handler RawHandler, size int64) error {
	if size > maxSmallFrame {
		return fmt.Errorf("%w: a SASL token of %d bytes", errMalformed, size)
	}
	frame := make([]byte, size)
	if err := c.read(c.open, frame); err != nil {
		return err
	}
	answer, err := handler(c.caller(c.open, ""), frame)
	if err != nil {
		return err
	}
	return c.write(net.Buffers{kbin.AppendBytes(nil, answer)})
}

func (c *conn) start(a *API, r *Request, finish Finish) {
	c.slots <- struct{}{}
	parent := c.server.calls
	if a.Waits {
		parent = c.present
	} else if r.Abandonable {
		parent = c.wanted
	}
	ctx := c.caller(parent, r.ClientID)
	previous, done := c.last, make(chan struct{})
	c.last, c.pipelined, c.latest = done, a.pipelined, r.began
	go func() {
		defer close(done)
		workers.GrowStack()
		sent := 0
		err := guarded(func() error {
			resp, err := finish(ctx)
			if a.pipelined { // the response may wait for earlier ones
				r.memory.release()
			}
			<-previous
			if resp == nil || c.broken.Load() {
				return err
			}
			var frame []Segment
			if frame, sent = encode(r, resp); frame == nil {
				return fmt.Errorf("the response to %s would have a string of more than 32767 bytes", a.Key.Name())
			}
			return errors.Join(err, c.send(frame))
		})
		<-previous
		if err != nil {
			c.broken.Store(true)
			c.fail(err)
		}
		r.release()
		if o := c.server.Observer; o != nil {
			o.KafkaRequest(a.Key.Name(), time.Since(r.began), sizeBytes+r.size, sent)
		}
		<-c.slots
	}()
}
