package deploy

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/wasm/abi"
)

const (
	// maxAttempts limits how often producers are held for one switch.
	maxAttempts = 4
	// attemptPause lets producers catch up, and end their transactions, between two holds.
	attemptPause = time.Second
)

// Caller tells what the caller of a context may see.
type Caller interface {
	Describes(ctx context.Context, step flow.Node) bool
	SeesAll(ctx context.Context) bool
}

// Request is a switch whose commands are authorized.
type Request struct {
	ID    uint64 // of the lease
	Draft *Draft
	// AllowMixed is as in api.DeploymentSwitch. Stall and TopicHold replace the Limits, unless they are 0.
	AllowMixed       []string
	Stall, TopicHold time.Duration
	Caller           Caller
}

// switchover is the state of one Request.
type switchover struct {
	*Service
	Request
	set    *changeset
	rounds []round
	token  uint64 // metadata.Deployment.Attempt; 0 without holds

	goals     map[flow.Node][]int64 // the offsets that draining steps must reach
	drained   map[flow.Node]bool    // the steps that the rounds drain
	abandoned map[flow.Node]bool    // steps of AllowMixed that have failed to drain
}

// retryError is a failure that another attempt may avoid.
type retryError struct{ error }

// Switch makes all changes of a request or none. It returns when the new flow runs. It is one request, so that the
// client's latency cannot extend a hold.
func (s *Service) Switch(ctx context.Context, r Request) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.Lifetime, cancel)()
	r.Stall, r.TopicHold = cmp.Or(r.Stall, s.Limits.Stall), cmp.Or(r.TopicHold, s.Limits.TopicHold)
	for attempt := 1; ; attempt++ {
		w := &switchover{Service: s, Request: r, goals: map[flow.Node][]int64{}, abandoned: map[flow.Node]bool{}}
		err := w.run(ctx)
		retry, again := errors.AsType[retryError](err)
		switch {
		case err != nil && s.Lifetime.Err() != nil:
			return errcode.New(errcode.ShuttingDown, "the broker is shutting down; the switch may have taken effect")
		case !again:
			return err
		case attempt == maxAttempts || ctx.Err() != nil:
			return retry.error
		}
		select {
		case <-time.After(attemptPause):
		case <-ctx.Done():
		}
	}
}

func (w *switchover) run(ctx context.Context) (err error) {
	if w.set, err = w.compare(ctx); err != nil {
		return err
	}
	if err := w.checkEarlierMoves(ctx); err != nil {
		return err
	}
	if err := w.checkStored(ctx); err != nil {
		return err
	}
	if err := w.checkKeptStates(ctx); err != nil {
		return err
	}
	command := metadata.SwitchFlow{ID: w.ID, Commands: w.Draft.commands()}
	if _, err := metadata.EncodeEntry(metadata.Entry{Command: command}); errcode.Is(err, errcode.RecordListTooLarge) {
		return errcode.New(errcode.RecordListTooLarge,
			"the changes exceed %d bytes; nothing was switched; deploy them in several parts", metadata.MaxCommandBytes)
	}
	if err := w.Changes.Refuse(ctx, command); err != nil {
		return err // the proposal would repeat the check, but only after the holds
	}
	w.rounds, w.drained = w.set.schedule(), map[flow.Node]bool{}
	for _, r := range w.rounds { // a backlog must not extend the holds
		for _, n := range r.drain {
			w.drained[n] = true
		}
		if err := w.drain(ctx, r.drain); err != nil {
			return err
		}
	}
	if len(w.rounds) > 0 {
		w.token = 1 + rand.Uint64N(1<<52)
	}
	stopRenewing := w.renewHolds()
	release, err := true, w.quiesce(ctx)
	if err == nil {
		release, err = w.commit(ctx)
	}
	stopRenewing()
	if release { // otherwise the holds end with the lease
		err = cmp.Or(err, w.release())
	}
	if err == nil {
		w.Derivations.AwaitSettled(ctx, w.changedDerivations())
	}
	return err
}

func (w *switchover) compare(ctx context.Context) (*changeset, error) {
	before := w.Meta.Image()
	after, err := w.Draft.applyTo(before)
	if err != nil {
		return nil, err
	}
	set := compare(w.versionOf(ctx, before), w.versionOf(ctx, after))
	for i, k := range set.kept {
		set.kept[i].allowed = w.allowed(k.derivation) || w.allowed(k.cause) || w.Draft.recomputes(k.derivation)
	}
	if w.restartRenamed(set.kept) {
		return w.compare(ctx)
	}
	w.freezeRebuilds(set)
	return set, nil
}

// renewHolds keeps the lease while there are holds. A client's renewals do not.
func (w *switchover) renewHolds() (stop func()) {
	ctx, cancel := context.WithCancel(w.Lifetime)
	var renewing sync.WaitGroup
	if w.token != 0 {
		renewing.Go(func() {
			for {
				select {
				case <-time.After(w.Limits.Lease / 5):
					// The switch notices a lost lease. A canceled proposal could be applied after the release.
					_, _ = w.Changes.Propose(w.Lifetime, metadata.HoldSteps{ID: w.ID, Attempt: w.token})
				case <-ctx.Done():
					return
				}
			}
		})
	}
	return func() {
		cancel()
		renewing.Wait()
	}
}

