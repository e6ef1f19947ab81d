package flow

import "slices"

// A stage that is not built in and declares no routes may compute a route to any topic that it is permitted to write.

func (r router) computingStages() []Stage {
	return slices.DeleteFunc(slices.Clone(r.stages), func(s Stage) bool { return s.Builtin || s.declaresRoutes(r.output) })
}

// Computing returns the pipelines and derivations that may route to topics which their stages do not name.
func (g *Graph) Computing() (nodes []Node) {
	for _, r := range g.routers {
		if len(r.computingStages()) > 0 {
			nodes = append(nodes, r.node)
		}
	}
	return nodes
}

// Assuming returns the graph with the routes that the selected nodes could compute to some topics.
func (g *Graph) Assuming(selected func(Node) bool, topics []string) *Graph {
	return g.With(g.computedRoutes(selected, topics))
}

// With returns the graph with further edges.
func (g *Graph) With(edges []Edge) *Graph {
	wider := New(slices.Clone(g.nodes), slices.Concat(g.edges, edges))
	wider.routers, wider.allWrites = g.routers, g.allWrites
	return wider
}

// RoutesToTables returns the routes that derivations could compute to the graph's tables, and to the topics that fill those.
func (g *Graph) RoutesToTables() []Edge {
	return g.computedRoutes(isDerivation, g.fillingTopics(g.tables()...))
}

func (g *Graph) computedRoutes(selected func(Node) bool, topics []string) (edges []Edge) {
	for _, r := range g.routers {
		if !selected(r.node) {
			continue
		}
		stages := r.computingStages()
		for _, topic := range topics {
			if topic == r.output || !slices.ContainsFunc(stages, func(s Stage) bool { return s.MayRoute(topic) }) {
				continue
			}
			to := Topic.Named(topic)
			if g.allWrites[topic] {
				to.Kind = Pipeline
			}
			edges = append(edges, Edge{From: r.node, To: to, Kind: Route, Possible: true})
		}
	}
	return edges
}

// Undeclared returns the origins of a table, which are the topics that only producers are known to write, and to which a
// derivation's module could compute a route. widened has those routes for the origins of all tables, so that its Fillers
// never wait for each other. Both are nil if there are no such origins.
func (g *Graph) Undeclared(table string) (origins []string, widened *Graph) {
	node := Topic.Named(table)
	for _, e := range g.computedRoutes(isDerivation, g.origins(node)) {
		origins = append(origins, e.To.Name)
	}
	slices.Sort(origins)
	switch {
	case origins == nil:
		return nil, nil
	case slices.ContainsFunc(g.from[node], func(e Edge) bool { return e.Kind == Lookup }):
		return slices.Compact(origins), g.widened()
	}
	return slices.Compact(origins), g.widen(node) // only a replaced version of a derivation reads it
}

// widen assumes routes to the origins of the graph's tables, and of further ones.
func (g *Graph) widen(tables ...Node) *Graph {
	return g.Assuming(isDerivation, g.origins(slices.Concat(tables, g.tables())...))
}

func (g *Graph) tables() (tables []Node) {
	for _, e := range g.edges {
		if e.Kind == Lookup {
			tables = append(tables, e.From)
		}
	}
	return slices.Compact(tables)
}

// fillingTopics returns some tables, and the topics upstream of them.
func (g *Graph) fillingTopics(tables ...Node) (topics []string) {
	for _, n := range append(g.Upstream(Internal, tables...), tables...) {
		if n.Kind == Topic {
			topics = append(topics, n.Name)
		}
	}
	return topics
}

func (g *Graph) origins(tables ...Node) []string {
	return slices.DeleteFunc(g.fillingTopics(tables...), func(name string) bool { return len(g.Writers(name)) > 0 })
}

func isDerivation(n Node) bool { return n.Kind == Derivation }
