package produce

import (
	"context"
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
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
	return u.giveUp(ctx, plan, u.routingChanged(plan.Version, errors.New("a deployment has replaced it together with a step that gets its records")))
}

// giveUp takes the error of a batch that its version of the pipeline cannot finish. The sender of a webhook can neither choose a
// new id nor send a part, so a webhook passes the current pipeline again as a whole.
func (u *sequencedUnit) giveUp(ctx context.Context, plan transform.Plan, err error) error {
	switch {
	case !errcode.Is(err, errcode.RoutingChanged):
		return err
	case isWebhook(u.batches[0].Data):
		return u.abandon(ctx, plan, partition.ErrOtherPlan)
	case u.direct != nil:
		return u.abandon(ctx, plan, err)
	}
	return err
}
