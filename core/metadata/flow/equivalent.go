package flow

import (
	"maps"
	"reflect"
)

// Equivalent reports whether the definitions of two builders would add the same to a graph with the topics that isTopic selects.
func (b *Builder) Equivalent(other *Builder, isTopic func(string) bool) bool {
	return maps.Equal(b.nodes, other.nodes) && maps.Equal(b.allWrites, other.allWrites) &&
		maps.Equal(b.namedEdges(isTopic), other.namedEdges(isTopic)) && reflect.DeepEqual(b.permitted(), other.permitted())
}

// namedEdges omits the routes that follow from a prefix.
func (b *Builder) namedEdges(isTopic func(string) bool) map[Edge]bool {
	edges := map[Edge]bool{}
	for _, e := range b.Declared(func(string) []string { return nil }) {
		if !e.Possible || isTopic(e.To.Name) {
			edges[e] = true
		}
	}
	return edges
}

// permitted returns the Routes of the stages that are not built in. They decide the routes by prefix, and the computed ones.
func (b *Builder) permitted() map[Node][][]string {
	routes := map[Node][][]string{}
	for _, r := range b.routers {
		for _, s := range r.stages {
			if !s.Builtin {
				routes[r.node] = append(routes[r.node], s.Routes)
			}
		}
	}
	return routes
}
