package broker

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/datadir"
	"github.com/wasmill/wasmill/core/derive"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// PutDerivation makes a derivation or changes its stages; expected and created are as in SetPipeline.
func (b *Broker) PutDerivation(ctx context.Context, name string, spec api.DerivationSpec, expected *uint64) (d *api.Derivation, created bool, err error) {
	if err := refuseInternal(spec.Output); err != nil {
		return nil, false, err
	}
	stages := storedStages(spec.Stages)
	trial := transform.Spec{Name: spec.Topic, Place: abi.PlaceDerivation, Topic: spec.Topic, Output: spec.Output, Stages: stages}
	if err := b.checkStages(ctx, trial); err != nil {
		return nil, false, err
	}
	command := metadata.PutDerivation{
		Name: name, Topic: spec.Topic, Output: spec.Output, StartFrom: spec.StartFrom, Stages: stages,
		Expected: expected, Retire: true,
	}
	if start := spec.StartFrom; start != "" && start != metadata.StartEarliest && start != metadata.StartLatest {
		command.StartFrom, command.Begin = "", start
	}
	r, err := b.proposeDerivation(ctx, command)
	if err != nil {
		return nil, false, err
	}
	if r.Derivation.StartFrom != metadata.StartEarliest {
		if err := b.awaitBegun(ctx, r.Derivation); err != nil {
			return nil, false, err
		}
	}
	b.awaitSettled(ctx, name)
	d, err = b.Derivation(ctx, name)
	return d, r.Created, err
}

// AlterDerivation pauses a derivation or resumes it, or lets it begin anew somewhere: what it has derived stays, and is
// derived once more from there on. When it returns, the brokers that can be reached do as it says. expected is as in
// SetPipeline.
func (b *Broker) AlterDerivation(ctx context.Context, name string, change api.DerivationChange, expected *uint64) (*api.Derivation, error) {
	r, err := b.changes.serve(ctx, metadata.AlterDerivation{
		Name: name, Paused: change.Paused, StartFrom: change.StartFrom, Expected: expected,
	}, "")
	if err != nil {
		return nil, err
	}
	if change.StartFrom != "" && change.StartFrom != metadata.StartEarliest {
		if err := b.awaitBegun(ctx, r.Derivation); err != nil {
			return nil, err
		}
	}
	return b.Derivation(ctx, name)
}

// haltDerivation is derive.Options.Halt. It does not wait for the reconciler, which waits for the task that calls it.
func (b *Broker) haltDerivation(ctx context.Context, c metadata.HaltDerivation) error {
	_, err := b.changes.propose(ctx, c)
	return err
}

// derivationWait is how long PutDerivation waits until a derivation takes another version, and then until it is saved
// where that begins.
const derivationWait = 10 * time.Second

// proposeDerivation makes a derivation, or replaces it. One that has not finished its last versions takes another when it
// has finished some, which is in a moment, unless something keeps it: then the error is DERIVATION_BUSY.
func (b *Broker) proposeDerivation(ctx context.Context, c metadata.PutDerivation) (metadata.Result, error) {
	wait, cancel := context.WithTimeout(ctx, b.derivationWait)
	defer cancel()
	defer context.AfterFunc(b.ctx, cancel)()
	for {
		r, err := b.changes.serve(ctx, c, "")
		if !errcode.Is(err, errcode.DerivationBusy) || !b.awaitRetired(wait, c.Name, metadata.MaxRetiredDerivations-1) {
			return r, err
		}
	}
}

// awaitBegun returns when it is saved where a derivation begins: else a restart would decide anew what "latest" is,
// and what was produced in between would be missing from the derivation.
func (b *Broker) awaitBegun(ctx context.Context, d *metadata.Derivation) error {
	ctx, cancel := context.WithTimeout(ctx, b.derivationWait)
	defer cancel()
	defer context.AfterFunc(b.ctx, cancel)()
	err := b.derivations.AwaitBegun(ctx, d.ID)
	if err == nil {
		_, err = b.askDerived(ctx, d.ID, true)
	}
	switch {
	case err == nil || ctx.Err() == nil:
		return err
	case b.ctx.Err() != nil:
		return errcode.New(errcode.ShuttingDown,
			"derivation %s is made, but where it begins is not saved yet: the broker is shutting down: %w", d.Name, err)
	default:
		return errcode.New(errcode.RequestTimedOut,
			"derivation %s is made, but where it begins is not saved yet; repeat the request to wait for it: %w", d.Name, err)
	}
}

