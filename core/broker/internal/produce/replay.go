package produce

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Letter is a dead letter that resumes at a stage of a write pipeline or derivation.
type Letter struct {
	Record    record.Record
	Key       string // a partition stores the output of one key once, as long as it remembers idempotency keys
	Topic     string // gets the records that no stage routes
	Partition int32
	// From is the first stage to run, of Stages in all. None runs if the two are equal.
	From, Stages int
	Version      uint64   // of the topic's pipeline, which From refers to unless Derived is set
	Derived      *Derived // nil for a write pipeline
}

// Derived is the derivation in which a Letter resumes, and the letter's position in its source.
type Derived struct {
	Name      string
	Pipeline  *transform.Pipeline
	Topic     string
	Partition int32
	Offset    int64
	Rekeyed   bool // an earlier stage changed the key
}

// replayKeyPrefix keeps the keys of replays apart from those of clients, which cannot begin with a zero byte.
const replayKeyPrefix = "\x00replay/"

// Replay runs the remaining stages on this broker, and appends their output like routed records. After INVALID_RECORD
// or MESSAGE_TOO_LARGE nothing is written, and the letter's key remains unused.
func (w *Writer) Replay(ctx context.Context, l Letter) (api.ReplayedLetter, error) {
	r, err := w.openProduce(ctx, l.Topic)
	if err != nil {
		return api.ReplayedLetter{}, err
	}
	defer r.close()
	if l.Derived == nil && r.pipeline.Version() != l.Version {
		return api.ReplayedLetter{}, errcode.New(errcode.RequestTimedOut, "the pipeline of %q is changing; retry", l.Topic)
	}
	run := resumption{produceRequest: r, Letter: l, key: keyProducer(replayKeyPrefix+l.Key, 0)}
	outputs, err := run.outputs(ctx)
	if err != nil {
		return api.ReplayedLetter{}, err
	}
	for _, o := range outputs {
		o.Batches[0].Data.SetProducer(record.Producer{ID: run.key, Epoch: 1})
	}
	from := r.sender(partition.Append{})
	var deliveries []delivery
	if l.Derived == nil {
		deliveries, err = r.prepareOutputs(ctx, outputs, partition.Append{})
	} else {
		from.passed = nil
		deliveries, err = r.inbound().prepare(ctx, from, outputs)
	}
	if err != nil {
		return api.ReplayedLetter{}, err
	}
	r.Observer.Received(l.Topic, 1, 1, record.SizeAlone(&l.Record))
	return run.write(ctx, from, deliveries)
}

// resumption is one Letter on its way.
type resumption struct {
	*produceRequest
	Letter
	key    int64 // the producer id that stands for Letter.Key
	sorted *transform.Outputs
	tally  account.Tally
	kept   bool // a record stays in Letter.Topic
	failed bool // a stage has made a new dead letter
}

// outputs returns what the letter becomes, routed records first.
func (r *resumption) outputs(ctx context.Context) ([]transform.Output, error) {
	r.sorted = transform.NewOutputs(r.Destinations, func(transform.Topic) transform.PartitionerOptions {
		return transform.PartitionerOptions{Sticky: true, Origin: r.key}
	})
	passes := r.From == r.Stages
	if passes || r.Derived == nil && r.From == 0 { // it arrives at the topic as it is
		arrived, err := r.arrive(ctx)
		if r.kept = passes; passes || err != nil {
			return arrived, err
		}
	}
	result, err := r.run(ctx)
	if err != nil {
		return nil, err
	}
	for _, f := range result.Faults {
		if r.failed = true; f.Outcome != pipeline.OutcomeDeadLettered { // whatever on_error says, the letter is not given up
			return nil, errcode.New(errcode.InvalidRecord, "%s", f.Message)
		}
	}
	r.tally.AddResult(result, 0, 1)
	r.kept = len(result.Own) > 0
	for _, e := range slices.Concat(result.Routed, result.Own) {
		if e.Topic == "" {
			e.Topic, e.Partition = r.Letter.Topic, r.Partition
			if r.Derived != nil && e.Key != nil && !bytes.Equal(e.Key, r.Record.Key) {
				e.Partition = transform.AnyPartition
			}
		}
		if err := r.sorted.Add(e.Topic, e.Partition, *e.Record, 0); err != nil {
			return nil, err
		}
	}
	return r.sorted.Finish()
}

