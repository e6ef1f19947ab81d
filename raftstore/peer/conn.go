package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"github.com/wasmill/wasmill/core/errcode"
)

// windowBytes is how much the calls of one connection that are not answered may have together. A call counts for
// minCost at least.
const (
	windowBytes = 2 * MaxPayload
	minCost     = 4 << 10
	// windowPatience is how long a call waits for the answers to others.
	windowPatience = 10 * time.Second
)

func cost(payload int) int64 { return int64(max(payload, minCost)) }

// Call is a call over a Conn, for callers that do not wait for each answer.
type Call struct {
	Service uint8
	// Payload is what the handler gets, as one piece. The slice of parts is consumed; their bytes must not change until
	// the call is done or cancelled.
	Payload [][]byte
	// Stream is anything that names calls which must arrive in the order of Send. Other calls may overtake larger ones.
	// nil for no order.
	Stream any
	// Done is called once, with the answer, which belongs to it, or an error; but not after Cancel has taken the call
	// back. The connection's own goroutine calls it: it must not block.
	Done func(answer []byte, err error)
	// Sent, unless nil, is called when the connection no longer reads Payload. It may be omitted for a call that fails or is
	// cancelled. It must not block.
	Sent func()

	message   message
	cost      int64
	cancelled bool // under Conn.mu
}

// Conn is a connection that this broker has dialed. Safe for concurrent use.
type Conn struct {
	to     raft.ServerID
	names  names // in its hello
	conn   net.Conn
	out    *outbox
	pulse  *pulse
	window *semaphore.Weighted
	done   chan struct{} // closed when all calls are done

	mu    sync.Mutex       // covers the fields below, for a few instructions; above the outbox's
	calls map[uint64]*Call // those that are not answered, cancelled ones too
	last  uint64           // id of the last call
	err   error            // why there are no more calls
}

func newConn(to raft.ServerID, conn net.Conn) *Conn {
	return &Conn{
		to: to, conn: conn, out: newOutbox(conn), window: semaphore.NewWeighted(windowBytes),
		done: make(chan struct{}), calls: map[uint64]*Call{},
	}
}

// Done is closed when the connection has ended, and every call over it.
func (c *Conn) Done() <-chan struct{} { return c.done }

// Send starts a call. It waits for some seconds while the calls that are not answered have too many bytes together. After an error,
// which is ErrUnreachable, Done is not called.
func (c *Conn) Send(ctx context.Context, call *Call) error {
	size := 0
	for _, p := range call.Payload {
		size += len(p)
	}
	if size > MaxPayload {
		return c.failure(ErrUnreachable, fmt.Errorf("%d bytes are too many, the limit is %d", size, MaxPayload))
	}
	call.cost = cost(size)
	if err := c.acquire(ctx, call.cost); err != nil {
		return c.failure(ErrUnreachable, fmt.Errorf("it has not responded to earlier requests: %w", err))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		c.window.Release(call.cost)
		return c.failure(ErrUnreachable, c.err)
	}
	c.last++
	call.message = message{header: header{kind: kindCall, id: c.last, service: call.Service}, parts: call.Payload, stream: call.Stream, sent: call.Sent}
	c.calls[c.last] = call
	c.out.send(&call.message) // if the outbox is closed, the connection ends, and all calls with it
	return nil
}

// acquire waits until there is room in the window.
func (c *Conn) acquire(ctx context.Context, cost int64) error {
	if c.window.TryAcquire(cost) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, windowPatience)
	defer cancel()
	if c.window.Acquire(ctx, cost) != nil {
		return context.Cause(ctx)
	}
	return nil
}

// failure is an error of one kind. The connection may have ended because the broker could not be reached any more, which does
// not say that a call was not carried out: so the cause is wrapped without its kind.
func (c *Conn) failure(kind, cause error) error {
	if errors.Is(cause, ErrUnreachable) {
		cause = errors.New(cause.Error())
	}
	return fmt.Errorf("call to broker %s: %w: %w", c.to, kind, cause)
}

func (c *Conn) ping() { c.out.send(&message{header: header{kind: kindPing}}) }

