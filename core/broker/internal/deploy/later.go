package deploy

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/flows"
)

// Records from before a mask moved upstream (see unmasked.go) can meet a step of a later switch. While a writer above them still
// has the mask, that step would show what neither flow shows:
//
//   - A derivation or pipeline that loses the mask must first process those records.
//   - A view that loses the mask is refused while its topic has them.
//   - So is a new view, derivation or sink that would read them without the mask. Here only the rules of redact and pii count,
//     because another stage may hide nothing.

// checkEarlierMoves drains and refuses the steps that could expose the records of earlier switches.
func (w *switchover) checkEarlierMoves(ctx context.Context) error {
	for _, n := range sorted(w.set.changes) {
		if w.allowed(n) {
			continue
		}
		if topic := w.set.movedToStandby(n); topic != "" {
			return w.blocked(ctx, n, "would leave data to be hidden by the pipeline of "+topic+
				", which does not apply to the records that a link copies: keep the stage until the topic is promoted", "")
		}
		for _, t := range w.set.inputsOf(n) {
			for _, rule := range w.set.missingRules(n, t) {
				if err := w.checkRule(ctx, n, t, rule); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// inputsOf returns the topics whose stored records a step gets in the new flow.
func (s *changeset) inputsOf(n flow.Node) (topics []*metadata.Topic) {
	if n.Kind == flow.Topic {
		for _, e := range flows.Of(s.before.Image).Into(flow.Pipeline.Named(n.Name)) {
			if e.Writes() && isReader(e.From) {
				topics = append(topics, s.before.topicsOf(e.From)...)
			}
		}
	} else if !s.after.readsView(n) { // a sink gets no more than its view shows
		topics = s.after.topicsOf(n)
	}
	return topics
}

// readsAnew reports whether a step has not read its topic in the old flow.
func (s *changeset) readsAnew(n flow.Node) bool {
	old := s.before.topicOf(n)
	return n.Kind != flow.Topic && (old == nil || old.ID != s.after.topicOf(n).ID)
}

// missingRules returns the rules that new records of a topic have passed, that stored ones have not, and that a step loses or
// should gain.
func (s *changeset) missingRules(n flow.Node, t *metadata.Topic) (rules []metadata.HidingRule) {
	for _, u := range t.Unmasked {
		for _, g := range u.Guards {
			needed := s.before.effects(n).enforce(g.Rule) || g.Rule.Module == "" && s.readsAnew(n)
			if needed && !s.after.effects(n).enforce(g.Rule) && s.enforcedAbove(t, g.Rule) {
				rules = append(rules, g.Rule)
			}
		}
	}
	return rules
}

func (s *changeset) enforcedAbove(t *metadata.Topic, rule metadata.HidingRule) bool {
	above := flows.Of(s.after.Image).Upstream(flow.Carries, flow.Topic.Named(t.Name)) // assumed routes lead nearly everywhere
	return slices.ContainsFunc(above, func(n flow.Node) bool { return s.after.enforces(n, rule) })
}

// checkRule returns nil when step n can get no record of topic t that lacks a rule.
func (w *switchover) checkRule(ctx context.Context, n flow.Node, t *metadata.Topic, rule metadata.HidingRule) error {
	search := unmaskedSearch{w, rule, map[string]bool{}}
	switch {
	case n.Kind == flow.Topic:
		return search.drainWriters(ctx, n.Name)
	case n.Kind != flow.View && !w.set.readsAnew(n):
		return search.drainReader(ctx, n)
	}
	ends, err := search.ends(ctx, t.Name)
	start := w.set.after.startOf(n)
	if err != nil || ends == nil || start.Latest {
		return err
	}
	if reads, err := w.startsBefore(ctx, t, start, ends); !reads {
		return err
	}
	return w.blocked(ctx, n, unmaskedProblem(n, t, rule, ends), "")
}

// startOf returns where a view, derivation or sink began to read.
func (v version) startOf(n flow.Node) metadata.Start {
	text := metadata.StartEarliest
	if d := v.Derivation(n.Name); n.Kind == flow.Derivation {
		text = d.StartFrom
	} else if n.Kind == flow.Sink {
		text = startOf(metadata.Connectors{Image: v.Image}.Get(string(n.Kind), n.Name))
	}
	start, _ := metadata.ParseStart(text) // the earliest record after an error
	return start
}

// unmaskedSearch follows the records that lack one rule through the old flow.
type unmaskedSearch struct {
	*switchover
	rule    metadata.HidingRule
	visited map[string]bool // topics; it ends a cycle
}

// ends returns where those records end in a topic, or nil if it has none. If some were still on their way when the mask moved,
// it waits for them and stores the ends, so that a purge up to there removes the cause of a refusal.
func (s unmaskedSearch) ends(ctx context.Context, topic string) (_ []int64, err error) {
	t := s.set.before.Topic(topic)
	for _, u := range t.Unmasked {
		at := slices.IndexFunc(u.Guards, func(g metadata.Guard) bool { return g.Rule == s.rule })
		if at < 0 {
			continue
		}
		if !slices.Contains(u.Ends, metadata.UnknownEnd) {
			return u.Ends, nil
		}
		if err := s.drainWriters(ctx, topic); err != nil {
			return nil, err
		}
		found := metadata.Unmasked{Guards: u.Guards[at : at+1]}
		if found.Ends, err = s.awaitEnds(ctx, t); err != nil {
			return nil, err
		}
		if len(s.set.before.standbysAbove(flow.Topic.Named(topic))) > 0 { // further records arrive without the mask
			return found.Ends, nil
		}
		note := metadata.SwitchFlow{ID: s.ID, Unmasked: map[string]metadata.Unmasked{topic: found}}
		if _, err := s.Changes.Propose(ctx, note); err != nil {
			return nil, err
		}
		s.set, err = s.compare(ctx)
		return found.Ends, err
	}
	return nil, nil
}

func (s unmaskedSearch) drainWriters(ctx context.Context, topic string) error {
	if s.visited[topic] {
		return nil
	}
	s.visited[topic] = true
	for _, e := range flows.Of(s.set.before.Image).Writers(topic) {
		if !isReader(e.From) || s.set.before.enforces(e.From, s.rule) {
			continue
		}
		if err := s.drainReader(ctx, e.From); err != nil {
			return err
		}
	}
	return nil
}

// drainReader waits until a derivation or sink has processed those records.
func (s unmaskedSearch) drainReader(ctx context.Context, n flow.Node) error {
	drained := false
	for _, head := range s.set.before.withInputs(n) {
		source := s.set.before.topicOf(head)
		ends, err := s.ends(ctx, source.Name)
		if ends != nil && err == nil {
			s.goals[head] = make([]int64, source.Partitions) // later partitions have none
			copy(s.goals[head], ends)
			drained, err = true, s.reachGoals(ctx, []flow.Node{head})
			delete(s.goals, head)
		}
		if err != nil {
			return err
		}
	}
	if !drained {
		return nil
	}
	return s.reachEnds(ctx, s.set.before.tailsOf([]flow.Node{n}))
}
