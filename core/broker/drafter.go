package broker

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/deploy"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// drafter authorizes the changes of a switch, and converts them to commands.
type drafter struct {
	deploy.Draft
	b        *Broker
	request  api.DeploymentSwitch
	findings map[int][]string // of the checks of stages, by change
}

func (d *drafter) add(ctx context.Context, c api.DeploymentChange) (err error) {
	kind := flow.Kind(c.Kind)
	connector := kind == flow.Sink || kind == flow.Source
	defines, bare := true, api.DeploymentChange{Kind: c.Kind, Name: c.Name, Version: c.Version, Paused: c.Paused}
	var define func(context.Context, api.DeploymentChange) error
	switch {
	case c.Delete && c.Paused == nil && kind != flow.Topic:
		bare.Delete, define = true, d.delete
	case kind == flow.Topic && c.Topic != nil && c.Version == nil:
		bare.Topic, define = c.Topic, d.topic
	case kind == flow.Pipeline && c.Pipeline != nil:
		bare.Pipeline, define = c.Pipeline, d.pipeline
	case kind == flow.View && c.View != nil:
		bare.View, define = c.View, d.view
	case kind == flow.Derivation && c.Derivation != nil:
		bare.Derivation, define = c.Derivation, d.derivation
	case connector && c.Connector != nil:
		bare.Connector, define = c.Connector, d.connector
	default:
		defines = false
	}
	if c != bare || !defines && c.Paused == nil || c.Paused != nil && !connector && kind != flow.Derivation {
		return errcode.New(errcode.InvalidRequest, "the change of %.64s %.255q is invalid: specify delete, or the definition of its kind, "+
			"or paused for a derivation, sink or source", c.Kind, c.Name)
	}
	if defines {
		err, c.Version = define(ctx, c), nil
	}
	if err != nil || c.Paused == nil {
		return err
	}
	return d.pause(ctx, c)
}

func (d *drafter) delete(ctx context.Context, c api.DeploymentChange) error {
	var command metadata.Command
	switch flow.Kind(c.Kind) {
	case flow.Pipeline:
		command = metadata.DeletePipeline{Topic: c.Name, Expected: c.Version, Retire: true}
	case flow.View:
		command = metadata.DeleteView{Name: c.Name, Expected: c.Version}
	case flow.Derivation:
		command = metadata.DeleteDerivation{Name: c.Name, Expected: c.Version}
	case flow.Sink, flow.Source:
		command = metadata.DeleteConnector{Kind: c.Kind, Name: c.Name, Expected: c.Version}
	default:
		return errcode.New(errcode.InvalidRequest, "a switch cannot delete resources of the kind %.64q", c.Kind)
	}
	if err := d.b.guard.Allow(ctx, auth.Delete, auth.Type(c.Kind).Named(c.Name)); err != nil {
		return err
	}
	return d.Add(command)
}

func (d *drafter) pause(ctx context.Context, c api.DeploymentChange) error {
	if err := d.b.guard.Allow(ctx, auth.Alter, auth.Type(c.Kind).Named(c.Name)); err != nil {
		return err
	}
	if flow.Kind(c.Kind) == flow.Derivation {
		return d.Add(metadata.AlterDerivation{Name: c.Name, Paused: c.Paused, Expected: c.Version})
	}
	if stored := (metadata.Connectors{Image: d.Image}).Get(c.Kind, c.Name); stored != nil && !*c.Paused {
		if err := d.b.connectors.CheckResume(stored); err != nil {
			return err
		}
	}
	return d.Add(metadata.AlterConnector{Kind: c.Kind, Name: c.Name, Paused: *c.Paused, Expected: c.Version})
}

func (d *drafter) topic(ctx context.Context, c api.DeploymentChange) error {
	if err := d.b.rules.AlterTopic(ctx, c.Name, *c.Topic); err != nil {
		return err
	}
	image := d.Image
	return d.AddLate(ctx, func(ctx context.Context) (metadata.Command, error) {
		return d.b.topics.AlterCommand(ctx, image, c.Name, *c.Topic)
	})
}

func (d *drafter) addChecked(c metadata.Command, err error) error {
	if err != nil {
		return err
	}
	return d.Add(c)
}

// review returns a context in which stages are checked against schemas and recent records, and a function that keeps
// the findings. It omits the check if the draft changes the settings of one of the topics, which the check would not see.
func (d *drafter) review(ctx context.Context, stages []api.Stage, topics ...string) (context.Context, func()) {
	for _, s := range stages {
		topics = append(topics, s.Tables...)
	}
	live := d.b.meta.Image()
	if slices.ContainsFunc(topics, func(name string) bool { return live.Topic(name) != d.Image.Topic(name) }) {
		return ctx, func() {}
	}
	ctx, report := d.b.checker.Open(ctx)
	return ctx, func() { d.findings[d.Change] = report.Before(nil) }
}

