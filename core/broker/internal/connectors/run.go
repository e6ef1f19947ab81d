package connectors

import (
	"context"
	"errors"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/task/supervise"
)

const (
	firstRetry = 250 * time.Millisecond
	// recoveredAfter is how long Kind.Run must last for the error of the previous call to be cleared. It exceeds a
	// connection timeout, so that the state does not alternate during an outage.
	recoveredAfter = 15 * time.Second
	// brokerPart is the part whose error says why this broker may not run a connector.
	brokerPart = "broker"
)

// runner is the task of one instance.
type runner struct {
	instance *Instance
	denied   bool // the creator lacks a permission
}

// Run runs the connectors as the metadata says, until ctx ends and they have stopped.
func (s *Service) Run(ctx context.Context) {
	var runners supervise.Group[uint64, runner]
	defer runners.Wait()
	for {
		stored := s.stored()
		runners.Retain(func(id uint64) bool { return s.instance(id) != nil })
		for _, c := range stored.List() {
			in := s.instance(c.ID)
			if in == nil {
				continue
			}
			denial := s.Rules.CheckCreator(in.Connector)
			wanted := runner{instance: in, denied: denial != nil}
			if current, _ := runners.Current(c.ID); current != wanted {
				runners.Start(ctx, c.ID, wanted, func(ctx context.Context) { s.runIfAllowed(ctx, in, denial) })
			}
		}
		if _, err := s.Meta.WaitVersion(ctx, stored.Image.Version()); err != nil {
			return
		}
	}
}

func (s *Service) runIfAllowed(ctx context.Context, in *Instance, denial error) {
	switch {
	case in.Connector.Paused, in.Connector.Held:
	case denial != nil:
		in.Logger.Warn(in.Connector.Kind+" stopped", "error", in.describe(denial))
	case in.SecretsErr != nil:
		in.SetError("", in.SecretsErr)
	default:
		s.keepRunning(ctx, in)
	}
}

// keepRunning calls Kind.Run until it succeeds or halts, or ctx ends.
func (s *Service) keepRunning(ctx context.Context, in *Instance) {
	for retries := supervise.NewRetry(firstRetry); ctx.Err() == nil; retries.Pause(ctx, nil) {
		err := in.Check(ctx)
		if in.SetError(brokerPart, err); err != nil {
			retries.Reset() // Check waits for the lease itself
			continue
		}
		began := time.Now()
		if err = s.runOnce(ctx, in); err == nil && ctx.Err() == nil {
			in.SetError("", nil)
			return
		}
		if ctx.Err() != nil {
			break
		}
		in.clearParts()
		if halt, ok := errors.AsType[*supervise.Halt](err); ok {
			s.halt(ctx, in, halt)
			return
		}
		if in.SetError("", err); time.Since(began) > recoveredAfter {
			retries.Reset()
		}
	}
	in.clearParts()
	in.record("", "")
}

// TookOver clears the errors that demand a take-over. A connector that still may not run reports that at its next attempt.
func (s *Service) TookOver() {
	for _, c := range s.stored().List() {
		if in := s.instance(c.ID); in != nil {
			in.SetError(brokerPart, nil)
		}
	}
}

func (s *Service) runOnce(ctx context.Context, in *Instance) error {
	k, err := s.kind(in.Connector.Kind)
	if err != nil {
		return err
	}
	recovered := time.AfterFunc(recoveredAfter, func() { in.SetError("", nil) })
	defer recovered.Stop()
	return k.run(ctx, in)
}

// halt records that a connector cannot continue.
func (s *Service) halt(ctx context.Context, in *Instance, cause error) {
	c, reason := in.Connector, in.describe(cause)
	in.record("", reason) // visible until the command is applied
	in.Logger.Error(c.Kind+" halted; correct the cause, then resume it", "error", reason)
	command := metadata.HaltConnector{ID: c.ID, Version: c.Version, Resumed: c.Resumed, Reason: reason}
	for retries := supervise.NewRetry(firstRetry); ctx.Err() == nil; retries.Pause(ctx, nil) {
		if _, err := s.Changes.Propose(ctx, command); err == nil {
			return
		}
	}
}
