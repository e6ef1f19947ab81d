package deploy

import (
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/flows"
)

// The pipeline of a linked topic is on standby: it gets no records before the promotion, so it cannot take over a mask.

// standbysAbove returns the linked topics with a pipeline that are at or upstream of a node.
func (v version) standbysAbove(n flow.Node) []flow.Node {
	return slices.DeleteFunc(append(flows.Of(v.Image).Upstream(flow.Carries, n), n), func(above flow.Node) bool {
		return above.Kind != flow.Topic || v.Pipeline(above.Name) == nil || v.Topic(above.Name).Link == nil
	})
}

// movedToStandby returns a linked topic whose pipeline has a rule that a later step loses, or "".
func (s *changeset) movedToStandby(n flow.Node) string {
	old, now := s.before.effects(n), s.after.effects(n)
	if !s.changes[n].existed { // a new step may replace deleted ones
		if n.Kind == flow.Topic || s.after.topicOf(n) == nil {
			return ""
		}
		old, now = (&rewrite{changeset: s}).replacedBy(n)
	}
	for _, topic := range s.after.standbysAbove(n) {
		standby := s.after.effects(topic)
		losesRule := slices.ContainsFunc(old.redactions(), func(r redaction) bool {
			rule := metadata.HidingRule{Path: r.path, Detects: r.detects}
			return standby.enforce(rule) && !now.enforce(rule)
		})
		losesStage := slices.ContainsFunc(old.hiding(builtin.Conceals|builtin.Filters), func(e effect) bool {
			return slices.ContainsFunc(standby, e.equals) && !now.enforce(metadata.HidingRule{Module: e.name()})
		})
		if topic != n && (losesRule || losesStage) {
			return topic.Name
		}
	}
	return ""
}
