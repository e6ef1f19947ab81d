package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/partition"
)

const (
	// catchUpEvery is how often a broker that is catching up asks the leaders. Probes ask too, at most every catchUpRest.
	catchUpEvery, catchUpRest = time.Second, 100 * time.Millisecond
	// catchUpTimeout bounds these questions, which a readiness probe waits for.
	catchUpTimeout = 500 * time.Millisecond
	// electionPatience is how long a replica without a leader delays readiness although its majority is reachable.
	electionPatience = 15 * time.Second
)

// catchUp tracks the local replicas until each has caught up once, after a start and after each lapse of the lease. Lag
// that arises later does not count: under load it would make every follower unready at the same time.
type catchUp struct {
	done   atomic.Uint64 // the term of the lease in which all had caught up
	behind atomic.Int64  // replicas, at the last check

	mu      sync.Mutex // held during a check; guards the fields below
	term    uint64
	began   time.Time
	checked time.Time
	caught  map[catalog.ReplicaID]bool
}

// lagQuery is the request of remote.ServiceLagging.
type lagQuery struct {
	// Since is how long the caller has been catching up. Its replicas need every entry that is older.
	Since time.Duration `json:"since_ns"`
}

// lagReport is the response of remote.ServiceLagging.
type lagReport struct {
	Lagging []api.LaggingReplica `json:"lagging_replicas"`
}

// Ready implements broker.Broker.Ready.
func (svc *Service) Ready() error {
	if svc.Fresh.Lease.Term() == 0 {
		_ = svc.Fresh.Lease.Await(svc.Lifetime) // the broker is starting; readiness has the outcome
	}
	svc.checkCatchUp()
	return svc.readiness()
}

// readiness is Ready without waiting or asking other brokers.
func (svc *Service) readiness() error {
	if svc.Lifetime.Err() != nil {
		return errcode.New(errcode.ShuttingDown, "the broker is shutting down")
	}
	if err := cmp.Or(svc.Meta.Format().CheckFloor(), svc.Fresh.Lease.Check()); err != nil {
		return err
	}
	if !svc.Fresh.IsCurrent() {
		return errcode.New(errcode.NotLeaderOrFollower, "the broker is still applying the metadata; retry")
	}
	if len(svc.Directory.Others()) > 0 && svc.catchUp.done.Load() != svc.Fresh.Lease.Term() {
		n := svc.catchUp.behind.Load()
		return errcode.New(errcode.NotLeaderOrFollower, "the broker is catching up: %d of its replicas are behind; retry", n).
			With("catching_up_replicas", n)
	}
	return cmp.Or(svc.CheckKeys(), svc.storageFailure())
}

// storageFailure is nil unless every replica here has failed.
func (svc *Service) storageFailure() (failure error) {
	for t := range svc.Catalog.States {
		for _, p := range t.Replicas {
			if failure = p.Failure(); failure == nil {
				return nil
			}
		}
	}
	return failure
}

// WatchCatchUp serves remote.ServiceLagging and keeps the readiness current, until the broker closes.
func (svc *Service) WatchCatchUp() {
	svc.Peers.Handle(remote.ServiceLagging, svc.answerLagging)
	every(svc.Lifetime, catchUpEvery, func(context.Context) { svc.checkCatchUp() })
}

func (svc *Service) checkCatchUp() {
	c, term := &svc.catchUp, svc.Fresh.Lease.Term()
	if c.done.Load() == term || !svc.Fresh.IsCurrent() || svc.Fresh.Lease.Check() != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.term < term {
		c.term, c.began, c.caught = term, time.Now(), map[catalog.ReplicaID]bool{}
	} else if time.Since(c.checked) < catchUpRest || c.done.Load() == c.term {
		return
	}
	lagging, behind := svc.askLagging(lagQuery{Since: time.Since(c.began)}), int64(0)
	for t := range svc.Catalog.States {
		for i := range t.Places {
			if id := t.ReplicaID(i); c.caught[id] || svc.caughtUp(&t.Places[i], id, lagging, c.began) {
				c.caught[id] = true
			} else {
				behind++
			}
		}
	}
	c.behind.Store(behind)
	if c.checked = time.Now(); behind == 0 {
		c.caught = nil
		c.done.Store(c.term)
	}
}

// laggingHere are the local replicas that lag, by the brokers that responded. Their topic ids are not set.
type laggingHere map[raft.ServerID]map[catalog.ReplicaID]bool

// caughtUp reports whether readiness need not wait for a partition. That includes partitions for which waiting cannot
// help, and new replicas of a move, which no majority depends on yet.
func (svc *Service) caughtUp(at *catalog.Place, id catalog.ReplicaID, lagging laggingHere, began time.Time) bool {
	if at.Others == nil || at.Replica == nil || at.Replica.Failure() != nil || at.Replica.Leads() ||
		!slices.Contains(at.Assignment.Replicas, string(svc.ID)) {
		return true
	}
	leader := at.Replica.Leader()
	if leader == "" || leader == svc.ID || !svc.Directory.Reachable(leader) {
		return !svc.Fresh.Leaders.HasQuorum(at) || time.Since(began) > electionPatience && !lagging.lists(id)
	}
	return lagging[leader] != nil && !lagging.lists(id)
}

func (l laggingHere) lists(id catalog.ReplicaID) bool {
	id.TopicID = 0
	for _, replicas := range l {
		if replicas[id] {
			return true
		}
	}
	return false
}

func (svc *Service) askLagging(q lagQuery) laggingHere {
	query, _ := json.Marshal(q) // plain fields
	ctx, cancel := context.WithTimeout(svc.Lifetime, catchUpTimeout)
	defer cancel()
	var mu sync.Mutex // guards all
	all := laggingHere{}
	var asked sync.WaitGroup
	for _, b := range svc.Meta.Image().Brokers() {
		id := raft.ServerID(b.ID)
		if id == svc.ID || svc.Peers == nil || !svc.Directory.Reachable(id) {
			continue
		}
		asked.Go(func() {
			var report lagReport
			if answer, err := svc.Peers.Call(ctx, id, remote.ServiceLagging, query); err != nil || json.Unmarshal(answer, &report) != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			all[id] = map[catalog.ReplicaID]bool{}
			for _, r := range report.Lagging {
				if r.Broker == string(svc.ID) {
					all[id][catalog.ReplicaID{Topic: r.Topic, Partition: r.Partition}] = true
				}
			}
		})
	}
	asked.Wait()
	return all
}

// answerLagging lists the replicas of the asking broker that have not caught up with their leaders here.
func (svc *Service) answerLagging(_ context.Context, from raft.ServerID, query []byte) ([]byte, error) {
	var q lagQuery
	if err := json.Unmarshal(query, &q); err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "malformed lag query from broker %s: %w", from, err)
	}
	var report lagReport
	behind := func(f partition.Follower) bool {
		caughtUp := f.Behind == 0 || f.Measured && f.Behind <= q.Since
		return f.ID == from && (svc.lagOf(f) != "" || !caughtUp)
	}
	for t := range svc.Catalog.States {
		for number, p := range t.Replicas {
			if p.Leads() && slices.ContainsFunc(p.Followers(), behind) {
				report.Lagging = append(report.Lagging, api.LaggingReplica{Topic: t.Name, Partition: number, Broker: string(from)})
			}
		}
	}
	return json.Marshal(report)
}
