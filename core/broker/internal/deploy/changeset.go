package deploy

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/flows"
)

// change is what a switch does to one step. A topic's step includes its pipeline and its webhook sources.
type change struct {
	existed bool // its old form may have processed records
	// fromEnd means that it is new and does not start at the earliest record, so it expects records of the new flow.
	fromEnd bool
	// fromPast means that it is new, and starts before the latest record.
	fromPast bool
	// compound means that two of a topic's settings, pipeline and sources change, which a broker does not apply at once.
	compound bool
	// exposed means that it is the writer of an exposure, or of records with guards.
	exposed bool
	grown   bool // a topic gets more partitions
	// tuned means that only the settings of a sink change, so it delivers the same records in both flows.
	tuned bool
	// rebuilt means that a derivation begins anew beside its old version. It implies existed and fromPast.
	rebuilt bool
}

// sensitive reports whether records of the other flow could harm the step.
func (c change) sensitive() bool { return c.existed || c.fromEnd }

// admissionKeys are the topic settings that decide which records are accepted.
var admissionKeys = []string{
	"key.schema.subject", "value.schema.subject", "max.message.bytes", "cleanup.policy",
	"message.timestamp.before.max.ms", "message.timestamp.after.max.ms",
}

// changeset is the difference between the flows of two images.
type changeset struct {
	before, after version
	changes       map[flow.Node]change
	exposures     []exposure
	kept          []keptState
	guards        map[string][]metadata.Guard // by topic; see findGuards
	pipelines     []string                    // the changed ones
	// named is the old flow without the assumed routes of the pipelines in routers.
	named   version
	routers []flow.Node
}

// version is one of the two flows.
type version struct {
	*metadata.Image
	graph  *flow.Graph
	traits func(metadata.Stage) *builtin.Traits
}

func (s *Service) versionOf(ctx context.Context, image *metadata.Image) version {
	return version{image, flows.Of(image), func(stage metadata.Stage) *builtin.Traits {
		traits, _ := s.Derivations.Transforms.Loader.Describe(ctx, image, stage)
		return traits // an unavailable module is an unknown one
	}}
}

func compare(before, after version) *changeset {
	s := &changeset{before: before, after: after, changes: map[flow.Node]change{}}
	diff := metadata.Diff(before.Image, after.Image)
	s.pipelines = diff.Pipelines
	for _, name := range diff.Pipelines {
		s.changeTopic(name)
	}
	for _, name := range diff.Topics {
		old, now := before.Topic(name), after.Topic(name)
		if old != nil && now != nil && slices.ContainsFunc(admissionKeys, func(key string) bool { return old.Config[key] != now.Config[key] }) {
			c := s.changeTopic(name)
			c.compound = slices.Contains(diff.Pipelines, name)
			s.changes[flow.Topic.Named(name)] = c
		}
	}
	for _, name := range diff.Views {
		s.changes[flow.View.Named(name)] = change{existed: before.View(name) != nil}
	}
	for _, name := range diff.Derivations {
		old, now := before.Derivation(name), after.Derivation(name)
		if old == nil || now == nil || old.Version != now.Version {
			rebuilt := old != nil && now != nil && old.ID != now.ID && now.FirstID != 0
			s.changes[flow.Derivation.Named(name)] = change{
				existed: old != nil, fromEnd: old == nil && now.StartFrom != api.StartEarliest,
				fromPast: rebuilt || old == nil && now.StartFrom != api.StartLatest, rebuilt: rebuilt,
			}
		}
	}
	s.compareConnectors()
	s.findKeptStates()
	s.findExposures(false)
	s.findGuards()
	s.addForks()
	s.assumeRoutes()
	if len(s.routers) > 0 {
		s.findExposures(true)
	}
	s.addGrowths(diff.Topics)
	return s
}

func (s *changeset) changeTopic(name string) change {
	n, t := flow.Topic.Named(name), s.before.Topic(name)
	c := s.changes[n]
	c.existed = t.Config["key.schema.subject"] != schema.ClosedSubject && t.Restoring == ""
	s.changes[n] = c
	return c
}

func (s *changeset) compareConnectors() {
	before, after := metadata.Connectors{Image: s.before.Image}, metadata.Connectors{Image: s.after.Image}
	others := maps.Clone(s.changes)
	for _, c := range slices.Concat(before.List(), after.List()) {
		old, now := before.Get(c.Kind, c.Name), after.Get(c.Kind, c.Name)
		redefined := old == nil || now == nil || old.Version != now.Version
		newView := slices.ContainsFunc(c.Reads, func(name string) bool { return s.changes[flow.View.Named(name)].existed })
		switch kind := flow.Kind(c.Kind); {
		case kind == flow.Sink && (redefined || newView):
			s.changes[kind.Named(c.Name)] = change{
				existed: old != nil, fromEnd: old == nil && StartsFromEnd(now), tuned: old != nil && now != nil && !newView,
				fromPast: old == nil && startOf(now) != api.StartLatest,
			}
		case kind == flow.Source && redefined:
			for _, topic := range c.Writes {
				c := s.changeTopic(topic)
				_, c.compound = others[flow.Topic.Named(topic)]
				s.changes[flow.Topic.Named(topic)] = c
			}
		}
	}
}

func sorted[V any](steps map[flow.Node]V) []flow.Node {
	return slices.SortedFunc(maps.Keys(steps), flow.Node.Compare)
}

