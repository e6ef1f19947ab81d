package produce

import (
	"context"
	"errors"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// RefuseCompacted refuses a dead-letter topic in which letters with the same key would replace each other.
func RefuseCompacted(t *catalog.TopicState) error {
	if t.Config.Cleanup == metadata.CleanupDelete {
		return nil
	}
	return errcode.New(errcode.InvalidRequest,
		"dead-letter topic %q is compacted and would keep only one letter per key; use cleanup.policy=delete", t.Name)
}

// ReplacedDeadLetterTopic is the error for a topic that has taken the name of a queue's dead-letter topic.
func ReplacedDeadLetterTopic(name string) *errcode.Error {
	return errcode.New(errcode.AuthorizationFailed,
		"%q is no longer the dead-letter topic that the queue was set with; set the queue again to write to it", name)
}

// WriteDeadLetter writes a dead letter of a queue or sink. Unless id is 0, the topic must have that id.
//
// The letter is exempt from max.message.bytes, because the broker has already
// accepted its record. The topic's pipeline therefore runs here, and its output is appended like routed records.
func (w *Writer) WriteDeadLetter(ctx context.Context, topic string, id metadata.TopicID, letter record.Record) error {
	r, err := w.openProduce(ctx, topic)
	if err != nil {
		return err
	}
	defer r.close()
	if id != 0 && r.topic.ID != id {
		return ReplacedDeadLetterTopic(topic)
	}
	if err := RefuseCompacted(r.topic); err != nil && letter.Key != nil {
		return err
	}
	return r.writeLetter(ctx, &letter, false)
}

// WriteReply writes a response that a sink has received. Unlike a dead letter, it is subject to max.message.bytes, and
// the topic's pipeline may filter it out.
func (w *Writer) WriteReply(ctx context.Context, topic string, reply record.Record) error {
	r, err := w.openProduce(ctx, topic)
	if err != nil {
		return err
	}
	defer r.close()
	if size, limit := record.SizeAlone(&reply), r.topic.Config.MaxMessageBytes; size > limit {
		return errcode.New(errcode.MessageTooLarge, "the reply has %d bytes, and max.message.bytes of topic %q is %d", size, topic, limit)
	}
	if reply.Key == nil && r.topic.Config.Cleanup != metadata.CleanupDelete {
		return errcode.New(errcode.InvalidRecord, "the reply has no key, and topic %q is compacted", topic)
	}
	err = r.writeLetter(ctx, &reply, true)
	if r.pipeline != nil && errcode.Is(err, errcode.InvalidRecord) {
		return errors.Join(err, ErrPipelineRefusal)
	}
	return err
}

// ErrPipelineRefusal accompanies the refusal of a reply whose text can quote a pipeline's message.
var ErrPipelineRefusal = errors.New("the reply was refused in the write pipeline of the reply topic, or after it")

// writeLetter durably writes a dead letter or a reply, and keeps its hop count.
func (r *produceRequest) writeLetter(ctx context.Context, letter *record.Record, isReply bool) error {
	outputs, err := deadLetterOutputs(ctx, r, letter, isReply)
	if err == nil {
		err = r.checkLetterSchemas(ctx, nil, outputs)
	}
	if err != nil {
		return err
	}
	deliveries, err := r.prepareOutputs(ctx, outputs, partition.Append{})
	if err != nil {
		return err
	}
	r.Observer.Received(r.topic.Name, 1, 1, record.SizeAlone(letter))
	for i, o := range outputs {
		if err := r.inbound().deliverDurably(ctx, r.sender(partition.Append{}), &deliveries[i]); err != nil {
			return err
		}
		written := ProducedPartition{Partition: o.Number, Count: sentRecords(o.Batches).Count}
		r.Observer.Produced(o.Topic.Name, &ProduceResult{Topic: o.Topic.Name, Partitions: []ProducedPartition{written}})
	}
	return nil
}

// deadLetterOutputs runs a letter through the pipeline of the request's topic.
func deadLetterOutputs(ctx context.Context, r *produceRequest, letter *record.Record, isReply bool) ([]transform.Output, error) {
	topic, outputs := r.topic.Routing(), transform.NewOutputs(r.Destinations, nil)
	if record.SizeAlone(letter) > topic.MaxMessageBytes {
		outputs.SetCodec(record.CodecZstd)
	}
	number := record.PartitionForKey(letter.Key, topic.Partitions)
	if letter.Key == nil {
		number = int32(topic.Turn.Add(1) % uint32(topic.Partitions))
	}
	emitted := []pipeline.Emitted{{Record: letter}}
	if r.pipeline != nil {
		var err error
		emitted, err = transformDeadLetter(ctx, r.pipeline, outputs, pipeline.Input{
			Topic: topic.Name, Partition: number, Place: abi.PlaceWrite, BaseOffset: -1,
			Records: []record.Record{*letter},
		}, isReply)
		if err != nil {
			return nil, err
		}
	}
	for _, e := range emitted {
		if e.Topic == "" {
			e.Topic, e.Partition = topic.Name, number
		}
		hopcount.Restore(e.Record, letter)
		if err := outputs.Add(e.Topic, e.Partition, *e.Record, 0); err != nil {
			return nil, err
		}
	}
	return outputs.Finish()
}

// transformDeadLetter fails if no record is left, unless a reply was filtered out.
func transformDeadLetter(
	ctx context.Context, p *transform.Pipeline, outputs *transform.Outputs, in pipeline.Input, isReply bool,
) ([]pipeline.Emitted, error) {
	if err := p.Err(); err != nil {
		return nil, err
	}
	if err := p.Busy(); err != nil {
		return nil, err
	}
	in.Leave = func(l *pipeline.Leaving) error {
		if l.Topic == "" {
			return nil
		}
		if err := p.CheckRoute(l); err != nil {
			return err
		}
		return outputs.Check(l)
	}
	var result pipeline.Result
	if err := p.Run(ctx, in, &result); err != nil {
		return nil, err
	}
	v, what := result.Verdicts[0], "dead letter"
	if isReply {
		what = "reply"
	}
	if len(result.Own)+len(result.Routed) == 0 && (!isReply || v.Kind != pipeline.Dropped || v.Discarded) {
		return nil, errcode.New(errcode.InvalidRecord, "the pipeline of topic %q %s the %s (message: %q)", in.Topic, v.Kind, what, v.Message)
	}
	return append(result.Routed, result.Own...), nil
}
