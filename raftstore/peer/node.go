package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Options say who a node is and how it finds the others. Everything above TLS is required.
type Options struct {
	ID raft.ServerID
	// Cluster returns the id of the cluster. While it is "", the node talks to nobody.
	Cluster func() string
	// Address returns where another broker listens for its peers. It is asked for every new connection.
	Address func(raft.ServerID) (string, error)
	// Listener is where the others connect. The node closes it.
	Listener net.Listener

	// TLS is for both ends of a connection, so that it has the authorities for both, and the certificates. nil for none.
	TLS *tls.Config
	// GetTLS, if set, replaces TLS. It is called for every connection, so that certificates and CAs can be reloaded.
	GetTLS func() *tls.Config
	// AllowPlaintext lets a node with TLS accept plaintext, and use it with brokers that have no TLS. It gives up
	// authentication, and is meant for enabling TLS in a running cluster.
	AllowPlaintext bool
	// Patience is how long a broker may be silent before it counts as unreachable. Zero: a second.
	Patience time.Duration
	// OnReachable is called when it is known whether a broker of SetPeers can be reached, and at every change; one call
	// at a time for each. It delays the next attempt to connect. May be nil.
	OnReachable func(id raft.ServerID, reachable bool)
	// BeforeRaft, if set, is called before a Control or Bulk connection is made, and may call the broker. An error fails
	// the attempt.
	BeforeRaft func(ctx context.Context, to raft.ServerID) error
	// Dial is nil for TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Logger is nil for no logs.
	Logger *slog.Logger
}

const defaultPatience = time.Second

// Validate reports everything that is missing or does not fit.
func (o Options) Validate() error {
	var errs []error
	require := func(ok bool, what string) {
		if !ok {
			errs = append(errs, errors.New("peer options: "+what))
		}
	}
	require(o.ID != "", "ID is missing")
	require(o.Cluster != nil, "Cluster is missing")
	require(o.Address != nil, "Address is missing")
	require(o.Listener != nil, "Listener is missing")
	require(o.Patience >= 0 && o.Patience <= maxPatience, fmt.Sprintf("Patience must be between 0 and %v", maxPatience))
	return errors.Join(errs...)
}

func (o Options) withDefaults() Options {
	o.Patience = cmp.Or(o.Patience, defaultPatience)
	if o.OnReachable == nil {
		o.OnReachable = func(raft.ServerID, bool) {}
	}
	if o.Dial == nil {
		o.Dial = new(net.Dialer).DialContext
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}

// Node is this broker as the others see it. Safe for concurrent use.
type Node struct {
	options Options
	logger  *slog.Logger
	ctx     context.Context // ends with Close
	stop    context.CancelCauseFunc
	running sync.WaitGroup        // every goroutine; added to by start, or by one that is in it
	fence   atomic.Pointer[Fence] // nil before SetFence
	calls   atomic.Int64          // received
	pooled  [256]atomic.Bool      // by service; see Pool

	mu       sync.Mutex // covers the fields below, for a few instructions
	closed   bool
	links    map[raft.ServerID]*link
	services map[uint8]func(*Request)
}

// Start starts a node. It serves calls from now on: services that are not there yet are refused.
func Start(o Options) (*Node, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	n := &Node{
		options: o, logger: o.Logger, links: map[raft.ServerID]*link{},
		services: map[uint8]func(*Request){},
	}
	n.ctx, n.stop = context.WithCancelCause(context.Background())
	n.running.Go(n.accept)
	return n, nil
}

// Addr is where the node listens.
func (n *Node) Addr() net.Addr { return n.options.Listener.Addr() }

// Calls is the number of calls that the node has received.
func (n *Node) Calls() int64 { return n.calls.Load() }

// ID is the node's own.
func (n *Node) ID() raft.ServerID { return n.options.ID }

// start runs f in a goroutine that Close waits for, unless the node is closed.
func (n *Node) start(f func()) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return false
	}
	n.running.Go(f)
	return true
}

