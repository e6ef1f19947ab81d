package reconcile

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/lease"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/errcode"
)

// Renewals lets the metadata leader tell that a broker's lease has expired, so that a broker which has been down for a
// while delays no change. It is safe for concurrent use.
//
// A renewal starts before its request reaches the leader. One that an earlier leader confirmed started before this
// leader was elected. One that arrives later, here or at a later leader, sees every change that this leader has.
type Renewals struct {
	Self  raft.ServerID
	Meta  *controller.Controller
	Peers remote.Peers

	mu    sync.Mutex // guards the fields below
	since time.Time  // of Listen; zero before
	heard map[raft.ServerID]time.Time
}

// expiryQuery is the message of remote.ServiceExpired. The response is one byte for yes and empty for no.
type expiryQuery struct {
	Broker  raft.ServerID `json:"broker"`
	Version uint64        `json:"version"` // grants of this or a later image do not matter
}

// Listen serves the metadata requests of other brokers and notes their arrival. No other handler may replace it.
func (r *Renewals) Listen() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Peers.Handle(remote.ServiceMetadata, func(ctx context.Context, from raft.ServerID, entry []byte) ([]byte, error) {
		r.mu.Lock()
		r.heard[from] = time.Now()
		r.mu.Unlock()
		return r.Meta.Serve(ctx, entry)
	})
	r.since, r.heard = time.Now(), map[raft.ServerID]time.Time{}
	r.Peers.Handle(remote.ServiceExpired, func(_ context.Context, _ raft.ServerID, question []byte) ([]byte, error) {
		var q expiryQuery
		if err := json.Unmarshal(question, &q); err != nil {
			return nil, errcode.New(errcode.InvalidRequest, "a lease query from another broker: %w", err)
		}
		if r.expiredHere(q) {
			return []byte{1}, nil
		}
		return nil, nil
	})
}

func (r *Renewals) expiredHere(q expiryQuery) bool {
	elected, leads := r.Meta.LeadsSince()
	if !leads || q.Broker == r.Self || r.Meta.Image().Version() < q.Version {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.since.IsZero() &&
		min(time.Since(elected), time.Since(r.since), time.Since(r.heard[q.Broker])) >= lease.Expiry
}

// expired reports whether a broker certainly has no grant for an image before a version, and will get none.
func (r *Renewals) expired(ctx context.Context, id raft.ServerID, version uint64) bool {
	q, leader := expiryQuery{id, version}, r.Meta.Leader()
	if leader == r.Self {
		return r.expiredHere(q)
	}
	question, err := json.Marshal(q)
	if err != nil || leader == "" || leader == id {
		return false
	}
	answer, err := r.Peers.Call(ctx, leader, remote.ServiceExpired, question)
	return err == nil && len(answer) == 1
}
