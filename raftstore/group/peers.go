package group

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// peers is the transport as raft gets it. Raft tells its followers that something is committed with the next entries,
// or else after Timing.Commit, which is long, as it is the main cost of an idle group. A leader that has nothing more to
// send soon sends the commit index by itself: an empty AppendEntries for the newest committed entry, which is valid in
// every state of a follower. The answer says whether the follower has that entry, which raft tells nobody.
//
// Every request names a term in which raft sent requests as the leader, so that no follower can take it for another's.
type peers struct {
	Transport
	*guard
	payloads *payloads
	synced   syncGate
	stall    *stall
	pace     pace
	activity activity
	tempo    tempo
	raft     atomic.Pointer[raft.Raft]
	mayStand func() bool // false while the server could not vote for itself
	sender   raft.RPCHeader
	limit    func(context.Context, int) error // Options.CatchUp
	ctx      context.Context                  // ends with Close
	cancel   context.CancelFunc

	stable    raft.StableStore
	heartbeat time.Duration // Timing.Heartbeat

	started       chan struct{} // closed when raft is set
	configuration storedConfiguration

	began  atomic.Uint64 // index of the last no-op in the log
	newest atomic.Uint64 // index of the last entry in the log

	// mu covers the fields below, for a few instructions.
	mu        sync.Mutex
	term      uint64 // the newest in which this server has led
	followers map[raft.ServerID]*follower
	answered  chan struct{} // see confirmed; nil while nobody waits
	pending   *time.Timer   // calls push; nil if none will
	patient   bool          // pending waits for an entry of a busy group
	closed    bool
	work      sync.WaitGroup // goroutines that use the transport or the log
}

// follower is what a leader knows of one.
type follower struct {
	told  uint64 // the newest commit index that it was sent
	asked bool   // push waits for its answer
	reach reach  // in the term

	accepted time.Time // when the newest request was sent that it accepted in the term

	beating, beatDue bool // see peers.beatNow

	rebuildEnd *uint64 // see peers.rebuildEnd; nil until it is read
}

// pushDelay is how long a leader waits for entries that would carry the commit index.
const pushDelay = 5 * time.Millisecond

func newPeers(o Options, failures *guard) *peers {
	self := o.Transport.EncodePeer(o.ID, o.Transport.LocalAddr())
	p := &peers{
		Transport: o.Transport, guard: failures, payloads: newPayloads(o), limit: o.CatchUp,
		stable: o.Stable, heartbeat: o.Timing.Heartbeat,
		stall: newStall(o.Timing.Heartbeat), followers: map[raft.ServerID]*follower{}, started: make(chan struct{}),
		sender: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(o.ID), Addr: self},
	}
	p.mayStand = func() bool { return MayVote(o.Stable, o.Log, o.Snapshots) }
	p.pace.base = o.Timing.Election
	p.tempo.busy = o.Timing.Busy
	p.activity.idleAfter = o.Timing.Idle
	p.ctx, p.cancel = context.WithCancel(context.Background())
	if t, ok := o.Transport.(acknowledging); ok {
		t.OnAcknowledged(p.acknowledged)
	}
	return p
}

// stored is told of the entries that raft stores. The first entry of every term is a no-op: from there on a leader's log
// has no other term.
func (p *peers) stored(entries []*raft.Log) {
	p.newest.Store(entries[len(entries)-1].Index)
	p.activity.note()
	p.tempo.noteStored(entries)
	for _, e := range entries {
		if e.Type == raft.LogNoop {
			p.began.Store(e.Index)
		}
	}
}

// sending notes what raft is about to send as the leader.
//
// A follower takes the commit index for that of its own log, as far as this reaches. Raft may name one beyond the entries
// of the request, where the follower may have entries that an earlier leader has left: those must not be taken for
// committed.
func (p *peers) sending(to raft.ServerID, args *raft.AppendEntriesRequest) {
	if last := lastIndex(args); args.LeaderCommitIndex > last {
		args.LeaderCommitIndex = last // heartbeats, which raft sends again and again, are not written to
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if args.Term > p.term {
		p.term = args.Term
		for _, f := range p.followers {
			f.reach, f.accepted = newReach(), time.Time{}
		}
	}
	f := p.followerLocked(to)
	f.told = max(f.told, args.LeaderCommitIndex)
}

func (p *peers) followerLocked(id raft.ServerID) *follower {
	f := p.followers[id]
	if f == nil {
		f = &follower{reach: newReach()}
		p.followers[id] = f
	}
	return f
}

// patient is a Transport that knows when a server can be reached again.
type patient interface {
	// Await returns when another call to a server makes sense, after so many that have failed in a row. The error is that
	// none does.
	Await(to raft.ServerID, failures int) error
}

// AppendEntries implements raft.Transport. It waits for a server that cannot be reached. Raft would try again less and
// less often, up to ten seconds apart, so that a server which comes back would be without entries for as long; and it
// would log every attempt of every group.
//
// It sends no more entries than are read at once, and tells raft so by what it leaves in the request.
func (p *peers) AppendEntries(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	first, _, err := p.next(id, args)
	if err != nil {
		return err
	}
	*args = *first.AppendEntriesRequest // Raft keeps the entries, so their buffers are not released
	if args.PrevLogEntry == 0 {         // outside a pipeline, other requests search for the follower's last entry
		p.holdIfIdle(id, args)
	}
	p.sending(id, args)
	for failures := 1; ; failures++ {
		p.stall.wait()
		sent := time.Now()
		err := p.Transport.AppendEntries(id, to, args, answer)
		if err == nil {
			if answer.Success {
				p.accepted(id, args.Term, sent)
				p.doubt(id, args)
				p.acknowledged(id, args)
			} else if answer.LastLog == 0 && answer.Term <= args.Term {
				p.noteLostLog(id)
			}
			return p.synced.await(lastIndex(args))
		}
		if t, ok := p.Transport.(patient); !ok || t.Await(id, failures) != nil {
			return err
		}
	}
}

// next is what is sent next of a request, and the rest of it. It waits as long as a server that is only catching up must.
func (p *peers) next(to raft.ServerID, args *raft.AppendEntriesRequest) (first piece, rest *raft.AppendEntriesRequest, err error) {
	if len(args.Entries) == 0 {
		return piece{AppendEntriesRequest: args}, nil, nil
	}
	first, rest, err = p.payloads.cut(args)
	if err != nil {
		if !isGone(err) {
			p.fail(readFailure("the log", err))
		}
		return piece{}, nil, err
	}
	if p.outdated(args.Term) {
		return piece{}, nil, errNotLeading
	}
	return first, rest, p.throttle(to, args.PrevLogEntry, first.size)
}

// outdated reports whether a term has ended on this server. Raft stops its replication goroutines asynchronously, so they
// can read what the next leader has written to the log or the snapshots, and send it under the old term. A follower would
// then hold entries of a term that it has not stored, or of two different logs. Raft raises its term before the log
// changes, so the check must follow the read.
func (p *peers) outdated(term uint64) bool {
	r := p.raft.Load()
	return r != nil && r.CurrentTerm() != term
}

// leads reports whether this server is the leader; exact on raft's main goroutine until the transport is closed.
func (p *peers) leads() bool {
	r := p.raft.Load()
	return r != nil && r.State() == raft.Leader
}

// learns reports whether a server has no vote, or not yet.
func (p *peers) learns(id raft.ServerID) bool {
	r := p.raft.Load()
	return r != nil && slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool {
		return s.ID == id && s.Suffrage != raft.Voter
	})
}

