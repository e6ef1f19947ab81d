package custody

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
)

// Members are the brokers of a cluster whose directories may have been copied at different times.
type Members interface {
	// Outdated returns the other brokers that wait for a joint recovery, that run, and that do neither.
	Outdated(ctx context.Context) (waiting, running, absent []string)
	// JoinRecovery makes this broker restart and wait for the joint recovery.
	JoinRecovery()
}

// step is the request of remote.ServiceTakeOver. The zero value changes nothing.
type step struct {
	Recover bool `json:"recover,omitempty"` // call Members.JoinRecovery
	Apply   bool `json:"apply"`             // make the directory the original
}

// outcome is the response of remote.ServiceTakeOver.
type outcome struct {
	Changed bool           `json:"changed"` // the directory was known to be a copy
	Run     uint64         `json:"run"`     // see tier.Store.Run
	Error   *errcode.Error `json:"error,omitempty"`
}

// TakeOver makes the cluster the successor of all its copies. It changes nothing if one of them is seen to be running, and
// may be repeated after any error. An unreachable broker follows the others when it returns.
func (s *Service) TakeOver(ctx context.Context, force bool) (*api.TakenOver, error) {
	if err := s.recoverOutdated(ctx); err != nil {
		return nil, err
	}
	if err := s.Fresh.Refresh(ctx); err != nil {
		return nil, err
	}
	brokers, err := s.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	brokers = slices.DeleteFunc(brokers, func(b api.Broker) bool { return b.State == api.BrokerUnreachable })
	result := &api.TakenOver{Brokers: []string{}}
	var runs []uint64
	for _, b := range brokers {
		o := s.ask(ctx, b.ID, step{})
		if o.Error != nil {
			return nil, o.Error
		}
		runs = append(runs, o.Run)
		if o.Changed {
			result.Brokers = append(result.Brokers, b.ID)
		}
	}
	origins, err := s.Tier.Adoptable(ctx, runs, force)
	if err != nil {
		return nil, err
	}
	if result.Held = !s.Fresh.Meta.Image().Upgraded(); !result.Held {
		result.Origins = origins
		if err := s.Tier.TakeOver(ctx, origins); err != nil {
			return nil, err
		}
	}
	for _, b := range brokers {
		if o := s.ask(ctx, b.ID, step{Apply: true}); o.Error != nil {
			return nil, o.Error
		}
	}
	return result, nil
}

// recoverOutdated restarts the running brokers if others wait for a joint recovery, and then fails with a retriable error.
// With an absent member, that recovery would never finish.
func (s *Service) recoverOutdated(ctx context.Context) error {
	waiting, running, absent := s.Members.Outdated(ctx)
	switch {
	case len(waiting) == 0:
		return nil
	case len(absent) > 0:
		return errcode.New(errcode.NotLeaderOrFollower, "the directories were copied at different times, so all brokers must "+
			"be present; start broker %s, and retry", absent[0])
	}
	for _, id := range append(running, string(s.ID)) {
		s.ask(ctx, id, step{Recover: true}) // a broker hangs up instead of responding
	}
	return errcode.New(errcode.ShuttingDown, "the brokers restart to continue from the newest copy of each partition; retry")
}

func (s *Service) ask(ctx context.Context, id string, request step) (o outcome) {
	if id == string(s.ID) {
		return s.carryOut(ctx, request)
	}
	payload, _ := json.Marshal(request) // only booleans
	response, err := s.Peers.Call(ctx, raft.ServerID(id), remote.ServiceTakeOver, payload)
	if err == nil {
		err = json.Unmarshal(response, &o)
	}
	if err != nil {
		o.Error = errcode.New(errcode.NotLeaderOrFollower, "broker %s did not respond; retry: %w", id, err)
	}
	return o
}

// Answer serves remote.ServiceTakeOver.
func (s *Service) Answer(ctx context.Context, _ raft.ServerID, payload []byte) ([]byte, error) {
	var request step
	if err := json.Unmarshal(payload, &request); err != nil {
		return nil, err
	}
	return json.Marshal(s.carryOut(ctx, request))
}

func (s *Service) carryOut(ctx context.Context, request step) outcome {
	o := outcome{Changed: s.Origin.Check() != nil || errcode.Is(s.Tier.Problem(), errcode.DirectoryCopied), Run: s.Tier.Store.Run()}
	switch {
	case request.Recover:
		s.Members.JoinRecovery()
	case request.Apply:
		o.Error = errcode.From(s.becomeOriginal(ctx))
	}
	return o
}

func (s *Service) becomeOriginal(ctx context.Context) error {
	if err := s.Fresh.Refresh(ctx); err != nil {
		return err
	}
	if err := s.Tier.Seize(ctx); err != nil {
		return err
	}
	if err := s.Origin.accept(); err != nil {
		return err
	}
	s.Tier.Resume(ctx)
	s.OnTakeOver()
	return nil
}
