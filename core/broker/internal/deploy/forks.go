package deploy

import (
	"slices"

	"github.com/wasmill/wasmill/core/metadata/flow"
)

// addForks counts a step as changed if its records go separate ways to changed steps. It is then held, so that all
// branches switch at the same record. Otherwise, two derivations that divide a topic between them could both drop a
// record, and a derivation that replaces another would not begin where that one ends.
func (s *changeset) addForks() {
	reached := map[flow.Node][]flow.Node{} // the changed steps at or below each step
	for n, c := range s.changes {
		if !c.sensitive() || c.tuned || n.Kind == flow.View { // the sinks of a view count as changed
			continue
		}
		above := s.before.above(n)
		for step := range s.after.above(n) {
			above[step] = true
		}
		for step := range above {
			reached[step] = append(reached[step], n)
		}
	}
	var forks []flow.Node
	for n, changed := range reached {
		oneWay := slices.ContainsFunc(slices.Concat(s.before.next(n), s.after.next(n)), func(next flow.Node) bool {
			return len(reached[next]) == len(changed)
		})
		ran := slices.ContainsFunc(changed, func(n flow.Node) bool { return s.changes[n].existed })
		remains := slices.ContainsFunc(changed, func(n flow.Node) bool { return !s.deletes(n) })
		if len(changed) > 1 && !oneWay && ran && remains {
			forks = append(forks, n)
		}
	}
	for _, n := range forks {
		s.addFork(n)
	}
}

func (s *changeset) addFork(n flow.Node) {
	_, changed := s.changes[n]
	switch topic := s.before.topicOf(n); {
	case n.Kind == flow.Topic && s.before.Topic(n.Name) != nil:
		s.changeTopic(n.Name)
	case n.Kind == flow.View && topic != nil:
		s.changeTopic(topic.Name)
	case isReader(n) && !changed:
		s.changes[n] = change{existed: true}
	}
}

// nodesOf returns the nodes that belong to some steps.
func nodesOf(steps ...flow.Node) (nodes []flow.Node) {
	for _, step := range steps {
		nodes = append(nodes, step)
		if step.Kind == flow.Topic {
			nodes = append(nodes, flow.Pipeline.Named(step.Name))
		}
	}
	return nodes
}

// above returns a step and those whose records reach it.
func (v version) above(step flow.Node) map[flow.Node]bool {
	found := map[flow.Node]bool{step: true}
	for _, n := range v.graph.Upstream(flow.Carries, nodesOf(step)...) {
		found[stepOf(n)] = true
	}
	return found
}

// next returns the other steps that get records directly from a step.
func (v version) next(step flow.Node) (steps []flow.Node) {
	for _, n := range nodesOf(step) {
		for _, e := range v.graph.From(n) {
			if flow.Carries(e) && stepOf(e.To) != step {
				steps = append(steps, stepOf(e.To))
			}
		}
	}
	return steps
}
