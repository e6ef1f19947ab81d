package flow

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Stage is the part of a stage's definition that names topics.
type Stage struct {
	Module string // its name, without a version
	// Builtin is set if Module is known to be a built-in plugin, which routes only to topics in its configuration.
	Builtin bool
	Config  json.RawMessage
	// Routes are names, or prefixes that end in "*". nil allows every topic.
	Routes          []string
	DeadLetterTopic string
	Tables          []string
}

// MayRoute reports whether Routes include a topic.
func (s Stage) MayRoute(topic string) bool {
	return s.Routes == nil || slices.ContainsFunc(s.Routes, func(route string) bool {
		prefix, prefixed := strings.CutSuffix(route, "*")
		return route == topic || prefixed && strings.HasPrefix(topic, prefix)
	})
}

// declaresRoutes reports whether Routes name the destinations of a stage. A list that includes the resource's own output
// only permits them: with ACLs, a stage gets all topics that its author may write.
func (s Stage) declaresRoutes(output string) bool { return !s.Builtin && !s.MayRoute(output) }

// Builder collects definitions in any order. The zero value is ready. A reference to a topic or view that was not added
// gives no edge.
type Builder struct {
	nodes     map[Node]bool
	allWrites map[string]bool // by topic
	edges     []Edge          // to and from topics; Graph finds the views and pipelines
	routers   []router
}

// router is a resource whose routes depend on the topics that exist.
type router struct {
	node   Node
	output string
	stages []Stage
}

func (b *Builder) add(n Node) Node {
	if b.nodes == nil {
		b.nodes, b.allWrites = map[Node]bool{}, map[string]bool{}
	}
	b.nodes[n] = true
	return n
}

func (b *Builder) reads(n Node, kind EdgeKind, topic string) {
	b.edges = append(b.edges, Edge{From: Topic.Named(topic), To: n, Kind: kind})
}

func (b *Builder) writes(n Node, kind EdgeKind, topic string) {
	b.edges = append(b.edges, Edge{From: n, To: Topic.Named(topic), Kind: kind})
}

func (b *Builder) stages(n Node, output string, stages []Stage) {
	for _, s := range stages {
		for _, table := range s.Tables {
			b.reads(n, Lookup, table)
		}
	}
	if n.Kind == View { // it writes nothing
		return
	}
	b.writes(n, Records, output)
	for _, s := range stages {
		b.writes(n, DeadLetter, s.DeadLetterTopic)
	}
	b.routers = append(b.routers, router{n, output, stages})
}

// routes adds the routes that a resource has taken, if one of some stages may still take them.
func (b *Builder) routes(n Node, output string, stages []Stage, routed []string) {
	for _, to := range routed {
		if to != output && slices.ContainsFunc(stages, func(s Stage) bool { return s.MayRoute(to) }) {
			b.writes(n, Route, to)
		}
	}
}

// Topic adds a topic.
func (b *Builder) Topic(name string) { b.add(Topic.Named(name)) }

// Pipeline adds the write pipeline of a topic. stages includes those of a candidate. routed is as in Derivation.
func (b *Builder) Pipeline(topic string, stages []Stage, allWrites bool, routed ...string) {
	n := b.add(Pipeline.Named(topic))
	b.stages(n, topic, stages)
	b.routes(n, topic, router{n, topic, stages}.computingStages(), routed)
	b.allWrites[topic] = allWrites
}

// View adds a view.
func (b *Builder) View(name, topic string, stages []Stage) {
	n := b.add(View.Named(name))
	b.reads(n, Read, topic)
	b.stages(n, "", stages)
}

// Derivation adds a derivation. routed are the topics that it is known to have routed records to.
func (b *Builder) Derivation(name, topic, output string, stages []Stage, routed ...string) {
	n := b.add(Derivation.Named(name))
	b.reads(n, Read, topic)
	b.stages(n, output, stages)
	b.routes(n, output, stages, routed)
}

// Inputs adds further topics that a derivation reads.
func (b *Builder) Inputs(derivation string, topics ...string) {
	for _, topic := range topics {
		b.reads(Derivation.Named(derivation), Read, topic)
	}
}

// Queue adds a work queue on a topic or view. deadLetterTopic may be empty.
func (b *Builder) Queue(name, topic, deadLetterTopic string) {
	n := b.add(Queue.Named(name))
	b.reads(n, Read, topic)
	b.writes(n, DeadLetter, deadLetterTopic)
}

// Link adds a link, or further topics that it fills.
func (b *Builder) Link(name string, topics ...string) {
	n := b.add(Link.Named(name))
	for _, topic := range topics {
		b.writes(n, Records, topic)
	}
}

// Sink adds a sink on a topic or view. deadLetterTopic and replyTopic may be empty.
func (b *Builder) Sink(name, topic, deadLetterTopic, replyTopic string) {
	n := b.add(Sink.Named(name))
	b.reads(n, Read, topic)
	b.writes(n, DeadLetter, deadLetterTopic)
	b.writes(n, Reply, replyTopic)
}

// Source adds a webhook source.
func (b *Builder) Source(name, topic string) { b.writes(b.add(Source.Named(name)), Records, topic) }

