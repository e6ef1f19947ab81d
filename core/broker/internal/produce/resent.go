package produce

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// A Kafka producer raises its epoch by itself when any of its batches fails or expires. librdkafka then renumbers the
// outstanding batches of all partitions from 0, including one that was routed in part:
//
//	producer                             partition A                        destination
//	sends batch 7..9 to A, epoch 0       routes it, times out               has 7..9 of epoch 0
//	partition B refuses another batch
//	sends the same records as 0..2,      must not route them again
//	epoch 1
//
// A destination therefore stores a fingerprint of the batch with its position. The first batch of an epoch is finished
// under the old plan and position if it has the fingerprint of the batch that its own partition was waiting for.
//
// A batch that its own partition has committed is never matched: a second one with equal records may be intended.

// digest identifies the records of the batch, whatever its epoch and sequences.
func (u *sequencedUnit) digest() uint64 {
	if batch := u.batches[0].Data; u.digested == 0 {
		d := xxhash.NewWithSeed(uint64(batch.BaseTimestamp()))
		_, _ = d.Write(batch.Payload()) // it cannot fail
		u.digested = d.Sum64()
	}
	return u.digested
}

// mayRenumber reports whether the batch's producer may send it again in another epoch. The new epoch of a transactional
// producer aborts the routed records instead.
func (u *sequencedUnit) mayRenumber() bool { return u.direct != nil && u.transaction == nil }

// fingerprint is stored as the Plan of the batch's positions. It is empty if the batch cannot be renumbered.
func (u *sequencedUnit) fingerprint() string {
	if !u.mayRenumber() {
		return ""
	}
	return string(binary.BigEndian.AppendUint64(nil, u.digest()))
}

// findResent sets u.resumes if an earlier epoch, whose plan is still in force, has routed a part of the batch. current is
// the attempt by the current pipeline.
func (u *sequencedUnit) findResent(ctx context.Context, current *sequencedAttempt, plan transform.Plan) error {
	batch := u.batches[0].Data
	if !u.mayRenumber() || plan.Len() == 0 || plan.Abandoned() || batch.ProducerEpoch() <= plan.Routing.Epoch || batch.BaseSequence() != 0 {
		return nil
	}
	epoch, next, written := u.planner().NextSequence(batch.ProducerID())
	if written && epoch != plan.Routing.Epoch { // an epoch in between has finished the batch
		return nil
	}
	origin, fingerprint := routeOrigin{u.key(), plan.Routing.Run}.String(), u.fingerprint()
	isMissingBatch := func(at partition.Position) bool {
		return at.Plan == fingerprint && (!written || at.Next == int64(record.AddSequence(next, batch.LastOffsetDelta()))+1)
	}
	var unknown error
	for _, topic := range u.existingTopics(plan) {
		// An unavailable topic must not stop a producer that no longer writes to it.
		needed := slices.ContainsFunc(current.Routed, func(o transform.Output) bool { return o.Topic.ID == topic.ID })
		for at, err := range u.claimAll(ctx, topic, origin) {
			if err == nil && isMissingBatch(at) {
				u.resumes = &at
				return nil
			}
			if err != nil && needed {
				unknown = err
			}
		}
	}
	if unknown != nil {
		return errcode.New(errcode.RequestTimedOut,
			"produce to %q: cannot determine whether the producer's previous epoch routed part of the batch; retry: %w", u.topic.Name, unknown)
	}
	return nil
}
