package resource

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/wasm/abi"
)

const defaultIdleTimeoutMS = api.IdleTimeoutAuto

// Derivation is a derivation. Put never restarts an existing one.
type Derivation struct {
	Name          string  `json:"name" manifest:"required"`
	Topic         string  `json:"topic,omitempty" doc:"The source, unless there are inputs. It cannot be changed."`
	Inputs        []Input `json:"inputs,omitempty" doc:"2 to 16 sources, in place of topic. They cannot be changed."`
	Output        string  `json:"output" manifest:"required" doc:"The output topic. It cannot be changed."`
	StartFrom     string  `json:"start_from,omitempty" doc:"earliest (default), latest, an offset or an RFC 3339 time. Applies only at creation."`
	IdleTimeoutMS int64   `json:"idle_timeout_ms,omitempty" doc:"After this time without records, the clock closes windows. -1 is off. Default: -2 (auto)."`
	Reads         string  `json:"reads,omitempty" doc:"rows or events. Default: rows where events would give wrong results. A change needs a rebuild."`
	Paused        bool    `json:"paused,omitempty"`
	Stages        Stages  `json:"stages" manifest:"required"`

	version    uint64
	halted     string // why a live derivation has paused itself
	rebuilding bool
	// onlyPause means that the definition equals the live one.
	onlyPause bool
}

// Input is one source of a derivation that has several.
type Input struct {
	Topic string `json:"topic" manifest:"required"`
	Key   string `json:"key,omitempty" doc:"What the plugin join compares: key (default), or a field such as value.id."`
}

// withSources returns a derivation that has the name and the topics of a live one.
func withSources(live *api.Derivation) *Derivation {
	d := &Derivation{Name: live.Name, Topic: live.Topic, Output: live.Output}
	for _, in := range live.Inputs {
		d.Topic, d.Inputs = "", append(d.Inputs, Input(in))
	}
	return d
}

// spec returns the definition without its stages, start and idle timeout.
func (d *Derivation) spec() api.DerivationSpec {
	spec := api.DerivationSpec{Topic: d.Topic, Output: d.Output, Reads: d.Reads}
	for _, in := range d.Inputs {
		spec.Inputs = append(spec.Inputs, api.DerivationInput(in))
	}
	return spec
}

func listDerivations(ctx context.Context, c *Cluster) (list []Resource, err error) {
	modules, err := c.Live(ctx, KindModule)
	if err != nil {
		return nil, err
	}
	derivations, err := c.Derivations(ctx)
	for _, d := range derivations {
		if len(d.Stages) == 0 {
			list = append(list, Unreadable{name: d.Name})
			continue
		}
		live := withSources(&d)
		live.StartFrom, live.Stages, live.IdleTimeoutMS = d.StartFrom, liveStages(modules, d.Stages), cmp.Or(d.IdleTimeoutMS, defaultIdleTimeoutMS)
		if !d.ReadsByDefault {
			live.Reads = d.Reads
		}
		live.Paused, live.version, live.halted = d.Paused && d.PauseReason == "", d.Version, d.PauseReason
		live.rebuilding = d.Rebuild != nil
		list = append(list, live)
	}
	return list, err
}

// Key implements Resource.
func (d *Derivation) Key() string { return d.Name }

func (d *Derivation) stages() Stages { return d.Stages }

// Load implements Resource.
func (d *Derivation) Load(r *Report) {
	r.checkName("name", KindDerivation, d.Name)
	d.StartFrom, d.IdleTimeoutMS = cmp.Or(d.StartFrom, api.StartEarliest), cmp.Or(d.IdleTimeoutMS, defaultIdleTimeoutMS)
	if _, err := metadata.ParseStart(d.StartFrom); err != nil {
		r.Problem("start_from", "%s", errcode.From(err).Detail)
	}
	if d.Reads != "" && d.Reads != api.ReadsRows && d.Reads != api.ReadsEvents {
		r.Problem("reads", "%q is invalid; use rows or events", d.Reads)
	}
	if n := len(d.Inputs); (d.Topic == "") == (n == 0) || n == 1 || n > metadata.MaxInputs {
		r.Problem("topic", "give either a topic, or 2 to %d inputs", metadata.MaxInputs)
	}
	for i, in := range d.Inputs {
		if in.Key == metadata.GroupByKey {
			d.Inputs[i].Key = ""
		}
	}
	d.Stages.load(r, abi.PlaceDerivation, d.Name)
}

