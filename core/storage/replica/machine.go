package replica

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"time"

	"github.com/hashicorp/raft"
)

// StateMachine is what committed entries add up to. It must be deterministic: without clock, I/O or the
// order of maps. One goroutine calls Apply, Pass, Snapshot and Restore; only writing a snapshot out goes on
// meanwhile.
type StateMachine interface {
	// Apply applies committed entries in order and returns how many it applied. It may set the Answer of
	// each. An error is about the first entry that was not applied: the replica fails, and neither that
	// entry nor any later one is applied or answered as a success. A refused command is an Answer, not an
	// error. Apply must not keep Data and Extensions.
	Apply(entries []Entry) (applied int, err error)
	// Pass is told of committed entries that the state includes already, since it was restored from a snapshot
	// which is newer than the log's base. They must change nothing, but readers may see them from now on.
	// Entries are passed, if at all, before any is applied. An error fails the replica.
	Pass(entries []Entry) error
	// Snapshot captures the state quickly. It is written later, while entries are applied. What it writes does
	// not begin with "WMBASE".
	Snapshot() (io.WriterTo, error)
	// Restore replaces the state by a snapshot's. Readers may see the records before the offset committed:
	// the entries of later ones are passed or applied. It is negative if all of which the state speaks are
	// committed in the log.
	Restore(state io.Reader, committed int64) error
}

// Entry is a committed entry that was proposed.
type Entry struct {
	Index      uint64
	Data       []byte
	Extensions []byte
	AppendedAt time.Time // by the clock of the leader
	Answer     any       // what Future.Wait returns where the entry was proposed
}

// errCount is the failure of a state machine that does not apply all entries, or does not count them right,
// and gives no error for it.
var errCount = errors.New("the state machine skipped entries without an error")

// errNotApplied is the answer to entries from the first that could not be applied on.
var errNotApplied = errors.New("the entry was not applied")

// fsm is a StateMachine as an orderer drives it. For Raft it implements raft.BatchingFSM, so that entries of
// configuration advance it too: Raft refuses a snapshot while the last configuration is newer than what
// the state machine has seen. Raft calls ApplyBatch, Snapshot and Restore from one goroutine.
type fsm struct {
	r       *Replica
	entries []Entry // reused
	failed  error   // why no more entries are applied

	index    uint64 // of the last entry that was handed over, or of the restored snapshot
	term     uint64 // of the last entry that was handed over
	included uint64 // of the last entry that the state includes, if it is greater
}

var _ raft.BatchingFSM = (*fsm)(nil)

// Apply is never called, as Raft prefers ApplyBatch.
func (f *fsm) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements raft.BatchingFSM.
func (f *fsm) ApplyBatch(logs []*raft.Log) []any {
	answers := make([]any, len(logs))
	f.apply(logs, answers)
	return answers
}

// apply applies the entries that were proposed and that the state does not include yet, and gives each its answer.
// It continues after the log has failed, since entries that were committed before must be answered. It does not
// continue after an entry that could not be applied.
func (f *fsm) apply(logs []*raft.Log, answers []any) {
	for _, l := range logs {
		if l.Term == 0 && f.failed == nil {
			f.fail(fmt.Errorf("apply entry %d: %w", l.Index, errRemoved))
		}
		if l.Type == raft.LogCommand {
			f.entries = append(f.entries, Entry{
				Index: l.Index, Data: l.Data, Extensions: l.Extensions, AppendedAt: l.AppendedAt,
			})
		}
	}
	applied := f.applyEntries()
	n := 0
	for i, l := range logs {
		if l.Type != raft.LogCommand {
			continue
		}
		if n < applied {
			answers[i] = f.entries[n].Answer
		} else {
			answers[i] = errNotApplied
		}
		n++
	}
	clear(f.entries)
	f.entries = f.entries[:0]
	last := logs[len(logs)-1]
	f.index, f.term = last.Index, last.Term
	f.r.applied.Store(f.index)
	if f.index >= f.included {
		f.r.replay.passed()
	}
}

// errRemoved is for an entry without a term: the log answers so for what it had before a truncation, and Raft
// must not take that for committed.
var errRemoved = errors.New("it has been removed from the log")

