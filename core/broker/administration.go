package broker

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

// CreateTopic makes a topic; it takes records when the call returns.
func (b *Broker) CreateTopic(ctx context.Context, spec api.TopicSpec) (*api.Topic, error) {
	if err := b.guard.Allow(ctx, auth.Create, auth.Topic.Named(spec.Name)); err != nil {
		return nil, err
	}
	return b.topics.CreateTopic(ctx, spec)
}

// AlterTopic changes a topic's configuration or adds partitions.
func (b *Broker) AlterTopic(ctx context.Context, name string, change api.TopicChange) (*api.Topic, error) {
	if err := b.rules.AlterTopic(ctx, name, change); err != nil {
		return nil, err
	}
	t, err := b.topics.AlterTopic(ctx, name, change)
	return t, b.redact.Refusal(ctx, err)
}

// DeleteTopic deletes a topic and its records.
func (b *Broker) DeleteTopic(ctx context.Context, name string) error {
	if err := b.guard.Allow(ctx, auth.Delete, auth.Topic.Named(name)); err != nil {
		return err
	}
	if b.meta.Image().Pipeline(name) != nil { // it is deleted too, and a new topic of this name would have none
		if err := b.guard.Allow(ctx, auth.Delete, auth.Pipeline.Named(name)); err != nil {
			return err
		}
	}
	return b.redact.Refusal(ctx, b.topics.DeleteTopic(ctx, name))
}

// DeleteRecords deletes the records of a partition before an offset, and returns the log start offset that there is
// then.
func (b *Broker) DeleteRecords(ctx context.Context, name string, number int32, before int64) (int64, error) {
	if err := b.guard.Allow(ctx, auth.Delete, auth.Topic.Named(name)); err != nil {
		return 0, err
	}
	return b.topics.DeleteRecords(ctx, name, number, before)
}

// Topics describes all topics by name but the internal one, without the state of their partitions.
func (b *Broker) Topics(ctx context.Context) ([]api.Topic, error) {
	return access.List(ctx, b.guard, auth.Topic, b.topics.Topics, func(x api.Topic) string { return x.Name })
}

// Topic describes a topic, or the one that a view shows, and the state of its partitions.
func (b *Broker) Topic(ctx context.Context, name string) (*api.Topic, error) {
	if err := b.guard.AllowSource(ctx, auth.Describe, name); err != nil {
		return nil, err
	}
	result, err := b.topics.Topic(ctx, name)
	if err := b.guard.AllowSource(ctx, auth.Describe, name); err != nil { // the name may be new here
		return nil, err
	}
	return result, err
}

// PutModule stores a module and gives it the name's next version; the same bytes as the newest
// version's get that version again. The module is compiled before it gets one, so that a version that
// exists also runs. created is whether there is a new version.
func (b *Broker) PutModule(ctx context.Context, name string, wasm []byte) (m *api.Module, created bool, err error) {
	if err := b.guard.Allow(ctx, auth.Alter, auth.Module.Named(name)); err != nil {
		return nil, false, err
	}
	return b.modules.PutModule(ctx, name, wasm)
}

// Modules lists the newest version of every module.
func (b *Broker) Modules(ctx context.Context) ([]api.Module, error) {
	return access.List(ctx, b.guard, auth.Module, b.modules.Modules, func(x api.Module) string { return x.Name })
}

// Module describes one version; 0 is the newest.
func (b *Broker) Module(ctx context.Context, name string, version int) (*api.Module, error) {
	if err := b.guard.Allow(ctx, auth.Describe, auth.Module.Named(name)); err != nil {
		return nil, err
	}
	return b.modules.Module(ctx, name, version)
}

// ModuleVersions lists a module's versions, oldest first.
func (b *Broker) ModuleVersions(ctx context.Context, name string) ([]api.Module, error) {
	if err := b.guard.Allow(ctx, auth.Describe, auth.Module.Named(name)); err != nil {
		return nil, err
	}
	return b.modules.ModuleVersions(ctx, name)
}

