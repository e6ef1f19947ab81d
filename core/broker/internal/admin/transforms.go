package admin

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// Transforms manages write pipelines and views.
type Transforms struct {
	Peers   remote.Peers
	Meta    *controller.Controller
	Catalog *catalog.Catalog
	Fresh   *reconcile.Freshness
	Changes *reconcile.Proposer
	Loader  *transform.Loader
	Topics  *Topics

	Accounts *Accounts
	// Commit is reconcile.Proposer.Serve for a change of stages, which it checks against the rest of the flow.
	Commit func(context.Context, metadata.Command) (metadata.Result, error)
	// KafkaReader is coordination.Groups.KafkaReader.
	KafkaReader func(ctx context.Context, view string, topic metadata.TopicID) (bool, error)
}

// On returns a service whose commands are checked against metadata that is not committed.
func (svc *Transforms) On(draft *metadata.Image) *Transforms {
	other := *svc
	other.Loader = svc.Loader.WithImage(draft)
	return &other
}

// SetPipeline implements broker.Broker.SetPipeline.
func (svc *Transforms) SetPipeline(ctx context.Context, topicName string, spec api.PipelineSpec, expected *uint64) (p *api.Pipeline, created bool, err error) {
	c, err := svc.PipelineCommand(ctx, topicName, spec, expected)
	if err != nil {
		return nil, false, err
	}
	r, err := svc.Commit(ctx, c)
	return shape.Pipeline(r.Pipeline), r.Created, err
}

// PipelineCommand checks a pipeline, and returns the command that sets it.
func (svc *Transforms) PipelineCommand(
	ctx context.Context, topicName string, spec api.PipelineSpec, expected *uint64,
) (c metadata.SetPipeline, err error) {
	stages, candidate := shape.StoredStages(spec.Stages), shape.StoredCandidate(spec.Candidate)
	svc.fillDefaults(abi.PlaceWrite, topicName, stages)
	var tried []metadata.Stage
	if candidate != nil {
		tried = candidate.Stages
		svc.fillDefaults(abi.PlaceWrite, topicName, tried)
	}
	proposed := metadata.Revision{Stages: stages, Candidate: candidate}
	if err := svc.checkStages(ctx, catalog.WriteSpec(topicName, proposed)); err != nil {
		return c, err
	}
	if c.NewTopics, err = svc.Topics.missingDeadLetterTopics(svc.Loader.Image(), topicName, slices.Concat(stages, tried)); err != nil {
		return c, err
	}
	if spec.AllWrites == nil && svc.Loader.Image().Pipeline(topicName) == nil {
		spec.AllWrites = new(true)
	}
	t := svc.Meta.Image().Topic(topicName)
	return metadata.SetPipeline{
		Topic: topicName, Stages: stages, Expected: expected, Retire: true, Candidate: candidate, AllWrites: spec.AllWrites,
		Standby: t != nil && t.Link != nil, NewTopics: c.NewTopics,
	}, nil
}

// checkStages compiles the stages of spec, whose topic must exist, without putting them to use. Stages that name no version are
// pinned to the one that is checked, in place: a newer one may be pushed before they are proposed.
func (svc *Transforms) checkStages(ctx context.Context, spec transform.Spec) error {
	if err := svc.pinStages(ctx, spec); err != nil {
		return err
	}
	return svc.checkPinned(ctx, spec)
}

func (svc *Transforms) pinStages(ctx context.Context, spec transform.Spec) error {
	image, err := svc.newestWithTopic(ctx, spec.Topic)
	if err != nil {
		return err
	}
	pinVersions(image, spec.Stages)
	if spec.Candidate != nil {
		pinVersions(image, spec.Candidate.Stages)
		if err := svc.Loader.ProvideSecret(ctx, spec.Candidate.Stages); err != nil {
			return err
		}
	}
	if err := svc.Loader.ProvideSecret(ctx, spec.Stages); err != nil {
		return err
	}
	return svc.Loader.PinSchemas(ctx, spec)
}

func (svc *Transforms) checkPinned(ctx context.Context, spec transform.Spec) error {
	spec.Pinned = true
	if err := svc.Loader.Check(ctx, spec); err != nil {
		return err
	}
	return review(ctx, spec)
}