func (d *drafter) pipeline(ctx context.Context, c api.DeploymentChange) error {
	spec, err := d.b.rules.Pipeline(ctx, c.Name, *c.Pipeline)
	if err == nil {
		spec, err = d.b.stageTables.completePipeline(ctx, spec)
	}
	if err != nil {
		return err
	}
	ctx, keep := d.review(ctx, spec.Stages, c.Name)
	defer keep()
	return d.addChecked(d.b.transforms.On(d.Image).PipelineCommand(ctx, c.Name, spec, c.Version))
}

func (d *drafter) view(ctx context.Context, c api.DeploymentChange) (err error) {
	spec := *c.View
	if err = d.b.rules.View(ctx, c.Name, spec); err == nil {
		spec.Stages, err = d.b.stageTables.complete(ctx, spec.Stages)
	}
	if err != nil {
		return err
	}
	ctx, keep := d.review(ctx, spec.Stages, spec.Topic)
	defer keep()
	return d.addChecked(d.b.transforms.On(d.Image).ViewCommand(ctx, c.Name, spec, c.Version))
}

func (d *drafter) derivation(ctx context.Context, c api.DeploymentChange) error {
	spec, err := d.b.rules.Derivation(ctx, c.Name, *c.Derivation)
	if err == nil {
		spec.Stages, err = d.b.stageTables.complete(ctx, spec.Stages)
	}
	if err != nil {
		return err
	}
	reviewed, keep := d.review(ctx, spec.Stages, append(spec.Sources(), spec.Output)...)
	defer keep()
	put, err := d.b.derivations.On(d.Image).DerivationCommand(reviewed, c.Name, spec, c.Version)
	put.Mixed = put.Rows != nil && d.allowed(c.Name).AllowMixed
	if err != nil || !d.request.Rebuild || !d.changesStages(put) {
		if err = d.addChecked(put, err); !metadata.NeedsRebuild(err) {
			return err
		}
	}
	request := admin.RebuildRequest{Name: c.Name, Spec: spec, Expected: c.Version, Allow: d.allowed(c.Name)}
	return d.addChecked(d.b.derivations.RebuildCommand(ctx, d.Image, request))
}

// changesStages reports whether a command gives an existing derivation other stages.
func (d *drafter) changesStages(put metadata.PutDerivation) bool {
	_, result, err := metadata.Apply(d.Image, metadata.Entry{Command: put})
	old := d.Image.Derivation(put.Name)
	return old != nil && (err != nil || !metadata.SameStages(old.Stages, result.Derivation.Stages))
}

// allowed returns what the rebuild of a derivation may do.
func (d *drafter) allowed(name string) api.RebuildSpec {
	return allowedInChange(slices.Contains(d.request.AllowMixed, name), d.request.AllowDataLoss)
}

// completeRebuilds follows the last change, because a rebuild must suit the whole new flow.
func (d *drafter) completeRebuilds(ctx context.Context) error {
	return d.CompleteRebuilds(func(c metadata.BeginRebuild) (metadata.BeginRebuild, error) {
		request := Rebuilds{d.b}.request(ctx, c.Put.Name, api.DerivationSpec{}, nil, d.allowed(c.Put.Name))
		return d.b.derivations.CompleteRebuild(ctx, d.Image, c, request)
	})
}

func (d *drafter) connector(ctx context.Context, c api.DeploymentChange) error {
	draft, err := Connectors{d.b}.draft(ctx, api.ConnectorKind(c.Kind), c.Name, *c.Connector, c.Version)
	if err != nil {
		return err
	}
	image := d.Image
	build := func(ctx context.Context) (metadata.Command, error) {
		return d.b.connectors.Command(ctx, image, draft, c.Paused != nil && *c.Paused)
	}
	if (metadata.Connectors{Image: image}).Get(c.Kind, c.Name) == nil && deploy.StartsFromEnd(draft.Connector) {
		return d.AddLate(ctx, build)
	}
	return d.addChecked(build(ctx))
}

// warnings returns those that a description has after a change. The switch has succeeded, so errors are ignored.
func (d *drafter) warnings(ctx context.Context, c api.DeploymentChange) []string {
	warner := access.Warner(d.b.redact)
	switch {
	case c.Pipeline != nil:
		if p, err := d.b.transforms.Pipeline(ctx, c.Name); err == nil {
			return warner.Pipeline(ctx, p).Warnings
		}
	case c.Derivation != nil:
		if described, err := d.b.derivations.Derivation(ctx, c.Name); err == nil {
			return warner.Derivation(ctx, described).Warnings
		}
	case c.Connector != nil:
		if described, err := d.b.connectors.Describe(ctx, api.ConnectorKind(c.Kind), c.Name); err == nil {
			return described.Warnings
		}
	}
	return nil
}

func stagesOf(c api.DeploymentChange) []api.Stage {
	switch {
	case c.Pipeline != nil && c.Pipeline.Candidate != nil:
		return slices.Concat(c.Pipeline.Stages, c.Pipeline.Candidate.Stages)
	case c.Pipeline != nil:
		return c.Pipeline.Stages
	case c.View != nil:
		return c.View.Stages
	case c.Derivation != nil:
		return c.Derivation.Stages
	}
	return nil
}
