package derive

import (
	"github.com/wasmill/wasmill/core/internal/transforms/account"
	"github.com/wasmill/wasmill/core/metadata"
)

// inputOf returns the index of the input that a head reads. It is 0 for any other step.
func inputOf(step *metadata.Derivation) int {
	if step.Step == nil {
		return 0
	}
	return step.Step.Input
}

// sourceOf returns the topic of a derivation's input, given any of its steps.
func sourceOf(step *metadata.Derivation, input int) string {
	d := step.Declared()
	if len(d.Inputs) == 0 {
		return d.Topic
	}
	return d.Inputs[input].Topic
}

// input returns the index of the input that the batch at hand comes from. One head has written each batch of a shuffle topic.
func (s *stretch) input() int {
	if len(s.envelopes) > 0 {
		return s.envelopes[0].Input
	}
	return inputOf(s.meta)
}

// positionOf returns where a record of the part at hand, which has an offset in the step's source, is in the derivation's. It has
// a topic only if there are several inputs, or for a tick of a shuffle topic, which has no place in the source.
func (s *stretch) positionOf(source int, offset int64) account.Position {
	p := account.Position{Partition: s.number, Offset: offset}
	if origin, inTail := (tail{s}).envelope(source); inTail {
		p.Partition, p.Offset = origin.Partition, origin.Offset
	} else if s.meta.IsTail() {
		p.Topic = s.meta.Topic
		return p
	}
	if len(s.meta.Inputs) > 0 {
		p.Topic = sourceOf(s.meta, s.input())
	}
	return p
}
