package deploy

import (
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// inputKind is followed by a topic in the kind of a head that reads a further input of a derivation. The derivation's own node
// stands for its first input wherever a step has positions.
const inputKind = "input "

// inputOf returns the topic of a node of inputKind.
func inputOf(n flow.Node) (topic string, ok bool) {
	return strings.CutPrefix(string(n.Kind), inputKind)
}

// withInputs returns steps, each followed by the heads of its further inputs.
func (v version) withInputs(steps ...flow.Node) (all []flow.Node) {
	for _, n := range steps {
		all = append(all, n)
		if d := v.Derivation(n.Name); n.Kind == flow.Derivation && d != nil {
			for _, topic := range d.Sources()[1:] {
				all = append(all, flow.Kind(inputKind+topic).Named(n.Name))
			}
		}
	}
	return all
}

// topicsOf is topicOf for all inputs of a step.
func (v version) topicsOf(step flow.Node) (topics []*metadata.Topic) {
	for _, n := range v.withInputs(step) {
		if t := v.topicOf(n); t != nil {
			topics = append(topics, t)
		}
	}
	return topics
}

// stepID returns the id of a derivation, of its tail or of one of its heads, and false for any other or a deleted step.
func (v version) stepID(n flow.Node) (uint64, bool) {
	d := v.Derivation(n.Name)
	if d == nil || stepOf(n).Kind != flow.Derivation {
		return 0, false
	}
	topic, isInput := inputOf(n)
	for _, step := range d.Steps() {
		if n.Kind == flow.Derivation || n.Kind == tail && step.IsTail() || isInput && step.Topic == topic {
			return step.ID, true
		}
	}
	return 0, false
}