// Returns adds that the records of a Kafka sink arrive in a topic of this cluster: the sink writes to that topic, or to
// the original that a link copies into it.
func (b *Builder) Returns(sink, topic string) { b.writes(Sink.Named(sink), Records, topic) }

// Declared returns the edges between the definitions so far and the topics that they name, whether or not those were added.
// withPrefix lists the topics whose names have a prefix.
func (b *Builder) Declared(withPrefix func(prefix string) []string) []Edge {
	edges := slices.Clone(b.edges)
	for _, r := range b.routers {
		edges = r.appendRoutes(edges, withPrefix)
	}
	return edges
}

// Graph returns the graph of the definitions so far.
func (b *Builder) Graph() *Graph {
	nodes := slices.SortedFunc(maps.Keys(b.nodes), Node.Compare)
	var edges []Edge
	for _, e := range b.Declared(func(prefix string) []string { return topicsWithPrefix(nodes, prefix) }) {
		if e = b.resolve(e); b.nodes[e.From] && b.nodes[e.To] {
			edges = append(edges, e)
		}
	}
	g := New(nodes, edges)
	g.routers, g.allWrites = slices.Clone(b.routers), maps.Clone(b.allWrites)
	return g
}

// New returns the graph of nodes and edges that other graphs have listed. It takes ownership of both. The result knows no
// stages, and thus no computed routes.
func New(nodes []Node, edges []Edge) *Graph {
	slices.SortFunc(nodes, Node.Compare)
	g := &Graph{nodes: slices.Compact(nodes), edges: edges, from: map[Node][]Edge{}, into: map[Node][]Edge{}}
	g.widened = sync.OnceValue(func() *Graph { return g.widen() })
	compare := func(a, b Edge) int {
		return cmp.Or(a.From.Compare(b.From), cmp.Compare(a.To.Name, b.To.Name), cmp.Compare(a.To.Kind, b.To.Kind), cmp.Compare(a.Kind, b.Kind))
	}
	slices.SortStableFunc(g.edges, compare) // a certain edge stays ahead of an equal, possible one
	g.edges = slices.CompactFunc(g.edges, func(a, b Edge) bool { return compare(a, b) == 0 })
	for _, e := range g.edges {
		g.from[e.From], g.into[e.To] = append(g.from[e.From], e), append(g.into[e.To], e)
	}
	return g
}

// resolve replaces a topic by the view of that name, or by the pipeline that the edge's records pass.
func (b *Builder) resolve(e Edge) Edge {
	view, pipeline := View.Named(e.From.Name), Pipeline.Named(e.To.Name)
	switch {
	case e.Kind == Read && b.nodes[view]:
		e.From = view
	case !e.Writes() || !b.nodes[pipeline] || e.From == pipeline || e.From.Kind == Link:
	case b.allWrites[e.To.Name] || e.From.Kind != Derivation && e.From.Kind != Pipeline:
		e.To = pipeline
	}
	return e
}

// routeMembers are the members in which the configurations of built-in plugins name their destinations.
var routeMembers = map[string][]string{
	"route": {"to", "otherwise"}, "cel": {"to", "otherwise"}, "aggregate": {"late_topic"}, "join": {"late_topic"},
}

// appendRoutes adds the certain routes before the possible ones.
func (r router) appendRoutes(edges []Edge, withPrefix func(string) []string) []Edge {
	var certain, possible []string
	for _, s := range r.stages {
		var declared []string
		if s.declaresRoutes(r.output) {
			declared = s.Routes
		}
		for _, route := range declared {
			if prefix, prefixed := strings.CutSuffix(route, "*"); !prefixed {
				certain = append(certain, route)
			} else {
				possible = append(possible, withPrefix(prefix)...)
			}
		}
		visitStrings(s.Config, func(member, text string) {
			switch {
			case !s.MayRoute(text):
			case s.Builtin && slices.Contains(routeMembers[s.Module], member):
				certain = append(certain, text)
			case !s.Builtin && !slices.Contains(s.Tables, text):
				possible = append(possible, text)
			}
		})
	}
	for i, topic := range slices.Concat(certain, possible) {
		if topic != r.output || r.node.Kind == Pipeline {
			edges = append(edges, Edge{From: r.node, To: Topic.Named(topic), Kind: Route, Possible: i >= len(certain)})
		}
	}
	return edges
}

// topicsWithPrefix searches sorted nodes.
func topicsWithPrefix(nodes []Node, prefix string) (names []string) {
	first, _ := slices.BinarySearchFunc(nodes, Topic.Named(prefix), Node.Compare)
	for _, n := range nodes[first:] {
		if n.Kind != Topic || !strings.HasPrefix(n.Name, prefix) {
			break
		}
		names = append(names, n.Name)
	}
	return names
}

// visitStrings calls visit for each string value of a stage's configuration, with the name of the member that holds it.
func visitStrings(config json.RawMessage, visit func(member, text string)) {
	var walk func(string, any)
	walk = func(member string, v any) {
		switch v := v.(type) {
		case string:
			visit(member, v)
		case []any:
			for _, item := range v {
				walk(member, item)
			}
		case map[string]any:
			for name, value := range v {
				walk(name, value)
			}
		}
	}
	var root any
	d := json.NewDecoder(bytes.NewReader(config))
	d.UseNumber()
	if d.Decode(&root) == nil {
		walk("", root)
	}
}
