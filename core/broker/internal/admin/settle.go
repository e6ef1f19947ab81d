package admin

import (
	"context"
	"log/slog"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

// Settler tells the metadata that replaced versions of derivations are needed no longer.
type Settler struct {
	Settled  func() []metadata.SettleDerivation // as of now
	Propose  func(context.Context, metadata.Command) (metadata.Result, error)
	due      chan struct{} // has an element when there may be something to tell
	Every    time.Duration // failures are tried again
	Logger   *slog.Logger
	Lifetime context.Context // of the broker
}

// NewSettler completes s, whose dependencies must be set.
func NewSettler(s *Settler) *Settler {
	s.due = make(chan struct{}, 1)
	return s
}

// Notify is derive.Options.OnSettled.
func (s *Settler) Notify() {
	select {
	case s.due <- struct{}{}:
	default:
	}
}

func (s *Settler) Run() {
	tick := time.NewTicker(s.Every)
	defer tick.Stop()
	for {
		select {
		case <-s.Lifetime.Done():
			return
		case <-tick.C:
		case <-s.due:
		}
		for _, settled := range s.Settled() {
			if _, err := s.Propose(s.Lifetime, settled); err != nil && s.Lifetime.Err() == nil {
				s.Logger.Warn("cannot release retired versions of a derivation; retrying", "derivation", settled.ID, "error", err)
			}
		}
	}
}
