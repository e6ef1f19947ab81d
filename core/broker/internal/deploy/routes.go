package deploy

import (
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/metadata/flow"
)

// assumeRoutes adds the routes that a changed step may compute. Its old version needs no assumption if it has noted its routes,
// as every derivation does.
func (s *changeset) assumeRoutes() {
	changed := s.changedNodes()
	s.named = s.before
	s.before, s.routers = s.before.withAssumedRoutes(changed, func(n flow.Node) bool {
		return n.Kind == flow.Pipeline && !s.named.Pipeline(n.Name).RoutesNoted
	})
	s.after, _ = s.after.withAssumedRoutes(changed, func(flow.Node) bool { return true })
}

func (s *changeset) changedNodes() []flow.Node { return nodesOf(sorted(s.changes)...) }

// withAssumedRoutes returns the flow with routes from the selected ones of the changed nodes, and the nodes that got routes.
func (v version) withAssumedRoutes(changed []flow.Node, selected func(flow.Node) bool) (_ version, routers []flow.Node) {
	candidates := slices.Clone(changed)
	for _, n := range v.graph.Downstream(flow.Carries, changed...) { // the replies of a sink can be routed too
		if n.Kind == flow.Pipeline && slices.ContainsFunc(v.graph.Into(n), func(e flow.Edge) bool { return e.From.Kind == flow.Sink }) {
			candidates = append(candidates, n)
		}
	}
	routers = slices.DeleteFunc(v.graph.Computing(), func(n flow.Node) bool { return !slices.Contains(candidates, n) || !selected(n) })
	if len(routers) == 0 {
		return v, nil
	}
	v.graph = v.graph.Assuming(func(n flow.Node) bool { return slices.Contains(routers, n) }, v.topicsAbove(changed))
	return v, routers
}

// topicsAbove returns the writable topics at or above some nodes. A route to any other topic leads to no change.
func (v version) topicsAbove(nodes []flow.Node) (topics []string) {
	for _, n := range slices.Concat(nodes, v.graph.Upstream(flow.Any, nodes...)) {
		if t := v.Topic(n.Name); n.Kind == flow.Topic && t != nil && t.Link == nil {
			topics = append(topics, n.Name)
		}
	}
	return topics
}

// switchedRoutes returns metadata.SwitchFlow.Switched. A batch that was routed in part can outlast every drain.
func (s *changeset) switchedRoutes() map[string][]string {
	switched := map[string][]string{}
	for _, topic := range s.pipelines {
		changed := func(n flow.Node) bool {
			c, known := s.changes[stepOf(n)]
			return known && !c.tuned && n.Kind != flow.Topic && n != flow.Pipeline.Named(topic)
		}
		pipeline, graph := flow.Pipeline.Named(topic), s.before.graph
		if slices.Contains(s.routers, pipeline) { // its assumed routes lead only to the steps of the old flow
			graph = graph.Assuming(func(n flow.Node) bool { return n == pipeline }, s.after.topicsAbove(s.changedNodes()))
		}
		for _, e := range graph.From(pipeline) {
			if changed(e.To) || s.before.graph.Reaches(flow.Any, changed, e.To) || s.after.graph.Reaches(flow.Any, changed, e.To) {
				switched[topic] = append(switched[topic], e.To.Name)
			}
		}
	}
	return switched
}

// assumedRouter returns a changed pipeline that reaches a step, if no changed step does so without an assumed route.
func (s *changeset) assumedRouter(step flow.Node) (flow.Node, bool) {
	for n, c := range s.changes {
		if c.existed && s.named.below(flow.Carries, n)[step] {
			return flow.Node{}, false
		}
	}
	for _, n := range s.routers {
		if _, changed := s.changes[stepOf(n)]; changed && s.before.below(flow.Carries, stepOf(n))[step] {
			return n, true
		}
	}
	return flow.Node{}, false
}

// routesRemedy is the way out of a refusal that an assumed route causes.
func routesRemedy(pipeline flow.Node) string {
	return fmt.Sprintf("; %s may route records to it: if it does not, first give the stages of that pipeline a list of routes", pipeline)
}
