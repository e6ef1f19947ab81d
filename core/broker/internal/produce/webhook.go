package produce

import (
	"context"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/core/task/backoff"
)

// A webhook is a request with a key (see once.go) that differs in three ways, because its sender cannot be told to
// choose a new key:
//
//   - The key alone identifies it. Senders change headers, and even the body, between attempts.
//   - A rejection does not use the key up. Otherwise a redelivery after a repair of the pipeline would be acknowledged
//     as a duplicate although nothing was stored.
//   - If another partition knows the key, as after partitions were added, the write goes there. That partition
//     reports the duplicate, or completes a write that was interrupted after routing. Before a write,
//     every leader of the topic records a claim, so that concurrent requests cannot choose different partitions.

// claimWait is how long a webhook waits for a concurrent one with its key.
const claimWait = 5 * time.Second

// webhookEpoch marks the batch of a webhook, also for a leader to which it is forwarded. No contentEpoch has this value.
const webhookEpoch = 0

func isWebhook(b record.Batch) bool {
	return b.ProducerID() >= partition.FirstKeyID && b.ProducerEpoch() == webhookEpoch
}

// ProduceWebhook writes a record once per key. The error is INVALID_RECORD if the write pipeline rejects it. An
// unreachable partition must not stop a webhook: GitHub does not retry, so a rare duplicate is better.
func (w *Writer) ProduceWebhook(ctx context.Context, topicName, key string, rec record.Record) (*ProduceResult, error) {
	r, err := w.openProduce(ctx, topicName)
	if err != nil {
		return nil, err
	}
	defer r.close()
	r.keyed = true
	parts, err := r.collectWebhook(key, InputRecord{Record: rec, Partition: transform.AnyPartition})
	if err != nil {
		return nil, err
	}
	if err := r.checkKey(ctx, key, parts); err != nil {
		number, err := r.findOriginal(ctx, key, err)
		if err != nil {
			return nil, err
		}
		if parts, err = r.collectWebhook(key, InputRecord{Record: rec, Partition: number}); err != nil {
			return nil, err
		}
	}
	return r.produce(ctx, parts, sizeOfRecords(parts, 1))
}

// findOriginal takes an error of checkKey, and returns the partition that knows the key. If another request has only
// claimed the key, it waits for that request's write.
func (r *produceRequest) findOriginal(ctx context.Context, key string, refusal error) (int32, error) {
	number, known := partitionOfKey(refusal)
	if known {
		return number, nil
	}
	if errcode.Is(refusal, errcode.IdempotencyKeyReused) {
		ctx, cancel := context.WithTimeout(ctx, claimWait)
		defer cancel()
		for retries := backoff.New(claimWait/500, claimWait/10); ctx.Err() == nil; retries.Wait(ctx.Done()) {
			if number, known = partitionOfKey(r.checkKey(ctx, key, nil)); known {
				return number, nil
			}
		}
	}
	return 0, refusal
}

// claimWebhook claims the key of a check, if that is for a webhook.
func (r *produceRequest) claimWebhook(m *peerapi.CheckKey) error {
	number := slices.IndexFunc(m.Epochs, func(epochs []int16) bool { return slices.Contains(epochs, webhookEpoch) })
	if number < 0 || r.claims.take(claimKey{r.topic.ID, int32(len(m.Epochs)), keyProducer(m.Key, 0)}, int32(number), time.Now()) {
		return nil
	}
	return errcode.New(errcode.IdempotencyKeyReused,
		"produce to %q: a webhook with the same id and another key has just arrived, and is not stored yet", r.topic.Name)
}

func (r *produceRequest) collectWebhook(key string, rec InputRecord) ([]transform.Part, error) {
	parts, err := r.collectOnce(key, []InputRecord{rec})
	if err == nil {
		parts[0].Batches[0].Data.SetProducer(record.Producer{ID: keyProducer(key, 0), Epoch: webhookEpoch})
	}
	return parts, err
}

// partitionOfKey returns the partition that an error of checkKey names.
func partitionOfKey(err error) (int32, bool) {
	if !errcode.Is(err, errcode.IdempotencyKeyReused) {
		return 0, false
	}
	switch number := errcode.From(err).Fields["partition"].(type) {
	case int32:
		return number, true
	case int64: // from another broker
		return int32(number), true
	}
	return 0, false
}

// refusal is produceRequest.refusal, and also refuses a webhook that the pipeline has rejected.
func (u *sequencedUnit) refusal(made *transform.Rewritten) error {
	if len(made.Rejected) > 0 && isWebhook(u.batches[0].Data) {
		return WebhookRejected(RejectedRecord(made.Rejected[0]))
	}
	return u.produceRequest.refusal(made)
}

// WebhookRejected is the error for a webhook that the write pipeline has rejected.
func WebhookRejected(r RejectedRecord) error {
	return errcode.New(errcode.InvalidRecord, "the write pipeline rejected the webhook: %s", r.Message)
}