// ModuleLogs returns what the versions of a module said on this broker, after the line with a number, oldest first. While
// there is nothing it waits, but not for longer than wait.
func (b *Broker) ModuleLogs(
	ctx context.Context, name string, after int64, wait time.Duration,
) ([]api.ModuleLogLine, error) {
	check := func() error { return b.guard.Allow(ctx, auth.Read, auth.Module.Named(name)) }
	for until := time.Now().Add(wait); ; {
		lines, err := access.Watched(ctx, b.guard, check, func(ctx context.Context) ([]api.ModuleLogLine, error) {
			return b.modules.ModuleLogs(ctx, name, after, time.Until(until))
		}, nil)
		if err != nil || len(lines) == 0 {
			return lines, err
		}
		after = lines[len(lines)-1].Number
		if lines = b.redact.Lines(ctx, lines); len(lines) > 0 || !time.Now().Before(until) {
			return lines, nil
		}
	}
}

// ModuleBytes returns a version's bytes.
func (b *Broker) ModuleBytes(ctx context.Context, name string, version int) ([]byte, error) {
	if err := b.guard.Allow(ctx, auth.Read, auth.Module.Named(name)); err != nil {
		return nil, err
	}
	return b.modules.ModuleBytes(ctx, name, version)
}

// DeleteModule deletes one version, or all of them with 0. Versions in use are refused. A version that is
// pushed between the look at the versions and their deletion may leave its file behind: it is used again
// when the same bytes are pushed.
func (b *Broker) DeleteModule(ctx context.Context, name string, version int) error {
	if err := b.guard.Allow(ctx, auth.Delete, auth.Module.Named(name)); err != nil {
		return err
	}
	return b.redact.Refusal(ctx, b.modules.DeleteModule(ctx, name, version))
}

// DryRun runs a module on given records and returns every verdict. Nothing is written, nor is it seen in the module's log
// and metrics. Routes are shown whether or not their topics exist, except in a view, which has none.
func (b *Broker) DryRun(ctx context.Context, name string, version int, req DryRunRequest) (*DryRunResult, error) {
	stage := api.Stage{Module: name, Config: req.Config, Encode: req.Encode, Tables: req.Tables}
	if err := b.rules.Stages(ctx, []api.Stage{stage}); err != nil {
		return nil, err
	}
	if req.DeadLetterTopic != "" {
		if err := b.guard.Allow(ctx, auth.Write, auth.Topic.Named(req.DeadLetterTopic)); err != nil {
			return nil, err
		}
	}
	if err := b.rules.Destination(ctx, req.Encode, req.Destination()); err != nil {
		return nil, err
	}
	if req.Draft != nil {
		if err := b.guard.Allow(ctx, auth.Alter, auth.Module.Named(name)); err != nil {
			return nil, err
		}
	}
	checks := admin.DryRunChecks{Inspect: b.checker.Inspect, AllowDecoding: NewSchemas(b).allowDecoding}
	if req.Decode || req.Encode != "" {
		if err := checks.AllowDecoding(ctx, req.Records); err != nil {
			return nil, err
		}
	}
	ctx, tab := b.quotas.Open(ctx)
	defer tab.ChargeFuel()
	var err error
	stage.Version = version
	if req.Draft == nil {
		if req.Draft, err = b.stageTables.builtins.code(ctx, stage); err != nil {
			return nil, err
		}
	}
	if req.Tables, err = b.stageTables.of(ctx, stage, req.Draft); err != nil {
		return nil, err
	}
	result, err := b.modules.DryRun(ctx, name, version, req, checks)
	if err == nil {
		result.MissingTopics = b.redact.Topics(ctx, result.MissingTopics)
	}
	return result, err
}

