package group

import (
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/internal/recycle"
)

// guard ends a group in order where raft would end the process: raft panics when the term cannot be stored,
// and when an entry that is to be applied cannot be read. The stores of a group with a guard do not return
// those errors. They note the first one, call onFailed, and refuse from then on whatever could make another
// server, or a client, rely on this one: entries, truncations and votes.
type guard struct {
	failure  atomic.Pointer[error]
	onFailed func(error)
}

// fail notes the first failure.
func (g *guard) fail(err error) {
	if g.failure.CompareAndSwap(nil, &err) {
		g.onFailed(err)
	}
}

// failed returns the failure, or nil.
func (g *guard) failed() error {
	if err := g.failure.Load(); err != nil {
		return *err
	}
	return nil
}

func isFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// RetryIfFull adds ErrDiverged to the error of a stable store that found the disk full. The store is intact, so Raft
// can restart from it instead of stopping for good.
func RetryIfFull(err error) error {
	if isFull(err) {
		return fmt.Errorf("%w: %w", ErrDiverged, err)
	}
	return err
}

// raftStable is the stable store as raft gets it. A term that could not be stored is accepted in memory:
// a term must be durable for the votes and entries of it alone, and all of those are refused.
type raftStable struct {
	raft.StableStore
	*guard
	votes            *withhold
	refusesCandidacy func(candidate []byte) error
}

// SetUint64 implements raft.StableStore. It never fails for the term. The term of a vote is stored before the vote is
// given: an error refuses it.
func (s raftStable) SetUint64(key []byte, val uint64) error {
	if string(key) == currentTermKey && val == 0 {
		return nil // a missing term is 0, and a start must not need disk space
	}
	if string(key) == voteTermKey {
		if err := s.votes.check(); err != nil {
			return err
		}
	}
	err := s.failed()
	if err == nil {
		if err = s.StableStore.SetUint64(key, val); err != nil {
			s.fail(RetryIfFull(err))
		}
	}
	if string(key) == currentTermKey {
		return nil
	}
	return err
}

// Set implements raft.StableStore.
func (s raftStable) Set(key, val []byte) error {
	if string(key) == voteCandidateKey {
		if err := s.refusesCandidacy(val); err != nil {
			return err
		}
	}
	if err := s.failed(); err != nil {
		return err
	}
	err := s.StableStore.Set(key, val)
	if err != nil && !isFull(err) { // on a full disk the vote is merely refused
		s.fail(err)
	}
	return err
}

// unreadable is the index of the entry that stands for one that could not be read. Raft applies it, which
// raftFSM refuses; a follower that got it could not store it, since it follows no entry; and its term, 0,
// is that of no entry.
const unreadable = math.MaxUint64

// raftLog is the log as raft gets it.
type raftLog struct {
	raft.LogStore
	*guard
	start *startRead
	peers *peers
}

// IsMonotonic implements raft.MonotonicLogStore as the log does.
func (l raftLog) IsMonotonic() bool {
	m, ok := l.LogStore.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// GetLog implements raft.LogStore. It fails only for entries that the log does not hold. Of large entries the data is missing:
// see cut, and raftFSM.
func (l raftLog) GetLog(index uint64, out *raft.Log) error {
	if l.start.serve(index, out) {
		return nil
	}
	err := getHead(l.LogStore, index, out)
	if err == nil || errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	l.fail(readFailure("the log", err))
	*out = raft.Log{Index: unreadable, Type: raft.LogCommand}
	return nil
}

// StoreLog implements raft.LogStore.
func (l raftLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l raftLog) StoreLogs(entries []*raft.Log) error {
	err := l.failed()
	if err == nil {
		l.peers.stored(entries)
		err = l.store(entries)
	}
	if err != nil {
		if errors.Is(err, ErrDiverged) {
			l.fail(err)
		}
		l.fenceIfDiverged(entries, err)
		return err
	}
	l.peers.configuration.appended(entries)
	l.peers.payloads.stored(entries, l.peers.leads())
	return nil
}

// DeleteRange implements raft.LogStore.
func (l raftLog) DeleteRange(first, last uint64) error {
	if err := l.failed(); err != nil {
		return err
	}
	if err := l.peers.synced.awaitAll(); err != nil {
		return err
	}
	return l.LogStore.DeleteRange(first, last)
}

// raftFSM is the state machine as raft gets it: after an entry that could not be read it gets no other.
// Raft calls all but Persist from one goroutine.
type raftFSM struct {
	raft.FSM
	*guard
	payloads *payloads
	applied  func()          // called after entries were applied
	ended    bool            // an entry could not be read
	held     recycle.Buffers // of the entries that are being applied
}

func (f *raftFSM) release() {
	f.held.Release()
	clear(f.held)
	f.held = f.held[:0]
}

// Apply implements raft.FSM.
func (f *raftFSM) Apply(entry *raft.Log) any {
	if f.ends(&entry) {
		return f.failed()
	}
	defer f.applied()
	defer f.release()
	return f.FSM.Apply(entry)
}

// ends reports whether an entry, or one before it, could not be read. It reads what is missing of it.
func (f *raftFSM) ends(entry **raft.Log) bool {
	if f.ended || (*entry).Index == unreadable {
		f.ended = true
		return true
	}
	whole, err := f.payloads.whole(*entry, &f.held)
	if err != nil {
		f.fail(readFailure("the log", err))
		f.ended = true
		return true
	}
	*entry = whole
	f.payloads.recent.dropBefore(whole.Index + 1)
	return false
}

// Snapshot implements raft.FSM.
func (f *raftFSM) Snapshot() (raft.FSMSnapshot, error) {
	if f.ended {
		return nil, f.failed()
	}
	return f.FSM.Snapshot()
}

// raftBatchingFSM is raftFSM for a state machine that takes batches.
type raftBatchingFSM struct {
	raftFSM
	batching raft.BatchingFSM
}

// ApplyBatch implements raft.BatchingFSM.
func (f *raftBatchingFSM) ApplyBatch(entries []*raft.Log) []any {
	var answers []any
	for rest := entries; len(rest) > 0; {
		n := f.read(rest)
		if n == 0 {
			break
		}
		answers = append(answers, f.batching.ApplyBatch(rest[:n])...)
		clear(rest[:n]) // raft keeps the slice
		f.release()
		rest = rest[n:]
	}
	if len(answers) > 0 {
		f.applied()
	}
	for len(answers) < len(entries) {
		answers = append(answers, f.failed())
	}
	return answers
}

// read reads what is missing of entries, as many as are read at once, and returns how many can be applied.
func (f *raftBatchingFSM) read(entries []*raft.Log) (n int) {
	for size := 0; n < len(entries) && size < pieceBytes && !f.ends(&entries[n]); n++ {
		size += len(entries[n].Data) + len(entries[n].Extensions)
	}
	return n
}

func guardFSM(fsm raft.FSM, g *guard, p *payloads, applied func()) raft.FSM {
	if b, ok := fsm.(raft.BatchingFSM); ok {
		return &raftBatchingFSM{raftFSM{FSM: fsm, guard: g, payloads: p, applied: applied}, b}
	}
	return &raftFSM{FSM: fsm, guard: g, payloads: p, applied: applied}
}
