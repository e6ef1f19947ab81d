package reassign

import (
	"context"

	"github.com/wasmill/wasmill/core/cluster/placement"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// maxPlans bounds how often one rebalance is planned while topics and brokers keep changing.
const maxPlans = 4

// Started is a move that a rebalance has begun.
type Started struct {
	metadata.MoveReplicas
	From []string
}

// Rebalance begins the moves that spread replicas, bytes and leaders evenly. It returns those that it has begun, also with
// an error. A plan that a deleted topic or another change has outdated is replaced. Any broker may call it, concurrently
// with Run.
func (b *Balancer) Rebalance(ctx context.Context) (started []Started, err error) {
	for plan := 1; ; plan++ {
		if b.Refresh != nil {
			if err := b.Refresh(ctx); err != nil {
				return started, err
			}
		}
		var usage placement.Usage
		if b.Usage != nil {
			usage = b.Usage(ctx)
		}
		image := b.Image()
		if id := metadata.InMaintenance(image.Brokers()); id != "" {
			return started, errcode.New(errcode.BrokerInUse,
				"cannot rebalance while broker %s is in maintenance mode: disable the mode first", id)
		}
		last := plan == maxPlans
		more, err := b.start(ctx, image, b.now().RebalanceBySize(image, usage), last)
		started = append(started, more...)
		if last || !isOutdated(err) {
			return started, err
		}
	}
}

// start proposes moves until one is refused. With skipDeleted, it continues after those of deleted topics.
func (b *Balancer) start(
	ctx context.Context, image *metadata.Image, moves []metadata.MoveReplicas, skipDeleted bool,
) (started []Started, _ error) {
	for _, m := range moves {
		_, err := b.Propose(ctx, m)
		if err == nil {
			started = append(started, Started{m, image.Assignment(image.TopicByID(m.Topic), m.Partition).Wanted()})
		} else if !skipDeleted || !errcode.Is(err, errcode.UnknownTopicOrPartition) {
			return started, err
		}
	}
	return started, nil
}

// isOutdated reports whether a move was refused because its topic or one of its brokers has changed since the plan.
func isOutdated(err error) bool {
	return errcode.Is(err, errcode.UnknownTopicOrPartition) || errcode.Is(err, errcode.InvalidReplicaAssignment)
}
