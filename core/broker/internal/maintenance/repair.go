package maintenance

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/task/backoff"
)

const (
	// repairEvery is how often the repairer looks for damage that a start or a read has found.
	repairEvery = time.Second
	// maxRepairPause is the longest pause between two attempts to rebuild the same replica.
	maxRepairPause = time.Hour
)

// Repairer replaces the damaged replicas of this broker by copies from the others.
//
// A damaged replica may have the last good copy of other records, and an empty one does not vote. So it is deleted only when a
// majority of the voters, without it, have read their whole logs and found them sound. One of them then has each committed entry,
// and they can elect a leader.
type Repairer struct {
	Catalog    *catalog.Catalog
	Reconciler *reconcile.Reconciler
	Peers      remote.Peers                               // nil for a broker that stays alone
	Pace       func(ctx context.Context, bytes int) error // of verifying; nil for no limit
	Logger     *slog.Logger

	due     chan struct{} // has an element when a scrub was asked for
	Scrubs  atomic.Int32  // that are due or under way
	Rebuilt atomic.Int64  // replicas since the start

	attempts map[catalog.ReplicaID]repairAttempts // of run alone
}

// NewRepairer completes r, whose dependencies must be set.
func NewRepairer(r *Repairer) *Repairer {
	r.due, r.attempts = make(chan struct{}, 1), map[catalog.ReplicaID]repairAttempts{}
	return r
}

// repairAttempts spaces the attempts on one replica, as each has the others read their logs and change their leader. Those that
// succeed count too: a bad disk damages the new copy as well.
type repairAttempts struct {
	retries backoff.Backoff
	next    time.Time
}

// replicaQuery asks another broker about its replica.
type replicaQuery struct {
	catalog.ReplicaID
	Verify bool `json:"verify"` // read the whole log first
	Resign bool `json:"resign"` // the leader hands over to another replica
}

// replicaReport answers a replicaQuery.
type replicaReport struct {
	Sound  bool            `json:"sound"`
	Voters []raft.ServerID `json:"voters,omitempty"` // only the leader names them
}

func (r *Repairer) RequestScrub() {
	r.Scrubs.Add(1)
	select {
	case r.due <- struct{}{}:
	default:
		r.Scrubs.Add(-1) // one is due already
	}
}

// Run works until ctx ends.
func (r *Repairer) Run(ctx context.Context) {
	tick := time.NewTicker(repairEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			r.repairAll(ctx)
		case <-r.due:
			clear(r.attempts)
			r.scrub(ctx, tick.C)
			r.repairAll(ctx)
			r.Scrubs.Add(-1)
		case <-ctx.Done():
			return
		}
	}
}

// scrub verifies every open replica. That may take hours, so it repairs in between, when that is due.
func (r *Repairer) scrub(ctx context.Context, due <-chan time.Time) {
	for s := range r.Catalog.States {
		for _, p := range s.Replicas {
			_ = p.Verify(ctx, r.Pace) // the partition logs what it finds, and remembers damage
			select {
			case <-due:
				r.repairAll(ctx)
			case <-ctx.Done():
				return
			default:
			}
		}
	}
}

func (r *Repairer) repairAll(ctx context.Context) {
	for s := range r.Catalog.States {
		for i := range s.Places {
			if at := &s.Places[i]; at.Others != nil && at.Corruption() != nil {
				r.repair(ctx, s.ReplicaID(i), at)
			}
		}
	}
}

// repair has a damaged replica give up its leadership, and rebuilds it if the others allow that.
func (r *Repairer) repair(ctx context.Context, id catalog.ReplicaID, at *catalog.Place) {
	if at.Here() {
		r.handOver(ctx, id, at)
	}
	sound := func(verify bool) bool {
		return soundMajority(r.survey(ctx, at, replicaQuery{ReplicaID: id, Verify: verify}))
	}
	// The first survey spares the others reading their logs in vain. The last is for what has happened while they read.
	if time.Now().Before(r.attempts[id].next) || !sound(false) {
		return
	}
	defer r.backOff(id)
	if !sound(true) || !sound(false) {
		return
	}
	// The empty replica will refuse the leader of the last term that it has seen. A handover while it is closed begins the next
	// term in milliseconds, where the partition would wait seconds for Raft's timers.
	if at.Replica != nil {
		_ = at.Replica.Withdraw() // its files go, whatever state they are in
	}
	r.survey(ctx, at, replicaQuery{ReplicaID: id, Resign: true})
	select {
	case r.Reconciler.Rebuilds <- id:
		r.Reconciler.Retry() // returns when the catalog has the new replica
		if r.replica(id) != nil {
			r.Rebuilt.Add(1)
		}
	case <-ctx.Done():
	}
}

