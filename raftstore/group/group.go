// Package group runs one Raft instance over the stores that it is given. It founds a group without
// history or joins one, lets a lone voter start its election at once, and reports changes of leadership. Of a
// group with one server it can also say so, and begin its terms, without a Raft instance: see History.
package group

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"

	"github.com/hashicorp/raft"
)

// ErrClosed is returned to callers that wait for a group which is, or becomes, closed.
var ErrClosed = errors.New("group is closed")

// Group is one running Raft instance. Its stores belong to the caller: Close leaves them open. Safe for
// concurrent use.
type Group struct {
	name         string
	raft         *raft.Raft
	peers        *peers
	onLeadership func(leads bool) // may be nil

	notify   chan bool             // from raft: whether this server leads; unbuffered, see watch
	observed chan raft.Observation // from raft: the leader changed
	ending   chan struct{}         // closed before raft shuts down
	stop     chan struct{}         // closed after raft has shut down
	done     chan struct{}         // closed when watch has returned
	shutdown func() error          // once

	mu      sync.Mutex    // covers changed, for no longer than reading or replacing it
	changed chan struct{} // closed, and replaced, at every change of leader
}

// Start starts raft over the stores. A group without history is founded, unless Join is set. A server that is the only voter starts its election at once and leads after two small writes, without
// an election timeout. Start does not wait for a leader.
func Start(o Options) (*Group, error) {
	h, err := Open(o)
	if err != nil {
		return nil, err
	}
	return h.Start()
}

// Start starts raft over the stores, once. See the function of that name.
func (h *History) Start() (*Group, error) {
	g, err := h.start()
	if err != nil {
		return nil, fmt.Errorf("start group %s: %w", h.options.Name, err)
	}
	return g, nil
}

func (h *History) start() (*Group, error) {
	o, read := h.options, h.read
	failures := &guard{onFailed: o.OnFailed}
	peers := newPeers(o, failures)
	peers.configuration.index.Store(h.configured)
	g := &Group{
		name: o.Name, peers: peers, onLeadership: o.OnLeadership,
		notify: make(chan bool), observed: make(chan raft.Observation, 1),
		ending: make(chan struct{}), stop: make(chan struct{}), done: make(chan struct{}), changed: make(chan struct{}),
	}
	config := o.raftConfig()
	config.NotifyCh = g.notify
	o.FSM = guardFSM(o.FSM, failures, peers.payloads, peers.applied)
	o.Log = raftLog{LogStore: o.Log, guard: failures, start: read, peers: peers}
	lost, err := storedLoss(o.Stable)
	if err != nil {
		return nil, err
	}
	joiner := joinerStable{pacedStable{o.Stable, peers}, o.Join, peers.sender.Addr, o.Log, o.Snapshots}
	o.Stable = raftStable{joiner, failures, &withhold{until: lost, log: o.Log, snapshots: o.Snapshots}, joiner.refusesCandidacy}
	o.Transport = peers
	if g.raft, err = newRaft(config, o); err != nil {
		return nil, errors.Join(err, peers.Close())
	}
	peers.raft.Store(g.raft)
	close(peers.started)
	g.shutdown = sync.OnceValue(g.shutdownRaft)
	g.raft.RegisterObserver(raft.NewObserver(g.observed, false, func(ob *raft.Observation) bool {
		_, ok := ob.Data.(raft.LeaderObservation)
		return ok
	}))
	go g.watch()
	if !read.finished() {
		return nil, errors.Join(errOtherReads, g.Close())
	}
	if IsOnlyVoter(g.raft.GetConfiguration().Configuration(), o.ID) {
		if err := o.Transport.Campaign(); err != nil {
			return nil, errors.Join(err, g.Close())
		}
	}
	return g, nil
}

// errOtherReads is for a raft that does not read what readStart expects. It is a bug of this package.
var errOtherReads = errors.New("raft has not read the log as expected")

