package metadata

import (
	"cmp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/wasm/abi"
)

// A derivation with several inputs has one head for each. Their logs have no common order, so stateful stages are always in
// a tail, whose source fixes one:
//
//	input 0 → head 0 ↘
//	                   shuffle topic → tail → output
//	input 1 → head 1 ↗
//
// Without a stateful stage, the heads write to the output. The first head has the derivation's id and Topic.

// MaxInputs bounds the inputs of a derivation.
const MaxInputs = 16

// GroupByInputs is the Shuffle.By that stands for the Key of each input.
const GroupByInputs = "inputs"

// Input is one source of a derivation that has several. It needs InputsVersion.
type Input struct {
	Topic string `json:"topic"`
	// Key is the field by which the plugin join compares the input's records. It is empty for the record's key.
	Key string `json:"key,omitempty"`
	// ID and SourcePartitions are those of the input's head. A command omits them.
	ID               uint64 `json:"id,omitempty"`
	SourcePartitions int32  `json:"source_partitions,omitempty"`
}

// Sources returns the topics that a declared derivation reads.
func (d *Derivation) Sources() []string { return sourcesOf(d.Topic, d.Inputs) }

// Sources returns the topics that the derivation is to read.
func (c PutDerivation) Sources() []string { return sourcesOf(c.Topic, c.Inputs) }

func sourcesOf(topic string, inputs []Input) []string {
	if len(inputs) == 0 {
		return []string{topic}
	}
	topics := make([]string, len(inputs))
	for i, in := range inputs {
		topics[i] = in.Topic
	}
	return topics
}

// Reads reports whether a topic is a source of a declared derivation.
func (d *Derivation) Reads(topic string) bool {
	return d.Topic == topic || slices.ContainsFunc(d.Inputs, func(in Input) bool { return in.Topic == topic })
}

// Heads returns the steps that read the sources of a declared derivation, in the order of Sources.
func (d *Derivation) Heads() []*Derivation { return d.Steps()[:max(len(d.Inputs), 1)] }

// Replication returns the greatest replication factor among the sources of a declared derivation.
func (d *Derivation) Replication(i *Image) (most int16) {
	for _, topic := range d.Sources() {
		most = max(most, i.Topic(topic).Replication)
	}
	return most
}

// widestSource returns the first source with the most partitions.
func (d *Derivation) widestSource(i *Image) *Topic {
	return i.Topic(slices.MaxFunc(d.Sources(), func(a, b string) int { return cmp.Compare(i.Topic(a).Partitions, i.Topic(b).Partitions) }))
}

// perInput returns a copy of a head for each input, or else the head.
func (d *Derivation) perInput(head Derivation) []*Derivation {
	if len(d.Inputs) == 0 {
		return []*Derivation{&head}
	}
	heads := make([]*Derivation, len(d.Inputs))
	for i, in := range d.Inputs {
		h := head
		h.ID, h.Topic, h.SourcePartitions, h.FirstID, h.Step = in.ID, in.Topic, in.SourcePartitions, 0, &Step{Of: d, Input: i}
		heads[i] = &h
	}
	return heads
}

// beginInputs gives the inputs of d, which has just got its id, the ids of new heads.
func (d *Derivation) beginInputs(next *Image) {
	d.Inputs = slices.Clone(d.Inputs)
	for i := range d.Inputs {
		in := &d.Inputs[i]
		in.ID, in.SourcePartitions = d.ID, next.Topic(in.Topic).Partitions
		if i > 0 {
			in.ID = next.nextDerived
			next.nextDerived++
		}
	}
}

// CheckInputCount refuses too few or too many inputs, and a Topic that is not the first of them.
func (c PutDerivation) CheckInputCount() error {
	if n := len(c.Inputs); n > 0 && (n < 2 || n > MaxInputs || c.Topic != c.Inputs[0].Topic) {
		return errcode.New(errcode.InvalidRequest, "derivation %s: give either a topic, or 2 to %d inputs", c.Name, MaxInputs)
	}
	return nil
}

// checkInputs refuses inputs that are invalid, or differ from those of old, which is nil for a new derivation.
func (c PutDerivation) checkInputs(next *Image, old *Derivation) error {
	same := func(a, b Input) bool { return a.Topic == b.Topic && a.Key == b.Key }
	if old != nil && !slices.EqualFunc(old.Inputs, c.Inputs, same) {
		return errcode.New(errcode.AlreadyExists, "derivation %s reads %s, and its inputs and their keys cannot be changed; "+
			"repeat them, or create a derivation with another name", c.Name, strings.Join(old.Sources(), " and "))
	}
	if err := c.CheckInputCount(); err != nil {
		return err
	}
	for i, in := range c.Inputs {
		if _, err := next.mustTopic(in.Topic); err != nil {
			return err
		}
		if slices.Contains(c.Sources()[:i], in.Topic) {
			return errcode.New(errcode.InvalidRequest, "derivation %s has the input %s twice; derive a copy of it first", c.Name, in.Topic)
		}
		if _, err := next.ResolveStages(abi.PlaceDerivation, in.Topic, c.Stages); err != nil {
			return err
		}
	}
	return nil
}
