package group

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// History is what the stores of a group hold, read and checked before anything runs on them. Its owner either
// starts raft on them, or, if this server is alone, stores entries by itself. What it stores must be what raft would:
// entries without a gap, each of a term that BeginTerm has returned, and a no-op as the first of every term.
type History struct {
	options       Options
	read          *startRead
	configuration raft.Configuration
	configured    uint64 // index of the configuration's entry
}

// Open reads and checks the stores, to the last byte that raft would read. A group without history is
// founded, unless Join is set.
func Open(o Options) (*History, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	h := &History{options: o.withDefaults()}
	if err := h.open(); err != nil {
		return nil, fmt.Errorf("start group %s: %w", o.Name, err)
	}
	return h, nil
}

func (h *History) open() error {
	o := h.options
	if err := bootstrap(o); err != nil {
		return err
	}
	if err := checkContinuity(o.Log, o.Snapshots); err != nil {
		return err
	}
	newest, err := newestSnapshot(o.Snapshots)
	if err != nil {
		return err
	}
	h.configuration, h.configured = newest.Configuration, newest.ConfigurationIndex
	if h.read, err = readStart(o, newest); err != nil {
		return err
	}
	for index, entry := range h.read.configurations {
		if index > h.configured {
			h.configuration, h.configured = raft.DecodeConfiguration(entry.Data), index
		}
	}
	return nil
}

// Configuration is the newest configuration of the group, committed or not, and the index of its entry.
func (h *History) Configuration() (raft.Configuration, uint64) { return h.configuration, h.configured }

// IsAlone reports whether a configuration has no other server than this one, which votes: what it stores is
// committed.
func IsAlone(c raft.Configuration, id raft.ServerID) bool {
	return len(c.Servers) == 1 && IsOnlyVoter(c, id)
}

// CurrentTerm is the newest term that the stable store knows of.
func CurrentTerm(s raft.StableStore) (uint64, error) { return storedTerm(s, currentTermKey) }

// BeginTerm returns a term in which no entry was stored yet. It is durable, with this server's vote for itself,
// as raft leaves it after an election; self is what the transport makes of its address. Only a server that is alone
// may lead in it without asking others.
func BeginTerm(s raft.StableStore, self []byte) (uint64, error) {
	term, err := CurrentTerm(s)
	if err != nil {
		return 0, err
	}
	if err := VoteInTerm(s, term+1, self); err != nil {
		return 0, err
	}
	return term + 1, nil
}

// VoteInTerm is BeginTerm for a given term, in which no entry may have been stored. It can be repeated on a disk that was full.
func VoteInTerm(s raft.StableStore, term uint64, self []byte) error {
	if err := s.SetUint64([]byte(currentTermKey), term); err != nil {
		return fmt.Errorf("store term %d: %w", term, err)
	}
	if err := s.SetUint64([]byte(voteTermKey), term); err != nil {
		return fmt.Errorf("store the vote in term %d: %w", term, err)
	}
	if err := s.Set([]byte(voteCandidateKey), self); err != nil {
		return fmt.Errorf("store the vote in term %d: %w", term, err)
	}
	return nil
}
