package deploy

import (
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/metadata/flow"
)

// round is a set of steps of which none feeds another. All are drained, and then all are held.
type round struct{ drain, hold []flow.Node }

// scheduler orders the steps between the changed steps of a changeset.
type scheduler struct {
	*changeset
	drain, hold map[flow.Node]bool
	reach       map[flow.Node]map[flow.Node]bool // in the old flow
	levels      map[flow.Node]int
}

// schedule returns the rounds that precede a switch, upstream first. It has none if no record passes two changed steps.
func (s *changeset) schedule() (rounds []round) {
	p := scheduler{
		changeset: s, drain: map[flow.Node]bool{}, hold: map[flow.Node]bool{},
		reach: map[flow.Node]map[flow.Node]bool{}, levels: map[flow.Node]int{},
	}
	for n, c := range s.changes {
		p.choose(n, c)
	}
	for _, k := range s.kept {
		if !k.allowed {
			p.hold[k.derivation] = true
		}
	}
	steps := maps.Clone(p.drain)
	maps.Copy(steps, p.hold)
	for _, n := range sorted(steps) {
		level := p.level(n)
		for len(rounds) <= level {
			rounds = append(rounds, round{})
		}
		if p.drain[n] {
			rounds[level].drain = append(rounds[level].drain, n)
		}
		if p.hold[n] {
			rounds[level].hold = append(rounds[level].hold, n)
		}
	}
	return rounds
}

// choose decides whether a changed step is held, and which steps below it are drained. A view needs no hold: it stores
// nothing, and its sinks count as changed.
func (p *scheduler) choose(n flow.Node, c change) {
	if n.Kind == flow.View {
		return
	}
	if c.compound || c.exposed || c.grown ||
		p.before.feeds(n, p.sensitive) || p.after.feeds(n, p.sensitive) || slices.ContainsFunc(sorted(p.before.viaTables(n)), p.sensitive) {
		p.hold[n] = true
	}
	if !c.existed {
		return
	}
	for next := range p.below(n) {
		if paused, _ := p.before.paused(next); !isReader(next) || p.changes[next].rebuilt || paused && p.deletes(next) && !p.succeeded(next) {
			continue
		}
		if p.changes[next].existed || p.before.feeds(next, p.sensitive) || p.after.feeds(next, p.startsFromEnd) {
			p.drain[next] = true
		}
	}
}

// succeeded reports whether a changed or new step may take over the records of a deleted one, but not its backlog.
func (p *scheduler) succeeded(deleted flow.Node) bool {
	var sources []flow.Node
	for _, t := range p.before.topicsOf(deleted) {
		sources = append(sources, flow.Topic.Named(t.Name))
	}
	return p.after.graph.Reaches(isRead, func(n flow.Node) bool {
		c, changed := p.changes[n]
		return changed && isReader(n) && !c.tuned && !c.fromPast
	}, sources...)
}

func (p *scheduler) sensitive(n flow.Node) bool { return p.changes[n].sensitive() }

func (p *scheduler) startsFromEnd(n flow.Node) bool { return p.changes[n].fromEnd }

func (p *scheduler) below(n flow.Node) map[flow.Node]bool {
	if p.reach[n] == nil {
		p.reach[n] = p.before.below(flow.Carries, n)
	}
	return p.reach[n]
}

// level returns the number of rounds before that of n.
func (p *scheduler) level(n flow.Node) int {
	if level, known := p.levels[n]; known {
		return level
	}
	p.levels[n] = 0 // it ends a cycle
	level := 0
	related := p.before.above(n)
	if p.hold[n] {
		maps.Copy(related, p.before.viaTables(n))
	}
	for _, other := range sorted(related) {
		if other != n && (p.drain[other] || p.hold[other]) && p.precedes(other, n) {
			level = max(level, p.level(other)+1)
		}
	}
	p.levels[n] = level
	return level
}

// precedes reports whether a must be drained and held before b. a is above b, or reads a table that b fills.
func (p *scheduler) precedes(a, b flow.Node) bool {
	forward, backward := p.below(a)[b], p.below(b)[a]
	if forward && backward { // the routes that a module may take close a cycle, so the more certain edges decide
		noRoutes := func(e flow.Edge) bool { return flow.Carries(e) && e.Kind != flow.Route }
		for _, follow := range []flow.Filter{flow.Carries, noRoutes} {
			if forward, backward = p.named.below(follow, a)[b], p.named.below(follow, b)[a]; forward != backward {
				return forward
			}
		}
		return false
	}
	// A join waits for the derivations and links that fill its tables, so those run until it has drained.
	return forward || !backward && p.drain[a]
}