// arrive checks the unchanged letter against the topic's size limit and schemas, and returns it as an output.
func (r *resumption) arrive(ctx context.Context) ([]transform.Output, error) {
	if err := r.topic.Routing().Fits(&r.Record, record.CodecNone); err != nil {
		return nil, err
	}
	alone := transform.NewOutputs(r.Destinations, nil)
	if err := alone.Add(r.Letter.Topic, r.Partition, r.Record, 0); err != nil {
		return nil, err
	}
	outputs, err := alone.Finish()
	if err != nil {
		return nil, err
	}
	if r.From == r.Stages {
		return outputs, r.checkLetterSchemas(ctx, nil, outputs)
	}
	return outputs, r.checkLetterSchemas(ctx, r.pipeline, outputs)
}

func (r *resumption) run(ctx context.Context) (*pipeline.Result, error) {
	p := r.pipeline
	in := pipeline.Input{
		Topic: r.Letter.Topic, Partition: r.Partition, Place: abi.PlaceWrite, BaseOffset: -1, Nonce: uint64(r.key),
		Records: []record.Record{r.Record}, From: r.From, Leave: r.leave,
	}
	if d := r.Derived; d != nil {
		p, in.Place, in.Topic, in.Partition, in.BaseOffset = d.Pipeline, abi.PlaceDerivation, d.Topic, d.Partition, d.Offset
	}
	if err := p.Err(); err != nil {
		return nil, err
	}
	if err := p.Busy(); err != nil {
		return nil, err
	}
	result := new(pipeline.Result)
	err := p.Run(ctx, in, result)
	if errors.Is(err, pipeline.ErrStatePlace) {
		return nil, errcode.New(errcode.InvalidRecord, "stage %d or a later one keeps state, which depends on the order of all "+
			"records; correct the stage or raise its grace, then run 'wasmill derive replay %s --from earliest' while %q still has the record",
			r.From, r.Derived.Name, in.Topic)
	}
	return result, err
}

func (r *resumption) leave(l *pipeline.Leaving) error {
	if d := r.Derived; d != nil {
		if l.DeadLetter && d.Rekeyed && bytes.Equal(l.Key, r.Record.Key) {
			l.Headers = append(slices.Clip(l.Headers), record.RecordHeader{Key: []byte(pipeline.HeaderRekeyed), Value: []byte("true")})
		}
		hopcount.Routes.Copy(l.Record, &r.Record)
	}
	hopcount.Restore(l.Record, &r.Record)
	if l.Topic == "" {
		return r.topic.Routing().Fits(l.Record, record.CodecNone)
	}
	if r.Derived == nil {
		if err := r.pipeline.CheckRoute(l); err != nil {
			return err
		}
	}
	return r.sorted.Check(l)
}

// write appends the deliveries durably, because the letter is marked as replayed next. If a stage splits the record, a
// failure of any part decides the outcome.
func (r *resumption) write(ctx context.Context, from sender, deliveries []delivery) (out api.ReplayedLetter, _ error) {
	duplicate := len(deliveries) > 0
	for i := range deliveries {
		d := &deliveries[i]
		offset, err := r.inbound().deliver(ctx, from, d)
		if err == nil {
			err = r.sync(ctx, d.Output)
		}
		if err != nil {
			return out, err
		}
		if r.failed = r.failed || len(d.letters) > 0; d.written {
			continue
		}
		duplicate = false
		count := sentRecords(d.Batches).Count
		if d.through != 0 {
			count = d.made.Written
		}
		if count > 0 {
			out.Written = append(out.Written, api.ReplayedCopy{Topic: d.Topic.Name, Partition: d.Number, Offset: offset})
		}
		written := []ProducedPartition{{Partition: d.Number, Count: count}}
		r.Observer.Produced(d.Topic.Name, &ProduceResult{Topic: d.Topic.Name, Partitions: written})
	}
	if r.Derived == nil && !duplicate { // a derivation has counted the record as dead-lettered
		r.pipeline.Count(r.tally)
	}
	switch {
	case duplicate:
		out.Outcome = api.ReplayDuplicate
	case r.failed:
		out.Outcome = api.ReplayDeadLettered
	case len(out.Written) == 0:
		out.Outcome = api.ReplayDropped
	case r.kept:
		out.Outcome = api.ReplayStored
	default:
		out.Outcome = api.ReplayRouted
	}
	return out, nil
}

func (r *resumption) sync(ctx context.Context, o transform.Output) error {
	to, err := r.Find(o.Topic, o.Number)
	if err != nil {
		return err
	}
	return to.Sync(ctx)
}