// SetPeers says which brokers there are. The node keeps a connection to each, and reports whether it can be reached. To
// others that it has called it hangs up.
func (n *Node) SetPeers(ids []raft.ServerID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	wanted := map[raft.ServerID]bool{}
	for _, id := range ids {
		if id != n.options.ID && !n.closed {
			wanted[id] = true
			if l := n.linkLocked(id); !l.watched {
				l.watched = true
				n.running.Go(l.watch)
			}
		}
	}
	for id, l := range n.links {
		if !wanted[id] {
			l.stop(errRemoved)
			delete(n.links, id)
		}
	}
}

func (n *Node) linkLocked(id raft.ServerID) *link {
	l := n.links[id]
	if l == nil {
		l = &link{node: n, to: id, up: make(chan struct{})}
		l.ctx, l.stop = context.WithCancelCause(n.ctx)
		n.links[id] = l
	}
	return l
}

// Await waits until a broker of SetPeers can be reached. The error is that it is none of these any more, or ctx's.
func (n *Node) Await(ctx context.Context, id raft.ServerID) error {
	n.mu.Lock()
	l := n.links[id]
	watched := l != nil && l.watched
	n.mu.Unlock()
	if !watched {
		return fmt.Errorf("wait for broker %s: %w", id, errRemoved)
	}
	select {
	case <-l.whenUp():
		return nil
	case <-l.ctx.Done():
		return fmt.Errorf("wait for broker %s: %w", id, context.Cause(l.ctx))
	case <-ctx.Done():
		return fmt.Errorf("wait for broker %s: %w", id, context.Cause(ctx))
	}
}

// Connect returns the connection to another broker for a lane, and makes it if there is none.
func (n *Node) Connect(ctx context.Context, to raft.ServerID, l Lane) (*Conn, error) {
	if to == n.options.ID {
		return nil, fmt.Errorf("connect to broker %s: %w: it is the local broker", to, ErrUnreachable)
	}
	n.mu.Lock()
	link := n.linkLocked(to)
	n.mu.Unlock()
	return link.connect(ctx, l)
}

// Call asks another broker for a service and waits for the answer, which belongs to the caller. The other one gets the
// parts of the payload as one piece; they are the caller's again when it returns. The error is ErrUnreachable if the call
// was certainly not carried out, ErrUncertain if it may have been, else the *errcode.Error of the handler. When ctx ends,
// so does the handler's.
func (n *Node) Call(ctx context.Context, to raft.ServerID, service uint8, payload ...[]byte) ([]byte, error) {
	conn, err := n.Connect(ctx, to, Requests)
	if err != nil {
		return nil, err
	}
	return conn.Call(ctx, &Call{Service: service, Payload: slices.Clone(payload)})
}

// Handle says who carries out the calls of a service. The handler is called in a goroutine of its own; its payload
// belongs to it. Its context ends when nobody waits for the answer any more, or when the answer is sent: before that
// the answer must not change. Later calls of Handle replace earlier ones.
func (n *Node) Handle(service uint8, handler func(ctx context.Context, from raft.ServerID, payload []byte) ([]byte, error)) {
	n.Receive(service, func(r *Request) {
		r.Go(func(ctx context.Context) ([]byte, error) { return handler(ctx, r.From, r.Payload) })
	})
}

// Receive says who gets the calls of a service. The receiver is called by the goroutine that reads the connection, in
// the order of the calls: it must not block.
func (n *Node) Receive(service uint8, receiver func(*Request)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.services[service] = receiver
}

// Pool gives the requests of a service a Buffer. That saves memory only if the service releases most of them.
func (n *Node) Pool(service uint8) { n.pooled[service].Store(true) }

func (n *Node) dispatch(r *Request) {
	if n.fences(r) {
		r.Refuse(errReplaced.Error())
		return
	}
	n.mu.Lock()
	receiver := n.services[r.Service]
	n.mu.Unlock()
	if receiver == nil {
		r.Refuse(fmt.Sprintf("it has no service %d", r.Service))
		return
	}
	receiver(r)
}

// Close ends all connections and waits for the handlers. It is idempotent.
func (n *Node) Close() error {
	n.mu.Lock()
	closed := n.closed
	n.closed = true
	n.mu.Unlock()
	n.stop(errClosed)
	var err error
	if !closed {
		err = n.options.Listener.Close()
	}
	n.running.Wait()
	return err
}