// applyEntries returns how many of the entries were applied, or passed.
func (f *fsm) applyEntries() int {
	entries := f.entries
	passed := f.pass()
	entries = entries[passed:]
	if f.failed != nil || len(entries) == 0 {
		return passed
	}
	applied, err := f.callMachine(entries)
	switch n := len(entries); {
	case err == nil && applied == n:
		return passed + applied
	case applied < 0 || applied >= n: // it is not known which of them were applied: none is a success
		err = fmt.Errorf("apply %d entries from %d on: the state machine says that it applied %d of them: %w",
			n, entries[0].Index, applied, cmp.Or(err, errCount))
		applied = 0
	default:
		err = fmt.Errorf("apply entry %d: %w", entries[applied].Index, cmp.Or(err, errCount))
	}
	f.fail(err)
	return passed + applied
}

// rewind lets an orderer begin after the newest snapshot, as every start does: it hands over again what the state
// includes since, which is passed.
func (f *fsm) rewind() {
	f.included = max(f.included, f.index)
	f.index, _, _ = f.r.stores.Snapshots.Newest()
}

// callMachine reports a panic as an error, after which it is not known what was applied.
func (f *fsm) callMachine(entries []Entry) (applied int, err error) {
	defer func() {
		if p := recover(); p != nil {
			applied, err = -1, fmt.Errorf("%w: %v\n%s", errPanic, p, debug.Stack())
		}
	}()
	return f.r.machine.Apply(entries)
}

// errPanic is the failure of a state machine that has panicked.
var errPanic = errors.New("the state machine has panicked")

// pass returns how many of the entries are in the state already.
func (f *fsm) pass() int {
	n := 0
	for n < len(f.entries) && f.entries[n].Index <= f.included {
		n++
	}
	if f.failed != nil || n == 0 {
		return 0
	}
	if err := f.r.machine.Pass(f.entries[:n]); err != nil {
		f.fail(fmt.Errorf("pass entries from %d on: %w", f.entries[0].Index, err))
		return 0
	}
	return n
}

func (f *fsm) fail(err error) {
	f.failed = err
	f.r.Fail(err)
}

// Snapshot refuses after an entry could not be applied, since Raft takes all entries for applied. While the state
// is ahead of the log's committed entries there is nothing new: the restored snapshot says the same, and Raft
// would give the state too low an index.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	if f.failed != nil {
		return nil, f.failed
	}
	if f.index < f.included {
		return nil, raft.ErrNothingNewToSnapshot
	}
	state, err := f.r.machine.Snapshot()
	if err != nil {
		return nil, err
	}
	return fsmSnapshot{log: f.r.stores.Log, state: state}, nil
}

// Restore replaces the state by that of a snapshot which the leader has sent. The log may begin at that snapshot
// by now: without it the replica fails.
func (f *fsm) Restore(snapshot io.ReadCloser) error {
	err := errors.Join(f.restore(0, snapshot), snapshot.Close())
	if err != nil {
		f.fail(fmt.Errorf("restore an installed snapshot: %w", err))
		return err
	}
	f.r.withheld.Store(nil)
	f.r.replay.installed()
	return nil
}

// restore replaces the state by that of a snapshot of all entries up to index, or up to its base if it has one.
// A state that includes more already stays: Raft hands the entries after the base over again, and they are passed.
func (f *fsm) restore(index uint64, snapshot io.Reader) error {
	h, found, state, err := readBaseHeader(snapshot)
	if err != nil {
		return err
	}
	committed := int64(-1)
	if found {
		index, committed = h.index, h.offset
	}
	if has := max(f.index, f.included); found && has >= h.state {
		f.index, f.included = index, has
		return nil
	}
	if err := f.r.machine.Restore(state, committed); err != nil {
		return err
	}
	f.index, f.included = index, h.state
	return nil
}

// fsmSnapshot is a captured state.
type fsmSnapshot struct {
	log   Log
	state io.WriterTo
}

// Persist writes the state after every entry in it is durable: after a power loss the log must not end
// before its newest snapshot.
func (s fsmSnapshot) Persist(sink raft.SnapshotSink) error {
	markLocal(sink)
	if err := s.log.Sync(); err != nil {
		return errors.Join(fmt.Errorf("sync the log: %w", err), sink.Cancel())
	}
	if _, err := s.state.WriteTo(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release has nothing to give back.
func (s fsmSnapshot) Release() {}
