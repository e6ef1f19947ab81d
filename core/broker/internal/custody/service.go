package custody

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/tiering"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/tier"
	"github.com/wasmill/wasmill/core/metadata"
)

// askEvery is how often a copy looks for an original broker.
const askEvery = time.Second

// Service turns a copy into the original, on the evidence of another broker or at the operator's request.
type Service struct {
	ID      raft.ServerID
	Origin  *Origin
	Peers   remote.Peers // nil for a broker that stays alone
	Fresh   *reconcile.Freshness
	Brokers func(context.Context) ([]api.Broker, error)
	Tier    *tiering.Service
	Logger  *slog.Logger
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

// isOriginal does not trust a broker of an earlier release, which cannot tell whether it is a copy.
func isOriginal(b api.Broker) bool {
	return b.State == api.BrokerServing && !b.Fenced && !b.Copied && b.FormatVersion >= metadata.CustodyVersion
}

// MayDeliver fails if the data directory is a copy, or the tier store shows that another copy has taken its place.
func (s *Service) MayDeliver(ctx context.Context) error {
	if err := s.Origin.Check(); err != nil {
		return err
	}
	return s.Tier.Superseded(ctx)
}

// outcome is the response of remote.ServiceTakeOver.
type outcome struct {
	Changed bool           `json:"changed"`
	Error   *errcode.Error `json:"error,omitempty"`
}

// Adopt makes the cluster the owner of its ancestors' objects in the tier store.
func (s *Service) Adopt(ctx context.Context, force bool) (*api.Adopted, error) {
	if err := cmp.Or(s.Origin.Check(), s.Fresh.Refresh(ctx)); err != nil {
		return nil, err
	}
	origins, err := s.Tier.Adopt(ctx, force)
	return &api.Adopted{Origins: append([]string{}, origins...)}, err
}

// TakeOver makes the directories of all brokers the originals. It changes nothing if another copy is seen to be running.
func (s *Service) TakeOver(ctx context.Context, force bool) (*api.TakenOver, error) {
	if err := s.Fresh.Refresh(ctx); err != nil {
		return nil, err
	}
	brokers, err := s.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	result := &api.TakenOver{Brokers: []string{}}
	for _, apply := range []bool{false, true} {
		for _, b := range brokers {
			o := s.ask(ctx, b, tier.TakeOverStep{Apply: apply, Force: force})
			if o.Error != nil {
				return nil, o.Error
			}
			if apply && o.Changed {
				result.Brokers = append(result.Brokers, b.ID)
			}
		}
	}
	return result, nil
}

// ask skips a broker that has nothing to do, because it may run an earlier release. An unreachable broker follows the
// others when it returns.
func (s *Service) ask(ctx context.Context, b api.Broker, request tier.TakeOverStep) (o outcome) {
	if b.ID == string(s.ID) {
		return s.carryOut(ctx, request)
	}
	if !b.Copied && b.TierError == "" {
		return o
	}
	payload, _ := json.Marshal(request) // only booleans
	response, err := s.Peers.Call(ctx, raft.ServerID(b.ID), remote.ServiceTakeOver, payload)
	if err == nil {
		err = json.Unmarshal(response, &o)
	}
	if err != nil {
		o.Error = errcode.New(errcode.NotLeaderOrFollower, "broker %s did not respond; retry: %w", b.ID, err)
	}
	return o
}

// Answer serves remote.ServiceTakeOver.
func (s *Service) Answer(ctx context.Context, _ raft.ServerID, payload []byte) ([]byte, error) {
	var request tier.TakeOverStep
	if err := json.Unmarshal(payload, &request); err != nil {
		return nil, err
	}
	return json.Marshal(s.carryOut(ctx, request))
}

func (s *Service) carryOut(ctx context.Context, request tier.TakeOverStep) outcome {
	copied := s.Origin.Check() != nil
	taken, err := s.Tier.TakeOver(ctx, request)
	if err == nil && !request.Apply && (copied || taken) {
		err = s.Tier.CheckCurrent(ctx)
	}
	if err == nil && request.Apply {
		err = s.Origin.accept()
		s.Tier.Check(ctx)
	}
	return outcome{Changed: copied || taken, Error: errcode.From(err)}
}
