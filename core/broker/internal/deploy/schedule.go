package deploy

import (
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/flow"
	"github.com/wasmill/wasmill/core/metadata"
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
	sorted := slices.SortedFunc(maps.Keys(steps), flow.Node.Compare)
	for _, n := range sorted {
		level := p.level(n, sorted)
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
		p.anySensitive(p.below(n)) || p.anySensitive(p.after.below(flow.Carries, n)) || p.anySensitive(p.before.viaTables(n)) {
		p.hold[n] = true
	}
	if !c.existed {
		return
	}
	for next := range p.below(n) {
		if paused, _ := p.before.paused(next); !isReader(next) || paused && p.deletes(next) && !p.succeeded(next) {
			continue
		}
		if p.changes[next].existed || p.anySensitive(p.below(next)) || p.feedsNewReader(next) {
			p.drain[next] = true
		}
	}
}

// succeeded reports whether a changed or new step may take over the records of a deleted one, but not its backlog.
func (p *scheduler) succeeded(deleted flow.Node) bool {
	sources := p.before.topicsOf(deleted)
	wasRead := func(t *metadata.Topic) bool {
		return slices.ContainsFunc(sources, func(source *metadata.Topic) bool { return source.ID == t.ID })
	}
	for n, c := range p.changes {
		if isReader(n) && slices.ContainsFunc(p.after.topicsOf(n), wasRead) && !c.tuned && !c.fromPast {
			return true
		}
	}
	return false
}

func (p *scheduler) anySensitive(steps map[flow.Node]bool) bool {
	for n := range steps {
		if p.changes[n].sensitive() {
			return true
		}
	}
	return false
}

// feedsNewReader reports whether a step's records reach a new step that starts at the end of its source.
func (p *scheduler) feedsNewReader(n flow.Node) bool {
	for next := range p.after.below(flow.Carries, n) {
		if p.changes[next].fromEnd {
			return true
		}
	}
	return false
}

func (p *scheduler) below(n flow.Node) map[flow.Node]bool {
	if p.reach[n] == nil {
		p.reach[n] = p.before.below(flow.Carries, n)
	}
	return p.reach[n]
}

// level returns the number of rounds before that of n.
func (p *scheduler) level(n flow.Node, all []flow.Node) int {
	if level, known := p.levels[n]; known {
		return level
	}
	p.levels[n] = 0 // it ends a cycle
	level := 0
	for _, other := range all {
		if other != n && p.precedes(other, n) {
			level = max(level, p.level(other, all)+1)
		}
	}
	p.levels[n] = level
	return level
}

// precedes reports whether a must be drained and held before b.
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
	return forward || !backward && p.drain[a] && p.hold[b] && p.before.viaTables(b)[a]
}
