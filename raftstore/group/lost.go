package group

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/hashicorp/raft"
)

// A server that left a group and returns to it has its term and its last vote, but no log. So does one whose log was
// damaged and is rebuilt from the others. Raft does not know this case. Each entry that the server had stored may be
// committed because of that, and its vote is worth something because no majority can do without it:
//
//	a (leader)       b                     c
//	entry 7          entry 7: committed    -
//	fails            loses its log
//	                 votes for c           leads without entry 7
//
// So the end of the log is noted before the log goes. The server then follows, but gives nobody its vote, itself neither,
// until its log reaches as far as the old one: from then on it holds every committed entry that the old one held, as the
// logs of two servers with the same last entry are equal. Until then the group gets on as if the server did not run. A
// leader still counts entries as stored here which were, before: that is right, as none of them can be passed over
// without this server's vote.

// logEnd is the last entry of a log, in the order in which raft compares logs.
type logEnd struct{ term, index uint64 }

func (e logEnd) before(o logEnd) bool {
	return e.term < o.term || e.term == o.term && e.index < o.index
}

func (e logEnd) encode() []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, e.term), e.index)
}

// lostKey is of the logEnd that a server has to reach before it votes.
const lostKey = "LostLog"

// errWithheld is why a server gives no vote.
var errWithheld = errors.New("replica was reset and cannot vote until it catches up")

// MarkLost notes, durably, that the log will be removed of which this is the last entry. From then on the server joins
// its group instead of founding it. Nothing may be stored after that entry.
func MarkLost(s raft.StableStore, index, term uint64) error {
	end, err := storedLoss(s)
	if err != nil {
		return err
	}
	if now := (logEnd{term: term, index: index}); end.before(now) {
		end = now
	}
	if err := s.Set([]byte(lostKey), end.encode()); err != nil {
		return fmt.Errorf("record the end of a removed log: %w", err)
	}
	return nil
}

// MarkLostAt is MarkLost for a log whose end is not known, as it is damaged or gone. The server waits for an entry of a
// term that it has not seen; so that there soon is one, it refuses the leader of the present term.
func MarkLostAt(s raft.StableStore) error {
	term, err := storedTerm(s, currentTermKey)
	if err != nil {
		return err
	}
	if err := MarkLost(s, math.MaxUint64, term); err != nil {
		return err
	}
	if err := s.SetUint64([]byte(currentTermKey), term+1); err != nil {
		return fmt.Errorf("store term %d: %w", term+1, err)
	}
	return nil
}

// storedLoss is what MarkLost has noted; it is before all others if there is nothing.
func storedLoss(s raft.StableStore) (logEnd, error) { return storedEnd(s, lostKey) }

func storedEnd(s raft.StableStore, key string) (logEnd, error) {
	value, err := s.Get([]byte(key))
	switch {
	case err != nil && err.Error() != notFound:
		return logEnd{}, readFailure(key, err)
	case len(value) == 0:
		return logEnd{}, nil
	case len(value) != 16:
		return logEnd{}, damaged("the stored end of a lost log has %d bytes", len(value))
	}
	return logEnd{term: binary.LittleEndian.Uint64(value), index: binary.LittleEndian.Uint64(value[8:])}, nil
}

// withhold refuses votes until the log has reached what was lost. Raft votes on one goroutine.
type withhold struct {
	until     logEnd
	log       raft.LogStore
	snapshots raft.SnapshotStore
}

func (w *withhold) check() error {
	if w.until == (logEnd{}) {
		return nil
	}
	end, err := w.end()
	if err != nil {
		return err
	}
	if end.before(w.until) {
		return fmt.Errorf("%w: its log ends with entry %d of term %d, and ended with %d of term %d",
			errWithheld, end.index, end.term, w.until.index, w.until.term)
	}
	w.until = logEnd{}
	return nil
}

// end is the last entry that the server has, in its log or by its snapshot.
func (w *withhold) end() (logEnd, error) {
	newest, err := newestSnapshot(w.snapshots)
	if err != nil {
		return logEnd{}, err
	}
	last, err := w.log.LastIndex()
	if err != nil || last <= newest.Index {
		return logEnd{term: newest.Term, index: newest.Index}, err
	}
	var entry raft.Log
	err = w.log.GetLog(last, &entry)
	return logEnd{term: entry.Term, index: last}, err
}

// MayVote reports whether the server with these stores has got back all that it may have lost. It is false if they cannot be read.
func MayVote(s raft.StableStore, log raft.LogStore, snapshots raft.SnapshotStore) bool {
	for _, key := range []string{lostKey, incompleteKey} {
		end, err := storedEnd(s, key)
		if err != nil || (&withhold{until: end, log: log, snapshots: snapshots}).check() != nil {
			return false
		}
	}
	return true
}
