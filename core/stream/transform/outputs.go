package transform

import (
	"fmt"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Output is what one partition of another topic gets.
type Output struct {
	Topic Topic
	Part
	// Fallback marks a topic to which on_error can send the records of a failed route; see Planned.SortRoutesFirst.
	Fallback bool
	// Deleted marks a topic that was deleted after an earlier attempt had stored the records. Nothing is to be written.
	Deleted bool
}

// Data returns the batches as one slice, or nil if there are none.
func (o Output) Data() []byte {
	if len(o.Batches) == 0 {
		return nil
	}
	return Join(o.Batches)
}

// IsFallback implements barrier.Output.
func (o Output) IsFallback() bool { return o.Fallback }

// TopicName implements barrier.Output.
func (o Output) TopicName() string { return o.Topic.Name }

// Outputs sorts the records that leave a pipeline for other topics. A topic is looked up at its first
// record, and that state of it is used for all of them. Not for concurrent use.
type Outputs struct {
	topics  Topics
	options func(Topic) PartitionerOptions
	codec   record.Codec
	sorted  []*Partitioner // in the order of their first records

	rerouted map[int]bool // by Leaving.Source of the current run: on_error has applied because a topic was deleted
}

// NewOutputs makes an empty collection. options says how a topic's records are collected; nil for the zero
// options.
func NewOutputs(topics Topics, options func(Topic) PartitionerOptions) *Outputs {
	return &Outputs{topics: topics, options: options}
}

// Topic is the state of a topic that is used for all records. It is looked up at the first call for that name,
// of Topic or Add.
func (o *Outputs) Topic(name string) (Topic, error) {
	p, err := o.partitioner(name)
	if err != nil {
		return Topic{}, err
	}
	return p.topic, nil
}

// SetCodec says how the records that follow are compressed: as those were that they come of.
func (o *Outputs) SetCodec(c record.Codec) { o.codec = c }

// Codec is what SetCodec said last.
func (o *Outputs) Codec() record.Codec { return o.codec }

// Check refuses a record that a pipeline routes where it cannot go: to a topic or partition (AnyPartition: by key) that does
// not exist, or one that cannot store it. That is the failure of the stage. It takes no room in a plan.
func (o *Outputs) Check(l *pipeline.Leaving) error {
	find := o.Topic
	planned, ok := o.topics.(*Planned)
	if ok {
		find = planned.lookUp
	}
	t, err := find(l.Topic)
	if ok && planned.closed {
		err = o.checkRerouted(planned, l, err)
	}
	if err == nil && l.Partition != AnyPartition {
		err = t.Check(l.Partition)
	}
	if err == nil && l.DeadLetter {
		err = t.fitDeadLetter(l.Record, o.codec)
	} else if err == nil {
		err = t.Fits(l.Record, o.codec)
	}
	if err != nil {
		return fmt.Errorf("route: %w", err)
	}
	return nil
}

// checkRerouted refuses a route that the destination could omit; see Planned.Repeats. missing is the error of the lookup.
func (o *Outputs) checkRerouted(planned *Planned, l *pipeline.Leaving, missing error) error {
	if missing != nil && planned.hasStatus(l.Topic, topicDeleted) {
		if o.rerouted == nil {
			o.rerouted = map[int]bool{}
		}
		o.rerouted[l.Source] = true
	} else if missing == nil && o.rerouted[l.Source] && planned.hasStatus(l.Topic, topicBegun) {
		return fmt.Errorf("an earlier stage's destination was deleted during the write, and topic %q already has other "+
			"records of that write", l.Topic)
	}
	return missing
}

// BeginRun must precede each run of a pipeline that calls Check.
func (o *Outputs) BeginRun() { clear(o.rerouted) }

// Add puts a record, number index of the request or the source, into its destination's batch. The record is
// copied.
func (o *Outputs) Add(topicName string, number int32, r record.Record, index int) error {
	return o.AddRef(topicName, number, &r, index)
}

// AddRef is Add without a copy of the argument; see record.Builder.AppendRef.
func (o *Outputs) AddRef(topicName string, number int32, r *record.Record, index int) error {
	p, err := o.partitioner(topicName)
	if err != nil {
		return err
	}
	p.SetCodec(o.codec)
	return p.add(r, number, index)
}

// Held is the memory that the records take that were added.
func (o *Outputs) Held() int {
	n := 0
	for _, p := range o.sorted {
		n += p.held()
	}
	return n
}

// Bytes is what the records take that were added, before compression.
func (o *Outputs) Bytes() int {
	n := 0
	for _, p := range o.sorted {
		n += p.taken
	}
	return n
}

// Release lets other batches use the memory of those with PartitionerOptions.Pooled. It must be left out while an append may still
// read them, as after its failure.
func (o *Outputs) Release() {
	for _, p := range o.sorted {
		for _, builder := range p.lent {
			builders.Put(builder)
		}
		p.lent = nil
	}
}

func (o *Outputs) partitioner(name string) (*Partitioner, error) {
	for _, p := range o.sorted { // there are few
		if p.topic.Name == name {
			return p, nil
		}
	}
	t, err := o.topics.Topic(name)
	if err != nil {
		return nil, err
	}
	var options PartitionerOptions
	if o.options != nil {
		options = o.options(t)
	}
	options.oversize = true // Check enforces max.message.bytes, which a dead letter may exceed
	p := NewPartitioner(t, options)
	o.sorted = append(o.sorted, p)
	return p, nil
}

// Finish returns what is to be written, by topics in the order of their first records, and then by
// partition. Nothing can be added afterwards.
func (o *Outputs) Finish() ([]Output, error) {
	var outputs []Output
	for _, p := range o.sorted {
		parts, err := p.Finish()
		if err != nil {
			return nil, err
		}
		for _, part := range parts {
			outputs = append(outputs, Output{Topic: p.topic, Part: part})
		}
	}
	return outputs, nil
}
