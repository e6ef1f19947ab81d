package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// When a mask moves upstream, the topics between its two places keep records without it. The switch notes where those end, and
// which topics and views the mask guarded. A derivation that starts before that end, in a replay or because it is new, must not
// reach them without the mask. later.go checks the switches that follow.

// findGuards also has the writers held, so that the ends are exact.
func (s *changeset) findGuards() {
	s.guards = map[string][]metadata.Guard{}
	for _, n := range sorted(s.changes) {
		w := s.rewriteOf(n)
		if w == nil || w.now.onlyReveals(w.old) {
			continue
		}
		for _, reader := range s.before.graph.Downstream(flow.Carries, nodesOf(n)...) {
			if reader.Kind == flow.Topic || stepOf(reader) == n {
				continue
			}
			for _, rule := range w.movedRules(s.before.effects(reader), s.after.effects(reader)) {
				w.addGuards(reader, rule)
			}
		}
	}
}

// movedRules returns the rules of a later step that the writer may have taken over: those that the step loses, and those that the
// writer gains, so that a later deployment may remove them. old and now are the stages of that step.
func (w *rewrite) movedRules(old, now effects) (rules []metadata.HidingRule) {
	gained := func(r metadata.HidingRule) bool { return w.now.enforce(r) && !w.old.enforce(r) }
	for _, r := range old.redactions() {
		if rule := (metadata.HidingRule{Path: r.path, Detects: r.detects}); !now.enforce(rule) || gained(rule) {
			rules = append(rules, rule)
		}
	}
	hiders := builtin.Conceals | builtin.Filters
	hidesMore := w.now.hiddenBeyond(w.old, hiders, effect.selectsWithin) != ""
	for _, e := range old.hiding(hiders) {
		rule := metadata.HidingRule{Module: e.name()}
		kept := slices.ContainsFunc(now, func(other effect) bool { return other.equals(e) || other.selectsWithin(e) })
		mayHide := e.Is(builtin.Unknown|builtin.Reshapes) || hidesMore
		if !kept && mayHide || slices.ContainsFunc(w.now, e.equals) && !slices.ContainsFunc(w.old, e.equals) {
			rule.Revised = !kept && now.enforce(rule)
			rules = append(rules, rule)
		}
	}
	return rules
}

func (e effect) name() string { return cmp.Or(e.Plugin, e.module) }

func (es effects) enforce(r metadata.HidingRule) bool {
	if r.Module != "" {
		return !r.Revised && slices.ContainsFunc(es, func(e effect) bool { return e.name() == r.Module })
	}
	_, missing := uncovered([]redaction{{r.Path, r.Detects}}, es.redactions())
	return !missing
}

// addGuards notes a rule of a step for the topics between the writer and that step.
func (w *rewrite) addGuards(step flow.Node, rule metadata.HidingRule) {
	graph := w.before.graph
	guarded := append(graph.Downstream(flow.Carries, step), step)
	for _, topic := range graph.Upstream(flow.Carries, step) {
		if topic.Kind != flow.Topic || !w.written[topic] {
			continue
		}
		open := graph.Downstream(func(e flow.Edge) bool { return flow.Carries(e) && e.To != step && !w.before.enforces(e.To, rule) }, topic)
		for _, e := range graph.From(step) {
			if e.Kind == flow.DeadLetter { // a failed record has not passed the rule
				open = slices.Concat(open, []flow.Node{e.To}, graph.Downstream(flow.Carries, e.To))
			}
		}
		for _, n := range guarded {
			if isReadable(n) && n != topic && !slices.Contains(open, n) {
				w.addGuard(topic.Name, rule, n.Name)
			}
		}
	}
}

func (w *rewrite) addGuard(topic string, rule metadata.HidingRule, of string) {
	at := slices.IndexFunc(w.guards[topic], func(g metadata.Guard) bool { return g.Rule == rule })
	if at < 0 {
		at, w.guards[topic] = len(w.guards[topic]), append(w.guards[topic], metadata.Guard{Rule: rule})
	}
	g := &w.guards[topic][at]
	if i, known := slices.BinarySearch(g.Of, of); !known {
		g.Of = slices.Insert(g.Of, i, of)
	}
	c := w.changes[w.step]
	c.exposed = true
	w.changes[w.step] = c
}

func isReadable(n flow.Node) bool { return n.Kind == flow.Topic || n.Kind == flow.View }

// enforces reports whether the records that an edge leads to a node pass a rule there.
func (v version) enforces(n flow.Node, rule metadata.HidingRule) bool {
	return n.Kind != flow.Topic && v.effects(n).enforce(rule)
}

// unmasked returns metadata.SwitchFlow.Unmasked.
func (w *switchover) unmasked(ctx context.Context) map[string]metadata.Unmasked {
	all, lagging := map[string]metadata.Unmasked{}, w.laggingTopics(ctx)
	for topic, guards := range w.set.guards {
		t := w.set.before.Topic(topic)
		ends := slices.Repeat([]int64{metadata.UnknownEnd}, int(t.Partitions))
		if n := flow.Topic.Named(topic); !lagging[n] && len(w.set.after.standbysAbove(n)) == 0 {
			ends = w.knownEnds(ctx, t)
		}
		if slices.Max(ends) > 0 {
			all[topic] = metadata.Unmasked{Ends: ends, Guards: guards}
		}
	}
	return all
}

// lagWait is how long a held writer waits for the steps that the switch does not have to drain.
const lagWait = 500 * time.Millisecond

