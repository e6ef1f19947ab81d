package produce

import (
	"context"
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Direct is one batch for a partition that this broker leads. It is never forwarded, and is written or refused whole.
type Direct struct {
	Topic     string
	Partition int32
	Batch     []byte // patched in place
	// Submitted, unless nil, is called when the batch has its place in the log, before it is committed. A batch that is
	// appended after that follows it. It is not called for a batch that is refused or a duplicate.
	Submitted func()
	// Retried says that the client sends the batch again after a retriable error, and so has no earlier one outstanding.
	Retried bool
}

// DirectResult is the outcome of a Direct write.
type DirectResult struct {
	BaseOffset int64            // record i has this offset plus i, or a later one after added records; -1 if unknown
	LogStart   int64            // -1 after an error
	Rejected   []RejectedRecord // by index; the error is then INVALID_RECORD, and nothing was written or routed
}

// ProduceDirect implements broker.Partitions.Append. A failure does not abort the batch's transaction.
func (w *Writer) ProduceDirect(ctx context.Context, d Direct) (DirectResult, error) {
	failed := DirectResult{BaseOffset: -1, LogStart: -1}
	r, err := w.openProduceIn(ctx, d.Topic, nil, d.Batch)
	if err != nil {
		return failed, err
	}
	defer r.close()
	r.direct, r.relayed = &d, true
	at, err := r.topic.Place(d.Partition)
	if err != nil {
		return failed, err
	}
	if !at.Here() {
		return failed, at.Elsewhere()
	}
	if _, rest, err := record.Split(d.Batch); len(d.Batch) == 0 || err == nil && len(rest) > 0 {
		return failed, errcode.New(errcode.InvalidRecord, "produce to %q: send exactly one batch per partition", d.Topic)
	}
	batches, err := r.check(ctx, d.Partition, d.Batch)
	if err != nil {
		return failed, err
	}
	if r.pipeline == nil {
		if failed.Rejected, err = r.checkKeys(ctx, d.Batch); err != nil {
			return failed, err
		}
	}
	parts := append(r.few.parts[:0], transform.Part{Number: d.Partition, Batches: batches})
	result, err := r.produce(ctx, parts, size{batches: 1, records: batches[0].Count(), bytes: len(d.Batch)})
	if errors.Is(err, partition.ErrUnknownProducer) {
		return failed, errcode.New(errcode.Overloaded, "%w; the batch is accepted when it is retried", err)
	}
	if errcode.Is(err, errcode.OutOfOrderSequence) && !d.Retried && mayHaveRouted(at.Replica, d.Batch) {
		return failed, errcode.New(errcode.Overloaded, "an earlier batch may have been routed in part; retry in order: %w", err)
	}
	if err != nil {
		failed.Rejected = r.out.result.Rejected
		return failed, err
	}
	return DirectResult{BaseOffset: result.Partitions[0].BaseOffset, LogStart: at.Replica.Bounds().LogStart}, nil
}

// mayHaveRouted reports whether a batch that is missing before b may have been routed, perhaps by a former leader.
// After a change of leader, librdkafka can send b before it has queued the missing batch again. It would answer
// OUT_OF_ORDER_SEQUENCE by sending both in a new epoch, and destinations would then store the routed records twice.
func mayHaveRouted(p *partition.Partition, b record.Batch) bool {
	plan, err := p.Plan(b.ProducerID())
	return plan != "" || err != nil
}

// refusal returns why a direct write must not store or route what its pipeline made.
func (r *produceRequest) refusal(made *transform.Rewritten) error {
	if r.direct == nil || len(made.Rejected)+len(made.Keyless) == 0 {
		return nil
	}
	if len(made.Rejected) == 0 {
		return r.keylessError()
	}
	first := made.Rejected[0]
	return errcode.New(errcode.InvalidRecord,
		"produce to %q: the batch was refused because the pipeline rejected %d of its records, first record %d (%s: %s); "+
			"set the stage's on_error to dead_letter to accept the others",
		r.topic.Name, len(made.Rejected), first.Index, first.Module, first.Message)
}

// afterRouting returns the error of a write that failed after it may have routed records. Kafka's clients take other
// errors than a timeout to mean that nothing was written: they may give up, commit the rest, or reuse the sequences. A
// permanent error in a transaction stays, because it prevents the commit.
func (r *produceRequest) afterRouting(made *transform.Rewritten, err error) error {
	if r.direct == nil || len(made.Routed) == 0 || r.transaction != nil && !errcode.From(err).Retriable() {
		return err
	}
	return errcode.New(errcode.RequestTimedOut, "the batch may have been routed in part; retry it: %w", err)
}

// refuse reports the rejected records of a refused batch.
func (r *produceRequest) refuse(made *transform.Rewritten, refusal error) error {
	rejected := slices.Clone(made.Rejected)
	for _, index := range made.Keyless[:min(len(made.Keyless), maxKeyless)] {
		rejected = append(rejected, transform.Rejected{Index: index, Message: keylessProblem})
	}
	slices.SortFunc(rejected, func(a, b transform.Rejected) int { return a.Index - b.Index })
	r.out.verdicts(&transform.Rewritten{Rejected: rejected}, nil)
	made.CountRefused()
	return refusal
}

func (r *produceRequest) compacted() bool {
	policy := r.topic.Config.Cleanup
	return policy == metadata.CleanupCompact || policy == metadata.CleanupBoth
}

const keylessProblem = "a record has no key, but the topic is compacted; give every record a key"

func (r *produceRequest) keylessError() error {
	return errcode.New(errcode.InvalidRecord, "produce to %q: %s", r.topic.Name, keylessProblem)
}

// checkKeys refuses records without a key in a compacted topic, and lists those of the first such batch.
func (r *produceRequest) checkKeys(ctx context.Context, batches []byte) (keyless []RejectedRecord, _ error) {
	if !r.compacted() {
		return nil, nil
	}
	u := request.Unpackers.Get().(*record.Unpacker)
	defer request.Unpackers.Put(u)
	for batch, err := range record.All(batches) {
		if err == nil {
			err = u.Decode(ctx, r.budget, batch)
		}
		if err != nil {
			return nil, transform.BatchError(r.topic.Name, 0, 0, err)
		}
		for i := range u.Records {
			if u.Records[i].Key == nil && len(keyless) < maxKeyless {
				keyless = append(keyless, RejectedRecord{Index: i, Message: keylessProblem})
			}
		}
		u.Release()
		if keyless != nil {
			return keyless, r.keylessError()
		}
	}
	return nil, nil
}

// maxKeyless bounds the records without a key that a refusal lists.
const maxKeyless = 1000
