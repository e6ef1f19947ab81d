package access

import (
	"context"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/account"
)

// Redactor removes the parts of descriptions that the caller may not see. Stages need describe_configs. Text that a
// module wrote can quote records, so it also needs read on the module's input topic and tables. A write pipeline
// sees records before it redacts or drops them, so what it quotes also needs alter on the pipeline.
type Redactor struct{ *Guard }

// hidden replaces a message. The fact that there is a problem stays visible.
const hidden = "details are hidden: the caller lacks a permission"

func hide(message *string, visible bool) {
	if *message != "" && !visible {
		*message = hidden
	}
}

// sight is what a caller may see of one transform.
type sight struct{ stages, records bool }

func (r Redactor) sight(ctx context.Context, of auth.Resource, stages []api.Stage, topics ...string) sight {
	unread := func(name string) bool { return !r.Permits(ctx, auth.Read, auth.Topic.Named(name)) }
	s := sight{stages: r.Permits(ctx, auth.DescribeConfigs, of)}
	s.records = s.stages && !slices.ContainsFunc(topics, unread) &&
		!slices.ContainsFunc(stages, func(stage api.Stage) bool { return slices.ContainsFunc(stage.Tables, unread) })
	return s
}

func (s sight) apply(stages *[]api.Stage, failures []api.StageFailures) {
	if !s.stages {
		*stages = []api.Stage{}
	}
	for n := range failures {
		hide(&failures[n].LastError, s.records)
	}
}

// account hides the reasons of an account, which may be nil.
func (s sight) account(a *api.Account) {
	if a == nil {
		return
	}
	if !s.stages && a.Problem != "" {
		a.Problem = "records were discarded"
	}
	for _, o := range account.Outcomes(a) {
		hide(&o.LastStage, s.stages)
		hide(&o.LastReason, s.records)
	}
}

// Pipeline redacts p, which may be nil.
func (r Redactor) Pipeline(ctx context.Context, p *api.Pipeline) *api.Pipeline {
	if p == nil {
		return nil
	}
	stages := p.Stages
	if p.Candidate != nil {
		stages = slices.Concat(stages, p.Candidate.Stages)
	}
	s := r.sight(ctx, auth.Pipeline.Named(p.Topic), stages, p.Topic)
	s.records = s.records && r.seesInput(ctx, p.Topic)
	s.apply(&p.Stages, p.Failures)
	s.account(p.Account)
	hide(&p.Error, s.stages)
	if c := p.Candidate; c != nil {
		s.apply(&c.Stages, c.Failures)
		if c.Comparison != nil && !s.records {
			c.Comparison.Samples = nil
			hide(&c.Comparison.Problem, false)
		}
	}
	return p
}

// seesInput reports whether a reader of a topic may see its records as producers sent them. A caller that can change
// the pipeline could also have them stored that way.
func (r Redactor) seesInput(ctx context.Context, topic string) bool {
	return r.Permits(ctx, auth.Alter, auth.Pipeline.Named(topic))
}

// seesPipelineMessages reports whether the caller may see what any known version of a topic's write pipeline has written.
func (r Redactor) seesPipelineMessages(ctx context.Context, topic string) bool {
	image := r.Image()
	var stages []metadata.Stage
	if p := image.Pipeline(topic); p != nil {
		stages = append(stages, p.Stages...)
		if p.Candidate != nil {
			stages = append(stages, p.Candidate.Stages...)
		}
	}
	for _, replaced := range image.RetiredPipelines(topic) {
		stages = append(stages, replaced.Stages...)
	}
	return r.sight(ctx, auth.Pipeline.Named(topic), shape.Stages(stages), topic).records && r.seesInput(ctx, topic)
}

// View redacts v, which may be nil.
func (r Redactor) View(ctx context.Context, v *api.View) *api.View {
	if v != nil {
		s := r.sight(ctx, auth.View.Named(v.Name), v.Stages, v.Topic)
		s.apply(&v.Stages, v.Failures)
		s.account(v.Account)
		hide(&v.Error, s.stages)
		if v.Stop != nil {
			hide(&v.Stop.Stage, s.stages)
			hide(&v.Stop.Reason, s.records)
		}
	}
	return v
}

