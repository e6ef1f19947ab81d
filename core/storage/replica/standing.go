package replica

import (
	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/group"
)

// StandingOf describes a started replica to a server that rejoins its group: see group.Rejoin. That server no longer
// counts as in sync.
func StandingOf(r *Replica, to raft.ServerID) (group.Standing, error) {
	if g, leave, err := r.enterRaft("report to " + string(to)); err == nil {
		g.ForgetProgress(to)
		leave()
	}
	before, notLeading := r.Lead("")
	standing, err := group.ReadStanding(r.stores.Stable, r.stores.Log, r.stores.Snapshots)
	for _, m := range r.Members() {
		if m.Voter {
			standing.Voters = append(standing.Voters, m.ID)
		}
	}
	after, _ := r.Lead("")
	standing.Leads = notLeading == nil && after == before
	return standing, err
}