// changedAmong returns the changed steps to which some nodes belong, sorted. Comparing a step only with those that the graph
// connects to it keeps the cost of independent flows linear.
func (s *changeset) changedAmong(nodes []flow.Node) []flow.Node {
	found := map[flow.Node]bool{}
	for _, n := range nodes {
		if _, changed := s.changes[stepOf(n)]; changed {
			found[stepOf(n)] = true
		}
	}
	return sorted(found)
}

// StartsFromEnd reports whether a sink's start position depends on the records that its topic has when it is created.
func StartsFromEnd(sink *metadata.Connector) bool {
	return sink.Kind == string(api.KindSink) && startOf(sink) != api.StartEarliest
}

func startOf(sink *metadata.Connector) string {
	var spec api.SinkSpec
	_ = json.Unmarshal(sink.Spec, &spec) // the kind has validated it
	return spec.StartFrom
}

// deletes reports whether the switch deletes a derivation or a sink.
func (s *changeset) deletes(n flow.Node) bool {
	return isReader(n) && s.before.topicOf(n) != nil && s.after.topicOf(n) == nil
}

// isReader reports whether a step has a position in its source.
func isReader(n flow.Node) bool { return n.Kind == flow.Derivation || n.Kind == flow.Sink }

func isRead(e flow.Edge) bool { return e.Kind == flow.Read }

// tail is the kind of the second half of a repartitioned derivation. The flow graph has only the whole.
const tail flow.Kind = "tail"

// tailsOf returns the tails of the repartitioned derivations among steps.
func (v version) tailsOf(steps []flow.Node) (tails []flow.Node) {
	for _, n := range steps {
		if d := v.Derivation(n.Name); n.Kind == flow.Derivation && d != nil && d.Shuffle != nil {
			tails = append(tails, tail.Named(n.Name))
		}
	}
	return tails
}

// topicOf returns the topic that a view, derivation or sink reads, or nil if the step does not exist.
func (v version) topicOf(n flow.Node) *metadata.Topic {
	if n.Kind == tail {
		return v.Topic(v.Derivation(n.Name).Shuffle.Topic())
	}
	if topic, ok := inputOf(n); ok {
		return v.Topic(topic)
	}
	if d := v.Derivation(n.Name); n.Kind == flow.Derivation && d != nil {
		return v.Topic(d.Topic)
	}
	for _, e := range v.graph.Into(n) {
		if e.Kind == flow.Read && e.From.Kind == flow.View {
			return v.topicOf(e.From)
		} else if e.Kind == flow.Read {
			return v.Topic(e.From.Name)
		}
	}
	return nil
}

// paused reports whether a derivation or sink is paused, and why if it has paused itself.
func (v version) paused(n flow.Node) (paused bool, reason string) {
	if d := v.Derivation(n.Name); n.Kind == flow.Derivation && d != nil {
		return d.Paused, d.Halted
	}
	if c := (metadata.Connectors{Image: v.Image}).Get(string(n.Kind), n.Name); c != nil {
		return c.Paused, c.Halted
	}
	return false, ""
}

// stages returns the stages of a step, including those of a candidate.
func (v version) stages(n flow.Node) []metadata.Stage {
	if d := v.Derivation(n.Name); n.Kind == flow.Derivation && d != nil {
		if d.Rebuild != nil && d.Rebuild.Frozen { // the flow has been switched to these
			return d.Rebuild.Copy.Stages
		}
		return d.Stages
	}
	if view := v.View(n.Name); n.Kind == flow.View && view != nil {
		return view.Stages
	}
	p := v.Pipeline(n.Name)
	switch {
	case p == nil || stepOf(n).Kind != flow.Topic:
		return nil
	case p.Candidate != nil:
		return slices.Concat(p.Stages, p.Candidate.Stages)
	}
	return p.Stages
}

// stepOf returns the step that a node belongs to.
func stepOf(n flow.Node) flow.Node {
	switch _, isInput := inputOf(n); {
	case n.Kind == flow.Pipeline:
		return flow.Topic.Named(n.Name)
	case n.Kind == tail || isInput:
		return flow.Derivation.Named(n.Name)
	}
	return n
}

// below returns the other steps that the records of a step reach.
func (v version) below(follow flow.Filter, step flow.Node) map[flow.Node]bool {
	found := map[flow.Node]bool{}
	for _, n := range v.graph.Downstream(follow, nodesOf(step)...) {
		found[stepOf(n)] = true
	}
	delete(found, step)
	return found
}

// feeds reports whether the records of a step reach another step that is wanted.
func (v version) feeds(step flow.Node, wanted func(flow.Node) bool) bool {
	return v.graph.Reaches(flow.Carries, func(n flow.Node) bool { return stepOf(n) != step && wanted(stepOf(n)) }, nodesOf(step)...)
}

// reached returns a step and those that its records reach.
func (v version) reached(step flow.Node) map[flow.Node]bool {
	found := v.below(flow.Carries, step)
	found[step] = true
	return found
}

// viaTables returns the other steps that read a table which a step fills, and the steps below those.
func (v version) viaTables(step flow.Node) map[flow.Node]bool {
	found := v.behindTables(v.reached(step))
	delete(found, step)
	return found
}

// behindTables returns the steps that read one of some steps as a table, and the steps below those.
func (v version) behindTables(tables map[flow.Node]bool) map[flow.Node]bool {
	found := map[flow.Node]bool{}
	for n := range tables {
		for _, e := range v.graph.From(n) {
			if reader := stepOf(e.To); e.Kind == flow.Lookup && !found[reader] {
				maps.Copy(found, v.reached(reader))
			}
		}
	}
	return found
}
