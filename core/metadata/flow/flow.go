// Package flow is the graph of what feeds what in a cluster. It is pure: a Builder takes definitions, and the resulting
// Graph answers questions about them. The broker builds it from its metadata, and the command line from manifests.
package flow

import (
	"cmp"
	"slices"
)

// Kind is the type of a node.
type Kind string

// The kinds of nodes.
const (
	Topic      Kind = "topic"
	Pipeline   Kind = "pipeline" // a write pipeline; it has the name of its topic
	View       Kind = "view"
	Derivation Kind = "derivation"
	Queue      Kind = "queue"
	Link       Kind = "link"
	Sink       Kind = "sink"
	Source     Kind = "source"
)

// Node identifies a resource.
type Node struct {
	Kind Kind
	Name string
}

// Named returns the node of this kind with a name.
func (k Kind) Named(name string) Node { return Node{k, name} }

// String is such as "derivation totals".
func (n Node) String() string { return string(n.Kind) + " " + n.Name }

// Compare orders nodes by kind and name.
func (n Node) Compare(other Node) int {
	return cmp.Or(cmp.Compare(n.Kind, other.Kind), cmp.Compare(n.Name, other.Name))
}

// EdgeKind says what passes an edge.
type EdgeKind string

// The kinds of edges.
const (
	Read       EdgeKind = "read"    // from a topic or view to a resource that consumes it
	Lookup     EdgeKind = "lookup"  // from a table to a resource that reads it by key
	Records    EdgeKind = "records" // the main output of a resource
	Route      EdgeKind = "route"
	DeadLetter EdgeKind = "dead_letter"
	Reply      EdgeKind = "reply" // the responses of an HTTP sink
)

// Edge leads in the direction of the data. An edge that writes to a topic leads to the topic's pipeline if its records
// pass that pipeline, so To.Name is the topic in both cases.
type Edge struct {
	From, To Node
	Kind     EdgeKind
	// Possible marks a route that no record may ever take: a prefix in a stage's routes matches the topic, or a string of
	// unknown meaning in its configuration is the topic's name. Only the module decides.
	Possible bool
}

// Writes reports whether the edge adds records to the topic To.Name.
func (e Edge) Writes() bool { return e.Kind != Read && e.Kind != Lookup }

// Filter selects the edges that a search follows.
type Filter func(Edge) bool

// Carries selects the edges along which records move. That excludes only lookups.
func Carries(e Edge) bool { return e.Kind != Lookup }

// Certain selects the edges that are not Possible.
func Certain(e Edge) bool { return !e.Possible }

// Any selects every edge.
func Any(Edge) bool { return true }

// Graph is immutable and safe for concurrent use. Its results are in a deterministic order. Callers must not modify them.
type Graph struct {
	nodes      []Node
	edges      []Edge
	from, into map[Node][]Edge
	routers    []router
	allWrites  map[string]bool // by topic
	widened    func() *Graph   // see Undeclared
}

// Nodes returns all nodes, by kind and name.
func (g *Graph) Nodes() []Node { return g.nodes }

// Edges returns all edges, by origin.
func (g *Graph) Edges() []Edge { return g.edges }

// From returns the edges that leave a node.
func (g *Graph) From(n Node) []Edge { return g.from[n] }

// Into returns the edges that enter a node.
func (g *Graph) Into(n Node) []Edge { return g.into[n] }

// Writers returns the edges that write to a topic, through its pipeline or past it.
func (g *Graph) Writers(topic string) []Edge {
	own := Pipeline.Named(topic)
	return slices.DeleteFunc(slices.Concat(g.into[Topic.Named(topic)], g.into[own]), func(e Edge) bool {
		return !e.Writes() || e.From == own && e.Kind == Records
	})
}

// Upstream returns the nodes that reach any of the targets. Each node follows those that reach it, except within a cycle.
// A target is included only if it reaches a target.
func (g *Graph) Upstream(follow Filter, targets ...Node) []Node {
	return search(g.into, func(e Edge) Node { return e.From }, follow, targets)
}

// Downstream returns the nodes that any of the origins reach. Each node precedes those that it reaches, except within a
// cycle. An origin is included only if an origin reaches it.
func (g *Graph) Downstream(follow Filter, origins ...Node) []Node {
	found := search(g.from, func(e Edge) Node { return e.To }, follow, origins)
	slices.Reverse(found)
	return found
}

// Reaches reports whether Downstream has a wanted node. It stops at the nearest one.
func (g *Graph) Reaches(follow Filter, wanted func(Node) bool, origins ...Node) bool {
	seen := map[Node]bool{}
	for queue := slices.Clone(origins); len(queue) > 0; queue = queue[1:] {
		for _, e := range g.from[queue[0]] {
			if seen[e.To] || !follow(e) {
				continue
			}
			if wanted(e.To) {
				return true
			}
			seen[e.To], queue = true, append(queue, e.To)
		}
	}
	return false
}

// Connected returns the starts, and the nodes that edges of either direction join to them.
func (g *Graph) Connected(starts ...Node) map[Node]bool {
	found := map[Node]bool{}
	for queue := slices.Clone(starts); len(queue) > 0; queue = queue[1:] {
		if n := queue[0]; !found[n] {
			found[n] = true
			for _, e := range slices.Concat(g.from[n], g.into[n]) {
				queue = append(queue, e.From, e.To)
			}
		}
	}
	return found
}

// search returns the nodes beyond starts, the farthest first.
func search(edges map[Node][]Edge, across func(Edge) Node, follow Filter, starts []Node) (found []Node) {
	seen := map[Node]bool{}
	var visit func(Node)
	visit = func(n Node) {
		for _, e := range edges[n] {
			if next := across(e); !seen[next] && follow(e) {
				seen[next] = true
				visit(next)
				found = append(found, next)
			}
		}
	}
	for _, n := range starts {
		visit(n)
	}
	return found
}

// Path returns a shortest path of at least one edge, or nil. With from equal to to, it is a cycle.
func (g *Graph) Path(follow Filter, from, to Node) []Edge {
	reachedBy := map[Node]Edge{}
	for queue := []Node{from}; len(queue) > 0; queue = queue[1:] {
		for _, e := range g.from[queue[0]] {
			if _, seen := reachedBy[e.To]; seen || !follow(e) {
				continue
			}
			if e.To != to {
				reachedBy[e.To], queue = e, append(queue, e.To)
				continue
			}
			path := []Edge{e}
			for e.From != from {
				e = reachedBy[e.From]
				path = append(path, e)
			}
			slices.Reverse(path)
			return path
		}
	}
	return nil
}
