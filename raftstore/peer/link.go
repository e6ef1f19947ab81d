package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Lane is what a connection is for.
type Lane uint8

const (
	// Control is for what is small and must not wait: elections, heartbeats. It tells whether a broker can be reached.
	Control Lane = 1 + iota
	// Bulk is for Raft's entries and snapshots.
	Bulk
	// Requests is for clients' requests.
	Requests
	lanes = int(Requests)
)

func (l Lane) String() string { return [...]string{"no lane", "control", "bulk", "requests"}[l] }

// retryAfter is how long a connection that could not be made is not tried again: until then calls get the same error.
const retryAfter = 100 * time.Millisecond

// link is everything between this broker and another one that this one has dialed.
type link struct {
	node  *Node
	to    raft.ServerID
	lanes [lanes]lane
	stop  context.CancelCauseFunc // ends watch and every attempt to connect
	ctx   context.Context

	watched bool // under Node.mu

	mu sync.Mutex    // covers up, for a few instructions
	up chan struct{} // closed while the broker can be reached; replaced when it cannot any more

	told, reachable bool // whether anything was reported, and what was last; watch's
}

// lane is the connection of a Lane, which is made when somebody needs it.
type lane struct {
	mu      sync.Mutex // covers attempt, for a few instructions
	attempt *attempt   // the last one; nil before the first
}

// attempt is one attempt to connect, and what came of it.
type attempt struct {
	done  chan struct{} // closed when the fields below are set
	conn  *Conn
	err   error
	ended time.Time
}

// over reports whether it is time for another attempt.
func (a *attempt) over() bool {
	select {
	case <-a.done:
	default:
		return false
	}
	if a.err != nil {
		return time.Since(a.ended) >= retryAfter
	}
	return a.conn.reason() != nil
}

// connect returns the connection of a lane, and makes it if there is none.
func (l *link) connect(ctx context.Context, which Lane) (*Conn, error) {
	lane := &l.lanes[which-1]
	lane.mu.Lock()
	a := lane.attempt
	if a == nil || a.over() {
		a = &attempt{done: make(chan struct{})}
		if !l.node.start(func() { l.try(a, which) }) {
			lane.mu.Unlock()
			return nil, fmt.Errorf("connect to broker %s: %w: %w", l.to, ErrUnreachable, errClosed)
		}
		lane.attempt = a
	}
	lane.mu.Unlock()
	select {
	case <-a.done:
		return a.conn, a.err
	case <-ctx.Done():
		return nil, fmt.Errorf("connect to broker %s: %w: %w", l.to, ErrUnreachable, context.Cause(ctx))
	}
}

// try makes a connection and serves it to its end.
func (l *link) try(a *attempt, which Lane) {
	conn, err := l.node.dial(l.ctx, l.to, which)
	if err != nil {
		a.err = fmt.Errorf("connect to broker %s: %w: %w", l.to, ErrUnreachable, err)
		a.ended = time.Now()
		close(a.done)
		return
	}
	a.conn = conn
	close(a.done)
	l.node.refence(conn) // Refence skips a connection during its handshake
	defer context.AfterFunc(l.ctx, func() { conn.close(context.Cause(l.ctx)) })()
	conn.run()
}

// hangUp ends all connections, so that nobody waits for answers that cannot come.
func (l *link) hangUp(reason error) {
	for conn := range l.connections {
		conn.close(reason) // an attempt in progress finds out by itself
	}
}

// connections yields the established connections.
func (l *link) connections(yield func(*Conn) bool) {
	for i := range l.lanes {
		lane := &l.lanes[i]
		lane.mu.Lock()
		a := lane.attempt
		lane.mu.Unlock()
		if a == nil {
			continue
		}
		select {
		case <-a.done:
			if a.err == nil && !yield(a.conn) {
				return
			}
		default:
		}
	}
}

// watch keeps the control connection, and reports when the broker can be reached and when not, until the link is stopped.
func (l *link) watch() {
	logged := "" // the last error
	for l.ctx.Err() == nil {
		conn, err := l.connect(l.ctx, Control)
		if err == nil {
			logged = ""
			l.report(true)
			begun := time.Now()
			<-conn.Done()
			err = conn.reason()
			// One connection may break alone: the next attempt shows whether the broker is there.
			if !errors.Is(err, errSilent) && time.Since(begun) > retryAfter {
				continue
			}
		}
		if l.ctx.Err() != nil {
			return
		}
		if text := cause(err); text != logged {
			l.node.logger.Warn("broker cannot be reached; retrying", "broker", l.to, "error", err)
			logged = text
		}
		l.report(false)
		l.hangUp(err)
		select {
		case <-time.After(retryAfter):
		case <-l.ctx.Done():
		}
	}
}

// cause is the text of an error without the local port, which differs with every attempt to connect.
func cause(err error) string {
	var failed *net.OpError
	if errors.As(err, &failed) {
		return failed.Err.Error()
	}
	return err.Error()
}

func (l *link) report(reachable bool) {
	if l.told && l.reachable == reachable {
		return
	}
	if reachable {
		close(l.whenUp())
	} else if l.told {
		l.mu.Lock()
		l.up = make(chan struct{})
		l.mu.Unlock()
	}
	l.told, l.reachable = true, reachable
	l.node.options.OnReachable(l.to, reachable)
}

func (l *link) whenUp() chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.up
}
