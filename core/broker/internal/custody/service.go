package custody

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/tiering"
)

// askEvery is how often a copy looks for an original broker.
const askEvery = time.Second

// Service turns a copy into the original, on the evidence of another broker or at the operator's request.
type Service struct {
	ID      raft.ServerID
	Origin  *Origin
	Peers   remote.Peers // nil for a broker that stays alone
	Fresh   *reconcile.Freshness
	Members Members
	Brokers func(context.Context) ([]api.Broker, error)
	Tier    *tiering.Service
	Logger  *slog.Logger
	// OnTakeOver is called when MayDeliver reflects a take-over.
	OnTakeOver func()
}

// Run accepts a copy that serves in one cluster with an original broker, as after a move to another disk. It returns
// when the directory is the original, or ctx ends.
func (s *Service) Run(ctx context.Context) {
	for s.Origin.Check() != nil {
		brokers, err := s.Brokers(ctx)
		if err == nil && s.Fresh.Lease.Check() == nil && slices.ContainsFunc(brokers, isOriginal) && s.Origin.accept() == nil {
			s.Logger.Info("the copied data directory has taken the place of its original in the cluster")
		}
		select {
		case <-time.After(askEvery):
		case <-ctx.Done():
			return
		}
	}
}

func isOriginal(b api.Broker) bool {
	return b.State == api.BrokerServing && !b.Fenced && !b.Copied
}

// MayDeliver fails if the data directory is a copy, or the tier store shows that another copy has taken its place.
func (s *Service) MayDeliver(ctx context.Context) error {
	if err := s.Origin.Check(); err != nil {
		return err
	}
	return s.Tier.Superseded(ctx)
}