// quiesce carries out the rounds. Afterwards, no record is between two changed steps.
func (w *switchover) quiesce(ctx context.Context) error {
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	limit := sync.OnceFunc(func() { time.AfterFunc(w.TopicHold, cancel) })
	for _, r := range w.rounds {
		err := w.drain(limited, r.drain)
		if err == nil {
			err = w.stopWriters(ctx, limited, r.hold)
		}
		if err == nil {
			err = w.hold(ctx, r.hold)
		}
		if slices.ContainsFunc(r.hold, func(n flow.Node) bool { return n.Kind == flow.Topic }) {
			limit()
		}
		if err == nil {
			err = w.awaitTransactions(limited, w.set.withoutGrowths(r.hold))
		}
		if err == nil {
			err = w.closeTopics(ctx, r.hold)
		}
		if err == nil {
			err = w.awaitStopped(limited, r.hold)
		}
		if err == nil {
			err = w.stopTails(ctx, limited, w.set.before.tailsOf(r.hold))
		}
		if err != nil && limited.Err() != nil {
			return retryError{err}
		} else if err != nil {
			return err
		}
	}
	now, err := w.compare(ctx)
	if err != nil {
		return err
	}
	var steps []flow.Node // a derivation can repartition itself at any time
	for _, r := range w.rounds {
		steps = slices.Concat(steps, r.drain, r.hold)
	}
	steps = slices.Concat(steps, now.before.graph.Upstream(flow.Edge.Writes, steps...))
	if !reflect.DeepEqual(now.schedule(), w.rounds) || !slices.Equal(now.before.tailsOf(steps), w.set.before.tailsOf(steps)) {
		return retryError{errcode.New(errcode.VersionConflict, "the flow keeps changing during the deployment; nothing was switched")}
	}
	w.set = now
	if err := w.checkStored(ctx); err != nil { // an empty topic may have got records before the holds
		return err
	}
	if err := w.checkKeptStates(ctx); err != nil {
		return err
	}
	if err := w.Draft.rebuildLate(ctx); err != nil {
		return err
	}
	w.addBoundaries(ctx)
	return nil
}

// stopTails lets tails process what their held heads have written, and then holds them. limited ends the waits.
func (w *switchover) stopTails(ctx, limited context.Context, tails []flow.Node) error {
	if err := w.reachEnds(limited, tails); err != nil {
		return err
	}
	if err := w.hold(ctx, tails); err != nil {
		return err
	}
	return w.awaitStopped(limited, tails)
}

// hold returns when no broker lets the steps begin another record. Topics still accept what closeTopics ends.
func (w *switchover) hold(ctx context.Context, steps []flow.Node) error {
	var holds []metadata.Hold
	for _, n := range steps {
		kind := metadata.HoldDerivation
		switch n.Kind {
		case flow.Topic:
			kind = metadata.HoldRequests
		case tail:
			kind = metadata.HoldTail
		case flow.Sink:
			kind = metadata.HoldSink
		}
		holds = append(holds, metadata.Hold{Kind: kind, Name: n.Name})
	}
	return w.place(ctx, holds)
}

// closeTopics follows hold. It returns when the topics among steps have all that they will get.
func (w *switchover) closeTopics(ctx context.Context, steps []flow.Node) error {
	var holds []metadata.Hold
	for _, n := range steps {
		if n.Kind == flow.Topic {
			holds = append(holds, metadata.Hold{Kind: metadata.HoldAppends, Name: n.Name})
		}
	}
	return w.place(ctx, holds)
}

func (w *switchover) place(ctx context.Context, holds []metadata.Hold) error {
	if len(holds) == 0 {
		return nil
	}
	var topics []reconcile.Subject
	for _, h := range holds {
		if h.Kind == metadata.HoldRequests || h.Kind == metadata.HoldAppends {
			topics = append(topics, reconcile.Subject{Place: abi.PlaceWrite, Name: h.Name})
		}
	}
	if _, err := w.Changes.Propose(ctx, metadata.HoldSteps{ID: w.ID, Attempt: w.token, Holds: holds}); err != nil {
		return err
	}
	return w.Changes.Enforce(ctx, topics)
}

// commit makes the changes, and waits until they are in force. release is false if some broker may still run the old flow.
func (w *switchover) commit(caller context.Context) (release bool, _ error) {
	commands := w.Draft.commands()
	c := metadata.SwitchFlow{ID: w.ID, Attempt: w.token, Commands: commands, Unmasked: w.unmasked(caller), Switched: w.set.switchedRoutes()}
	if _, err := w.Changes.Propose(caller, c); err != nil {
		return !errcode.From(err).Retriable(), err
	}
	for _, e := range w.Draft.entries {
		request.LogChange(caller, w.Changes.Logger, e.command, e.result)
	}
	err := w.Changes.Enforce(w.Lifetime, reconcile.SubjectsOf(commands))
	if err != nil {
		return false, errcode.New(errcode.RequestTimedOut, "the switch is committed and takes effect shortly: %w", err)
	}
	for _, name := range w.changedDerivations() {
		if w.set.changes[flow.Derivation.Named(name)].fromEnd {
			err = cmp.Or(err, w.Derivations.AwaitBegun(w.Lifetime, name))
		}
	}
	return true, err
}

func (w *switchover) changedDerivations() (names []string) {
	for n := range w.set.changes {
		if n.Kind == flow.Derivation {
			names = append(names, n.Name)
		}
	}
	return names
}

func (w *switchover) release() error {
	if w.token == 0 {
		return nil
	}
	_, err := w.Changes.Propose(w.Lifetime, metadata.HoldSteps{ID: w.ID, Attempt: w.token, Release: true})
	if err != nil && !errcode.Is(err, errcode.VersionConflict) { // the end of the lease has released them
		return err
	}
	return w.Changes.AwaitServed(w.Lifetime)
}
