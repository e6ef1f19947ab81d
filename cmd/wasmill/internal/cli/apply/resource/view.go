package resource

import (
	"cmp"
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/wasm/abi"
)

// View is a topic that is read through stages.
type View struct {
	Name       string `json:"name" manifest:"required"`
	Topic      string `json:"topic" manifest:"required"`
	HiddenRows string `json:"hidden_rows,omitempty" doc:"tombstone or omit: what readers get for a hidden row. Required to filter a compacted topic."`
	Stages     Stages `json:"stages" manifest:"required"`

	version uint64
}

func listViews(ctx context.Context, c *Cluster) (list []Resource, err error) {
	modules, err := c.Live(ctx, KindModule)
	if err != nil {
		return nil, err
	}
	views, err := c.Views(ctx)
	for _, v := range views {
		if len(v.Stages) == 0 {
			list = append(list, Unreadable{name: v.Name})
		} else {
			list = append(list, &View{v.Name, v.Topic, v.HiddenRows, liveStages(modules, v.Stages), v.Version})
		}
	}
	return list, err
}

// Key implements Resource.
func (v *View) Key() string { return v.Name }

func (v *View) stages() Stages { return v.Stages }

// Load implements Resource.
func (v *View) Load(r *Report) {
	r.checkName("name", KindView, v.Name)
	if v.HiddenRows != "" && v.HiddenRows != api.HiddenRowsTombstone && v.HiddenRows != api.HiddenRowsOmit {
		r.Problem("hidden_rows", "%q is invalid; use tombstone or omit", v.HiddenRows)
	}
	v.Stages.load(r, abi.PlaceView, v.Name)
}

// Needs implements Resource.
func (v *View) Needs() []Need {
	return append(v.Stages.needs(), topicNeeds(v.Topic, "topic", false)...)
}

// Plan implements Resource.
func (v *View) Plan(ctx context.Context, p *Planning) error {
	p.require("alter", "view", v.Name)
	p.require("read", "topic", v.Topic)
	if live, exists := p.Live.(*View); exists {
		if p.compare("topic", live.Topic, v.Topic); live.Topic != v.Topic {
			p.conflict("topic", "view %s reads %s, which cannot be changed, because its consumers would keep their offsets "+
				"and skip records; give the view a new name", v.Name, live.Topic)
		}
		p.compare("hidden_rows", live.HiddenRows, cmp.Or(v.HiddenRows, live.HiddenRows))
		return v.Stages.plan(ctx, p, live.Stages, "")
	}
	if err := p.checkSourceName(ctx, Ref{KindView, v.Name}); err != nil {
		return err
	}
	return v.Stages.plan(ctx, p, nil, "")
}

// Put implements Resource.
func (v *View) Put(ctx context.Context, c *Cluster, live Resource) error {
	stages, err := v.Stages.resolve(ctx, c)
	if err != nil {
		return err
	}
	old := cmp.Or[Resource](live, new(View)).(*View)
	spec := api.ViewSpec{Topic: v.Topic, Stages: stages, HiddenRows: v.HiddenRows}
	if c.collects(api.DeploymentChange{Kind: KindView, Name: v.Name, Version: &old.version, View: &spec}) {
		return nil
	}
	stored, err := c.PutViewSpec(ctx, v.Name, spec, c.ifVersion(old.version)...)
	if err == nil {
		c.warnAll(stored.Warnings)
	}
	return err
}

// Delete implements Resource.
func (v *View) Delete(ctx context.Context, c *Cluster) error {
	if c.collects(api.DeploymentChange{Kind: KindView, Name: v.Name, Version: &v.version, Delete: true}) {
		return nil
	}
	return c.DeleteView(ctx, v.Name, c.ifVersion(v.version)...)
}

// Export implements Exporter.
func (v *View) Export(ctx context.Context, e *Exporting) (bool, error) {
	return true, v.Stages.export(ctx, e, abi.PlaceView, v.Name)
}
