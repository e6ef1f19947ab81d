package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/guard/quota"
)

// JoinGroup makes a consumer a member of a group. start is where the group begins in topics that it has not read yet.
func (b *Broker) JoinGroup(
	ctx context.Context, group string, join api.GroupJoin, start OffsetSpec,
) (*api.GroupPosition, error) {
	if err := b.readers.Group(ctx, group, join.Topics...); err != nil {
		return nil, err
	}
	return b.consumers.JoinGroup(ctx, group, join, start)
}

// CommitGroup says how far a member has come. One that names no offsets only says that it is alive.
func (b *Broker) CommitGroup(ctx context.Context, group string, at api.GroupPosition) error {
	if err := b.readers.Position(ctx, group, &at); err != nil {
		return err
	}
	return b.consumers.CommitGroup(ctx, group, at)
}

// LeaveGroup takes a member out of a group: others go on with its partitions at once. One that is not there has left.
func (b *Broker) LeaveGroup(ctx context.Context, group string, at api.GroupPosition) error {
	if err := b.readers.Position(ctx, group, &at); err != nil {
		return err
	}
	return b.consumers.LeaveGroup(ctx, group, at)
}

// Groups lists the consumer groups by name, without their members and partitions.
func (b *Broker) Groups(ctx context.Context) ([]api.Group, error) {
	return access.List(ctx, b.guard, auth.Group, b.consumers.Groups, func(x api.Group) string { return x.Name })
}

// Group describes a consumer group.
func (b *Broker) Group(ctx context.Context, name string) (*api.Group, error) {
	if err := b.guard.Allow(ctx, auth.Describe, auth.Group.Named(name)); err != nil {
		return nil, err
	}
	g, err := b.consumers.Group(ctx, name)
	return b.redact.Group(ctx, g), err
}

// DeleteGroup deletes a consumer group or a share group without members, with its offsets.
func (b *Broker) DeleteGroup(ctx context.Context, name string) error {
	if err := b.guard.Allow(ctx, auth.Delete, auth.Group.Named(name)); err != nil {
		return err
	}
	return b.shares.DeleteGroup(ctx, name)
}

// ResetGroup sets the offsets of a group in partitions of a topic, nil for all, and returns them. Members go on there.
func (b *Broker) ResetGroup(
	ctx context.Context, name, topic string, partitions []int32, to GroupPlace,
) ([]api.GroupOffset, error) {
	if err := b.readers.Group(ctx, name, topic); err != nil {
		return nil, err
	}
	return b.consumers.ResetGroup(ctx, name, topic, partitions, to)
}

// CommitGroupProgress is CommitGroup that also reports whether the member should fetch again: its assignment has
// changed since the position's generation, or it has partitions to release.
func (b *Broker) CommitGroupProgress(ctx context.Context, group string, at api.GroupPosition) (bool, error) {
	if err := b.readers.Position(ctx, group, &at); err != nil {
		return false, err
	}
	return b.consumers.CommitGroupProgress(ctx, group, at)
}

// FetchGroup reads what a member is to read, from where it has come to. When others wait for a partition of the member, it
// answers at once: the member gives that up with its next question.
func (b *Broker) FetchGroup(ctx context.Context, f GroupFetch) (*GroupFetched, error) {
	ctx, tab := b.quotas.Open(ctx)
	defer tab.ChargeFuel()
	f.MaxTotal = tab.FetchLimit(f.MaxTotal, 1)
	check := func() error { return b.readers.Position(ctx, f.Group, &f.At) }
	got, err := access.Watched(ctx, b.guard, check, func(ctx context.Context) (*GroupFetched, error) {
		return b.consumers.FetchGroup(ctx, f)
	}, (*GroupFetched).Release)
	if err != nil {
		return nil, err
	}
	if err := b.readers.Partitions(ctx, got.Asked); err != nil { // the member may be another principal's
		got.Release()
		return nil, err
	}
	tab.Charge(quota.FetchedBytes, fetch.BatchBytes(got.FetchResponse))
	return got, nil
}

// Receive leases records of a work queue, and waits for the first. A wait that ctx ends returns none.
func (b *Broker) Receive(ctx context.Context, name string, want queues.Want) (*queues.Received, error) {
	check := func() error { return b.guard.Allow(ctx, auth.Read, auth.Queue.Named(name)) }
	got, err := access.Watched(ctx, b.guard, check, func(ctx context.Context) (*queues.Received, error) {
		return b.queues.Receive(ctx, name, want)
	}, func(got *queues.Received) {
		if len(got.Records) > 0 {
			b.queues.UndoReceive(ctx, name, got)
		}
	})
	if err == nil {
		_, tab := b.quotas.Open(ctx)
		tab.Charge(quota.FetchedBytes, got.Bytes)
	}
	return got, err
}

// UndoReceive gives back what Receive has returned and no consumer has seen, without counting the delivery. If that fails, the
// records come again when their leases end.
func (b *Broker) UndoReceive(ctx context.Context, name string, got *queues.Received) {
	if b.guard.Allow(ctx, auth.Read, auth.Queue.Named(name)) == nil {
		b.queues.UndoReceive(ctx, name, got)
	}
}

// Settle acknowledges, gives back or rejects received records, or extends their leases. INVALID_RECORD_STATE lists the receipts
// that are no longer valid; the others have taken effect.
func (b *Broker) Settle(ctx context.Context, name string, action queuestate.Action, s api.QueueSettle) error {
	if err := b.guard.Allow(ctx, auth.Read, auth.Queue.Named(name)); err != nil {
		return err
	}
	return b.queues.Settle(ctx, name, action, s)
}

type expectedQueueKey struct{}

// ExpectQueue returns a context in which PutQueue requires settings with a queues.SettingsVersion. 0 requires that the
// queue does not exist, and nil nothing.
func ExpectQueue(ctx context.Context, version *uint64) context.Context {
	return context.WithValue(ctx, expectedQueueKey{}, version)
}

// PutQueue makes a work queue that begins at start, or replaces the settings of the one that is there. It binds the
// queue to the topics and views that have the names in spec now.
func (b *Broker) PutQueue(
	ctx context.Context, name string, spec api.QueueSpec, start OffsetSpec,
) (q *api.Queue, created bool, err error) {
	allow := func() error { return b.readers.Queue(ctx, name, spec) }
	if err := allow(); err != nil {
		return nil, false, err
	}
	expected, _ := ctx.Value(expectedQueueKey{}).(*uint64)
	return b.queues.PutQueue(ctx, name, spec, start, coordination.QueueConditions{Expected: expected, Allow: allow})
}

// DeleteQueue deletes a work queue. Its topic keeps the records.
func (b *Broker) DeleteQueue(ctx context.Context, name string) error {
	if err := b.guard.Allow(ctx, auth.Delete, auth.Queue.Named(name)); err != nil {
		return err
	}
	return b.queues.DeleteQueue(ctx, name)
}

// Queue describes a work queue.
func (b *Broker) Queue(ctx context.Context, name string) (*api.Queue, error) {
	if err := b.guard.Allow(ctx, auth.Describe, auth.Queue.Named(name)); err != nil {
		return nil, err
	}
	return b.queues.Queue(ctx, name)
}

// Queues lists the work queues by name, without their partitions.
func (b *Broker) Queues(ctx context.Context) ([]api.Queue, error) {
	return access.List(ctx, b.guard, auth.Queue, b.queues.Queues, func(x api.Queue) string { return x.Name })
}