// Needs implements Resource.
func (d *Derivation) Needs() []Need {
	needs := d.Stages.needs()
	if d.Topic != "" {
		needs = append(needs, topicNeeds(d.Topic, "topic", false)...)
	}
	for i, in := range d.Inputs {
		needs = append(needs, topicNeeds(in.Topic, fmt.Sprintf("inputs/%d/topic", i), false)...)
	}
	return append(needs, topicNeeds(d.Output, "output", false)...)
}

// Restricts implements Predecessor: the broker must be able to tell which stage inherits which state.
func (d *Derivation) Restricts() bool {
	return slices.ContainsFunc(d.Stages, func(s Stage) bool { return s.ID != "" })
}

// Plan implements Resource.
func (d *Derivation) Plan(ctx context.Context, p *Planning) error {
	p.require("alter", "derivation", d.Name)
	sources := d.spec().Sources()
	for _, topic := range sources {
		p.require("read", "topic", topic)
	}
	p.require("write", "topic", d.Output)
	live, exists := p.Live.(*Derivation)
	if exists {
		if err := d.compare(ctx, p, live); err != nil {
			return err
		}
	} else if err := d.Stages.plan(ctx, p, nil, d.Output); err != nil {
		return err
	}
	if !p.Changes() {
		return nil
	}
	all, err := p.All(ctx, KindDerivation)
	b := new(flow.Builder)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		other, readable := all[name].(*Derivation)
		if !readable {
			continue
		}
		AddToFlow(b, other)
		if !exists && p.Declared[Ref{KindDerivation, name}] == nil && slices.Equal(other.spec().Sources(), sources) && other.Output == d.Output {
			p.notef("it starts from %s and does not continue derivation %s, which has the same source and output", d.StartFrom, name)
		}
	}
	noRoutes := func(e flow.Edge) bool { return flow.Carries(e) && e.Kind != flow.Route } // a route may lead back
	for _, source := range sources {
		cycle := b.Graph().Path(noRoutes, flow.Derivation.Named(d.Name), flow.Topic.Named(source))
		if cycle == nil {
			continue
		}
		topics := []string{source}
		for _, e := range cycle {
			if e.Writes() {
				topics = append(topics, e.To.Name)
			}
		}
		p.Problem("output", "derivations form a cycle: %s; write to another topic", strings.Join(topics, " -> "))
	}
	return err
}

func (d *Derivation) compare(ctx context.Context, p *Planning, live *Derivation) (err error) {
	for _, key := range []struct{ name, live, declared string }{{"topic", live.Topic, d.Topic}, {"output", live.Output, d.Output}} {
		if p.compare(key.name, key.live, key.declared); key.live != key.declared {
			p.conflict(key.name, "the %s of derivation %s is %s and cannot be changed, because its position is stored there; "+
				"give the derivation a new name, which starts it again", key.name, d.Name, key.live)
		}
	}
	if p.compare("inputs", live.Inputs, d.Inputs); !slices.Equal(live.Inputs, d.Inputs) {
		p.conflict("inputs", "the inputs of derivation %s and their keys cannot be changed, because its positions and state depend "+
			"on them; give the derivation a new name, which starts it again", d.Name)
	}
	if d.IdleTimeoutMS == api.IdleTimeoutAuto && live.IdleTimeoutMS != api.IdleTimeoutAuto {
		if d.IdleTimeoutMS, err = p.Cluster.autoIdleTimeout(ctx); err != nil {
			return err
		}
	}
	p.compare("idle_timeout_ms", live.IdleTimeoutMS, d.IdleTimeoutMS)
	p.compare("reads", live.Reads, cmp.Or(d.Reads, live.Reads))
	if err := d.Stages.plan(ctx, p, live.Stages, d.Output); err != nil {
		return err
	}
	if live.rebuilding && len(p.Differences) == 0 { // the rebuild may have other stages, and the run must wait for it
		p.compare("rebuild", "in progress", "finished")
	}
	d.onlyPause = len(p.Differences) == 0
	p.compare("paused", live.Paused, d.Paused)
	if d.StartFrom != live.StartFrom {
		p.notef("it started from %s and keeps its position; start_from applies only at creation", live.StartFrom)
	}
	if live.halted != "" && !p.Changes() {
		p.notef("it has paused itself: %s; fix the cause, or run 'wasmill derive resume %s'", live.halted, d.Name)
	}
	for _, old := range live.Stages.withoutSuccessors(d.Stages) {
		p.Losses = append(p.Losses, "the state of its stage "+old.ID)
	}
	return nil
}