// applied is announce for entries that the state machine has got.
func (p *peers) applied() {
	p.tempo.noteApplied()
	p.announce()
}

// announce has the followers told what is committed, if this server leads and sends no entries soon.
func (p *peers) announce() {
	if !p.leads() {
		return
	}
	r := p.raft.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	delay := max(pushDelay, p.tempo.patience())
	if p.closed || p.pending != nil && (!p.patient || delay > pushDelay) {
		return
	}
	if p.pending == nil {
		p.work.Add(1)
	} else if !p.pending.Stop() {
		return // push is about to run, and announces what is newer
	}
	committed := r.CommitIndex()
	p.patient = delay > pushDelay
	p.pending = time.AfterFunc(delay, func() {
		defer p.work.Done()
		p.push(r, committed)
	})
}

// push sends the commit index to those that have not been sent one since announce was called.
func (p *peers) push(r *raft.Raft, announced uint64) {
	var behind []raft.Server
	servers := r.GetConfiguration().Configuration().Servers
	p.mu.Lock()
	p.pending = nil
	for _, s := range servers {
		if f := p.followerLocked(s.ID); s.ID != raft.ServerID(p.sender.ID) && f.told < announced && !f.asked && !p.closed {
			f.asked = true
			behind = append(behind, s)
		}
	}
	p.work.Add(len(behind))
	p.mu.Unlock()
	for _, s := range behind {
		go func() {
			defer p.work.Done()
			_, _ = p.probe(r, s) // raft sends it too, if later
			p.mu.Lock()
			defer p.mu.Unlock()
			p.followerLocked(s.ID).asked = false
		}()
	}
	if r.CommitIndex() > announced {
		p.announce()
	}
}

// Progress is how much of the leader's log a follower has.
type Progress struct {
	ID       raft.ServerID
	CaughtUp bool   // it has every entry that was committed when it was asked
	Last     uint64 // index of its last entry
	Of       uint64 // index of the last entry that was committed then
}

var errNotLeading = errors.New("this server does not lead the group")

// probe tells a follower what is committed, and returns what it has.
func (p *peers) probe(r *raft.Raft, s raft.Server) (Progress, error) {
	p.mu.Lock()
	term := p.term
	p.mu.Unlock()
	committed := r.CommitIndex()
	if r.State() != raft.Leader || committed < p.began.Load() || r.CurrentTerm() != term {
		return Progress{}, errNotLeading
	}
	if p.stall.lasts() {
		return Progress{}, errStalled
	}
	args := &raft.AppendEntriesRequest{
		RPCHeader: p.sender, Term: term,
		PrevLogEntry: committed, PrevLogTerm: term, LeaderCommitIndex: committed,
	}
	var answer raft.AppendEntriesResponse
	if err := p.Transport.AppendEntries(s.ID, s.Address, args, &answer); err != nil {
		return Progress{}, fmt.Errorf("query the log state of %s: %w", s.ID, err)
	}
	if answer.Success {
		p.mu.Lock()
		f := p.followerLocked(s.ID)
		f.told = max(f.told, committed)
		p.mu.Unlock()
	}
	return Progress{ID: s.ID, CaughtUp: answer.Success, Last: answer.LastLog, Of: committed}, nil
}

// Close implements raft.WithClose. It ends the calls that raft waits for.
func (p *peers) Close() error {
	p.cancel()
	if c, ok := p.Transport.(raft.WithClose); ok {
		return c.Close()
	}
	return nil
}

// enter adds to work, unless the group is closed.
func (p *peers) enter() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return false
	}
	p.work.Add(1)
	return true
}

// close waits until nothing is sent any more. Raft has ended.
func (p *peers) close() {
	p.mu.Lock()
	if p.closed = true; p.pending != nil && p.pending.Stop() {
		p.work.Done()
	}
	p.mu.Unlock()
	p.work.Wait()
}
