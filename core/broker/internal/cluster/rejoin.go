package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/peer"
	"github.com/wasmill/wasmill/raftstore/stable"
)

// rejoinTimeout is how long the other replicas of a partition may take to report their standing.
const rejoinTimeout = 2 * time.Second

var errNotRejoined = errors.New("this broker has replaced a lost disk, and waits for the partition's leader and other " +
	"replicas; start their brokers")

// Rejoiner lets a broker with a new disk take its predecessor's place in partitions: see group.Rejoin.
type Rejoiner struct {
	Member  *Membership
	Catalog *catalog.Catalog
	Stable  *stable.Store
}

// rejoinQuery asks for the group.Standing of a replica.
type rejoinQuery struct {
	catalog.ReplicaID
	Directory string `json:"directory"` // of the broker that asks
}

// FenceReplaced makes the peer node refuse brokers whose id has passed to another data directory.
func FenceReplaced(ms *Membership) {
	if ms.Node != nil {
		ms.Node.SetFence(peer.Fence{
			Directory: ms.Identity.Directory, Current: ms.Directory.Generation, Exempt: remote.ServiceRemoved,
		})
	}
}

// Run answers replacements and disconnects their predecessors until ctx ends.
func (r *Rejoiner) Run(ctx context.Context) {
	ms := r.Member
	if ms.Node == nil {
		return
	}
	ms.Node.Handle(remote.ServiceRejoin, r.answer)
	var err error
	for image := ms.Meta.Image(); err == nil; image, _, err = ms.Meta.WaitChange(ctx, image) {
		ms.Node.Refence()
	}
}

// Rejoin implements reconcile.Opener.Rejoin. A replacement cannot tell which groups its predecessor has ever been in,
// so it asks before it joins any group for the first time.
func (r *Rejoiner) Rejoin(ctx context.Context, id catalog.ReplicaID, at *catalog.Place) error {
	ms := r.Member
	if generation, _ := ms.Directory.Generation(ms.ID); generation == 0 {
		return nil
	}
	votes := r.Stable.Group(datadir.GroupName(uint64(id.TopicID), id.Partition))
	if term, err := group.CurrentTerm(votes); err != nil || term > 0 {
		return err
	}
	if at.Others == nil || ms.Node == nil {
		return errNotRejoined
	}
	standings := r.survey(ctx, id, at.Others.Brokers)
	// A pair comes first: its leader steps down soon, and then needs a vote that group.Rejoin would withhold. It does
	// not apply during a move away from the other replica, which may have left the predecessor as the only voter.
	done, err := false, error(nil)
	other := at.Others.Brokers[0].ID
	if len(at.Others.Brokers) == 1 && slices.Contains(at.Assignment.Wanted(), string(other)) {
		done, err = group.RejoinPair(votes, ms.ID, standings[other])
	}
	if !done && err == nil {
		done, err = group.Rejoin(votes, standings)
	}
	if !done && err == nil {
		return errNotRejoined
	}
	return err
}

// survey returns the standings of the replicas that respond and are sound.
func (r *Rejoiner) survey(ctx context.Context, id catalog.ReplicaID, others []catalog.Remote) map[raft.ServerID]group.Standing {
	ms := r.Member
	ms.Node.Refence() // connections from before this broker knew its generation would be refused
	ctx, cancel := context.WithTimeout(ctx, rejoinTimeout)
	defer cancel()
	query, _ := json.Marshal(rejoinQuery{id, ms.Identity.Directory}) // plain fields
	var mu sync.Mutex                                                // covers standings
	standings := map[raft.ServerID]group.Standing{}
	var asked sync.WaitGroup
	for _, other := range others {
		if !ms.Directory.Reachable(other.ID) {
			continue
		}
		asked.Go(func() {
			var standing group.Standing
			answer, err := ms.Node.Call(ctx, other.ID, remote.ServiceRejoin, query)
			if err == nil && json.Unmarshal(answer, &standing) == nil {
				mu.Lock()
				defer mu.Unlock()
				standings[other.ID] = standing
			}
		})
	}
	asked.Wait()
	return standings
}

// answer reports the standing of a replica, but only once this broker no longer talks to the caller's predecessor.
func (r *Rejoiner) answer(_ context.Context, from raft.ServerID, payload []byte) ([]byte, error) {
	var q rejoinQuery
	if err := json.Unmarshal(payload, &q); err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "a query about a replica from another broker: %w", err)
	}
	if _, directory := r.Member.Directory.Generation(from); directory != q.Directory {
		return nil, errcode.New(errcode.NotLeaderOrFollower, "the replacement of broker %s is not known here yet", from)
	}
	r.Member.Node.Refence()
	if t := r.Catalog.Table().Topics.Get(q.Topic); t != nil && t.ID == q.TopicID {
		if at, err := t.Now().Place(q.Partition); err == nil && at.Replica != nil && at.Replica.Sound() {
			standing, err := partition.StandingOf(at.Replica, from)
			if err != nil {
				return nil, err
			}
			return json.Marshal(standing)
		}
	}
	return nil, errcode.New(errcode.NotLeaderOrFollower, "this broker has no complete replica of %s/%d", q.Topic, q.Partition)
}
