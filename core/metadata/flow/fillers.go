package flow

import "slices"

// Internal selects the edges along which the cluster moves records by itself. When the replies and dead letters of sinks
// and queues arrive depends on another system.
func Internal(e Edge) bool { return Carries(e) && e.From.Kind != Sink && e.From.Kind != Queue }

// Fillers returns the derivations and links through which records reach a table, each after those that feed it. A stage
// of reader must wait for them before it reads the table.
//
// It omits reader, and every derivation that in turn waits for reader, because both would wait forever.
func (g *Graph) Fillers(table string, reader Node) []Node {
	return slices.DeleteFunc(g.fillers(table), func(n Node) bool { return g.waitsFor(n, reader, map[Node]bool{}) })
}

func (g *Graph) fillers(table string) []Node {
	return slices.DeleteFunc(g.Upstream(Internal, Topic.Named(table)), func(n Node) bool { return n.Kind != Derivation && n.Kind != Link })
}

// waitsFor reports whether n is target, or cannot advance unless target does.
func (g *Graph) waitsFor(n, target Node, seen map[Node]bool) bool {
	if n == target || seen[n] {
		return n == target
	}
	seen[n] = true
	var awaited []Node
	for _, e := range g.into[n] {
		if e.Kind == Lookup {
			awaited = append(awaited, g.fillers(e.From.Name)...)
		}
	}
	for _, e := range g.from[n] {
		if e.To.Kind == Pipeline {
			awaited = append(awaited, e.To)
		}
	}
	return slices.ContainsFunc(awaited, func(next Node) bool { return g.waitsFor(next, target, seen) })
}
