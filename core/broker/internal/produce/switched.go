package produce

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// checkNotSwitched refuses to finish a batch with a replaced version of the pipeline if the missing records would then pass the
// new version of a later step. See metadata.Revision.Switched.
func (u *sequencedUnit) checkNotSwitched(ctx context.Context, a *sequencedAttempt, plan transform.Plan) error {
	replaced := u.Image().RetiredPipeline(u.topic.Name, plan.Version)
	if replaced == nil {
		return nil
	}
	mixes := a.Written > 0 && slices.Contains(replaced.Switched, u.topic.Name)
	for _, o := range a.Routed {
		if mixes || o.Deleted || !slices.Contains(replaced.Switched, o.Topic.Name) {
			continue
		}
		written, err := u.inbound().reached(ctx, u.sender(u.routedBy(a.routing)), o)
		if err != nil {
			return errcode.New(errcode.RequestTimedOut, "the batch was routed in part; retry it: %w", err)
		}
		mixes = !written
	}
	if !mixes {
		return nil
	}
	cause := errors.New("a deployment has replaced it together with a step that gets its records")
	return u.giveUp(ctx, plan, a.Routed, u.routingChanged(plan.Version, cause))
}

// giveUp takes the error of a batch that its version of the pipeline cannot finish. routed is what that version routes, or nil
// if it cannot run.
func (u *sequencedUnit) giveUp(ctx context.Context, plan transform.Plan, routed []transform.Output, err error) error {
	switch {
	case !errcode.Is(err, errcode.RoutingChanged):
		return err
	case isWebhook(u.batches[0].Data):
		return u.restartWebhook(ctx, plan, routed)
	case u.direct != nil:
		return u.abandon(ctx, plan, err)
	}
	return err
}

// restartWebhook lets a webhook pass the current pipeline, because its sender can neither choose a new id nor send a part. A topic
// or partition that already has the records of the old plan gets no more. If that cannot rule out a repetition, the webhook is
// refused and keeps the old plan.
//
// It stores the position of the new plan before that plan is fixed, so every later attempt skips it too.
func (u *sequencedUnit) restartWebhook(ctx context.Context, old transform.Plan, routed []transform.Output) error {
	a, err := u.attempt(ctx, partition.Peeked{Plan: old.Abandon(u.batches[0].Data, u.identity()).Encode()})
	if err != nil {
		return err
	}
	defer a.Release()
	if a.refusal != nil {
		return u.refuse(&a.Rewritten, a.refusal)
	}
	if len(a.Routed) == 0 {
		return u.abandon(ctx, old, partition.ErrOtherPlan)
	}
	earlier := earlierRoutes{u.position(old.Routing), routed, u.keepsRecordsWhole(ctx, old.Version)}
	if err := u.skipStored(ctx, &a, old, earlier); errcode.Is(err, errcode.RoutingChanged) {
		return err
	} else if err != nil {
		return errcode.New(errcode.RequestTimedOut, "the webhook was routed in part; retry it: %w", err)
	}
	if err := u.fixPlan(ctx, &a); err != nil {
		return err
	}
	return partition.ErrOtherPlan
}

// keepsRecordsWhole reports whether neither a replaced version nor the current one can divide a record. Their outputs for a topic
// then stand for the same record, even if they differ.
func (u *sequencedUnit) keepsRecordsWhole(ctx context.Context, version uint64) bool {
	image := u.Image()
	old, current := image.RetiredPipeline(u.topic.Name, version), image.Pipeline(u.topic.Name)
	if old == nil || current == nil {
		return false
	}
	stages, err := u.Loader.ShuffleStages(ctx, image, slices.Concat(old.Stages, current.Stages))
	return err == nil && !shuffle.Has(stages, builtin.Splits|builtin.Unknown)
}

// earlierRoutes is what a replaced plan does with a webhook.
type earlierRoutes struct {
	position partition.Position
	outputs  []transform.Output
	whole    bool // see keepsRecordsWhole
}

// remedy says how to complete a webhook that the current plan cannot take over.
func (e earlierRoutes) remedy() string {
	if e.outputs == nil {
		return "that version can no longer run, so write the missing records with 'wasmill produce', and do not redeliver the webhook"
	}
	return "restore that pipeline and redeliver the webhook"
}

// skipStored marks the records of a as written, as far as an old plan has stored them.
func (u *sequencedUnit) skipStored(ctx context.Context, a *sequencedAttempt, old transform.Plan, earlier earlierRoutes) error {
	var skipped []delivery
	for _, topic := range u.existingTopics(old) {
		wanted := routedTo(topic, a.Routed)
		if wanted.records == 0 {
			continue
		}
		holders, err := earlier.holders(u.claimAll(ctx, topic, earlier.position.Origin))
		if err != nil {
			return err
		}
		stored, exact := earlier.match(topic, holders, wanted, a.deliveries)
		if !exact {
			return errcode.New(errcode.RoutingChanged, "version %d of the pipeline of %q stored a part of the webhook in topic %q, "+
				"which the current version could repeat; %s", old.Version, u.topic.Name, topic.Name, earlier.remedy())
		}
		skipped = append(skipped, stored...)
	}
	for _, d := range skipped {
		position := delivery{Output: d.Output, through: d.through}
		position.Batches = nil
		if _, err := u.inbound().deliver(ctx, u.sender(u.routedBy(a.routing)), &position); err != nil {
			return err
		}
	}
	return nil
}

// holders returns the partitions with earlier records, given the position of each partition of a topic.
func (e earlierRoutes) holders(positions iter.Seq2[partition.Position, error]) (map[int32]bool, error) {
	holders, number := map[int32]bool{}, int32(0)
	for at, err := range positions {
		if err != nil {
			return nil, err
		}
		if at.Origin != "" && e.position.Reached(at) {
			holders[number] = true
		}
		number++
	}
	return holders, nil
}

// match returns the deliveries that a topic already has: all of them, or else those of each partition that has exactly the
// same records. exact is false if some earlier records have no match.
func (e earlierRoutes) match(
	topic transform.Topic, holders map[int32]bool, wanted topicShare, deliveries []delivery,
) (stored []delivery, exact bool) {
	had := routedTo(topic, e.outputs)
	all := len(holders) >= had.partitions && had.records >= wanted.records && (e.whole || bytes.Equal(had.payload, wanted.payload))
	payload := func(o transform.Output) []byte { return routedTo(topic, []transform.Output{o}).payload }
	for _, d := range deliveries {
		same := func(o transform.Output) bool {
			return o.Number == d.Number && bytes.Equal(payload(o), payload(d.Output))
		}
		if d.Topic.ID == topic.ID && (all || holders[d.Number] && slices.ContainsFunc(e.outputs, same)) {
			stored = append(stored, d)
		}
	}
	return stored, all || len(stored) == len(holders)
}

// topicShare is what an attempt routes to one topic.
type topicShare struct {
	records, partitions int
	payload             []byte
}

func routedTo(topic transform.Topic, outputs []transform.Output) (share topicShare) {
	for _, o := range outputs {
		if o.Topic.ID != topic.ID || len(o.Batches) == 0 {
			continue
		}
		share.records += sentRecords(o.Batches).Count
		share.partitions++
		for _, b := range o.Batches {
			share.payload = append(share.payload, b.Data.Payload()...)
		}
	}
	return share
}
