package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/task/backoff"
	"github.com/wasmill/wasmill/raftstore/group"
)

// Member is a server of a group.
type Member struct {
	ID    raft.ServerID
	Voter bool // else it learns what the others agree on
}

// Members are the group's servers, as far as this one knows. It must have started.
func (r *Replica) Members() []Member {
	r.mu.Lock()
	newest := r.newest
	r.mu.Unlock()
	var all []Member
	for _, s := range newest.configuration().Servers {
		all = append(all, Member{ID: s.ID, Voter: s.Suffrage == raft.Voter})
	}
	return all
}

// MayVote is false while this server has not got back a log that it lost. It must have started.
func (r *Replica) MayVote() bool {
	return group.MayVote(r.stores.Stable, r.stores.Log, r.stores.Snapshots)
}

// SetMembers changes the group's servers, one after the other, until they are these voters and learners. Only the leader
// can, and it returns nil when the group is as wanted. A new voter learns first, and votes when it has caught up.
//
// Whatever ends it, a crash too, leaves a group that works, and whoever leads then goes on by the same call. A leader that
// is not to vote hands the leadership over to a server that is, and returns NOT_LEADER_OR_FOLLOWER. Errors are
// *errcode.Error, and ctx's.
func (r *Replica) SetMembers(ctx context.Context, voters []raft.ServerID, learners ...raft.ServerID) error {
	op := "change the members of " + r.options.Name
	if len(voters) == 0 {
		return errcode.New(errcode.InvalidRequest, "%s: a group needs a voter", op)
	}
	select {
	case r.changing <- struct{}{}:
		defer func() { <-r.changing }()
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", op, context.Cause(ctx))
	}
	for w := (wanted{voters, learners}); ; {
		if done, err := r.step(ctx, op, w); done || err != nil {
			return err
		}
	}
}

// step makes the next change.
//
// The group's servers are read under a leadership, and the change is stored under the same: storeGate refuses it under
// another, before which another leader may have changed them.
func (r *Replica) step(ctx context.Context, op string, w wanted) (done bool, err error) {
	l, err := r.Lead(op)
	if err != nil {
		return false, err
	}
	r.reconfiguring.Store(uint64(newCondition(Ready, l)))
	servers := r.servers()
	what, id := w.next(servers, r.options.ID)
	switch what {
	case nothing:
		if !group.IsAlone(raft.Configuration{Servers: servers}, r.options.ID) {
			return true, r.confirm(op, l) // another leader may have changed the group meanwhile
		}
		if err := r.StopRaft(); err != nil {
			return false, err
		}
		return true, r.WaitReady(ctx)
	case handover:
		if id, err = r.transfer(ctx, op, w.voters); err == nil {
			err = errcode.New(errcode.NotLeaderOrFollower, "%s: %s is now the leader and continues the change", op, id)
		}
		return false, err
	case promotion:
		if id, err = r.awaitCaughtUp(ctx, op, w.learning(servers)); err != nil {
			return false, err
		}
		if absent := w.absent(r.Followers()); absent != "" {
			what, id = w.retire(absent), absent
		}
	case retirement:
		if id, err = r.leastOf(op, w.leaving(servers, r.options.ID)); err != nil {
			return false, err
		}
		what = w.retire(id)
	}
	if r.raft.Load() == nil { // this server was alone
		if err := r.StartRaft(); err != nil {
			return false, err
		}
		return false, r.WaitReady(ctx)
	}
	return false, r.reconfigure(op, l, what, id)
}

func (r *Replica) servers() []raft.Server {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.newest.configuration().Servers
}

// reconfigure has Raft change one server under a leadership, and returns when that is committed.
func (r *Replica) reconfigure(op string, l Leadership, what change, id raft.ServerID) error {
	g, leave, err := r.enterRaft(op)
	if err != nil {
		return err
	}
	defer leave()
	if now, err := r.Lead(op); err != nil || now != l {
		return r.Error(op, errStale) // storeGate would refuse it too, at the cost of a restart of Raft
	}
	r.logger.Info("changing the members of a group", "change", what.String(), "server", string(id))
	var changed raft.Future
	switch address := raft.ServerAddress(id); what {
	case addition:
		changed = g.Raft().AddNonvoter(id, address, 0, 0)
	case promotion:
		changed = g.Raft().AddVoter(id, address, 0, 0)
	case demotion:
		changed = g.Raft().DemoteVoter(id, 0, 0)
	default:
		changed = g.Raft().RemoveServer(id, 0, 0)
	}
	if err := r.await(l, changed.Error); err != nil {
		return r.Error(op, err)
	}
	return nil
}

// enterRaft keeps Raft running until leave is called.
func (r *Replica) enterRaft(op string) (g *group.Group, leave func(), err error) {
	o, err := r.begin(op)
	if err != nil {
		return nil, nil, err
	}
	running, ok := o.(raftOrderer)
	if !ok {
		r.work.Done()
		return nil, nil, fmt.Errorf("%s: %w", op, ErrAlone)
	}
	return running.Group, r.work.Done, nil
}

// ErrAlone means that the group has no other server.
var ErrAlone = errors.New("the group has no other server")

