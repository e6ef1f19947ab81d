package replica

import (
	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/group"
)

// applyAlone applies what the log has after the newest snapshot, before Raft runs, if this server is the only voter:
// then nobody else decides what is committed, and the state is complete without an election. Raft hands the same
// entries over once it leads, and they are passed. It stops at what cannot be read or applied, which is left for Raft to
// meet, and reports whether it got to the end.
func (r *Replica) applyAlone(f *fsm) bool {
	last, err := r.stores.Log.LastIndex()
	if err != nil || !r.isOnlyVoter(f.index, last) || !r.MayVote() {
		return false
	}
	for index := f.index + 1; index <= last; index++ {
		var l raft.Log
		if err := r.stores.Log.GetLog(index, &l); err != nil {
			return false
		}
		if l.Type == raft.LogCommand {
			entry := Entry{Index: l.Index, Data: l.Data, Extensions: l.Extensions, AppendedAt: l.AppendedAt}
			if applied, err := r.machine.Apply([]Entry{entry}); err != nil || applied != 1 {
				return false
			}
		}
		f.included = index
	}
	return true
}

// isOnlyVoter reports whether the newest configuration, in the log between two indexes or else in the newest snapshot,
// has no other voter than this server.
func (r *Replica) isOnlyVoter(after, last uint64) bool {
	for index := last; index > after; index-- {
		var l raft.Log
		if err := r.stores.Log.GetLog(index, &l); err != nil {
			return false
		}
		if l.Type == raft.LogConfiguration {
			c, err := group.DecodeConfiguration(l.Data)
			return err == nil && group.IsOnlyVoter(c, r.options.ID)
		}
	}
	list, err := r.stores.Snapshots.List()
	return err == nil && len(list) > 0 && group.IsOnlyVoter(list[0].Configuration, r.options.ID)
}
