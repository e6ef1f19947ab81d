package derive

import (
	"context"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// output is the kind of the topic that gets the results which are not routed: a topic of the user (topicOutput), or the
// shuffle topic of a head (shuffleOutput).
type output interface {
	// fits refuses a record that the topic cannot store.
	fits(s *segment, r *record.Record) error
	// prepare follows a run, before its results are taken.
	prepare(ctx context.Context, s *segment, result *pipeline.Result) error
	// add adds one or more results from the start of own, all of one source record, and returns their number. routed says
	// whether that record also has routed results.
	add(s *segment, result *pipeline.Result, own []pipeline.Emitted, routed bool) (added int, err error)
}

// outputOf chooses by the pipeline, because a head may have to finish the writes of a version without a shuffle.
func outputOf(p *transform.Pipeline) output {
	if p.Partitioning().Shuffles() {
		return &shuffleOutput{}
	}
	return topicOutput{}
}

// topicOutput writes results as they are.
type topicOutput struct{}

func (topicOutput) fits(s *segment, r *record.Record) error {
	return s.Output.Fits(r, s.Outputs.Codec())
}

// prepare pauses a tail without stages at a row that the output has ceased to accept since the head checked it.
func (o topicOutput) prepare(ctx context.Context, s *segment, result *pipeline.Result) error {
	if s.pipeline.Partitioning().BareTail && !s.onRows() {
		return transform.PauseAtRefused(ctx, s.pipeline, result, func(l *pipeline.Leaving) error { return o.fits(s, l.Record) })
	}
	return s.task.input.check(ctx, s, result)
}

func (topicOutput) add(s *segment, _ *pipeline.Result, own []pipeline.Emitted, _ bool) (int, error) {
	e := &own[0]
	return 1, s.addResult(s.Output.Name, s.task.input.partitionFor(s, e), e)
}

// addResult adds a result for a topic of the user. In a table, the total of the group without a name has the empty key, because
// a record without a key would not replace the earlier total.
func (s *segment) addResult(topic string, number int32, e *pipeline.Emitted) error {
	r := e.Record
	if r.Key == nil && s.pipeline.Partitioning().Aggregates && s.isTable(topic) {
		r = new(*r)
		r.Key = []byte{}
	}
	return s.Outputs.AddRef(topic, number, r, int(s.offsetOf(e.Source)))
}

// isTable reports whether a topic is compacted. It decides once in a segment.
func (s *segment) isTable(topic string) bool {
	compacted, known := s.tables[topic]
	if !known {
		if s.tables == nil {
			s.tables = map[string]bool{}
		}
		to := s.task.Image().Topic(topic)
		compacted = to != nil && to.Compacted()
		s.tables[topic] = compacted
	}
	return compacted
}

// shuffleOutput sends each result to the partition of its group, and wraps its key in a shuffle.Envelope.
type shuffleOutput struct {
	wrappedKey []byte // of the record at hand
}

// fits also refuses a record that leaves no room for its envelope.
func (*shuffleOutput) fits(s *segment, r *record.Record) error {
	if size, limit := record.SizeAlone(r), metadata.ShuffleMessageBytes-shuffle.MaxOverhead; size > limit {
		return errcode.New(errcode.MessageTooLarge, "the record has %d bytes, and at most %d can be repartitioned", size, limit)
	}
	if s.pipeline.Partitioning().BareTail { // the tail has no stage that could fail on it
		output, err := s.task.options.Topics.Topic(s.task.Meta.Declared().Output)
		if err == nil {
			return output.Fits(r, s.Outputs.Codec())
		}
	}
	return s.Output.Fits(r, record.CodecNone)
}

// prepare chooses the partitions. It pauses at a large record if there is no stage to fail on it.
func (o *shuffleOutput) prepare(ctx context.Context, s *segment, result *pipeline.Result) error {
	if s.onRows() { // the results are lists, which have their partitions
		return nil
	}
	if s.pipeline.StageName(0) == "" {
		if err := transform.PauseAtRefused(ctx, s.pipeline, result, func(l *pipeline.Leaving) error { return o.fits(s, l.Record) }); err != nil {
			return err
		}
	}
	return s.pipeline.Partitioning().Assign(ctx, result.Own, s.compared, s.task.Number, s.Output.Partitions)
}

// add adds all parts of one source record. It leaves the counting of that record to the tail, and tells the tail the
// outcome of the parts that do not go there.
func (o *shuffleOutput) add(s *segment, result *pipeline.Result, own []pipeline.Emitted, routed bool) (int, error) {
	source, parts := own[0].Source, 1
	for parts < len(own) && own[parts].Source == source {
		parts++
	}
	var before account.Partial
	outcome := result.Outcome(source)
	if !s.isTick() {
		s.tally.Omit(outcome)
	}
	if (outcome != pipeline.OutcomeStored || routed) && !s.isTick() {
		before = account.Partial{Outcome: outcome, Discarded: s.discards[source]}
	}
	return parts, o.forward(s, own[:parts], s.offsetOf(source), before)
}

// forward wraps the parts of the source record at an offset. The partition of the first part counts the record.
func (o *shuffleOutput) forward(s *segment, parts []pipeline.Emitted, offset int64, before account.Partial) error {
	t, by := s.task, s.pipeline.Partitioning()
	var last map[int32]int // the index of each partition's last part
	if len(parts) > 1 {
		last = map[int32]int{}
		for i, e := range parts {
			last[e.Partition] = i
		}
		if by.BareTail && !by.Rows { // no partition can tell whether all parts are overtaken
			before = before.With(account.Partial{Outcome: pipeline.OutcomeStored})
		}
	}
	envelope := shuffle.Envelope{Head: by.Head, Input: step.Input(t.Meta), Partition: t.Number, Offset: offset, Sources: s.Plan.Sources}
	for i := range parts {
		e := &parts[i]
		envelope.Rekeyed, envelope.Counted = !by.Rows && !s.keepsKey(e), e.Partition != parts[0].Partition || s.isTick()
		envelope.More, envelope.Before = last != nil && i < last[e.Partition], before.Byte()
		if envelope.Counted {
			envelope.Before = account.Partial{Discarded: before.Discarded}.Byte()
		}
		wrapped := *e.Record
		o.wrappedKey = envelope.Wrap(o.wrappedKey[:0], e.Key)
		wrapped.Key = o.wrappedKey
		t.gate.NoteShuffled(record.SizeAlone(&wrapped) - record.HeaderSize)
		if err := s.Outputs.AddRef(s.Output.Name, e.Partition, &wrapped, int(offset)); err != nil {
			return err
		}
	}
	return nil
}
