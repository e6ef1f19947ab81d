package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/internal/recycle"
)

// Request is a call that another broker has made. It must be answered, once: by Answer, Fail, Refuse or Go, which do not
// block.
type Request struct {
	From    raft.ServerID
	Service uint8
	// Payload belongs to who gets the request, for good.
	Payload []byte
	// Buffer, unless nil, lets the owner of Payload return it for reuse; see Node.Pool.
	Buffer *recycle.Buffer

	served *served
	id     uint64
	cost   int64
}

// Answer sends the answer. Its parts must not change any more, unless the context of the call says that it has been sent.
func (r *Request) Answer(parts ...[]byte) {
	size := 0
	for _, p := range parts {
		size += len(p)
	}
	if size > MaxPayload {
		r.Fail(errcode.New(errcode.MessageTooLarge, "the response between brokers has %d bytes, the limit is %d; ask for less", size, MaxPayload))
		return
	}
	r.finish(kindAnswer, parts)
}

// Fail answers with an error. The caller gets the first *errcode.Error of its chain.
func (r *Request) Fail(err error) {
	e := errcode.From(err)
	b, _ := e.MarshalJSON() // never fails
	if len(b) > MaxPayload {
		b, _ = errcode.New(e.Code, "%.1000s", e.Detail).MarshalJSON()
	}
	r.finish(kindFailure, [][]byte{b})
}

// Refuse says that the call was not carried out, and will not be.
func (r *Request) Refuse(reason string) { r.finish(kindRefusal, [][]byte{[]byte(reason)}) }

func (r *Request) finish(k kind, parts [][]byte) {
	m := &message{header: header{kind: k, id: r.id}, parts: parts, sent: r.sent}
	if !r.served.out.send(m) {
		r.sent()
	}
}

// sent ends a request whose answer was sent, or never will be.
func (r *Request) sent() {
	r.served.release(r.cost)
	r.served.cancel(r.id, errAnswered)
}

// served is a connection that another broker has dialed.
type served struct {
	node  *Node
	from  raft.ServerID
	conn  net.Conn
	out   *outbox
	pulse *pulse

	generation int // of the dialer; see Fence

	ctx    context.Context // ends with the connection
	hangUp context.CancelCauseFunc

	mu      sync.Mutex                         // covers the fields below, for a few instructions
	held    int64                              // cost of the calls whose answers were not sent
	running map[uint64]context.CancelCauseFunc // of the handlers by Handle
}

// maxHeld is what a broker of ours never reaches: it takes an answered call out of its window when the answer comes,
// which may be a moment before its sender knows that the answer is sent. One that sends and does not read gets there.
const maxHeld = 2 * windowBytes

// Reasons for which the context of a handler ends.
var (
	errAnswered  = errors.New("the response has been sent")
	errCancelled = errors.New("the calling broker is no longer waiting")
	errHungUp    = errors.New("the connection to the calling broker is closed")
)

func newServed(n *Node, from raft.ServerID, conn net.Conn) *served {
	s := &served{
		node: n, from: from, conn: conn, out: newOutbox(conn),
		running: map[uint64]context.CancelCauseFunc{},
	}
	s.ctx, s.hangUp = context.WithCancelCause(context.Background())
	return s
}

func (s *served) release(cost int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held -= cost
}

// cancel ends the context of a handler, if there is one.
func (s *served) cancel(id uint64, reason error) {
	s.mu.Lock()
	cancel := s.running[id]
	delete(s.running, id)
	s.mu.Unlock()
	if cancel != nil {
		cancel(reason)
	}
}

// admit refuses more than the other end may send.
func (s *served) admit(h header) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if h.kind != kindCall {
		return fmt.Errorf("unexpected message of kind %d on an inbound connection", h.kind)
	}
	if s.held += cost(int(h.total)); s.held > maxHeld {
		return fmt.Errorf("%d bytes of pending calls, the limit is %d", s.held, maxHeld)
	}
	return nil
}

// run serves calls until the connection fails or is closed, and returns why it has.
func (s *served) run() error {
	var writer sync.WaitGroup
	writer.Go(func() {
		_ = s.out.run() // read fails then, too
		s.conn.Close()
	})
	err := s.read()
	s.close()
	writer.Wait()
	s.pulse.stop()
	s.hangUp(errHungUp)
	return err
}

func (s *served) close() {
	s.conn.Close()
	s.out.close()
}

func (s *served) read() error {
	in := newInbox(s.pulse.reader(s.conn), s.admit)
	in.pooled = &s.node.pooled
	pong := &message{complete: true}
	for {
		m, err := in.next()
		if err != nil {
			return err
		}
		switch h := m.header; h.kind {
		case kindPing:
			if s.out.isComplete(pong) { // else one is on its way: who does not read gets no more
				pong = &message{header: header{kind: kindPong}}
				s.out.send(pong)
			}
		case kindCancel:
			if size, dropped := in.drop(h.id); dropped {
				s.release(cost(size))
			} else {
				s.cancel(h.id, errCancelled)
			}
		case kindCall:
			s.node.calls.Add(1)
			s.node.dispatch(&Request{From: s.from, Service: h.service, Payload: m.payload, Buffer: m.buffer, served: s, id: h.id, cost: cost(len(m.payload))})
		default:
			return fmt.Errorf("unexpected message of kind %d on an inbound connection", h.kind)
		}
	}
}

// Go answers with what f returns, in a goroutine of its own. Its context ends when nobody waits for the answer any more,
// or when the answer is sent: before that the answer must not change.
func (r *Request) Go(f func(context.Context) ([]byte, error)) {
	s := r.served
	ctx, cancel := context.WithCancelCause(s.ctx)
	s.mu.Lock()
	s.running[r.id] = cancel
	s.mu.Unlock()
	s.node.running.Go(func() {
		answer, err := f(ctx)
		if err != nil {
			r.Fail(err)
			return
		}
		r.Answer(answer)
	})
}