// TransferLeadership has another voter lead the group, the one given, or any if that is empty. It waits until that has
// caught up, and refuses proposals from then on. It returns nil when this server leads no longer. Errors are ErrAlone,
// *errcode.Error, and ctx's.
func (r *Replica) TransferLeadership(ctx context.Context, to raft.ServerID) error {
	op := "hand over the leadership of " + r.options.Name
	var candidates []raft.ServerID
	for _, m := range r.Members() {
		if m.Voter && m.ID != r.options.ID && (to == "" || m.ID == to) {
			candidates = append(candidates, m.ID)
		}
	}
	if len(candidates) == 0 && to != "" {
		return errcode.New(errcode.InvalidRequest, "%s: %s is not another voter of the group", op, to)
	}
	_, err := r.transfer(ctx, op, candidates)
	return err
}

// Campaign makes this server stand for election at once, for when the leader is known to be gone or there never was one. It
// returns before the election. The error is ErrAlone or an *errcode.Error.
func (r *Replica) Campaign() error {
	g, leave, err := r.enterRaft("campaign for " + r.options.Name)
	if err != nil {
		return err
	}
	defer leave()
	return g.Campaign()
}

// transfer gives the leadership to the first of the servers that has caught up. Without a server that has, Raft would
// refuse proposals for nothing.
func (r *Replica) transfer(ctx context.Context, op string, to []raft.ServerID) (raft.ServerID, error) {
	if len(to) == 0 {
		return "", fmt.Errorf("%s: %w", op, ErrAlone)
	}
	l, err := r.Lead(op)
	if err != nil {
		return "", err
	}
	id, err := r.awaitCaughtUp(ctx, op, to)
	if err != nil {
		return "", err
	}
	g, leave, err := r.enterRaft(op)
	if err != nil {
		return "", err
	}
	defer leave()
	err = g.Raft().LeadershipTransferToServer(id, raft.ServerAddress(id)).Error()
	switch {
	case err == nil:
		r.awaitEnd(l)
		return id, nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress), errors.Is(err, raft.ErrRaftShutdown):
		return "", r.Error(op, err)
	}
	return "", errcode.New(errcode.RequestTimedOut, "%s: %s did not accept leadership; this broker still leads, retry: %w", op, id, err)
}

// awaitEnd waits until the replica knows that a leadership is over which Raft has ended.
func (r *Replica) awaitEnd(l Leadership) {
	for {
		r.mu.Lock()
		now, changed := condition(r.condition.Load()), r.changed
		r.mu.Unlock()
		if now != newCondition(Ready, l) {
			return
		}
		<-changed
	}
}

// Pauses between two looks at servers that have not caught up.
const (
	shortestLook = 5 * time.Millisecond
	longestLook  = time.Second
)

// awaitCaughtUp waits until one of the servers has every entry that was committed when it was asked. This server must
// lead.
func (r *Replica) awaitCaughtUp(ctx context.Context, op string, ids []raft.ServerID) (raft.ServerID, error) {
	for retry := backoff.New(shortestLook, longestLook); ; {
		if _, err := r.Lead(op); err != nil {
			return "", err
		}
		found, err := r.look(op, ids)
		if found != "" || err != nil {
			return found, err
		}
		if !retry.Wait(ctx.Done()) {
			return "", fmt.Errorf("%s: %s have not caught up: %w", op, ids, context.Cause(ctx))
		}
	}
}

// look asks servers at once, and returns the first that has caught up.
func (r *Replica) look(op string, ids []raft.ServerID) (raft.ServerID, error) {
	all, err := r.progress(op, ids)
	if i := slices.IndexFunc(all, func(p Progress) bool { return p.CaughtUp }); i >= 0 {
		return all[i].ID, nil
	}
	return "", err
}

// leastOf is the server that the group can do without best: one that does not answer, or else has not caught up. If one that
// answers went first, a majority of those that are left might be needed from servers that are gone.
func (r *Replica) leastOf(op string, ids []raft.ServerID) (raft.ServerID, error) {
	if len(ids) == 1 {
		return ids[0], nil
	}
	all, err := r.progress(op, ids)
	if err != nil {
		return "", err
	}
	least := slices.IndexFunc(all, func(p Progress) bool { return p.ID == "" })
	if least < 0 {
		least = max(0, slices.IndexFunc(all, func(p Progress) bool { return !p.CaughtUp }))
	}
	return ids[least], nil
}

// progress asks servers at once how far they are. Of one that does not answer it is the zero value.
func (r *Replica) progress(op string, ids []raft.ServerID) ([]Progress, error) {
	g, leave, err := r.enterRaft(op)
	if err != nil {
		return nil, err
	}
	defer leave()
	all := make([]Progress, len(ids))
	var asked sync.WaitGroup
	for i, id := range ids {
		asked.Go(func() {
			p, err := g.Progress(raft.Server{ID: id, Address: raft.ServerAddress(id)})
			if err != nil {
				r.logger.Debug("a server did not report its progress", "server", string(id), "error", err)
				return
			}
			all[i] = p
		})
	}
	asked.Wait()
	return all, nil
}

// Followers are the other servers of the group; none if this one does not lead it.
func (r *Replica) Followers() []group.Follower {
	if r.State() != Ready {
		return nil
	}
	g, leave, err := r.enterRaft("check the followers")
	if err != nil {
		return nil
	}
	defer leave()
	return g.Followers()
}

// Progress is how much of the leader's log another server has.
type Progress = group.Progress
