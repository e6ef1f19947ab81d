package cluster

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/cluster/reassign"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/group"
)

// Succession gives the elector and the mover their view of Raft groups and of the other brokers.
type Succession struct {
	Member  *Membership
	Catalog *catalog.Catalog
}

// metadataTiming leaves room for commits on slow disks: a follower answers no heartbeat while it syncs, and a leader
// steps down after Lease without answers. The elector replaces a leader that is gone much sooner.
var metadataTiming = group.Timing{Heartbeat: 3 * time.Second, Election: 3 * time.Second, Lease: 3 * time.Second}

// opinionTimeout is how long other brokers may take to say whether they reach one that this broker does not.
const opinionTimeout = 200 * time.Millisecond

// Groups yields the Raft groups that others may lead, for the elector.
func (svc *Succession) Groups(yield func(reassign.Group) bool) {
	metadata := reassign.Group{Name: "metadata", Successors: svc.fittestFirst(svc.Member.Meta.Voters()), Leader: svc.Member.Meta.Leader, Campaign: svc.Member.Meta.Campaign}
	if len(metadata.Successors) > 1 && !yield(metadata) {
		return
	}
	for t := range svc.Catalog.States {
		for i := range t.Places {
			at := &t.Places[i]
			if at.Others == nil || at.Replica == nil || at.Replica.Failure() != nil {
				continue
			}
			g := reassign.Group{
				Name: at.Name, Successors: svc.fittestFirst(successors(at)), Leader: at.Replica.Leader, Campaign: at.Replica.Campaign,
			}
			if !yield(g) {
				return
			}
		}
	}
}

// fittestFirst orders brokers for a leadership: one in maintenance mode follows the others, and those whose disks cannot be
// written come last.
func (svc *Succession) fittestFirst(ids []string) []string {
	rank := func(id string) int {
		switch {
		case svc.Member.Directory.DiskProblem(raft.ServerID(id)) != "":
			return 2
		case svc.InMaintenance(raft.ServerID(id)):
			return 1
		}
		return 0
	}
	if !slices.ContainsFunc(ids, func(id string) bool { return rank(id) > 0 }) {
		return ids
	}
	return slices.SortedStableFunc(slices.Values(ids), func(a, b string) int { return rank(a) - rank(b) })
}

// successors are the replicas of a partition in the order in which they stand for election. Who follows the preferred leader
// differs by partition, so that what a lost broker led is shared among the others.
func successors(at *catalog.Place) []string {
	all := at.Assignment.Replicas
	if len(all) < 3 {
		return all
	}
	next := 1 + xxhash.Sum64String(at.Name)%uint64(len(all)-1)
	return slices.Concat(all[:1], all[next:], all[1:next])
}

// Reaches reports whether a broker can be reached, by this one or by another that is asked: where only the way between the
// two is broken, the others go on with it. What only others say is not certain: they may not have noticed yet.
func (svc *Succession) Reaches(ctx context.Context, id raft.ServerID) (reachable, certain bool) {
	if svc.Member.Directory.Reachable(id) {
		return true, true
	}
	ctx, cancel := context.WithTimeout(ctx, opinionTimeout)
	defer cancel()
	var asked int
	answers := make(chan bool, len(svc.Member.Meta.Image().Brokers()))
	for _, other := range svc.Member.Directory.Others() {
		if other == id || !svc.Member.Directory.Reachable(other) {
			continue
		}
		asked++
		go func() {
			answer, err := svc.Member.Node.Call(ctx, other, remote.ServiceReaches, []byte(id))
			answers <- err == nil && len(answer) == 1
		}()
	}
	for range asked {
		reachable = <-answers || reachable
	}
	return reachable, !reachable
}

// LedElsewhere asks the other brokers which groups have a leader.
func (svc *Succession) LedElsewhere(ctx context.Context, groups []string) map[string]bool {
	ctx, cancel := context.WithTimeout(ctx, opinionTimeout)
	defer cancel()
	question, err := json.Marshal(groups)
	if err != nil {
		return nil
	}
	var mu sync.Mutex // covers led
	led := map[string]bool{}
	var asked sync.WaitGroup
	for _, other := range svc.Member.Directory.Others() {
		if !svc.Member.Directory.Reachable(other) {
			continue
		}
		asked.Go(func() {
			var known []string
			answer, err := svc.Member.Node.Call(ctx, other, remote.ServiceLed, question)
			if err != nil || json.Unmarshal(answer, &known) != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for _, name := range known {
				led[name] = true
			}
		})
	}
	asked.Wait()
	return led
}

// answerLed says which groups have a leader that this broker knows and reaches. The one that asks does not lead: it has
// started anew since.
func (svc *Succession) answerLed(_ context.Context, from raft.ServerID, question []byte) ([]byte, error) {
	var names []string
	if err := json.Unmarshal(question, &names); err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "a list of groups from another broker: %w", err)
	}
	wanted := make(map[string]bool, len(names))
	for _, name := range names {
		wanted[name] = true
	}
	led := []string{}
	for g := range svc.Groups {
		if leader := g.Leader(); wanted[g.Name] && leader != "" && leader != from && svc.Member.Directory.Reachable(leader) {
			led = append(led, g.Name)
		}
	}
	return json.Marshal(led)
}

// answerReaches says whether this broker reaches another.
func (svc *Succession) answerReaches(_ context.Context, _ raft.ServerID, id []byte) ([]byte, error) {
	if svc.Member.Directory.Reachable(raft.ServerID(id)) {
		return []byte{1}, nil
	}
	return nil, nil
}

// Led yields the partitions that this broker leads, if others may have replicas of them.
// What the metadata says is the newest, which the catalog may not have yet.
func (svc *Succession) Led(yield func(reassign.Partition) bool) {
	image := svc.Member.Meta.Image()
	for t := range svc.Catalog.States {
		m := image.TopicByID(t.ID)
		for i := range t.Places {
			at := &t.Places[i]
			if m == nil || at.Replica == nil || !at.Replica.Leads() {
				continue
			}
			p := reassign.Partition{Topic: t.ID, Number: int32(i), Name: at.Name, Assignment: image.Assignment(m, int32(i)), Replica: at.Replica}
			if len(p.Assignment.Replicas) > 0 && !yield(p) {
				return
			}
		}
	}
}
