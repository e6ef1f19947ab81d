package produce

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/transforms/shuffle"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/transform"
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
// or partition that already has the records of the old plan gets no more, unless the new plan may have others for it.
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
	for _, topic := range u.existingTopics(old) {
		if err := u.skipStored(ctx, &a, topic, earlier); err != nil {
			return errcode.New(errcode.RequestTimedOut, "the webhook was routed in part; retry it: %w", err)
		}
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
	return err == nil && !shuffle.Has(stages, "split") && !shuffle.Has(stages, "")
}

// earlierRoutes is what a replaced plan does with a webhook.
type earlierRoutes struct {
	position partition.Position
	outputs  []transform.Output
	whole    bool // see keepsRecordsWhole
}

// skipStored marks the records of a as written to a topic, as far as an earlier plan has stored them: in the whole topic, or else
// in each partition that has exactly those records.
func (u *sequencedUnit) skipStored(ctx context.Context, a *sequencedAttempt, topic transform.Topic, earlier earlierRoutes) error {
	stored, wanted := routedTo(topic, earlier.outputs), routedTo(topic, a.Routed)
	if wanted.records == 0 || stored.records == 0 {
		return nil
	}
	holders, number := map[int32]bool{}, int32(0)
	for at, err := range u.claimAll(ctx, topic, earlier.position.Origin) {
		if err != nil {
			return err
		}
		if at.Origin != "" && earlier.position.Reached(at) {
			holders[number] = true
		}
		number++
	}
	all := len(holders) >= stored.partitions && stored.records >= wanted.records && (earlier.whole || bytes.Equal(stored.payload, wanted.payload))
	for _, d := range a.deliveries {
		same := func(o transform.Output) bool {
			return o.Number == d.Number && bytes.Equal(routedTo(topic, []transform.Output{o}).payload, routedTo(topic, []transform.Output{d.Output}).payload)
		}
		if d.Topic.ID != topic.ID || !all && (!holders[d.Number] || !slices.ContainsFunc(earlier.outputs, same)) {
			continue
		}
		position := delivery{Output: d.Output, through: d.through}
		position.Batches = nil
		if _, err := u.inbound().deliver(ctx, u.sender(u.routedBy(a.routing)), &position); err != nil {
			return err
		}
	}
	return nil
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
