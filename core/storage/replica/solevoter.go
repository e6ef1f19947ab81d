package replica

import (
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// overlapBytes is the size from which entries are synced while the next ones are written. Smaller ones take so little
// time to write that a single write for all is cheaper.
const overlapBytes = 256 << 10

// soleVoter orders the entries of a group whose only server this is: what its log has durably is committed. It has no
// lasting goroutines. Those who wait for their entries do the work, one at a time: who finds nobody at it takes everything
// that was proposed, stores it by one call, hands it to the state machine, wakes the others with their outcomes, and
// leaves what was proposed meanwhile to one of those who wait for that. Nobody works for others a second time.
//
//	A                            B                      C
//	proposes, waits: commits A   proposes, waits
//	                                                    proposes, waits
//	is done, wakes B             commits B and C
//	                             is done, wakes C       is done
//
// A new term begins with the first entry that is stored after a start: until then the stores are as they were.
type soleVoter struct {
	r          *Replica
	fsm        *fsm
	self       []byte // this server, as a vote names it
	servers    raft.Configuration
	configured uint64 // index of that configuration

	snapshots sync.Mutex // held while a snapshot is taken

	// mu covers the queue, committing, and done and wake of every entry, for a few instructions. Replica.mu may be
	// held above it.
	mu         sync.Mutex
	queue      queue // what was proposed and not taken yet
	committing bool
	proposed   chan struct{} // gets an element when the queue grows; holds one

	// What follows belongs to who commits.
	term    uint64 // of the entries that are stored from now on; 0 before the first
	begun   bool   // an entry of the term is stored
	last    uint64 // index of the last entry
	logs    []*raft.Log
	answers []any
}

// entry is a proposal, or something that is to be done between two commits.
type entry struct {
	log    raft.Log
	do     func() // instead of log
	voter  *soleVoter
	next   *entry // in the queue
	answer any
	err    error
	done   bool
	ahead  bool          // written during the previous sync, and not synced; such entries come first in the queue
	wake   chan struct{} // of who waits; gets one element when the entry is done, or is to be committed by who waits
}

func newSoleVoter(r *Replica, h *group.History, t group.Transport) *soleVoter {
	v := &soleVoter{r: r, fsm: r.fsm, self: t.EncodePeer(r.options.ID, t.LocalAddr()), last: r.fsm.index}
	v.servers, v.configured = h.Configuration()
	v.proposed = make(chan struct{}, 1)
	if term, err := group.CurrentTerm(r.stores.Stable); err == nil { // else the first entry fails too
		r.soleTerm.Store(term + 1)
	}
	return v
}

// SoleTerm returns the term in which the replica last led alone, or 0. The term is known before its first entry begins
// it. No later leader has a lower one.
func SoleTerm(r *Replica) uint64 { return r.soleTerm.Load() }

func (v *soleVoter) propose(log raft.Log) outcome { return v.add(&entry{log: log}) }

func (v *soleVoter) add(e *entry) *entry {
	e.voter = v
	v.mu.Lock()
	v.queue.add(e)
	v.mu.Unlock()
	select {
	case v.proposed <- struct{}{}:
	default:
	}
	return e
}

// Response implements outcome.
func (e *entry) Response() any { return e.answer }

// Error implements outcome.
func (e *entry) Error() error {
	v := e.voter
	v.mu.Lock()
	if v.committing && !e.done {
		e.wake = make(chan struct{}, 1)
		v.mu.Unlock()
		<-e.wake
		v.mu.Lock()
	}
	if e.done {
		v.mu.Unlock()
		return e.err
	}
	v.committing = true
	v.mu.Unlock()
	for !e.done { // set only by who commits
		v.commit(e)
	}
	return e.err
}

// commit does what take returns. The caller has set committing, or was woken to do this, and continues until own is done.
func (v *soleVoter) commit(own *entry) {
	taken := v.take()
	v.carryOut(&taken)
	v.mu.Lock()
	for e := taken.first; e != nil; e = e.next {
		e.done = true
	}
	var next *entry
	if own.done {
		for next = v.queue.first; next != nil && next.wake == nil; { // its owner is about to wait, and will find nobody at it
			next = next.next
		}
		v.committing = next != nil
	}
	v.mu.Unlock()
	if next != nil {
		next.wake <- struct{}{}
	}
	for e := taken.first; e != nil; e = e.next {
		if e.wake != nil && e != own {
			e.wake <- struct{}{}
		}
	}
}

// take removes the entries that were written ahead from the queue, or all entries if there are none.
func (v *soleVoter) take() queue {
	v.mu.Lock()
	defer v.mu.Unlock()
	taken := v.queue
	v.queue = queue{}
	for e := taken.first; e != nil && e.ahead; e = e.next {
		if e.next != nil && !e.next.ahead {
			v.queue = queue{e.next, taken.last}
			taken.last, e.next = e, nil
		}
	}
	return taken
}

// carryOut stores and applies entries, and then does what was to be done.
func (v *soleVoter) carryOut(taken *queue) {
	defer endProcess()
	if logs, err := v.store(taken.first); err != nil {
		v.refuse(taken, err)
	} else {
		v.apply(taken.first, logs)
	}
	clear(v.logs)
	for e := taken.first; e != nil; e = e.next {
		if e.do != nil {
			e.do()
		}
	}
}

// endProcess lets a panic end the process, as one on a goroutine of Raft does: nobody knows what it has left in the log,
// or which locks. The server whose request has met it would go on, and everybody else wait for ever. What the state
// machine panics about ends the replica alone: see fsm.
func endProcess() {
	if p := recover(); p != nil {
		report := fmt.Sprintf("%v\n\n%s", p, debug.Stack())
		go panic(report)
		select {}
	}
}

// store stores entries as Raft does, and returns them. The first of a term has a no-op before it.
func (v *soleVoter) store(first *entry) ([]*raft.Log, error) {
	v.logs = v.logs[:0]
	size, onlyCommands := 0, true
	for e := first; e != nil; e = e.next {
		if e.do == nil {
			v.logs, size = append(v.logs, &e.log), size+len(e.log.Data)
		} else {
			onlyCommands = false
		}
	}
	commands := v.logs
	if len(commands) == 0 {
		return nil, nil
	}
	log, canDefer := v.r.stores.Log.(group.DeferringLog)
	overlap := canDefer && onlyCommands && size >= overlapBytes
	if first.ahead {
		return commands, v.sync(log, overlap)
	}
	if !v.begun {
		if err := v.beginTerm(); err != nil {
			return nil, err
		}
		v.logs = slices.Insert(v.logs, 0, &raft.Log{Type: raft.LogNoop})
		commands = v.logs[1:]
	}
	v.number(v.logs)
	var owed bool
	var err error
	if overlap {
		owed, err = log.StoreUnsynced(v.logs)
	} else {
		err = v.r.stores.Log.StoreLogs(v.logs)
	}
	if err != nil {
		return nil, err
	}
	v.last, v.begun = v.last+uint64(len(v.logs)), true
	if owed {
		err = v.sync(log, true)
	}
	return commands, err
}

func (v *soleVoter) number(logs []*raft.Log) {
	now := time.Now()
	for i, l := range logs {
		l.Index, l.Term, l.AppendedAt = v.last+1+uint64(i), v.term, now
	}
}

// sync makes the stored entries durable. With overlap, those that are proposed meanwhile are written.
func (v *soleVoter) sync(log group.DeferringLog, overlap bool) error {
	var writing sync.WaitGroup
	synced := make(chan struct{})
	if overlap {
		writing.Go(func() { v.writeAhead(log, synced) })
	}
	err := log.Sync()
	close(synced)
	writing.Wait()
	if err != nil {
		v.r.Fail(err) // otherwise the next leadership would apply what the log has
	}
	return err
}

// writeAhead writes the queue's entries without a sync until stop is closed. It passes no entry with do. It ends at
// an error, which the regular commit of those entries then handles.
func (v *soleVoter) writeAhead(log group.DeferringLog, stop <-chan struct{}) {
	for {
		var entries []*entry
		var logs []*raft.Log
		v.mu.Lock()
		for e := v.queue.first; e != nil && e.do == nil; e = e.next {
			if !e.ahead {
				entries, logs = append(entries, e), append(logs, &e.log)
			}
		}
		v.mu.Unlock()
		v.number(logs)
		if _, err := log.StoreUnsynced(logs); err != nil {
			return
		}
		v.last += uint64(len(logs))
		for _, e := range entries {
			e.ahead = true
		}
		select {
		case <-v.proposed:
		case <-stop:
			return
		}
	}
}

// beginTerm makes a term durable, unless there is one without an entry. A full disk only refuses the entries. The next attempt
// then uses the same term, because SoleTerm has announced it.
func (v *soleVoter) beginTerm() error {
	if v.term > 0 {
		return nil
	}
	stable := v.r.stores.Stable
	term, err := group.CurrentTerm(stable)
	switch {
	case err != nil:
	case term == SoleTerm(v.r): // the disk became full before the vote
		err = group.VoteInTerm(stable, term, v.self)
	default:
		term, err = group.BeginTerm(stable, v.self)
	}
	if err == nil {
		v.term = term
	} else if !vfs.IsFull(err) {
		v.r.Fail(err)
	}
	return err
}

// refuse gives entries the error for which they were not stored. What was proposed until now may depend on them, and
// is refused too. The leadership ends, and the next one begins when this is known.
func (v *soleVoter) refuse(taken *queue, err error) {
	v.r.leadAnew(v)
	late := v.take()
	if late.first != nil && late.first.ahead { // they may be on the disk, like taken
		taken.join(late)
		late = v.take()
	}
	for e := taken.first; e != nil; e = e.next {
		e.err = err
	}
	for e := late.first; e != nil; e = e.next {
		e.err = errStale
	}
	taken.join(late)
}

// apply hands stored entries to the state machine, which answers them.
func (v *soleVoter) apply(first *entry, logs []*raft.Log) {
	if len(logs) == 0 {
		return
	}
	v.answers = slices.Grow(v.answers[:0], len(logs))[:len(logs)]
	v.fsm.apply(logs, v.answers)
	n := 0
	for e := first; e != nil; e = e.next {
		if e.do == nil {
			e.answer = v.answers[n]
			n++
		}
	}
	clear(v.answers)
}

// between calls do when all that was proposed before is applied, and nothing else is being stored or applied.
func (v *soleVoter) between(do func()) { _ = v.add(&entry{do: do}).Error() }

// catchUp implements orderer.
func (v *soleVoter) catchUp() (err error) {
	v.between(func() { err = v.replay() })
	if err != nil {
		v.r.Fail(err)
	}
	return err
}

// replay hands the state machine what it has not seen of the log.
func (v *soleVoter) replay() error {
	last, err := v.r.stores.Log.LastIndex()
	if err != nil {
		return fmt.Errorf("read the last index of the log: %w", err)
	}
	for v.last < last {
		var l raft.Log
		if err := v.r.stores.Log.GetLog(v.last+1, &l); err != nil {
			return fmt.Errorf("read log entry %d: %w", v.last+1, err)
		}
		if l.Type == raft.LogCommand || l.Type == raft.LogConfiguration { // as Raft does
			var answer [1]any
			v.fsm.apply([]*raft.Log{&l}, answer[:])
		}
		v.last++
	}
	return nil
}

// epoch implements orderer. The first entry begins another term, in which nobody else leads either.
func (v *soleVoter) epoch() (uint64, error) { return group.CurrentTerm(v.r.stores.Stable) }

// snapshot implements orderer. Entries are stored and applied while the snapshot is written.
func (v *soleVoter) snapshot() error {
	v.snapshots.Lock()
	defer v.snapshots.Unlock()
	var (
		index, term uint64
		state       raft.FSMSnapshot
		err         error
	)
	v.between(func() {
		index, term = v.fsm.index, v.fsm.term
		state, err = v.fsm.Snapshot()
	})
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	if err != nil {
		return err
	}
	defer state.Release()
	sink, err := v.r.stores.Snapshots.Create(raft.SnapshotVersionMax, index, term, v.servers, v.configured, nil)
	if err != nil {
		return err
	}
	return state.Persist(sink)
}

func (v *soleVoter) configuration() raft.Configuration { return v.servers }

func (v *soleVoter) leader() raft.ServerID { return v.r.options.ID }

// close has nothing to end.
func (v *soleVoter) close() error { return nil }
