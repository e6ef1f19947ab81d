package reconcile

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/lease"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/abi"
)

// change is a committed change that a broker is to apply. It is the message of remote.ServiceApply.
type change struct {
	Version uint64  `json:"version"`          // of an image that has it
	Pass    bool    `json:"pass,omitempty"`   // it concerns the catalog, not only the image
	Subject Subject `json:"subject,omitzero"` // that must be loaded
	// More are further subjects.
	More []Subject `json:"more,omitempty"`
}

// subjectOf returns what a command changes; zero for a command that changes no pipeline, view or derivation.
func subjectOf(command metadata.Command) Subject {
	switch c := command.(type) {
	case metadata.SetPipeline:
		return Subject{abi.PlaceWrite, c.Topic}
	case metadata.DeletePipeline:
		return Subject{abi.PlaceWrite, c.Topic}
	case metadata.AlterTopic:
		if c.Config["key.schema.subject"] != nil || c.Config["value.schema.subject"] != nil {
			return Subject{abi.PlaceWrite, c.Name} // a required schema is in force like a pipeline
		}
	case metadata.PutView:
		return Subject{abi.PlaceView, c.Name}
	case metadata.SkipInView:
		return Subject{abi.PlaceView, c.Name}
	case metadata.DeleteView:
		return Subject{abi.PlaceView, c.Name}
	case metadata.PutDerivation:
		return Subject{abi.PlaceDerivation, c.Name}
	case metadata.AlterDerivation:
		return Subject{abi.PlaceDerivation, c.Name}
	case metadata.BeginRebuild:
		return Subject{abi.PlaceDerivation, c.Put.Name}
	case metadata.CancelRebuild:
		return Subject{abi.PlaceDerivation, c.Name}
	case metadata.OrderRows:
		return Subject{abi.PlaceDerivation, c.Name}
	case metadata.DeleteDerivation:
		return Subject{abi.PlaceDerivation, c.Name}
	}
	return Subject{}
}

// apply returns when this broker acts on a change, and no request acts on what it replaced.
func (f *Freshness) apply(ctx context.Context, c change) (Failures, error) {
	expired := time.Now().Add(lease.Expiry)
	if err := f.Await(ctx, c.Version); err != nil || !c.Pass {
		return nil, err
	}
	failed, err := f.Reconciler.Reconcile(ctx)
	drain, cancel := context.WithDeadline(ctx, expired) // later, the requests' permits refuse their appends
	defer cancel()
	for _, s := range append([]Subject{c.Subject}, c.More...) {
		if err == nil {
			err = f.Reconciler.AwaitLoaded(ctx, s)
		}
		if t := f.Catalog.Table().Topics.Get(s.Name); err == nil && t != nil && s.Place == abi.PlaceWrite && t.Permits.Drain(drain) != nil {
			err = ctx.Err()
		}
	}
	return failed, err
}

// Enforce follows the proposal of holds or of a switch. It returns when no broker acts on what the command replaced, and
// no request that began before it can still write to a topic among subjects.
func (p *Proposer) Enforce(ctx context.Context, subjects []Subject) error {
	c := change{Version: p.Meta.Image().Version(), Pass: true, More: subjects}
	elsewhere := p.enforce(ctx, c)
	_, err := p.Fresh.apply(ctx, c)
	return cmp.Or(err, elsewhere())
}

// SubjectsOf returns the pipelines, views and derivations that commands change.
func SubjectsOf(commands []metadata.Command) (subjects []Subject) {
	for _, c := range commands {
		if s := subjectOf(c); s.Name != "" {
			subjects = append(subjects, s)
		}
	}
	return subjects
}

// AnswerApply handles remote.ServiceApply.
func (f *Freshness) AnswerApply(ctx context.Context, _ raft.ServerID, question []byte) ([]byte, error) {
	var c change
	if err := json.Unmarshal(question, &c); err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "a metadata change from another broker: %w", err)
	}
	_, err := f.apply(ctx, c)
	return nil, err
}

// ask waits until another broker has applied a change.
func (f *Freshness) ask(ctx context.Context, id raft.ServerID, c change) error {
	question, err := json.Marshal(c)
	if err == nil {
		_, err = f.Leaders.Peers.Call(ctx, id, remote.ServiceApply, question)
	}
	return err
}

// enforce begins to wait until each other broker has applied a committed change or can no longer act without it. done
// returns REQUEST_TIMED_OUT if that is uncertain for a broker.
func (p *Proposer) enforce(ctx context.Context, c change) (done func() error) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(p.Lifetime, cancel)
	var wait sync.WaitGroup
	var uncertain atomic.Bool
	for _, b := range p.Meta.Image().Brokers() {
		if b.ID == p.Self || p.Fresh.Leaders.Peers == nil {
			continue
		}
		wait.Go(func() {
			if !p.enforceAt(ctx, b, c) {
				uncertain.Store(true)
			}
		})
	}
	return func() error {
		defer cancel()
		defer stop()
		wait.Wait()
		if !uncertain.Load() {
			return nil
		}
		return errcode.New(errcode.RequestTimedOut,
			"the change is committed, but not all brokers have confirmed it yet; repeat the request: %w", ctx.Err())
	}
}

// enforceAt reports whether a broker has applied a change, or its grants from before the change have expired.
func (p *Proposer) enforceAt(ctx context.Context, b *metadata.Broker, c change) bool {
	id := raft.ServerID(b.ID)
	wait, cancel := context.WithTimeout(ctx, lease.Expiry)
	defer cancel()
	for retries := remote.LeaderBackoff(); wait.Err() == nil; retries.Wait(wait.Done()) {
		// A call to a broker that hangs takes longer than finding out that its lease has expired.
		if p.Fresh.Leaders.Reachable(id) && p.Fresh.ask(wait, id, c) == nil {
			return true
		}
		if p.Renewals.expired(wait, id, c.Version) {
			return true
		}
	}
	return ctx.Err() == nil
}
