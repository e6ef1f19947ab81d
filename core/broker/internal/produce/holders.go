package produce

import (
	"context"
	"iter"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// holders returns the topics of a plan that have some of the batch: all of them if a topic of the plan was deleted, and
// otherwise the first. If there is none, what earlier leaders of the partition route by the plan is refused from now on.
func (u *sequencedUnit) holders(ctx context.Context, plan transform.Plan) (holders []transform.Topic, err error) {
	want := u.position(plan.Routing)
	if want.Epoch > plan.Routing.Epoch { // like a new producer id: the plan has routed nothing of this epoch
		return nil, nil
	}
	existing := u.existingTopics(plan)
	for _, topic := range existing {
		has, err := u.holds(ctx, topic, want)
		if err != nil {
			return nil, err
		}
		if has {
			if holders = append(holders, topic); len(existing) == plan.Len() {
				break
			}
		}
	}
	return holders, nil
}

// existingTopics returns the topics of a plan that are not deleted, with the plan's numbers of partitions.
func (u *sequencedUnit) existingTopics(plan transform.Plan) (existing []transform.Topic) {
	for topic := range u.All {
		var planned bool
		if topic.Partitions, planned = plan.Partitions(topic.ID); planned {
			existing = append(existing, topic)
		}
	}
	return existing
}

// holds reports whether a partition of a topic has reached a position.
func (u *sequencedUnit) holds(ctx context.Context, topic transform.Topic, want partition.Position) (bool, error) {
	for at, err := range u.claimAll(ctx, topic, want.Origin) {
		if err != nil || at.Origin != "" && want.Reached(at) {
			return err == nil, err
		}
	}
	return false, nil
}

// claimAll yields the position of an origin in each partition of a topic. A deleted topic has none.
func (u *sequencedUnit) claimAll(ctx context.Context, topic transform.Topic, origin string) iter.Seq2[partition.Position, error] {
	return func(yield func(partition.Position, error) bool) {
		for number := range topic.Partitions {
			d, err := u.Find(topic, number)
			var at partition.Position
			if err == nil {
				at, _, err = d.Claim(ctx, u.fence, origin)
			}
			if !errcode.Is(err, errcode.UnknownTopicOrPartition) && !yield(at, err) {
				return
			}
		}
	}
}