// Call sends a call, whose Done it sets, and waits for its answer: see Node.Call.
func (c *Conn) Call(ctx context.Context, call *Call) (answer []byte, err error) {
	done := make(chan struct{})
	call.Done = func(a []byte, e error) {
		answer, err = a, e
		close(done)
	}
	if err := c.Send(ctx, call); err != nil {
		return nil, err
	}
	select {
	case <-done:
		return answer, err
	case <-ctx.Done():
	}
	if kind := c.Cancel(call); kind != nil {
		return nil, c.failure(kind, context.Cause(ctx))
	}
	<-done
	return answer, err
}

// Cancel takes a call back. The payload is the caller's again when it returns. The error is ErrUnreachable if the other
// broker has not got the call, ErrUncertain if it has: it is told that nobody waits any more. nil means that the call is
// done already.
func (c *Conn) Cancel(call *Call) error {
	c.mu.Lock()
	id := call.message.header.id
	if c.calls[id] != call || call.cancelled {
		c.mu.Unlock()
		return nil
	}
	call.cancelled = true
	c.mu.Unlock()
	begun, complete := c.out.withdraw(&call.message)
	if begun {
		c.out.send(&message{header: header{kind: kindCancel, id: id}})
	}
	if complete { // its answer gives its place in the window back
		return ErrUncertain
	}
	c.take(id)
	return ErrUnreachable
}

// take ends a call. It returns nil if the call is unknown, or nobody waits for it.
func (c *Conn) take(id uint64) *Call {
	c.mu.Lock()
	defer c.mu.Unlock()
	call := c.calls[id]
	if call == nil {
		return nil
	}
	delete(c.calls, id)
	c.window.Release(call.cost)
	if call.cancelled {
		return nil
	}
	return call
}

// run serves the connection until it fails or is closed.
func (c *Conn) run() {
	var writer sync.WaitGroup
	writer.Go(func() { c.close(c.out.run()) })
	c.close(c.read())
	writer.Wait() // nothing reads the payloads from here on
	c.pulse.stop()
	c.mu.Lock()
	left := c.calls
	c.calls = nil
	c.mu.Unlock()
	for _, call := range left {
		c.window.Release(call.cost)
		if call.cancelled {
			continue
		}
		kind := ErrUnreachable
		if call.message.complete {
			kind = ErrUncertain
		}
		call.Done(nil, c.failure(kind, c.err))
	}
	close(c.done)
}

// close ends the connection. Only the first reason counts.
func (c *Conn) close(reason error) {
	c.mu.Lock()
	if c.err == nil {
		c.err = reason
	}
	c.mu.Unlock()
	c.conn.Close()
	c.out.close()
}

// reason is why the connection has ended, nil while it has not.
func (c *Conn) reason() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// read hands out answers until the connection fails.
func (c *Conn) read() error {
	in := newInbox(c.pulse.reader(c.conn), c.admit)
	for {
		m, err := in.next()
		if err != nil {
			return err
		}
		h, payload := m.header, m.payload
		switch h.kind {
		case kindPong:
		case kindAnswer, kindFailure, kindRefusal:
			if call := c.take(h.id); call != nil {
				call.Done(c.result(h.kind, payload))
			}
		default:
			return fmt.Errorf("unexpected message of kind %d on an outbound connection", h.kind)
		}
	}
}

// admit refuses answers to calls that were not sent.
func (c *Conn) admit(h header) error {
	c.mu.Lock()
	call := c.calls[h.id]
	c.mu.Unlock()
	if call == nil || !c.out.isComplete(&call.message) {
		return fmt.Errorf("a response to call %d, which was not sent", h.id)
	}
	return nil
}

func (c *Conn) result(k kind, payload []byte) ([]byte, error) {
	switch k {
	case kindAnswer:
		return payload, nil
	case kindRefusal:
		return nil, c.failure(ErrUnreachable, fmt.Errorf("it refuses: %.500s", payload))
	}
	failure := new(errcode.Error)
	if err := failure.UnmarshalJSON(payload); err != nil {
		return nil, c.failure(ErrUncertain, err)
	}
	return nil, failure
}
