package resource

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/wasm/abi"
)

// Pipeline is a topic's write pipeline. A candidate belongs to a rollout in progress, so Put leaves it in place.
type Pipeline struct {
	Topic     string `json:"topic" manifest:"required"`
	AllWrites *bool  `json:"all_writes,omitempty" doc:"With false, routed, derived and dead-lettered records bypass the pipeline. Default: true."`
	Stages    Stages `json:"stages" manifest:"required"`

	version   uint64
	candidate *api.CandidateSpec
	opens     *Topic // which is closed until the pipeline exists
}

func listPipelines(ctx context.Context, c *Cluster) ([]Resource, error) {
	topics, err := c.Live(ctx, KindTopic)
	if err != nil {
		return nil, err
	}
	modules, err := c.Live(ctx, KindModule)
	if err != nil {
		return nil, err
	}
	guarded := slices.DeleteFunc(slices.Collect(maps.Keys(topics)), func(name string) bool { return !topics[name].(*Topic).hasPipeline })
	return describeAll(ctx, guarded, func(ctx context.Context, topic string) (Resource, error) {
		stored, err := c.Pipeline(ctx, topic)
		switch {
		case forbidden(err), err == nil && len(stored.Stages)+len(cmp.Or(stored.Candidate, new(api.Candidate)).Stages) == 0:
			return Unreadable{name: topic}, nil
		case err != nil:
			return nil, err
		}
		p := &Pipeline{Topic: topic, Stages: liveStages(modules, stored.Stages), version: stored.Version}
		if !stored.AllWrites {
			p.AllWrites = new(false)
		}
		if stored.Candidate != nil {
			p.candidate = &stored.Candidate.CandidateSpec
		}
		return p, nil
	})
}

// Key implements Resource.
func (l *Pipeline) Key() string { return l.Topic }

func (l *Pipeline) stages() Stages { return l.Stages }

func (l *Pipeline) allWrites() bool { return l.AllWrites == nil || *l.AllWrites }

// Load implements Resource.
func (l *Pipeline) Load(r *Report) { l.Stages.load(r, abi.PlaceWrite, l.Topic) }

// Needs implements Resource.
func (l *Pipeline) Needs() []Need {
	return append(l.Stages.needs(), Need{Ref: Ref{KindTopic, l.Topic}, Path: "topic"})
}

// Plan implements Resource.
func (l *Pipeline) Plan(ctx context.Context, p *Planning) error {
	p.require("alter", "pipeline", l.Topic)
	p.require("read", "topic", l.Topic)
	if t, declared := p.Declared[Ref{KindTopic, l.Topic}].(*Topic); declared && t.awaited == l {
		l.opens = t
	}
	live, exists := p.Live.(*Pipeline)
	if !exists {
		return l.Stages.plan(ctx, p, nil, l.Topic)
	}
	if p.compare("all_writes", live.allWrites(), l.allWrites()); live.candidate != nil {
		p.notef("it has a candidate, which stays in place")
	}
	return l.Stages.plan(ctx, p, live.Stages, l.Topic)
}

// Put implements Resource.
func (l *Pipeline) Put(ctx context.Context, c *Cluster, live Resource) error {
	if len(l.Stages) == 0 { // a live pipeline that has only a candidate
		return nil
	}
	stages, err := l.Stages.resolve(ctx, c)
	if err != nil {
		return err
	}
	old := cmp.Or[Resource](live, new(Pipeline)).(*Pipeline)
	spec := api.PipelineSpec{Stages: stages, AllWrites: new(l.allWrites()), Candidate: old.candidate}
	if c.requests != nil && l.opens != nil {
		if err := l.opens.open(ctx, c); err != nil {
			return err
		}
	}
	if c.collects(api.DeploymentChange{Kind: KindPipeline, Name: l.Topic, Version: &old.version, Pipeline: &spec}) {
		return nil
	}
	stored, err := client.PutPipeline(ctx, c.Client, l.Topic, spec, c.ifVersion(old.version)...)
	switch {
	case err != nil:
		return err
	case l.opens != nil && !c.Temporary: // the warnings are about the settings of the closed topic
		return l.opens.open(ctx, c)
	}
	c.warnAll(stored.Warnings)
	return nil
}

// Delete implements Resource.
func (l *Pipeline) Delete(ctx context.Context, c *Cluster) error {
	if c.collects(api.DeploymentChange{Kind: KindPipeline, Name: l.Topic, Version: &l.version, Delete: true}) {
		return nil
	}
	return c.DeletePipeline(ctx, l.Topic, c.ifVersion(l.version)...)
}

// Export implements Exporter.
func (l *Pipeline) Export(ctx context.Context, e *Exporting) (bool, error) {
	if l.candidate != nil {
		e.Notes = append(e.Notes, "the pipeline of "+l.Topic+" has a candidate, which manifests do not store")
	}
	return len(l.Stages) > 0, l.Stages.export(ctx, e, abi.PlaceWrite, l.Topic)
}
