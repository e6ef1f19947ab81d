package produce

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// A batch that was routed in part can meet a rejection when it is retried, because a destination was deleted or has a new
// pipeline. It cannot be refused as a whole, and the producer's later batches wait behind it. It is resolved in this order:
//
//  1. The current pipeline finishes it, if that routes the same records to the topics that already have some.
//  2. It is retried for stallLimit, in which the destination may be created again or corrected.
//  3. It fails with ROUTING_CHANGED. The routed records stay.

// stallLimit is how long a rejection may block a batch that was routed in part.
const stallLimit = 15 * time.Second

// partlyRouted describes the earlier attempts of a batch.
type partlyRouted struct {
	plan    transform.Plan
	holders []transform.Topic // see sequencedUnit.holders
}

// unblock resolves a batch whose repetition a has failed with cause. current is the attempt by the current pipeline.
// Its last resort is a failure, because acknowledging the records of a deleted topic would hide their loss.
func (u *sequencedUnit) unblock(ctx context.Context, a, current *sequencedAttempt, earlier partlyRouted, cause error) error {
	rejected := errcode.Is(cause, errcode.InvalidRecord)
	if rejected && u.canTakeOver(a, current, earlier) {
		a.Release()
		*a = *current
		return u.fixPlan(ctx, a)
	}
	if rejected && u.stalls.exceeded(u.position(earlier.plan.Routing), time.Now()) {
		return u.abandon(ctx, earlier.plan, u.abandoned(cause))
	}
	return errcode.New(errcode.RequestTimedOut,
		"the batch was routed in part; retry it, after creating any destination that was deleted or removing its route: %w", cause)
}

// canTakeOver reports whether the current attempt can replace the repetition without a duplicate or an omission. The
// holders skip the batch, so both attempts must give them the same records.
func (u *sequencedUnit) canTakeOver(repetition, current *sequencedAttempt, earlier partlyRouted) bool {
	plan, holders := earlier.plan, earlier.holders
	allHoldersKnown := len(u.existingTopics(plan)) < plan.Len()
	if !allHoldersKnown || current.refusal != nil || current.routing != plan.Routing || len(current.Routed) == 0 {
		return false
	}
	held := func(a *sequencedAttempt) []transform.Output {
		return slices.DeleteFunc(slices.Clone(a.Routed), func(o transform.Output) bool {
			return !slices.ContainsFunc(holders, func(t transform.Topic) bool { return t.ID == o.Topic.ID })
		})
	}
	return keepsRoutes(held(current), held(repetition)) && keepsRoutes(held(repetition), held(current))
}

// abandon ends the run of a batch that cannot be finished, and then returns failure.
func (u *sequencedUnit) abandon(ctx context.Context, plan transform.Plan, failure error) error {
	batch := u.batches[0].Data
	if _, err := u.planner().FixPlan(ctx, batch, plan.Abandon(batch, u.identity()).Encode()); err != nil {
		return errcode.New(errcode.RequestTimedOut, "the batch was routed in part; retry it: %w", err)
	}
	return failure
}

// wasAbandoned reports whether the batch repeats the one that was abandoned. Accepting it would route its records again,
// which only a webhook may do; see restartWebhook.
func (u *sequencedUnit) wasAbandoned(plan transform.Plan) bool {
	return plan.Abandoned() && !isWebhook(u.batches[0].Data) && plan.Routing == plan.Abandon(u.batches[0].Data, u.identity()).Routing
}

// identity tells the retries of a batch from other batches with its first sequence. Kafka clients can reuse the sequences
// of a failed batch. Other clients must not, and their retries need not have the same bytes.
func (u *sequencedUnit) identity() uint64 {
	epoch := uint64(u.batches[0].Data.ProducerEpoch()) << 1 // a run's lowest bit is always set
	if u.direct == nil {
		return epoch
	}
	return epoch ^ u.digest()
}

func (u *sequencedUnit) abandoned(cause error) error {
	return errcode.New(errcode.RoutingChanged,
		"produce to %q: the batch was routed in part, and its other records were not written: %v; check its destination "+
			"topics, and send the missing records with a new producer id or epoch", u.topic.Name, cause)
}

// stalls remembers since when batches have been blocked on this broker. It is safe for concurrent use.
type stalls struct {
	mu    sync.Mutex // covers since
	since map[partition.Position]time.Time
}

// forgetStallAfter bounds the memory for batches that were finished or never retried.
const forgetStallAfter = time.Hour

// exceeded notes that the batch with a position is blocked, and reports whether it has been for stallLimit.
func (s *stalls) exceeded(batch partition.Position, now time.Time) bool {
	batch.Plan = "" // some clients encode a batch again for each retry
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.since[batch]; !known {
		if s.since == nil {
			s.since = map[partition.Position]time.Time{}
		}
		maps.DeleteFunc(s.since, func(_ partition.Position, since time.Time) bool { return now.Sub(since) > forgetStallAfter })
		s.since[batch] = now
	}
	return now.Sub(s.since[batch]) >= stallLimit
}