// settleWait is how long a change of a derivation is held back for its replaced versions to be finished. That
// takes a moment, unless something keeps the derivation; then they are finished later.
const settleWait = 2 * time.Second

// awaitSettled returns when no replaced version of a derivation is needed any more, or after a while: so that
// who replaced it can delete the modules of the version before.
func (b *Broker) awaitSettled(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	b.awaitRetired(ctx, name, 0)
}

// awaitRetired waits until at most so many replaced versions of a derivation are needed; false when ctx ends before.
func (b *Broker) awaitRetired(ctx context.Context, name string, most int) bool {
	for image := b.meta.Image(); ; {
		d := image.Derivation(name)
		if d == nil || len(d.Retired) <= most {
			return true
		}
		next, _, err := b.meta.WaitChange(ctx, image)
		if err != nil {
			return false
		}
		image = next
	}
}

// Derivations lists the derivations by name with their progress.
func (b *Broker) Derivations(ctx context.Context) ([]api.Derivation, error) {
	infos := []api.Derivation{}
	for _, m := range b.meta.Image().Derivations() {
		infos = append(infos, b.describeDerivation(ctx, m))
	}
	return infos, nil
}

// Derivation describes a derivation and its progress.
func (b *Broker) Derivation(ctx context.Context, name string) (*api.Derivation, error) {
	m := b.meta.Image().Derivation(name)
	if m == nil {
		return nil, errcode.New(errcode.UnknownDerivation, "there is no derivation %q; GET /v1/derivations lists them", name)
	}
	info := b.describeDerivation(ctx, m)
	return &info, nil
}

// DeleteDerivation stops and forgets a derivation; what it wrote stays. expected is as in SetPipeline.
func (b *Broker) DeleteDerivation(ctx context.Context, name string, expected *uint64) error {
	_, err := b.changes.serve(ctx, metadata.DeleteDerivation{Name: name, Expected: expected}, "")
	return err
}

// ended implements partition.Options.Ended.
func (b *Broker) ended(origin string) bool {
	if id, ok := derive.DerivationOf(origin); ok {
		return b.derivationEnded(id)
	}
	if group, ok := partition.FencedGroup(origin); ok {
		topic, _, ok := datadir.ParseGroup(group)
		return ok && deletedIn(b.meta.Image())(topic)
	}
	o, ok := parseRouteOrigin(origin)
	return ok && b.routingEnded(o)
}

// derivationEnded reports that a derivation was deleted and that no broker runs it any more. A task that finds its positions
// forgotten would begin anew, and write everything once more. So it does not suffice that this broker knows of the deletion:
// all others must have made a pass with it, which waits for the tasks that it ends. An append of such a task whose answer was
// lost may still write a position afterwards. Nobody asks for that one, and the next maintenance forgets it.
//
// An image from before the derivation was created knows no such id.
func (b *Broker) derivationEnded(id uint64) bool {
	image := b.fresh.everywhere.Load()
	return image != nil && image.KnewDerivation(id) && image.DerivationByID(id) == nil && !b.derivations.Runs(id)
}

func (b *Broker) describeDerivation(ctx context.Context, m *metadata.Derivation) api.Derivation {
	info := derivationShape(m)
	info.Progress = []api.DerivationProgress{}
	d, err := b.derivedOf(ctx, m.ID)
	if err != nil {
		info.Progress = append(info.Progress, api.DerivationProgress{Partition: -1, Error: err.Error()})
	}
	for _, p := range d.progress {
		info.Progress = append(info.Progress, api.DerivationProgress{
			Partition: p.Partition, NextOffset: p.NextOffset, Lag: p.Lag, Error: p.Err,
		})
	}
	info.Failures, info.Stats = d.stages.failures, d.stages.stats
	return info
}
