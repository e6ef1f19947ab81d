package deploy

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/task/backoff"
)

// awaitTransactions waits until the transactions that are open in held topics have ended. They can still write under
// metadata.HoldRequests, but not afterwards, and their records would then keep the steps below from draining.
func (w *switchover) awaitTransactions(ctx context.Context, steps []flow.Node) error {
	for _, n := range steps {
		if n.Kind != flow.Topic || !w.drainsBelow(n) {
			continue
		}
		for polls := backoff.New(firstPoll, lastPoll); w.hasOpenTransactions(ctx, n.Name); {
			if !polls.Wait(ctx.Done()) {
				return w.blocked(ctx, n, "has a transaction that has not ended in the time for which producers may wait", "")
			}
		}
	}
	return nil
}

// drainsBelow reports whether a step that must be drained reads a topic itself.
func (w *switchover) drainsBelow(topic flow.Node) bool {
	return w.set.before.graph.Reaches(isRead, func(n flow.Node) bool { return w.drained[n] && !w.allowed(n) }, topic)
}

// hasOpenTransactions reports false if that is unknown. The drain that follows does not depend on it.
func (s *Service) hasOpenTransactions(ctx context.Context, topic string) bool {
	t := s.Meta.Image().Topic(topic)
	if t == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.Limits.TopicHold)
	defer cancel()
	stable, err := s.Reader.Offsets(ctx, t, fetch.OffsetSpec{At: fetch.OffsetConfirmedEnd})
	if err != nil {
		return false
	}
	ends, err := s.ends(ctx, t)
	return err == nil && !slices.Equal(stable, ends)
}