// Derivation redacts d, which may be nil.
func (r Redactor) Derivation(ctx context.Context, d *api.Derivation) *api.Derivation {
	if d != nil {
		s := r.sight(ctx, auth.Derivation.Named(d.Name), d.Stages, d.Sources()...)
		s.apply(&d.Stages, d.Failures)
		if d.Repartition != nil && !s.stages {
			d.Repartition.By = ""
		}
		for n := 0; n < len(d.Inputs) && !s.stages; n++ {
			d.Inputs[n].Key = ""
		}
		hide(&d.PauseReason, s.records)
		if d.Rebuild != nil {
			r.hideFiller(ctx, &d.Rebuild.Error)
			hide(&d.Rebuild.Error, s.records && r.seesRebuild(ctx, d))
		}
		s.account(d.Account)
		for n := range d.Progress {
			r.hideFiller(ctx, &d.Progress[n].Error)
			hide(&d.Progress[n].Error, s.records)
			r.hideHolder(ctx, &d.Progress[n].WaitingFor)
		}
	}
	return d
}

// seesRebuild reports whether the caller may see the messages of the new version, which can read other tables than the old one.
func (r Redactor) seesRebuild(ctx context.Context, d *api.Derivation) bool {
	own, next := auth.Derivation.Named(d.Name), r.Image().DerivationByID(d.Rebuild.ID)
	if next == nil { // it has just been canceled
		return Visibility(r).SeesAll(ctx)
	}
	return r.Permits(ctx, auth.Alter, own) && r.sight(ctx, own, shape.Stages(next.Stages)).records
}

// Table removes the users and fillers of a table that the caller may not describe.
func (r Redactor) Table(ctx context.Context, t *api.Table) {
	r.hideFiller(ctx, &t.Error)
	for n := range t.Copies {
		r.hideFiller(ctx, &t.Copies[n].Error)
	}
	t.UsedBy = slices.DeleteFunc(t.UsedBy, func(u api.TableUser) bool {
		resource := auth.Pipeline.Named(u.Name)
		switch u.Kind {
		case "view":
			resource = auth.View.Named(u.Name)
		case "derivation":
			resource = auth.Derivation.Named(u.Name)
		}
		return !r.Permits(ctx, auth.Describe, resource)
	})
}

// Group removes the topics and views that the caller may not describe from g, which may be nil.
func (r Redactor) Group(ctx context.Context, g *api.Group) *api.Group {
	if g == nil || !r.enforces() {
		return g
	}
	unseen := func(name string) bool { return !r.Permits(ctx, auth.Describe, source.Named(name)) }
	g.Partitions = slices.DeleteFunc(g.Partitions, func(p api.GroupPartition) bool { return unseen(p.Topic) })
	for n := range g.Members {
		g.Members[n].Topics = slices.DeleteFunc(slices.Clone(g.Members[n].Topics), unseen)
	}
	return g
}

// Topics removes the topics that the caller may not describe.
func (r Redactor) Topics(ctx context.Context, names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return !r.Permits(ctx, auth.Describe, auth.Topic.Named(name)) })
}

// Lines removes the log lines about records or tables that the caller may not see. Only the superuser sees lines without a topic.
func (r Redactor) Lines(ctx context.Context, lines []api.ModuleLogLine) []api.ModuleLogLine {
	superuser := Visibility(r).SeesAll(ctx)
	unread := func(name string) bool { return !r.Permits(ctx, auth.Read, auth.Topic.Named(name)) }
	return slices.DeleteFunc(lines, func(l api.ModuleLogLine) bool {
		return !superuser && (l.Topic == "" || unread(l.Topic) || slices.ContainsFunc(strings.Fields(l.Tables), unread) ||
			l.WritePipeline && !r.seesInput(ctx, l.Topic))
	})
}
