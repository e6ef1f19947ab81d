package group

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// A server that replaces a lost disk has its predecessor's id, but neither its log nor its term and votes. It recovers
// as in Viewstamped Replication Revisited, section 4.3: it takes no part in the group until others, which no longer
// talk to the predecessor, have told it an upper bound of what the predecessor may have promised.

// Standing is what a server reports to one that rejoins its group.
type Standing struct {
	Term      uint64          `json:"term"`
	LastIndex uint64          `json:"last_index"`
	LastTerm  uint64          `json:"last_term"`
	Leads     bool            `json:"leads,omitempty"`
	Voters    []raft.ServerID `json:"voters"`
}

// ReadStanding reads the term and the end of the log. The caller adds the other fields.
func ReadStanding(s raft.StableStore, log raft.LogStore, snapshots raft.SnapshotStore) (Standing, error) {
	end, err := (&withhold{log: log, snapshots: snapshots}).end()
	if err != nil {
		return Standing{}, err
	}
	term, err := CurrentTerm(s)
	return Standing{Term: term, LastIndex: end.index, LastTerm: end.term}, err
}

// Rejoin prepares the empty stable store of a replacement, given the standings of servers that may vote. It reports
// false if they do not suffice. They must include the leader, and a member of every possible majority, so that no later
// term can have committed anything. The replacement then votes once it has the leader's log.
func Rejoin(s raft.StableStore, others map[raft.ServerID]Standing) (bool, error) {
	var leader Standing
	var term uint64
	for _, o := range others {
		term = max(term, o.Term)
		if o.Leads && o.LastTerm > leader.LastTerm {
			leader = o
		}
	}
	heard := 0
	for _, id := range leader.Voters {
		if _, ok := others[id]; ok {
			heard++
		}
	}
	if !leader.Leads || leader.LastTerm != term || 2*heard < len(leader.Voters) {
		return false, nil
	}
	if err := MarkLost(s, leader.LastIndex, leader.LastTerm); err != nil {
		return false, err
	}
	return true, storeTerm(s, term)
}

// RejoinPair is Rejoin for a group of two voters, which has no leader without the replacement. The survivor has every
// committed entry, so the replacement may vote for it at once. The caller must know that the predecessor cannot have
// removed the survivor from the group.
func RejoinPair(s raft.StableStore, self raft.ServerID, survivor Standing) (bool, error) {
	if len(survivor.Voters) != 2 || !slices.Contains(survivor.Voters, self) {
		return false, nil
	}
	end := logEnd{term: survivor.LastTerm, index: survivor.LastIndex}
	if err := s.Set([]byte(incompleteKey), end.encode()); err != nil {
		return false, fmt.Errorf("record the end of the surviving log: %w", err)
	}
	return true, storeTerm(s, survivor.Term)
}

// ForgetProgress makes a leader report a follower as behind until it has caught up: it has lost what it acknowledged.
// An idle leader also sends to it at once, and so finds what it lacks. Whenever this server leads, it limits the copy to
// the catch-up rate.
func (g *Group) ForgetProgress(id raft.ServerID) {
	p := g.peers
	p.noteLostLog(id)
	defer p.replicateNow()
	p.mu.Lock()
	defer p.mu.Unlock()
	r := newReach()
	r.hadAll = r.hadAll.Add(-time.Hour)
	p.followerLocked(id).reach = r
}

// incompleteKey holds the logEnd that a server must reach before it stands for election, or counts as a survivor.
const incompleteKey = "Incomplete"

// joinerStable keeps a server that is still copying the log from standing for election. Ids can be reused, so the part
// that it has may end with an old configuration in which its id votes, perhaps alone.
type joinerStable struct {
	raft.StableStore
	join      bool
	self      []byte // this server as a candidate
	log       raft.LogStore
	snapshots raft.SnapshotStore
}

// SetUint64 implements raft.StableStore. The first term that a joining server hears of is the one that its log must
// reach.
func (s joinerStable) SetUint64(key []byte, val uint64) error {
	if s.join && string(key) == currentTermKey && val > 0 {
		term, err := CurrentTerm(s.StableStore)
		if err == nil && term == 0 {
			err = s.StableStore.Set([]byte(incompleteKey), logEnd{term: val}.encode())
		}
		if err != nil {
			return err
		}
	}
	return s.StableStore.SetUint64(key, val)
}

// refusesCandidacy returns an error if a vote for the candidate would be one for this server, with an incomplete log.
func (s joinerStable) refusesCandidacy(candidate []byte) error {
	if !bytes.Equal(candidate, s.self) {
		return nil
	}
	end, err := storedEnd(s.StableStore, incompleteKey)
	if err != nil {
		return err
	}
	return (&withhold{until: end, log: s.log, snapshots: s.snapshots}).check()
}

// storeTerm stores the current term. It must be the last write of a rejoin, which it marks as complete.
func storeTerm(s raft.StableStore, term uint64) error {
	if err := s.SetUint64([]byte(currentTermKey), term); err != nil {
		return fmt.Errorf("store term %d: %w", term, err)
	}
	return nil
}
