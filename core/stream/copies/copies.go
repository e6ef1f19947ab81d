// Package copies follows a field of a topic through the flow graph. It lists the places that hold the field, and says which of
// them a tombstone does not erase. Whatever it does not know counts as a possible copy.
package copies

import (
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// Query asks for the copies of a field.
type Query struct {
	Image *metadata.Image
	Graph *flow.Graph // of Image
	Topic *metadata.Topic
	// Field is a path in the topic's values. nil stands for whole records, with their keys and headers.
	Field []string
	// Renamed are the paths that the field has in other versions of the topic's schemas. An empty path stands for any.
	Renamed [][]string

	// Plugin returns the built-in plugin that a stage runs, or "".
	Plugin func(metadata.Stage) string
	// SeesEdge and SeesStages say what the caller may know. The search ends at any other edge.
	SeesEdge   func(flow.Edge) bool
	SeesStages func(flow.Node) bool
}

// search is one call of List.
type search struct {
	Query
	source    flow.Node
	resources map[flow.Node]*resource
	hidden    bool // the search has ended at an edge that the caller may not see
}

// List returns the copies, and the reasons why some may be missing.
func List(q Query) (copies []api.FieldCopy, incomplete []string) {
	s := &search{Query: q, source: flow.Topic.Named(q.Topic.Name), resources: map[flow.Node]*resource{}}
	field := marks{outside: q.Field == nil, certain: true}.at([][]string{q.Field})
	present := (&walk{search: s}).run(map[flow.Node]marks{s.source: field})
	past := (&walk{search: s, earlier: true}).run(map[flow.Node]marks{s.source: field.at(append(slices.Clip(q.Renamed), q.Field))})
	upstream := (&walk{search: s, earlier: true, barred: s.source}).run(s.origins())

	computing := q.Graph.Computing()
	for _, n := range q.Graph.Nodes() {
		m, from := present.held(n), present.from[n]
		if m.empty() {
			m, from = past.held(n).possible(), past.from[n]
			m = m.warn(warning(api.CopyEarlierVersion, "only an earlier version of a stage or schema can have copied it"))
		}
		if other := upstream.held(n); !other.empty() {
			m, from = m.union(other), slices.Concat(from, upstream.from[n])
		}
		if n == s.source {
			copies = slices.Insert(copies, 0, s.copy(n, m.warn(s.entryWarnings()...), nil))
		} else if !m.empty() {
			copies = append(copies, s.copy(n, m, from))
		}
		if !past.inputs(n).union(upstream.inputs(n)).empty() && slices.Contains(computing, n) && !s.resource(n).routesKnown {
			incomplete = append(incomplete, fmt.Sprintf("%s may have routed records to topics that the flow does not show", n))
		}
	}
	if s.hidden {
		incomplete = append(incomplete, "the field may reach resources that are hidden from you; an administrator can list them")
	}
	return copies, incomplete
}

func (s *search) follows(e flow.Edge) bool {
	sees := s.SeesEdge(e)
	s.hidden = s.hidden || !sees
	return sees
}

// origins marks the resources from which the topic gets its records. They may have the field under any name.
func (s *search) origins() map[flow.Node]marks {
	fills := func(e flow.Edge) bool {
		if e.Kind == flow.Lookup && !slices.ContainsFunc(slices.Concat(s.resource(e.To).alternatives...), stage.copiesRows) {
			return false
		}
		return s.follows(e)
	}
	seeds, unknown := map[flow.Node]marks{}, marks{paths: anywhere, outside: true}
	for _, n := range s.Graph.Upstream(fills, s.source) {
		if n != s.source {
			seeds[n] = unknown.warn(warning(api.CopyUpstream, "it gets the records before %s does, so it misses its tombstones", s.source))
		}
	}
	return seeds
}

// entryWarnings says why the topic's own write pipeline may not store a tombstone as it was sent.
func (s *search) entryWarnings() (warnings []api.CopyWarning) {
	if s.Image.Pipeline(s.Topic.Name) != nil {
		for _, stage := range slices.Concat(s.resource(flow.Pipeline.Named(s.Topic.Name)).alternatives...) {
			warnings = append(warnings, stage.tombstoneWarnings()...)
		}
	}
	return warnings
}

// held returns the marks of what a node stores.
func (w *walk) held(n flow.Node) marks {
	switch n.Kind {
	case flow.Topic:
		return w.got[n]
	case flow.Sink:
		return w.got[n].warn(warning(api.CopyExternal, "its destination is outside the cluster"))
	case flow.Link:
		return w.got[n].warn(warning(api.CopyExternal, "its source is outside the cluster"))
	case flow.Derivation:
		if !w.inputs(n).empty() {
			return w.internal(n, w.Image.Derivation(n.Name))
		}
	}
	return marks{}
}

func (s *search) copy(n flow.Node, m marks, from []flow.Node) api.FieldCopy {
	c := api.FieldCopy{Kind: string(n.Kind), Name: n.Name, Possible: !m.certain}
	for _, writer := range slices.Compact(slices.SortedFunc(slices.Values(from), flow.Node.Compare)) {
		c.From = append(c.From, api.FlowNode{Kind: string(writer.Kind), Name: writer.Name})
	}
	if n.Kind == flow.Topic {
		t := s.Image.Topic(n.Name)
		m = m.warn(s.topicWarnings(t)...)
		if t.Compacted() {
			c.DeadlineMS = t.Deadline().Milliseconds()
		}
	}
	c.Warnings = m.warnings
	return c
}

// topicWarnings says why a tombstone that arrives in a topic does not erase its row in time.
func (s *search) topicWarnings(t *metadata.Topic) (warnings []api.CopyWarning) {
	add := func(code, format string, args ...any) { warnings = append(warnings, warning(code, format, args...)) }
	config, _ := metadata.ParseExtendedConfig(t.Config) // it was checked when it was set
	switch deadline, wanted := t.Deadline(), s.Topic.Deadline(); {
	case !t.Compacted() && config.Retention == metadata.Unlimited:
		add(api.CopyNotCompacted, "it is not compacted, and its retention has no time limit")
	case !t.Compacted():
		add(api.CopyNotCompacted, "it is not compacted, and its retention is %v", config.Retention)
	case deadline == 0:
		add(api.CopyNoDeadline, "it has no deadline; set max.compaction.lag.ms")
	case wanted > 0 && deadline > wanted:
		add(api.CopyLaterDeadline, "its deadline of %v is later than that of %s", deadline, s.source)
	}
	if config.Tiering.Enabled {
		add(api.CopyTiered, "it uploads its records to the tier store")
	}
	if t.Compacted() && t.Grown() {
		add(api.CopyPartitionsAdded, "partitions were added, so a tombstone can go to another partition than its row")
	}
	return warnings
}
