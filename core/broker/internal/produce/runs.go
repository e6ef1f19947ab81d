package produce

import (
	"context"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// runs determines whether the run of a routing producer has ended, and refuses its late writes. A destination's position
// alone does not stop those, because the position is forgotten when the run has ended.
type runs struct{ topics Destinations }

// ended reports that the source partition of a run has forgotten the producer, has another run, or is deleted. search is
// as in Destination.plan.
func (r runs) ended(ctx context.Context, o routeOrigin, search bool) (bool, error) {
	image := r.topics.Image()
	m := image.TopicByID(o.Topic)
	if m == nil {
		return image.Knew(o.Topic), nil
	}
	source, err := r.topics.Find(transform.Topic{ID: m.ID, Name: m.Name}, o.Number)
	if err != nil {
		return false, err
	}
	plan, err := source.plan(ctx, o.ProducerID, search)
	if err != nil {
		return false, err
	}
	routing, err := transform.DecodeRouting(plan)
	return routing.Run != o.Run || o.Run == 0, err
}

// admit checks an append to a partition that this broker leads.
func (r runs) admit(ctx context.Context, p *partition.Partition, a partition.Append) error {
	if len(a.Positions) == 0 || a.Positions[0].Kind != partition.PositionSequence || a.Fence.Origin == "" || r.topics.Leaders.Alone() {
		return nil
	}
	origin := a.Positions[0].Origin
	leader, _, err := p.Position(ctx, a.Fence.Origin)
	if err == nil && leader.Next < int64(a.Fence.Epoch) { // the first write of a source's leader fences the earlier leaders
		_, _, err = p.Claim(ctx, a.Fence, origin)
	}
	if err == nil && a.Transactional() && p.EndedInEpoch(record.Batch(a.Data).Transaction()) {
		err = r.checkUnknown(ctx, p, origin)
	}
	return err
}

// checkUnknown asks the source about a run that has no position in p. An abort ends a run even if the producer keeps its
// epoch, so a delayed copy of a committed write would otherwise be stored again in the producer's next transaction.
func (r runs) checkUnknown(ctx context.Context, p *partition.Partition, origin string) error {
	if _, known, err := p.Position(ctx, origin); known || err != nil {
		return err
	}
	o, ok := parseRouteOrigin(origin)
	if !ok {
		return nil
	}
	ended, err := r.ended(ctx, o, true)
	if err != nil { // the sender must not mistake the source's error for the destination's
		return errcode.New(errcode.RequestTimedOut, "append %s: cannot confirm routed records with their source; retry: %w", p.Name(), err)
	}
	if ended {
		return errcode.New(errcode.ConcurrentTransactions,
			"append %s: nothing was written because the transaction of the routed records has ended; retry", p.Name())
	}
	return nil
}
