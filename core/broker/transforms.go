package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// SetPipeline makes stages a topic's write pipeline. They are compiled, with their configuration,
// before the change is made: a pipeline that is refused leaves the old one in force. Requests that
// are under way finish with the version that they began with. expected is the version that it must
// have, 0 for none yet; nil takes any. created is whether there was none.
func (b *Broker) SetPipeline(ctx context.Context, topicName string, spec api.PipelineSpec, expected *uint64) (p *api.Pipeline, created bool, err error) {
	stages, candidate := storedStages(spec.Stages), storedCandidate(spec.Candidate)
	if err := b.checkStages(ctx, writeSpec(topicName, 0, stages, candidate)); err != nil {
		return nil, false, err
	}
	r, err := b.changes.serve(ctx, metadata.SetPipeline{
		Topic: topicName, Stages: stages, Expected: expected, Retire: true, Candidate: candidate,
	}, "")
	return pipelineShape(r.Pipeline), r.Created, err
}

// writeSpec is what a version of a topic's write pipeline is loaded from; 0 is one that is not in the metadata.
func writeSpec(topicName string, version uint64, stages []metadata.Stage, candidate *metadata.Candidate) transform.Spec {
	return transform.Spec{Name: topicName, Version: version, Place: abi.PlaceWrite, Topic: topicName, Stages: stages, Candidate: candidate}
}

// checkStages compiles the stages of spec, whose topic must exist, without putting them to use. Stages that name no version are
// pinned to the one that is checked, in place: a newer one may be pushed before they are proposed.
func (b *Broker) checkStages(ctx context.Context, spec transform.Spec) error {
	image, err := b.newestWithTopic(ctx, spec.Topic)
	if err != nil {
		return err
	}
	pinVersions(image, spec.Stages)
	if spec.Candidate != nil {
		pinVersions(image, spec.Candidate.Stages)
	}
	return b.loader.Check(ctx, spec)
}

// newestWithTopic returns the newest metadata of the cluster, in which the topic must exist. A broker that has just started may
// not know the topic yet, nor the versions of its pipeline and modules.
func (b *Broker) newestWithTopic(ctx context.Context, topicName string) (*metadata.Image, error) {
	if err := b.fresh.refresh(ctx); err != nil {
		return nil, err
	}
	_, err := b.catalog.topic(topicName)
	if b.fresh.mayKnow(ctx, &err, topicName) {
		_, err = b.catalog.topic(topicName)
	}
	return b.meta.Image(), err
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
	return problem, failureShapes(p.Failures()), statShapes(p.Stats())
}

// DeletePipeline takes a topic's write pipeline away; expected is as in SetPipeline.
func (b *Broker) DeletePipeline(ctx context.Context, topicName string, expected *uint64) error {
	_, err := b.changes.serve(ctx, metadata.DeletePipeline{Topic: topicName, Expected: expected, Retire: true}, "")
	return err
}

// PutView makes or replaces a view; expected and created are as in SetPipeline.
func (b *Broker) PutView(ctx context.Context, name string, spec api.ViewSpec, expected *uint64) (v *api.View, created bool, err error) {
	if err := refuseInternal(name); err != nil {
		return nil, false, err
	}
	stages := storedStages(spec.Stages)
	if err := b.checkStages(ctx, transform.Spec{Name: spec.Topic, Place: abi.PlaceView, Topic: spec.Topic, Output: name, Stages: stages}); err != nil {
		return nil, false, err
	}
	r, err := b.changes.serve(ctx, metadata.PutView{Name: name, Topic: spec.Topic, Stages: stages, Expected: expected}, "")
	return viewShape(r.View), r.Created, err
}

// Views lists the views by name.
func (b *Broker) Views(context.Context) ([]api.View, error) {
	return shapes(b.meta.Image().Views(), b.describeView), nil
}

// View describes a view.
func (b *Broker) View(_ context.Context, name string) (*api.View, error) {
	if v := b.meta.Image().View(name); v != nil {
		return b.describeView(v), nil
	}
	return nil, errcode.New(errcode.UnknownView, "there is no view %q; GET /v1/views lists them", name)
}

func (b *Broker) describeView(m *metadata.View) *api.View {
	info := viewShape(m)
	if v := b.catalog.table().views.Get(m.Name); v != nil {
		info.Error, info.Failures, info.Stats = loaded(v.read)
	}
	return info
}

// DeleteView deletes a view; its topic stays. expected is as in SetPipeline.
func (b *Broker) DeleteView(ctx context.Context, name string, expected *uint64) error {
	_, err := b.changes.serve(ctx, metadata.DeleteView{Name: name, Expected: expected}, "")
	return err
}
