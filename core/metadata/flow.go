package metadata

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// FlowOf returns a builder that has every resource of an image. Queues are not part of the metadata.
//
// builtin returns the name of the built-in plugin that has a SHA-256, or "". If it is nil, no module counts as built in.
func FlowOf(i *Image, builtin func(sha256 string) string) *flow.Builder {
	b := topicsOf(i)
	b.builtin = builtin
	for _, p := range i.Pipelines() {
		b.addPipeline(p)
	}
	for _, v := range i.Views() {
		b.View(v.Name, v.Topic, b.stages(v.Stages))
	}
	for _, d := range i.Derivations() {
		b.addDerivation(d)
	}
	for _, c := range (Connectors{i}).List() {
		b.addConnector(c)
	}
	return b.Builder
}

// SameFlow reports whether FlowOf is certain to give a later image the same graph. It reads only what differs between them.
func (a *Image) SameFlow(b *Image, builtin func(sha256 string) string) bool {
	if a.modules != b.modules || a.views != b.views || a.connectors != b.connectors {
		return false
	}
	for range immutable.Differing(a.topics, b.topics, func(x, y *Topic) bool { return x.Link == y.Link }) {
		return false
	}
	own := func(i, other *Image) *flow.Builder {
		part := flowBuilder{new(flow.Builder), i, builtin}
		for name := range immutable.Differing(i.pipelines, other.pipelines, same) {
			if p := i.Pipeline(name); p != nil {
				part.addPipeline(p)
			}
		}
		for name := range immutable.Differing(i.derivations, other.derivations, same) {
			if d := i.Derivation(name); d != nil {
				part.addDerivation(d)
			}
		}
		return part.Builder
	}
	return own(a, b).Equivalent(own(b, a), func(name string) bool { return a.Topic(name) != nil })
}

// flowBuilder adds the resources of an image to a graph.
type flowBuilder struct {
	*flow.Builder
	image   *Image
	builtin func(sha256 string) string
}

func topicsOf(i *Image) flowBuilder {
	b := flowBuilder{Builder: new(flow.Builder), image: i}
	for _, t := range i.Topics() {
		b.Topic(t.Name)
		if t.Link != nil {
			b.Link(t.Link.Name, t.Name)
		}
	}
	return b
}

// TopicsWithPrefix is the argument of flow.Builder.Declared for the image.
func (i *Image) TopicsWithPrefix(prefix string) (names []string) {
	for name := range i.topics.All() {
		if strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	return names
}

func (b flowBuilder) addPipeline(p *Pipeline) {
	stages := p.Stages
	if p.Candidate != nil {
		stages = slices.Concat(stages, p.Candidate.Stages)
	}
	b.Pipeline(p.Topic, b.stages(stages), p.AllWrites, p.Routed...)
}

func (b flowBuilder) addDerivation(d *Derivation) {
	b.Derivation(d.Name, d.Topic, d.Output, b.stages(d.Stages), d.Routed...)
	b.Inputs(d.Name, d.Sources()...)
}

func (b flowBuilder) addConnector(c *Connector) {
	var spec struct {
		Topic           string `json:"topic"`
		DeadLetterTopic string `json:"dead_letter_topic"`
		HTTP            struct {
			ReplyTopic string `json:"reply_topic"`
		} `json:"http"`
	}
	_ = json.Unmarshal(c.Spec, &spec) // the kind has validated it
	switch flow.Kind(c.Kind) {
	case flow.Link:
		b.Link(c.Name)
	case flow.Sink:
		b.Sink(c.Name, spec.Topic, spec.DeadLetterTopic, spec.HTTP.ReplyTopic)
	case flow.Source:
		b.Source(c.Name, spec.Topic)
	}
}

func (b flowBuilder) stages(stages []Stage) []flow.Stage {
	converted := make([]flow.Stage, len(stages))
	for n, s := range stages {
		converted[n] = flow.Stage{
			Module: s.Module, Config: s.Config, Routes: s.Routes, DeadLetterTopic: s.DeadLetterTopic, Tables: s.Tables,
		}
		if m := b.image.Module(s.Module, s.Version); m != nil && b.builtin != nil {
			if name := b.builtin(m.SHA256); name != "" {
				converted[n].Module, converted[n].Builtin = name, true
			}
		}
	}
	return converted
}

// NoteRoutes adds topics to Derivation.Routed or Pipeline.Routed. It does nothing for a resource that was deleted, or a
// derivation that was replayed.
type NoteRoutes struct {
	ID uint64 `json:"id"`
	// Pipeline is the topic of a write pipeline, in place of the ID of a derivation.
	Pipeline string   `json:"pipeline,omitempty"`
	Topics   []string `json:"topics"`
	// Halt, unless empty, pauses the derivation with that reason if a topic is new.
	Halt string `json:"halt,omitempty"`
}

func (NoteRoutes) kind() (string, int) { return "note_routes", 1 }

func (c NoteRoutes) apply(next *Image, at time.Time) (Result, error) {
	extend := func(routed []string) []string {
		return slices.DeleteFunc(sortedSet(slices.Concat(routed, c.Topics)), func(name string) bool { return next.Topic(name) == nil })
	}
	if old := next.Pipeline(c.Pipeline); old != nil {
		p := *old
		if p.Routed = extend(old.Routed); slices.Equal(p.Routed, old.Routed) {
			return Result{}, nil
		}
		p.RoutesNoted = p.RoutesNoted && len(p.Routed) < MaxRoutes // the brokers note no more
		next.pipelines = next.pipelines.With(p.Topic, &p)
		return Result{Changed: true, Pipeline: &p}, nil
	}
	old := next.DerivationByID(c.ID)
	if old == nil {
		return Result{}, nil
	}
	d := *old.Declared()
	routed := extend(d.Routed)
	if slices.Equal(routed, d.Routed) {
		return Result{}, nil
	}
	if d.Routed = routed; c.Halt != "" && d.Halted == "" {
		d.halt(at, c.Halt)
	}
	next.putDerivation(&d)
	return Result{Changed: true, Derivation: &d}, nil
}