// autoIdleTimeout returns api.IdleTimeoutAuto, or the timeout that stands for it until an upgrade is complete.
func (c *Cluster) autoIdleTimeout(ctx context.Context) (int64, error) {
	brokers, err := c.Brokers(ctx)
	if forbidden(err) {
		return api.IdleTimeoutAuto, nil
	}
	if slices.ContainsFunc(brokers, func(b api.Broker) bool {
		return b.State != api.BrokerUnreachable && cmp.Or(b.HeldFormatVersion, b.FormatVersion) < metadata.KnownVersion
	}) {
		return metadata.FormerIdleTimeoutMS, nil
	}
	return api.IdleTimeoutAuto, err
}

// withoutSuccessors returns the live stages with an id whose state no declared stage can inherit.
func (stages Stages) withoutSuccessors(declared Stages) Stages {
	left := slices.DeleteFunc(slices.Clone(stages), func(s Stage) bool { return s.ID == "" })
	declared = slices.Clone(declared)
	for _, inherits := range []func(old, next Stage) bool{
		func(old, next Stage) bool { return next.ID == old.ID },
		func(old, next Stage) bool { // the user can name a stage that has a default id
			defaultID := strings.Split(old.ID, "#")[0] == old.Module
			return (next.ID == "" || defaultID) && reflect.DeepEqual(generic(old.Config), generic(next.Config))
		},
		func(_, next Stage) bool { return next.ID == "" },
	} {
		left = slices.DeleteFunc(left, func(old Stage) bool {
			at := slices.IndexFunc(declared, func(next Stage) bool { return next.Module == old.Module && inherits(old, next) })
			if at >= 0 {
				declared = slices.Delete(declared, at, at+1)
			}
			return at >= 0
		})
	}
	return left
}

// Put implements Resource.
func (d *Derivation) Put(ctx context.Context, c *Cluster, live Resource) error {
	old := cmp.Or[Resource](live, &Derivation{IdleTimeoutMS: defaultIdleTimeoutMS}).(*Derivation)
	setPaused := func(paused bool) error {
		if c.Temporary || d.Paused != paused || old.Paused == paused ||
			c.collects(api.DeploymentChange{Kind: KindDerivation, Name: d.Name, Paused: &paused}) {
			return nil
		}
		_, err := c.AlterDerivation(ctx, d.Name, api.DerivationChange{Paused: &paused})
		return err
	}
	if live == nil { // the API cannot create a paused derivation
		if err := d.define(ctx, c, old); err != nil {
			return err
		}
		return setPaused(true)
	}
	if err := setPaused(true); err != nil {
		return err
	}
	if !d.onlyPause {
		if err := d.define(ctx, c, old); err != nil {
			return err
		}
	}
	return setPaused(false)
}

func (d *Derivation) define(ctx context.Context, c *Cluster, old *Derivation) (err error) {
	spec := d.spec()
	if spec.Stages, err = d.Stages.resolve(ctx, c); err != nil {
		return err
	}
	if old.version == 0 && !c.Temporary {
		spec.StartFrom = d.StartFrom
	}
	if d.IdleTimeoutMS != old.IdleTimeoutMS {
		spec.IdleTimeoutMS = d.IdleTimeoutMS
	}
	if c.collects(api.DeploymentChange{Kind: KindDerivation, Name: d.Name, Version: &old.version, Derivation: &spec}) {
		return nil
	}
	// The condition also prevents a derivation that was just deleted from being created again.
	stored, err := c.PutDerivation(ctx, d.Name, spec, c.ifVersion(old.version)...)
	if err == nil {
		c.warnAll(stored.Warnings)
	}
	return err
}

// Delete implements Resource.
func (d *Derivation) Delete(ctx context.Context, c *Cluster) error {
	if c.collects(api.DeploymentChange{Kind: KindDerivation, Name: d.Name, Version: &d.version, Delete: true}) {
		return nil
	}
	return c.DeleteDerivation(ctx, d.Name, c.ifVersion(d.version)...)
}

// Export implements Exporter.
func (d *Derivation) Export(ctx context.Context, e *Exporting) (bool, error) {
	if d.StartFrom == api.StartEarliest {
		d.StartFrom = ""
	}
	if d.IdleTimeoutMS == defaultIdleTimeoutMS {
		d.IdleTimeoutMS = 0
	}
	return true, d.Stages.export(ctx, e, abi.PlaceDerivation, d.Output)
}