// laggingTopics returns the guarded topics to which unmasked records may still be on their way. A step that lags must not keep
// a writer from gaining a mask, so a later switch finds the ends of those topics.
func (w *switchover) laggingTopics(ctx context.Context) map[flow.Node]bool {
	ctx, cancel := context.WithTimeout(ctx, lagWait)
	defer cancel()
	before, lagging := w.set.before, map[flow.Node]bool{}
	var topics []flow.Node
	for _, topic := range slices.Sorted(maps.Keys(w.set.guards)) {
		topics = append(topics, flow.Topic.Named(topic))
	}
	guarded := func(t *metadata.Topic) bool { return w.set.guards[t.Name] != nil }
	for _, n := range before.graph.Upstream(flow.Carries, topics...) {
		if !isReader(n) || lagging[n] || !slices.ContainsFunc(before.topicsOf(n), guarded) {
			continue
		}
		if !w.drained[n] && w.drain(ctx, []flow.Node{n}) != nil || slices.ContainsFunc(before.withInputs(n), w.skips) {
			maps.Copy(lagging, before.reached(n))
		}
	}
	return lagging
}

// CheckStart refuses to start a derivation of an image at records that it could expose. The proposal reports a missing derivation
// and an invalid start.
func (s *Service) CheckStart(ctx context.Context, image *metadata.Image, derivation, start string) error {
	hasUnmasked := func(topic string) bool { return len(image.Topic(topic).Unmasked) > 0 }
	if d := image.Derivation(derivation); d == nil || !slices.ContainsFunc(d.Sources(), hasUnmasked) {
		return nil
	}
	problem, err := s.exposureFrom(ctx, s.versionOf(ctx, image), derivation, start)
	if problem == "" {
		return err
	}
	return errcode.New(errcode.DeploymentBlocked, "derivation %s %s; a replay can also allow mixed flows", derivation, problem).With("step", derivation)
}

// checkNewDerivations is CheckStart for a switch.
func (w *switchover) checkNewDerivations(ctx context.Context) error {
	for _, n := range sorted(w.set.changes) {
		if n.Kind != flow.Derivation || !w.set.changes[n].fromPast || w.allowed(n) {
			continue
		}
		named := w.versionOf(ctx, w.set.after.Image) // assumed routes lead nearly everywhere
		problem, err := w.exposureFrom(ctx, named, n.Name, named.Derivation(n.Name).StartFrom)
		if problem != "" {
			return w.blocked(ctx, n, problem, "")
		} else if err != nil {
			return err
		}
	}
	return nil
}

// exposureFrom describes what a derivation could expose from a start position, and the remedies. It returns "" for nothing.
func (s *Service) exposureFrom(ctx context.Context, v version, derivation, position string) (string, error) {
	start, invalid := metadata.ParseStart(position)
	if invalid != nil || start.Latest {
		return "", nil
	}
	n := flow.Derivation.Named(derivation)
	for _, source := range v.topicsOf(n) {
		for _, u := range slices.Backward(source.Unmasked) { // the first one has the highest ends
			at := slices.IndexFunc(u.Guards, func(g metadata.Guard) bool { return v.bypasses(n, g) })
			if at < 0 {
				continue
			}
			if reads, err := s.startsBefore(ctx, source, start, u.Ends); err != nil {
				return "", err
			} else if reads {
				return unmaskedProblem(n, source, u.Guards[at].Rule, u.Ends), nil
			}
			break
		}
	}
	return "", nil
}

// unmaskedProblem says what a step could expose in the records before some ends, and the remedies.
func unmaskedProblem(step flow.Node, t *metadata.Topic, rule metadata.HidingRule, ends []int64) string {
	remedy, end := "start from latest, purge those records", slices.Max(ends)
	switch {
	case step.Kind == flow.View:
		remedy = fmt.Sprintf("purge the records before offset %d", end)
	case end != metadata.UnknownEnd:
		remedy = fmt.Sprintf("start from offset %d or latest, purge those records", end)
	}
	return fmt.Sprintf("could expose %s in the records that topic %s stored before a deployment moved that upstream: %s, or restore the stage",
		cmp.Or(rule.Path, rule.Detects, "what the stage "+rule.Module+" hid"), t.Name, remedy)
}

// bypasses reports whether the records of a derivation reach what a rule guarded without passing the rule.
func (v version) bypasses(derivation flow.Node, g metadata.Guard) bool {
	open := func(e flow.Edge) bool { return flow.Carries(e) && !v.enforces(e.To, g.Rule) }
	return !v.enforces(derivation, g.Rule) && slices.ContainsFunc(v.graph.Downstream(open, derivation), func(n flow.Node) bool {
		return isReadable(n) && slices.Contains(g.Of, n.Name)
	})
}

// startsBefore reports whether a topic still has records from a start position up to ends.
func (s *Service) startsBefore(ctx context.Context, t *metadata.Topic, start metadata.Start, ends []int64) (bool, error) {
	spec := fetch.OffsetSpec{At: fetch.OffsetEarliest}
	if !start.Time.IsZero() {
		spec = fetch.OffsetSpec{At: fetch.OffsetAtTime, Time: start.Time}
	}
	firsts, err := s.Reader.Offsets(ctx, t, spec)
	if err != nil {
		return false, err
	}
	for number, end := range ends {
		if max(firsts[number], start.Offset) < end {
			return true, nil
		}
	}
	return false, nil
}
