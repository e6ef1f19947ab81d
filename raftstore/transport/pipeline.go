package transport

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"github.com/wasmill/wasmill/raftstore/internal/recycle"
	"github.com/wasmill/wasmill/raftstore/peer"
)

const (
	// maxInFlight is how many calls of a pipeline may wait for their answers. Raft puts all that has gathered into one, and
	// the group divides what is large.
	maxInFlight = 4
	// pipelineBytes is how much may wait with them. A follower that catches up must not hold up those of other groups.
	pipelineBytes = 16 << 20
	// readyFutures is more than raft leaves unread, unless it does not read any more.
	readyFutures = 128
)

// pipeline sends entries without waiting for the answers to those before.
//
// When the connection is lost, and the server can be reached again, it sends what is not answered once more: a follower
// passes over entries that it has. Raft itself would try again with its next entries, or after Timing.Commit, for which
// somebody may wait.
//
// Raft takes every future that it gets for a sign of life of the follower, failed or not: it gets none that has failed.
type pipeline struct {
	group *Group
	to    raft.ServerID
	slots chan struct{} // has an element for each future that is not answered
	room  *semaphore.Weighted
	ready chan raft.AppendFuture
	ctx   context.Context // ends when err is set
	end   context.CancelFunc
	work  sync.WaitGroup // resume; added to under mu, while err is nil

	sending sync.Mutex // held while calls are sent, as their order counts; above mu

	mu       sync.Mutex // covers the fields below, and those of futures, for a few instructions
	conn     *peer.Conn // nil while resume goes on
	failures int        // since the last answer
	queue    []*future  // not handed to raft, in the order in which they were sent
	err      error
}

var (
	errRejected = errors.New("the follower has conflicting entries")
	errUnread   = errors.New("raft is not reading pipeline responses")
)

// AppendEntriesPipeline implements raft.Transport.
func (g *Group) AppendEntriesPipeline(to raft.ServerID, _ raft.ServerAddress) (raft.AppendPipeline, error) {
	ctx, cancel := context.WithTimeout(g.ctx, callTimeout)
	defer cancel()
	conn, err := g.network.node.Connect(ctx, to, peer.Bulk)
	if err != nil {
		return nil, g.failure("append entries", to, err)
	}
	p := &pipeline{
		group: g, to: to, conn: conn, slots: make(chan struct{}, maxInFlight), room: semaphore.NewWeighted(pipelineBytes),
		ready: make(chan raft.AppendFuture, readyFutures),
	}
	p.ctx, p.end = context.WithCancel(g.ctx)
	return p, nil
}

// AppendEntries implements raft.AppendPipeline. It waits while too many calls are not answered.
func (p *pipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	return p.AppendBuffered(args, resp, nil)
}

// AppendBuffered is AppendEntries that takes over references to the memory of the entries. The future keeps them until it is
// answered. Each call has its own, because a repeated call can still be waiting when the first one is answered.
func (p *pipeline) AppendBuffered(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, buffers recycle.Buffers) (raft.AppendFuture, error) {
	select {
	case p.slots <- struct{}{}:
	case <-p.ctx.Done(): // the pipeline has failed, or the group is closed
		return nil, p.fail(ErrClosed)
	}
	p.sending.Lock()
	defer p.sending.Unlock()
	f := &future{args: args, resp: resp, buffers: buffers, start: time.Now(), done: make(chan struct{})}
	p.mu.Lock()
	conn, err := p.conn, p.err
	if err == nil {
		p.queue = append(p.queue, f)
	}
	p.mu.Unlock()
	if err != nil {
		return nil, err
	}
	if conn != nil {
		buffers.Retain()
		p.send(conn, f)
	}
	return f, nil
}

// send sends the call of a future. The caller holds sending, and has retained the future's buffers for the call.
func (p *pipeline) send(conn *peer.Conn, f *future) {
	if err := p.trySend(conn, f); err != nil {
		p.lost(conn)
	}
}