// backOff notes an attempt, and forgets the other replicas that have needed none for long.
func (r *Repairer) backOff(id catalog.ReplicaID) {
	a, known := r.attempts[id]
	if !known {
		a.retries = reconcile.NewRetries(maxRepairPause)
	}
	a.next = time.Now().Add(a.retries.Next())
	r.attempts[id] = a
	maps.DeleteFunc(r.attempts, func(_ catalog.ReplicaID, a repairAttempts) bool { return time.Since(a.next) > maxRepairPause })
}

// handOver makes a sound replica the leader, so that clients can read what is damaged here, and waits until it leads.
func (r *Repairer) handOver(ctx context.Context, id catalog.ReplicaID, at *catalog.Place) {
	ctx, cancel := context.WithTimeout(ctx, catalog.HandOverTimeout)
	defer cancel()
	query := replicaQuery{ReplicaID: id}
	for to := range r.survey(ctx, at, query) {
		if err := at.Replica.TransferLeadership(ctx, to); err != nil {
			r.Logger.Warn("a damaged replica is still the leader; retrying", "partition", at.Name, "error", err)
			continue
		}
		for ctx.Err() == nil && r.survey(ctx, at, query)[to].Voters == nil {
			request.Rest(ctx, remote.LastPause)
		}
		return
	}
}

// survey asks the other replicas of a partition at once, and returns the reports of the sound ones.
func (r *Repairer) survey(ctx context.Context, at *catalog.Place, q replicaQuery) map[raft.ServerID]replicaReport {
	query, _ := json.Marshal(q) // plain fields
	var mu sync.Mutex           // covers sound
	sound := map[raft.ServerID]replicaReport{}
	var asked sync.WaitGroup
	for _, other := range at.Others.Brokers {
		asked.Go(func() {
			var report replicaReport
			answer, err := r.Peers.Call(ctx, other.ID, remote.ServiceReplica, query)
			if err == nil && json.Unmarshal(answer, &report) == nil && report.Sound {
				mu.Lock()
				defer mu.Unlock()
				sound[other.ID] = report
			}
		})
	}
	asked.Wait()
	return sound
}

// soundMajority reports whether a survey has the leader, and more than half of its voters.
func soundMajority(survey map[raft.ServerID]replicaReport) bool {
	for _, report := range survey {
		sound := 0
		for _, id := range report.Voters {
			if survey[id].Sound {
				sound++
			}
		}
		if 2*sound > len(report.Voters) {
			return true
		}
	}
	return false
}

// Serve answers the other brokers.
func (r *Repairer) Serve() {
	r.Peers.Handle(remote.ServiceScrub, func(context.Context, raft.ServerID, []byte) ([]byte, error) {
		r.RequestScrub()
		return nil, nil
	})
	r.Peers.Handle(remote.ServiceReplica, func(ctx context.Context, _ raft.ServerID, query []byte) ([]byte, error) {
		var q replicaQuery
		if err := json.Unmarshal(query, &q); err != nil {
			return nil, errcode.New(errcode.InvalidRequest, "a query about a replica from another broker: %w", err)
		}
		return json.Marshal(r.report(ctx, q))
	})
}

func (r *Repairer) report(ctx context.Context, q replicaQuery) replicaReport {
	p := r.replica(q.ReplicaID)
	if p == nil || !p.Sound() || q.Verify && p.Verify(ctx, r.Pace) != nil {
		return replicaReport{}
	}
	if q.Resign && p.Leads() {
		ctx, cancel := context.WithTimeout(ctx, catalog.HandOverTimeout)
		defer cancel()
		_ = p.TransferLeadership(ctx, "") // else there will be an election
	}
	report := replicaReport{Sound: true}
	if p.Leads() {
		for _, m := range p.Members() {
			if m.Voter {
				report.Voters = append(report.Voters, m.ID)
			}
		}
	}
	return report
}

// replica is the open replica of a partition; nil for none.
func (r *Repairer) replica(id catalog.ReplicaID) *partition.Partition {
	t := r.Catalog.Table().Topics.Get(id.Topic)
	if t == nil || t.ID != id.TopicID {
		return nil
	}
	at, err := t.Now().Place(id.Partition)
	if err != nil {
		return nil
	}
	return at.Replica
}