// newestWithTopic returns the newest metadata of the cluster, in which the topic must exist. A broker that has just started may
// not know the topic yet, nor the versions of its pipeline and modules.
func (svc *Transforms) newestWithTopic(ctx context.Context, topicName string) (*metadata.Image, error) {
	if err := svc.Fresh.Refresh(ctx); err != nil {
		return nil, err
	}
	return svc.Loader.Image(), svc.checkUserTopic(ctx, topicName)
}

// checkUserTopic returns an error for a view, and for an internal or unknown topic. Stages may read a linked topic.
func (svc *Transforms) checkUserTopic(ctx context.Context, name string) error {
	_, err := svc.Catalog.UserTopic(name)
	if svc.Fresh.MayKnow(ctx, &err, name) {
		_, err = svc.Catalog.UserTopic(name)
	}
	return err
}

// pinVersions gives stages that name no version the newest one. Unknown modules are left to the check.
func pinVersions(image *metadata.Image, stages []metadata.Stage) {
	for i, s := range stages {
		if m := image.Module(s.Module, 0); m != nil && s.Version <= 0 { // name@version is no module's name
			stages[i].Version = m.Version
		}
	}
}

// loaded describes what this broker has loaded of a pipeline: why it could not be, and what its stages did and fail on.
func loaded(p *transform.Pipeline) (problem string, failures []api.StageFailures, stats []api.StageStats) {
	if err := p.Err(); err != nil {
		problem = err.Error()
	}
	return problem, shape.Failures(p.Failures()), shape.Stats(p.Stats())
}

// DeletePipeline implements broker.Broker.DeletePipeline.
func (svc *Transforms) DeletePipeline(ctx context.Context, topicName string, expected *uint64) error {
	_, err := svc.Commit(ctx, metadata.DeletePipeline{Topic: topicName, Expected: expected, Retire: true})
	return err
}

// PutView implements broker.Broker.PutView.
func (svc *Transforms) PutView(ctx context.Context, name string, spec api.ViewSpec, expected *uint64) (v *api.View, created bool, err error) {
	c, err := svc.ViewCommand(ctx, name, spec, expected)
	if err != nil {
		return nil, false, err
	}
	r, err := svc.Commit(ctx, c)
	return shape.View(r.View), r.Created, err
}

// ViewCommand checks a view, and returns the command that sets it.
func (svc *Transforms) ViewCommand(ctx context.Context, name string, spec api.ViewSpec, expected *uint64) (c metadata.PutView, _ error) {
	if err := catalog.RefuseInternal(name); err != nil {
		return c, err
	}
	stages := shape.StoredStages(spec.Stages)
	svc.fillDefaults(abi.PlaceView, name, stages)
	if err := svc.checkStages(ctx, transform.Spec{Name: spec.Topic, Place: abi.PlaceView, Topic: spec.Topic, Output: name, Stages: stages}); err != nil {
		return c, err
	}
	if err := svc.refuseOtherTopic(ctx, name, spec.Topic); err != nil {
		return c, err
	}
	c = metadata.PutView{Name: name, Topic: spec.Topic, Stages: stages, Expected: expected, HiddenRows: spec.HiddenRows}
	c.ReusesName = c.NameWasUsed(svc.Meta.Image())
	err := svc.checkHiddenRows(ctx, &c)
	return c, err
}

// Views implements broker.Broker.Views.
func (svc *Transforms) Views(ctx context.Context) ([]api.View, error) {
	return svc.Accounts.fillViews(ctx, shape.List(svc.Meta.Image().Views(), svc.describeView)), nil
}

// View implements broker.Broker.View.
func (svc *Transforms) View(ctx context.Context, name string) (*api.View, error) {
	v, err := reconcile.LookUp(ctx, svc.Fresh, func(i *metadata.Image) *metadata.View { return i.View(name) })
	if err != nil {
		return nil, err
	}
	if v != nil {
		return &svc.Accounts.fillViews(ctx, []api.View{*svc.describeView(v)})[0], nil
	}
	return nil, remedy.ListViews.New(errcode.UnknownView, "there is no view %q", name)
}

func (svc *Transforms) describeView(m *metadata.View) *api.View {
	info := shape.View(m)
	if v := svc.Catalog.Table().Views.Get(m.Name); v != nil {
		info.Error, info.Failures, info.Stats = loaded(v.Read)
	}
	return info
}

// DeleteView implements broker.Broker.DeleteView.
func (svc *Transforms) DeleteView(ctx context.Context, name string, expected *uint64) error {
	_, err := svc.Changes.Serve(ctx, metadata.DeleteView{Name: name, Expected: expected}, "")
	return err
}
