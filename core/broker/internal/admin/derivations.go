package admin

import (
	"cmp"
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/health"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// Derivations manages derivations and reports their progress.
type Derivations struct {
	Leaders        *remote.Leaders
	Meta           *controller.Controller
	Fresh          *reconcile.Freshness
	Changes        *reconcile.Proposer
	Transforms     *Transforms
	Topics         *Topics
	Manager        *derive.Manager
	SplitKeys      *SplitKeys
	DerivationWait time.Duration   // the constant, but in tests
	Lifetime       context.Context // of the broker
	// CheckStart is deploy.Service.CheckStart.
	CheckStart func(ctx context.Context, image *metadata.Image, derivation, start string) error
	Flow       flows.WithQueues

	drains drains
}

// PutDerivation implements broker.Broker.PutDerivation.
func (svc *Derivations) PutDerivation(ctx context.Context, name string, spec api.DerivationSpec, expected *uint64) (d *api.Derivation, created bool, err error) {
	command, err := svc.DerivationCommand(ctx, name, spec, expected)
	if err != nil {
		return nil, false, err
	}
	if err := svc.checkNew(ctx, command); err != nil {
		return nil, false, err
	}
	r, err := svc.proposeDerivation(ctx, command)
	if err != nil {
		return nil, false, err
	}
	if r.Derivation.StartFrom != metadata.StartEarliest {
		if err := svc.awaitBegun(ctx, r.Derivation); err != nil {
			return nil, false, err
		}
	}
	svc.AwaitSettled(ctx, []string{name})
	d, err = svc.Derivation(ctx, name)
	return d, r.Created, err
}

// checkNew is CheckStart for a derivation that a command creates.
func (svc *Derivations) checkNew(ctx context.Context, c metadata.PutDerivation) error {
	next, r, err := metadata.Apply(svc.Meta.Image(), metadata.Entry{At: time.Now(), Command: c})
	if err != nil || !r.Created {
		return nil // the proposal reports an error
	}
	return svc.CheckStart(ctx, next, c.Name, r.Derivation.StartFrom)
}

// On is as Transforms.On. The result is only for DerivationCommand.
func (svc *Derivations) On(draft *metadata.Image) *Derivations {
	return &Derivations{Meta: svc.Meta, Changes: svc.Changes, Topics: svc.Topics, Transforms: svc.Transforms.On(draft)}
}

// DerivationCommand checks a derivation, and returns the command that sets it.
func (svc *Derivations) DerivationCommand(
	ctx context.Context, name string, spec api.DerivationSpec, expected *uint64,
) (command metadata.PutDerivation, err error) {
	if err := catalog.RefuseInternal(spec.Output); err != nil {
		return command, err
	}
	stages := shape.StoredStages(spec.Stages)
	svc.Transforms.fillDefaults(abi.PlaceDerivation, name, stages)
	command = metadata.PutDerivation{
		Name: name, Topic: spec.Topic, Output: spec.Output, StartFrom: spec.StartFrom, Stages: stages,
		Expected: expected, Retire: true, IdleTimeoutMS: spec.IdleTimeoutMS, Inputs: shape.StoredInputs(spec.Inputs),
		Reading: spec.Reads,
	}
	if err := svc.prepareInputs(ctx, &command); err != nil {
		return command, err
	}
	if err := svc.checkDefinition(ctx, &command); err != nil {
		return command, err
	}
	if err := svc.fillTimeDefaults(ctx, &command); err != nil {
		return command, err
	}
	if command.NewTopics, err = svc.Topics.missingDeadLetterTopics(svc.Transforms.Loader.Image(), command.Topic, stages); err != nil {
		return command, err
	}
	if err := svc.markTotalsAsRows(ctx, &command); err != nil {
		return command, err
	}
	if err := svc.group(ctx, &command); err != nil {
		return command, err
	}
	if start := spec.StartFrom; start != "" && start != metadata.StartEarliest && start != metadata.StartLatest {
		command.StartFrom, command.Begin = "", start
	}
	svc.restartTotals(ctx, &command)
	return command, nil
}

// checkDefinition is Transforms.checkStages with the derivation's reading. It sets c.Stateful, c.Reading and c.Rows.
func (svc *Derivations) checkDefinition(ctx context.Context, c *metadata.PutDerivation) (err error) {
	trial := transform.Spec{Name: c.Topic, Place: abi.PlaceDerivation, Topic: c.Topic, Output: c.Output, Stages: c.Stages, Inputs: c.Inputs}
	if err := svc.Transforms.pinStages(ctx, trial); err != nil {
		return err
	}
	if c.Stateful, err = svc.statefulModules(ctx, *c); err == nil {
		err = svc.chooseReading(ctx, c)
	}
	if trial.Rows = c.Rows != nil; err != nil { // the compiler has the better message for a module that cannot be loaded
		trial.Pinned = true
		return cmp.Or(svc.Transforms.Loader.Check(ctx, trial), err)
	}
	return svc.Transforms.checkPinned(ctx, trial)
}

// prepareInputs checks the topics of a derivation with several inputs, and makes the first its Topic.
func (svc *Derivations) prepareInputs(ctx context.Context, c *metadata.PutDerivation) error {
	if len(c.Inputs) == 0 {
		return nil
	}
	c.Topic = cmp.Or(c.Topic, c.Inputs[0].Topic)
	if err := c.CheckInputCount(); err != nil {
		return err
	}
	for _, in := range c.Inputs {
		if err := svc.Transforms.checkUserTopic(ctx, in.Topic); err != nil {
			return err
		}
		if err := shuffle.CheckKey(in); err != nil {
			return errcode.New(errcode.InvalidPipeline, "derivation %s: %w", c.Name, err)
		}
	}
	return nil
}

// AlterDerivation implements broker.Broker.AlterDerivation.
func (svc *Derivations) AlterDerivation(ctx context.Context, name string, change api.DerivationChange, expected *uint64) (*api.Derivation, error) {
	if change.Skip != nil {
		return svc.skip(ctx, name, change, expected)
	}
	if change.StartFrom != "" && !change.AllowMixed {
		if err := svc.Fresh.Refresh(ctx); err != nil {
			return nil, err
		}
		if err := svc.CheckStart(ctx, svc.Meta.Image(), name, change.StartFrom); err != nil {
			return nil, err
		}
		if err := svc.Topics.groupings(svc.Meta.Image()).checkRows(ctx, name, change.StartFrom); err != nil {
			return nil, err
		}
	}
	if change.StartFrom != "" {
		if err := svc.checkReplay(ctx, name, change); err != nil {
			return nil, err
		}
	}
	r, err := svc.alter(ctx, metadata.AlterDerivation{Name: name, Paused: change.Paused, StartFrom: change.StartFrom, Expected: expected})
	if err != nil {
		return nil, err
	}
	if change.StartFrom != "" && change.StartFrom != metadata.StartEarliest {
		if err := svc.awaitBegun(ctx, r.Derivation); err != nil {
			return nil, err
		}
	}
	return svc.Derivation(ctx, name)
}

// DerivationWait is how long PutDerivation waits until a derivation takes another version, and then until it is saved
// where that begins.
const DerivationWait = 10 * time.Second

// proposeDerivation makes a derivation, or replaces it. One that has not finished its last versions takes another when it
// has finished some, which is in a moment, unless something keeps it: then the error is DERIVATION_BUSY.
func (svc *Derivations) proposeDerivation(ctx context.Context, c metadata.PutDerivation) (metadata.Result, error) {
	wait, cancel := context.WithTimeout(ctx, svc.DerivationWait)
	defer cancel()
	defer context.AfterFunc(svc.Lifetime, cancel)()
	for {
		r, err := svc.Transforms.Commit(ctx, c)
		if !errcode.Is(err, errcode.DerivationBusy) || !svc.awaitRetired(wait, c.Name, metadata.MaxRetiredDerivations-1) {
			return r, err
		}
	}
}

// AwaitBegun is awaitBegun for the derivation with a name, if it exists.
func (svc *Derivations) AwaitBegun(ctx context.Context, name string) error {
	if d := svc.Meta.Image().Derivation(name); d != nil {
		return svc.awaitBegun(ctx, d)
	}
	return nil
}

// awaitBegun returns when it is saved where a derivation begins: else a restart would decide anew what "latest" is,
// and what was produced in between would be missing from the derivation.
func (svc *Derivations) awaitBegun(ctx context.Context, d *metadata.Derivation) error {
	ctx, cancel := context.WithTimeout(ctx, svc.DerivationWait)
	defer cancel()
	defer context.AfterFunc(svc.Lifetime, cancel)()
	var err error
	for _, head := range d.Heads() {
		if err = svc.Manager.AwaitBegun(ctx, head.ID); err == nil {
			_, err = svc.askDerived(ctx, head.ID, true)
		}
		if err != nil {
			break
		}
	}
	switch {
	case err == nil || ctx.Err() == nil:
		return err
	case svc.Lifetime.Err() != nil:
		return errcode.New(errcode.ShuttingDown,
			"derivation %s was created, but its start position is not saved yet: the broker is shutting down: %w", d.Name, err)
	default:
		return errcode.New(errcode.RequestTimedOut,
			"derivation %s was created, but its start position is not saved yet; retry the request to wait for it: %w", d.Name, err)
	}
}

// settleWait is how long a change of a derivation is held back for its replaced versions to be finished. That
// takes a moment, unless something keeps the derivation; then they are finished later.
const settleWait = 2 * time.Second

// AwaitSettled returns when no replaced version of derivations is needed any more, or after a while: so that
// who replaced it can delete the modules of the version before.
func (svc *Derivations) AwaitSettled(ctx context.Context, names []string) {
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	for _, name := range names {
		svc.awaitRetired(ctx, name, 0)
	}
}

// awaitRetired waits until at most so many replaced versions of a derivation are needed; false when ctx ends before.
func (svc *Derivations) awaitRetired(ctx context.Context, name string, most int) bool {
	for image := svc.Meta.Image(); ; {
		d := image.Derivation(name)
		if d == nil || len(d.Retired) <= most {
			return true
		}
		next, _, err := svc.Meta.WaitChange(ctx, image)
		if err != nil {
			return false
		}
		image = next
	}
}

// Derivations implements broker.Broker.Derivations.
func (svc *Derivations) Derivations(ctx context.Context) ([]api.Derivation, error) {
	infos := []api.Derivation{}
	for _, m := range svc.Meta.Image().Derivations() {
		infos = append(infos, svc.describeDerivation(ctx, m))
	}
	return svc.Transforms.Accounts.fillDerivations(ctx, infos), nil
}

// Derivation implements broker.Broker.Derivation.
func (svc *Derivations) Derivation(ctx context.Context, name string) (*api.Derivation, error) {
	m, err := reconcile.LookUp(ctx, svc.Fresh, func(i *metadata.Image) *metadata.Derivation { return i.Derivation(name) })
	if err != nil {
		return nil, err
	}
	if m == nil {
		return nil, remedy.ListDerivations.New(errcode.UnknownDerivation, "there is no derivation %q", name)
	}
	return &svc.Transforms.Accounts.fillDerivations(ctx, []api.Derivation{svc.describeDerivation(ctx, m)})[0], nil
}

// DeleteDerivation implements broker.Broker.DeleteDerivation.
func (svc *Derivations) DeleteDerivation(ctx context.Context, name string, expected *uint64) error {
	_, err := svc.Changes.Serve(ctx, metadata.DeleteDerivation{Name: name, Expected: expected}, "")
	return err
}

func (svc *Derivations) describeDerivation(ctx context.Context, m *metadata.Derivation) api.Derivation {
	info, image := shape.Derivation(m), svc.Meta.Image()
	if pause, ok := derive.PauseOf(m); ok {
		info.PausedRecord = &api.RecordPosition{Topic: pause.Topic, Partition: pause.Partition, Offset: pause.Offset}
	}
	var stages shape.StageReport
	info.Progress = []api.DerivationProgress{}
	for _, head := range m.Heads() {
		progress, _ := svc.describeStep(ctx, head.ID, &stages)
		for i := 0; i < len(progress) && len(m.Inputs) > 0; i++ {
			progress[i].Topic = head.Topic
		}
		info.Progress = append(info.Progress, progress...)
	}
	if s := m.Shuffle; s != nil && image.Topic(s.Topic()) != nil {
		tail, led := svc.describeStep(ctx, s.ID, &stages)
		addTail(&info, s, image.Topic(s.Topic()).Partitions, led, tail)
	}
	info.Failures, info.Stats, info.Rebuild = stages.Failures, stages.Stats, svc.describeRebuild(ctx, m.Rebuild)
	if text, certain := svc.Topics.groupings(image).warning(ctx, image.Derivation(m.Name)); text != "" {
		info.Warnings, info.SplitGroups = []string{text}, certain
	} else if svc.SplitKeys.Found(image, image.Derivation(m.Name)) {
		info.Warnings, info.SplitGroups = []string{splitWarning(m)}, true
	}
	if info.MisreadsRows = svc.Topics.groupings(image).misreads(ctx, image.Derivation(m.Name)); info.MisreadsRows {
		info.Warnings = append(info.Warnings, health.MisreadRows)
	}
	if text := svc.Topics.groupings(image).RetimingWarning(ctx, m); text != "" {
		info.Warnings = append(info.Warnings, text)
	}
	return info
}

// describeStep returns the progress of a derivation, or of one of its steps, and adds the report of its stages. led counts the
// partitions whose leader has answered.
func (svc *Derivations) describeStep(ctx context.Context, id uint64, stages *shape.StageReport) (progress []api.DerivationProgress, led int32) {
	progress = []api.DerivationProgress{}
	d, err := svc.derivedOf(ctx, id)
	if err != nil {
		progress = append(progress, api.DerivationProgress{Partition: -1, Error: err.Error()})
	}
	ctx, cancel := context.WithTimeout(ctx, progressWait)
	defer cancel()
	svc.Manager.AddStreamTimes(ctx, id, d.progress)
	for _, p := range d.progress {
		if p.Led {
			led++
		}
		progress = append(progress, api.DerivationProgress{
			Partition: p.Partition, NextOffset: p.NextOffset, Lag: p.Lag, Error: p.Err,
			StreamTimeMS: p.StreamTime, WaitingFor: p.WaitingFor,
		})
	}
	stages.Add(d.stages)
	return progress, led
}