func (p *pipeline) trySend(conn *peer.Conn, f *future) error {
	size := int64(0)
	for _, e := range f.args.Entries {
		size += int64(len(e.Data) + len(e.Extensions))
	}
	size = min(size, pipelineBytes)
	if err := p.room.Acquire(p.ctx, size); err != nil {
		return err
	}
	call := p.group.appendCall(f.args)
	call.Sent = f.buffers.Release
	call.Done = func(answer []byte, err error) {
		p.room.Release(size)
		if err != nil {
			p.lost(conn)
			return
		}
		p.answered(f, answer)
	}
	err := conn.Send(p.ctx, call)
	if err != nil {
		p.room.Release(size)
	}
	return err
}

// lost has what is not answered sent once more, after a call over this connection has failed. It does not block.
func (p *pipeline) lost(conn *peer.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil && p.conn == conn {
		p.conn = nil
		p.work.Go(p.resume)
	}
}

// resume sends what is not answered when the server can be reached again.
func (p *pipeline) resume() {
	for {
		p.mu.Lock()
		p.failures++
		failures := p.failures
		p.mu.Unlock()
		if err := p.group.await(p.ctx, p.to, failures); err != nil {
			_ = p.fail(err)
			return
		}
		if p.sendAgain() {
			return
		}
	}
}

func (p *pipeline) sendAgain() bool {
	ctx, cancel := context.WithTimeout(p.ctx, callTimeout)
	defer cancel()
	conn, err := p.group.network.node.Connect(ctx, p.to, peer.Bulk)
	if err != nil {
		return false
	}
	p.sending.Lock()
	defer p.sending.Unlock()
	p.mu.Lock()
	p.conn = conn
	var left []*future
	for _, f := range p.queue {
		if !f.answered {
			f.buffers.Retain()
			left = append(left, f)
		}
	}
	p.mu.Unlock()
	for _, f := range left {
		p.send(conn, f)
	}
	return true
}

// fail ends the pipeline, and returns why it has ended first.
func (p *pipeline) fail(err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failLocked(err)
	return p.err
}

func (p *pipeline) failLocked(err error) {
	if p.err != nil {
		return
	}
	p.err = p.group.failure("append entries", p.to, err)
	p.end()
	for _, f := range p.queue {
		f.finish(p.err)
	}
	p.queue = nil
}

// answered is called for each future, in any order.
func (p *pipeline) answered(f *future, answer []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil || f.answered {
		return
	}
	if err := readAppendAnswer(answer, f.resp); err != nil {
		p.failLocked(err)
		return
	}
	p.failures = 0
	f.answered = true
	f.buffers.Release()
	if f.resp.Success {
		p.group.acknowledged(p.to, f.args)
	}
	<-p.slots
	for len(p.queue) > 0 && p.queue[0].answered {
		f, p.queue = p.queue[0], p.queue[1:]
		f.finish(nil)
		select {
		case p.ready <- f:
		default:
			p.failLocked(errUnread)
		}
		if !f.resp.Success || f.resp.Term > f.args.Term {
			p.failLocked(errRejected) // raft reads no more: who sends must not wait for it
		}
	}
}

// Consumer implements raft.AppendPipeline.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.ready }

// Close implements raft.AppendPipeline.
func (p *pipeline) Close() error {
	_ = p.fail(raft.ErrPipelineShutdown)
	p.work.Wait()
	return nil
}

// future is a call of a pipeline.
type future struct {
	args     *raft.AppendEntriesRequest
	resp     *raft.AppendEntriesResponse
	buffers  recycle.Buffers
	start    time.Time
	answered bool // under pipeline.mu
	done     chan struct{}
	err      error // set before done is closed
}

func (f *future) finish(err error) {
	f.err = err
	close(f.done)
}

// Error implements raft.AppendFuture.
func (f *future) Error() error {
	<-f.done
	return f.err
}

func (f *future) Start() time.Time                      { return f.start }
func (f *future) Request() *raft.AppendEntriesRequest   { return f.args }
func (f *future) Response() *raft.AppendEntriesResponse { return f.resp }
