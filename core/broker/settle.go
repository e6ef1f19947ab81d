package broker

import (
	"context"
	"log/slog"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

// settler tells the metadata that replaced versions of derivations are needed no longer.
type settler struct {
	settled  func() []metadata.SettleDerivation // as of now
	propose  func(context.Context, metadata.Command) (metadata.Result, error)
	due      chan struct{} // has an element when there may be something to tell
	every    time.Duration // failures are tried again
	logger   *slog.Logger
	lifetime context.Context // of the broker
}

// newSettler completes s, whose dependencies must be set.
func newSettler(s *settler) *settler {
	s.due = make(chan struct{}, 1)
	return s
}

// notify is derive.Options.OnSettled.
func (s *settler) notify() {
	select {
	case s.due <- struct{}{}:
	default:
	}
}

func (s *settler) run() {
	tick := time.NewTicker(s.every)
	defer tick.Stop()
	for {
		select {
		case <-s.lifetime.Done():
			return
		case <-tick.C:
		case <-s.due:
		}
		for _, settled := range s.settled() {
			if _, err := s.propose(s.lifetime, settled); err != nil && s.lifetime.Err() == nil {
				s.logger.Warn("replaced versions of a derivation are kept longer than needed; retrying", "derivation", settled.ID, "error", err)
			}
		}
	}
}
