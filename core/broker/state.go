package broker

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/derivestate"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// State reads the state of derivations.
type State struct {
	guard  *access.Guard
	reader *derivestate.Reader
}

// StateOf returns the state of a broker's derivations.
func StateOf(b *Broker) *State { return b.state }

// Read returns entries of a derivation's state as of the last checkpoints. State can hold source records, looked-up rows
// and future output, so it needs read on the sources, the tables and the output, besides describe on the derivation.
func (s *State) Read(ctx context.Context, name string, q api.StateQuery) (*api.DerivationState, error) {
	if err := s.guard.Allow(ctx, auth.Describe, auth.Derivation.Named(name)); err != nil {
		return nil, err
	}
	d, err := s.reader.Derivation(ctx, name)
	if err != nil {
		return nil, err
	}
	topics := append(d.Sources(), d.Output)
	for _, stage := range d.Stages {
		topics = append(topics, stage.Tables...)
	}
	for _, topic := range topics {
		if err := s.guard.Allow(ctx, auth.Read, auth.Topic.Named(topic)); err != nil {
			return nil, err
		}
	}
	return s.reader.Read(ctx, d, q)
}

// AdvanceTime advances the stream time of all derivations, and returns when they have processed the results. It needs
// Options.ManualTime.
func (s *State) AdvanceTime(ctx context.Context, by time.Duration, idle bool) error {
	if err := s.guard.Allow(ctx, auth.ClusterAction, auth.TheCluster); err != nil {
		return err
	}
	return s.reader.Manager.AdvanceTime(ctx, by, idle)
}
