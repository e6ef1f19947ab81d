// Package deploy changes several steps of a flow so that each record passes the old flow or the new one.
//
// A client takes the lease, which excludes other deployments, and then requests a switch:
//
//  1. The steps below a changed step catch up, while everything still runs.
//  2. From upstream to downstream, each step processes what the old flow has written to its source, and each changed
//     step that feeds another changed step is then held.
//  3. One metadata command makes all changes.
//  4. When no broker runs an old version any more, the holds end.
//
// The holds belong to the lease, which expires unless it is renewed. Any failure therefore leaves one of the two flows
// running.
package deploy

import (
	"context"
	"log/slog"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/derivestate"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/sinks"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/metadata"
)

// Limits bound the phases of a deployment.
type Limits struct {
	// Lease is how long a lease lasts without a renewal. It must exceed lease.Expiry, because its end releases the holds
	// of a switch that other brokers may not have confirmed.
	Lease time.Duration
	// TopicHold is the default time for which steps may drain while producers wait.
	TopicHold time.Duration
	// Stall is the default time for which a step may make no progress.
	Stall time.Duration
}

// DefaultLimits are the limits of a broker.
var DefaultLimits = Limits{Lease: 10 * time.Second, TopicHold: 4 * time.Second, Stall: 20 * time.Second}

// Service runs deployments. It is safe for concurrent use. The facade authorizes its callers.
type Service struct {
	Meta        *controller.Controller
	Fresh       *reconcile.Freshness
	Changes     *reconcile.Proposer
	Reader      *fetch.Reader
	Derivations *admin.Derivations
	Sinks       *sinks.Service
	States      *derivestate.Reader
	Limits      Limits
	Logger      *slog.Logger
	Lifetime    context.Context // of the broker
}

func (s *Service) deployments() metadata.Deployments {
	return metadata.Deployments{Image: s.Meta.Image()}
}

// State describes the most recent deployment.
func (s *Service) State(ctx context.Context) (*api.Deployment, error) {
	if err := s.Fresh.Refresh(ctx); err != nil {
		return nil, err
	}
	all := s.deployments()
	return s.describe(all.LastID(), all.Active()), nil
}

func (s *Service) describe(id uint64, active *metadata.Deployment) *api.Deployment {
	d := &api.Deployment{ID: id, Supported: true, LeaseMS: s.Limits.Lease.Milliseconds()}
	if active != nil {
		d.Active, d.Principal, d.StartedAt = true, active.Principal, active.StartedAt
	}
	return d
}

// Begin takes the lease.
func (s *Service) Begin(ctx context.Context, principal string, after *uint64) (*api.Deployment, error) {
	r, err := s.Changes.Propose(ctx, metadata.BeginDeployment{Principal: principal, After: after})
	if err != nil {
		return nil, err
	}
	return s.describe(r.Deployment.ID, r.Deployment), nil
}

// Find returns the lease with an id, or VERSION_CONFLICT if it has ended.
func (s *Service) Find(ctx context.Context, id uint64) (metadata.Deployment, error) {
	if err := s.Fresh.Refresh(ctx); err != nil {
		return metadata.Deployment{}, err
	}
	return s.deployments().Find(id)
}

// Renew extends the lease.
func (s *Service) Renew(ctx context.Context, id uint64) error {
	_, err := s.Changes.Propose(ctx, metadata.RenewDeployment{ID: id})
	return err
}

// End gives the lease up. A switch that is not committed then fails.
func (s *Service) End(ctx context.Context, id uint64) error {
	_, err := s.Changes.Propose(ctx, metadata.EndDeployment{ID: id})
	return err
}

// Run ends leases that are not renewed, until the broker closes. Each broker measures the time from when it first saw
// the last renewal, so no clocks need to agree.
func (s *Service) Run() {
	var seen metadata.Deployment
	var expires time.Time
	for s.Lifetime.Err() == nil {
		all := s.deployments()
		d := all.Active()
		if d == nil {
			_, _ = s.Meta.WaitVersion(s.Lifetime, all.Image.Version()) // it fails only when the loop ends
			continue
		}
		if d.ID != seen.ID || d.Renewals != seen.Renewals {
			seen, expires = *d, time.Now().Add(s.Limits.Lease)
		}
		wait, cancel := context.WithDeadline(s.Lifetime, expires)
		_, err := s.Meta.WaitVersion(wait, all.Image.Version())
		cancel()
		if err == nil || s.Lifetime.Err() != nil {
			continue
		}
		// Proposer.Propose would refuse it on a full disk, and leave the flow held.
		r, err := s.Meta.Propose(s.Lifetime, metadata.EndDeployment{ID: d.ID, Expired: &d.Renewals})
		if r.Changed {
			s.Logger.Warn("the lease of a deployment has expired", "deployment", d.ID, "principal", d.Principal, "holds", len(d.Holds))
		} else if err != nil && s.Lifetime.Err() == nil {
			s.Logger.Warn("cannot end an expired deployment; retrying", "deployment", d.ID, "error", err)
		}
		expires = time.Now().Add(time.Second)
	}
}