// SetPipeline makes stages a topic's write pipeline. They are compiled, with their configuration,
// before the change is made: a pipeline that is refused leaves the old one in force. Requests that
// are under way finish with the version that they began with. expected is the version that it must
// have, 0 for none yet; nil takes any. created is whether there was none. The result's warnings begin with the
// findings of a check against schemas and recent records; see Strict.
func (b *Broker) SetPipeline(
	ctx context.Context, topicName string, spec api.PipelineSpec, expected *uint64,
) (p *api.Pipeline, created bool, err error) {
	if spec, err = b.rules.Pipeline(ctx, topicName, spec); err != nil {
		return nil, false, err
	}
	ctx, tab := b.quotas.Open(ctx)
	defer tab.ChargeFuel()
	if spec, err = b.stageTables.completePipeline(ctx, spec); err != nil {
		return nil, false, err
	}
	ctx, report := b.checker.Open(ctx)
	if p, created, err = b.transforms.SetPipeline(ctx, topicName, spec, expected); p != nil {
		p.Warnings = report.Before(access.Warner(b.redact).Pipeline(ctx, p).Warnings)
	}
	return p, created, err
}

// DeletePipeline takes a topic's write pipeline away; expected is as in SetPipeline.
func (b *Broker) DeletePipeline(ctx context.Context, topicName string, expected *uint64) error {
	if err := b.guard.Allow(ctx, auth.Delete, auth.Pipeline.Named(topicName)); err != nil {
		return err
	}
	return b.transforms.DeletePipeline(ctx, topicName, expected)
}

// PutView makes or replaces a view; expected and created are as in SetPipeline.
func (b *Broker) PutView(
	ctx context.Context, name string, spec api.ViewSpec, expected *uint64,
) (v *api.View, created bool, err error) {
	if err := b.rules.View(ctx, name, spec); err != nil {
		return nil, false, err
	}
	ctx, tab := b.quotas.Open(ctx)
	defer tab.ChargeFuel()
	if spec.Stages, err = b.stageTables.complete(ctx, spec.Stages); err != nil {
		return nil, false, err
	}
	ctx, report := b.checker.Open(ctx)
	if v, created, err = b.transforms.PutView(ctx, name, spec, expected); v != nil {
		v.Warnings = report.Before(v.Warnings)
	}
	return v, created, err
}

// Views lists the views by name.
func (b *Broker) Views(ctx context.Context) ([]api.View, error) {
	all, err := access.List(ctx, b.guard, auth.View, b.transforms.Views, func(x api.View) string { return x.Name })
	for n := range all {
		b.redact.View(ctx, &all[n])
	}
	return all, err
}

// View describes a view.
func (b *Broker) View(ctx context.Context, name string) (*api.View, error) {
	if err := b.guard.Allow(ctx, auth.Describe, auth.View.Named(name)); err != nil {
		return nil, err
	}
	v, err := b.transforms.View(ctx, name)
	return b.redact.View(ctx, v), err
}

// DeleteView deletes a view; its topic stays. expected is as in SetPipeline.
func (b *Broker) DeleteView(ctx context.Context, name string, expected *uint64) error {
	if err := b.guard.Allow(ctx, auth.Delete, auth.View.Named(name)); err != nil {
		return err
	}
	return b.redact.Refusal(ctx, b.transforms.DeleteView(ctx, name, expected))
}

// Pipeline describes a topic's write pipeline, and what it did at the brokers that can be reached.
func (b *Broker) Pipeline(ctx context.Context, topicName string) (*api.Pipeline, error) {
	if err := b.guard.Allow(ctx, auth.Describe, auth.Pipeline.Named(topicName)); err != nil {
		return nil, err
	}
	p, err := b.transforms.Pipeline(ctx, topicName)
	return b.redact.Pipeline(ctx, access.Warner(b.redact).Pipeline(ctx, p)), err
}

// RollbackPipeline takes the candidate of a topic's write pipeline away. Without one it puts the stages that were replaced or
// deleted last in force again, as a new version; with a version, those of that one. They are compiled as in SetPipeline, so
// nothing changes when one of their modules was deleted. p is nil when there were no stages: then the topic has no pipeline
// any more. expected and created are as in SetPipeline.
func (b *Broker) RollbackPipeline(
	ctx context.Context, topicName string, version int, expected *uint64,
) (p *api.Pipeline, created bool, err error) {
	if err := b.rules.ChangePipeline(ctx, topicName); err != nil {
		return nil, false, err
	}
	spec, current, err := b.transforms.RollbackSpec(ctx, topicName, version, expected)
	if err != nil {
		return nil, false, err
	}
	if len(spec.Stages) == 0 {
		return nil, false, b.DeletePipeline(ctx, topicName, &current)
	}
	if spec, err = b.rules.Pipeline(ctx, topicName, spec); err != nil {
		return nil, false, err
	}
	p, created, err = b.transforms.SetPipeline(ctx, topicName, spec, &current) // a rollback does not wait for sample records
	return access.Warner(b.redact).Pipeline(ctx, p), created, err
}

