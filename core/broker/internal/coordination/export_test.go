package coordination

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/position"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/txn"
	"github.com/wasmill/wasmill/core/record"
)

func (x *Transactions) AddFailed(t record.Transaction) { x.failed.add(t) }

var PartitionOf = partitionOf

func (c *coordinators[C, Q, A]) Open(ctx context.Context) (*catalog.TopicState, error) {
	return c.open(ctx)
}

const UnstableWait = unstableWait

func (svc *Groups) Coordinate(ctx context.Context, r *groups.Request) (*groups.Answer, error) {
	return svc.coordinate(ctx, r)
}

func (h *Host) Validate(
	ctx context.Context, name string, number, epoch int32, offset int64,
) (valid peerapi.Validated, err error) {
	return h.Positions.Validate(ctx, position.Position{Topic: name, Partition: number, Offset: offset, LeaderEpoch: epoch})
}

const MaxLeaseMS = maxLeaseMS

const MaxDelayMS = maxDelayMS

func (svc *Queues) AskQueue(ctx context.Context, r *queues.Request) (*queues.Answer, error) {
	return svc.askQueue(ctx, r)
}

type QueueTopics = queueTopics

func (x *Transactions) Coordinate(ctx context.Context, r *txn.Request) (*txn.Answer, error) {
	return x.coordinate(ctx, r)
}

func (x *Transactions) AbortHanging(ctx context.Context) {
	x.abortHanging(ctx)
}
