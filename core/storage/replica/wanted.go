package replica

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/group"
)

// wanted is which servers a group is to have. No server is in both lists.
type wanted struct{ voters, learners []raft.ServerID }

// change is one step from the servers that a group has to those that it is to have.
type change uint8

const (
	nothing  change = iota // the group is as wanted
	addition               // of a learner
	promotion
	retirement // of a voter: its demotion or its removal
	demotion
	removal
	handover // of the leadership, to a server that stays
)

func (c change) String() string {
	return [...]string{"nothing", "addition", "promotion", "retirement", "demotion", "removal", "handover"}[c]
}

// next is the next step for the leader, and whom it concerns; a promotion is of one of those that w.learning returns, a
// retirement of one of w.leaving. It depends on the group's servers alone, so that any leader goes on where the one before has ended. Each step changes one
// server: any two majorities, one before it and one after it, have a server in common.
//
// A server votes only after it was a learner. A voter that leaves goes as soon as there are more than wanted: there is never
// more than one too many, of which a majority is harder to find, and never one too few, unless there were before or
// w.absent names one.
func (w wanted) next(servers []raft.Server, leader raft.ServerID) (change, raft.ServerID) {
	for _, id := range slices.Concat(w.voters, w.learners) {
		if !slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == id }) {
			return addition, id
		}
	}
	voters := 0
	for _, s := range servers {
		switch {
		case s.Suffrage == raft.Voter:
			voters++
		case !slices.Contains(w.voters, s.ID) && !slices.Contains(w.learners, s.ID):
			return removal, s.ID
		}
	}
	switch {
	case len(w.leaving(servers, leader)) > 0 && voters > len(w.voters):
		return retirement, ""
	case len(w.learning(servers)) > 0:
		return promotion, ""
	case !slices.Contains(w.voters, leader):
		return handover, ""
	}
	return nothing, ""
}

// learning is the servers that are to vote and do not yet.
func (w wanted) learning(servers []raft.Server) []raft.ServerID {
	var ids []raft.ServerID
	for _, s := range servers {
		if s.Suffrage != raft.Voter && slices.Contains(w.voters, s.ID) {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// leaving is the voters that are to be none, without the leader.
func (w wanted) leaving(servers []raft.Server, leader raft.ServerID) []raft.ServerID {
	var ids []raft.ServerID
	for _, s := range servers {
		if s.Suffrage == raft.Voter && s.ID != leader && !slices.Contains(w.voters, s.ID) {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// absentAfter is the lag from which a voter counts as absent.
const absentAfter = 250 * time.Millisecond

// absent returns a leaving voter that should retire before a promotion, or "". Otherwise the group would for a moment
// need the new voter for its majority, and the loss of that one would stop it. Retiring one of an odd number of voters
// does not change the size of a majority.
func (w wanted) absent(followers []group.Follower) (id raft.ServerID) {
	voters := 1 // the leader
	for _, f := range followers {
		if !f.Voter {
			continue
		}
		if voters++; f.Behind <= absentAfter {
			continue
		}
		if slices.Contains(w.voters, f.ID) {
			return "" // the group may need each of the others
		}
		id = f.ID
	}
	if voters%2 == 0 || voters < len(w.voters) {
		return ""
	}
	return id
}

// retire is what becomes of a voter that is to be none.
func (w wanted) retire(id raft.ServerID) change {
	if slices.Contains(w.learners, id) {
		return demotion
	}
	return removal
}