// PromotePipeline puts the candidate of a topic's write pipeline in force, for all records. expected is as in SetPipeline.
func (b *Broker) PromotePipeline(ctx context.Context, topicName string, expected *uint64) (*api.Pipeline, error) {
	if err := b.rules.ChangePipeline(ctx, topicName); err != nil {
		return nil, err
	}
	stages, current, err := b.transforms.CandidateStages(ctx, topicName, expected)
	if err != nil {
		return nil, err
	}
	p, _, err := b.SetPipeline(ctx, topicName, api.PipelineSpec{Stages: stages}, &current)
	return p, err
}

// PutDerivation makes a derivation or changes its stages; expected and created are as in SetPipeline.
func (b *Broker) PutDerivation(
	ctx context.Context, name string, spec api.DerivationSpec, expected *uint64,
) (d *api.Derivation, created bool, err error) {
	if spec, err = b.rules.Derivation(ctx, name, spec); err != nil {
		return nil, false, err
	}
	ctx, tab := b.quotas.Open(ctx)
	defer tab.ChargeFuel()
	if spec.Stages, err = b.stageTables.complete(ctx, spec.Stages); err != nil {
		return nil, false, err
	}
	reviewed, report := b.checker.Open(ctx)
	if d, created, err = b.derivations.PutDerivation(reviewed, name, spec, expected); metadata.NeedsRebuild(err) {
		d, err = Rebuilds{b}.replace(ctx, name, spec, expected)
	}
	if d != nil {
		d.Warnings = report.Before(access.Warner(b.redact).Derivation(ctx, d).Warnings)
	}
	return b.redact.Derivation(ctx, d), created, b.redact.Refusal(ctx, err)
}

// AlterDerivation pauses a derivation or resumes it, or lets it begin anew somewhere: what it has derived stays, and is
// derived once more from there on. When it returns, the brokers that can be reached do as it says. expected is as in
// SetPipeline.
func (b *Broker) AlterDerivation(
	ctx context.Context, name string, change api.DerivationChange, expected *uint64,
) (*api.Derivation, error) {
	if err := b.rules.AlterDerivation(ctx, name, change); err != nil {
		return nil, err
	}
	d, err := Rebuilds{b}.alter(ctx, name, change, expected)
	return b.redact.Derivation(ctx, access.Warner(b.redact).Derivation(ctx, d)), b.redact.Refusal(ctx, err)
}

// Derivations lists the derivations by name with their progress.
func (b *Broker) Derivations(ctx context.Context) ([]api.Derivation, error) {
	all, err := access.List(ctx, b.guard, auth.Derivation, b.derivations.Derivations, func(x api.Derivation) string { return x.Name })
	for n := range all {
		b.redact.Derivation(ctx, &all[n])
	}
	return all, err
}

// Derivation describes a derivation and its progress.
func (b *Broker) Derivation(ctx context.Context, name string) (*api.Derivation, error) {
	if err := b.guard.Allow(ctx, auth.Describe, auth.Derivation.Named(name)); err != nil {
		return nil, err
	}
	d, err := b.derivations.Derivation(ctx, name)
	return b.redact.Derivation(ctx, access.Warner(b.redact).Derivation(ctx, d)), err
}

// DeleteDerivation stops and forgets a derivation; what it wrote stays. expected is as in SetPipeline.
func (b *Broker) DeleteDerivation(ctx context.Context, name string, expected *uint64) error {
	if err := b.guard.Allow(ctx, auth.Delete, auth.Derivation.Named(name)); err != nil {
		return err
	}
	return b.derivations.DeleteDerivation(ctx, name, expected)
}