// newRaft is raft.NewRaft without its panics. What they report is checked before; should one remain, it
// concerns this group alone. NewRaft starts its goroutines last: there are none after a panic.
func newRaft(config *raft.Config, o Options) (r *raft.Raft, err error) {
	defer func() {
		p := recover()
		if p == nil {
			return
		}
		err = damaged("raft cannot start: %v", p)
		var errno syscall.Errno
		if cause, ok := p.(error); ok && errors.As(cause, &errno) {
			err = fmt.Errorf("%w: raft cannot start: %w", ErrUnreadable, cause)
		}
	}()
	return raft.NewRaft(config, o.FSM, o.Log, o.Stable, o.Snapshots, o.Transport)
}

// IsOnlyVoter reports whether no other server can be, or become, the leader under a configuration.
func IsOnlyVoter(config raft.Configuration, id raft.ServerID) bool {
	voters, self := 0, false
	for _, s := range config.Servers {
		if s.Suffrage == raft.Voter {
			voters++
			self = self || s.ID == id
		}
	}
	return voters == 1 && self
}

// watch calls OnLeadership and wakes the callers of WaitLeader. Raft blocks while it cannot deliver a
// notification, also during its shutdown, so watch returns only after raft has ended.
//
// The channel is unbuffered for the order of leaderships. Raft announces the end of one before it becomes
// a follower, and the next before it takes entries as the leader. It can deliver the second only when
// watch has returned from the call for the first: raft never leads anew before OnLeadership(false) has
// returned.
func (g *Group) watch() {
	defer close(g.done)
	leads := false
	setLeads := func(now bool) {
		if now != leads {
			leads = now
			g.peers.activity.note() // a late heartbeat of a former leader would delay the election
			if g.onLeadership != nil {
				g.onLeadership(now)
			}
		}
		g.wakeWaiters()
	}
	for {
		select {
		case now := <-g.notify:
			setLeads(now)
		case <-g.observed:
			g.peers.payloads.recent.dropAfter(g.raft.CommitIndex()) // without a quorum they would stay
			g.wakeWaiters()
		case <-g.stop:
			setLeads(false)
			return
		}
	}
}

// nextChange is closed at the next change of leader. It is taken before the leader is read, so that no change is missed.
func (g *Group) nextChange() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.changed
}

func (g *Group) wakeWaiters() {
	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.changed)
	g.changed = make(chan struct{})
}

// Name is the group's name.
func (g *Group) Name() string { return g.name }

// Raft is the instance itself. Use Close, not its Shutdown.
func (g *Group) Raft() *raft.Raft { return g.raft }

// Announce has the followers told soon what is committed, as happens after entries for the state machine. Raft's own
// entries never reach that.
func (g *Group) Announce() { g.peers.announce() }

// Progress asks another server of the group what it has. Only a leader can ask.
func (g *Group) Progress(s raft.Server) (Progress, error) {
	p, err := g.peers.probe(g.raft, s)
	if err != nil {
		return Progress{}, fmt.Errorf("progress in group %s: %w", g.name, err)
	}
	return p, nil
}

// WaitLeader waits until the group has a leader, as far as this server knows. In a group of one voter
// that is this server, which accepts entries from then on. The state machine may still lack entries of
// earlier terms: a barrier waits for those.
func (g *Group) WaitLeader(ctx context.Context) error {
	for {
		changed := g.nextChange()
		if g.isClosed() {
			return fmt.Errorf("wait for a leader of group %s: %w", g.name, ErrClosed)
		}
		if _, id := g.raft.LeaderWithID(); id != "" {
			return nil
		}
		select {
		case <-changed: // also closed when watch returns
		case <-ctx.Done():
			return fmt.Errorf("wait for a leader of group %s: %w", g.name, context.Cause(ctx))
		}
	}
}

func (g *Group) isClosed() bool {
	select {
	case <-g.stop:
		return true
	default:
		return false
	}
}

// Close stops raft and waits until all goroutines of the group have ended. If the last call of
// OnLeadership said true, it is called with false before. Close is idempotent. It must not be called
// from OnLeadership or from the state machine.
func (g *Group) Close() error {
	err := g.shutdown()
	<-g.done
	g.peers.close()
	return err
}

func (g *Group) shutdownRaft() error {
	close(g.ending)
	defer close(g.stop)
	// First, as raft waits for its calls to others.
	if err := errors.Join(g.peers.Close(), g.raft.Shutdown().Error()); err != nil {
		return fmt.Errorf("close group %s: %w", g.name, err)
	}
	return nil
}
