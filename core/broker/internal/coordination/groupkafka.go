package coordination

import (
	"context"
	"slices"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/errcode"
)

// maxGroupIDBytes limits a name that is part of the key of each of the group's records.
const maxGroupIDBytes = 1024

// CheckGroupID checks the name of a group that a Kafka client uses.
func CheckGroupID(name string) error {
	if name == "" || len(name) > maxGroupIDBytes || !utf8.ValidString(name) {
		return errcode.New(errcode.InvalidGroupID,
			"group id %.64q is invalid; use 1 to %d bytes of UTF-8", name, maxGroupIDBytes)
	}
	return nil
}

// Locate returns the internal topic, which it creates if necessary, and the partition for each name.
func (c *coordinators[C, Q, A]) Locate(ctx context.Context, names []string) (*catalog.TopicState, []int32, error) {
	numbers := make([]int32, len(names))
	for i, name := range names {
		numbers[i] = partitionOf(name)
	}
	t, err := c.open(ctx)
	return t, numbers, err
}

// ServeKafka has one of the operations for Kafka clients carried out by the group's coordinator. With a
// classicgroup.Refusal as the error, it returns the answer too.
func (svc *Groups) ServeKafka(ctx context.Context, r *groups.Request) (*groups.Answer, error) {
	return svc.serveKafka(ctx, r, svc.ask)
}

// ServeKafkaLocally is ServeKafka that does not forward. It fails with NOT_LEADER_OR_FOLLOWER unless this broker is the
// coordinator.
func (svc *Groups) ServeKafkaLocally(ctx context.Context, r *groups.Request) (*groups.Answer, error) {
	return svc.serveKafka(ctx, r, svc.askLocally)
}

// groupAsker sends a request to the coordinator of a partition of the internal topic.
type groupAsker func(context.Context, *catalog.TopicState, int32, *groups.Request) (*groups.Answer, error)

func (svc *Groups) serveKafka(ctx context.Context, r *groups.Request, ask groupAsker) (*groups.Answer, error) {
	if err := CheckGroupID(r.Group); err != nil {
		return nil, err
	}
	t, err := svc.open(ctx)
	if err != nil {
		return nil, err
	}
	answer, err := ask(ctx, t, partitionOf(r.Group), r)
	if err == nil && answer.Refusal != 0 {
		err = answer.Refusal
	}
	return answer, err
}

// Describe returns a group as its coordinator sees it.
func (svc *Groups) Describe(ctx context.Context, name string) (*groups.View, error) {
	answer, err := svc.coordinate(ctx, &groups.Request{Do: groups.Describe, Group: name})
	if err != nil {
		return nil, err
	}
	return &answer.Groups[0], nil
}

// Led lists the groups that this broker coordinates, without their members.
func (svc *Groups) Led(ctx context.Context) (all []groups.View, _ error) {
	for c := range svc.led {
		answer, err := c.Serve(ctx, &groups.Request{Do: groups.List})
		if err != nil {
			return nil, err
		}
		all = append(all, answer.Groups...)
	}
	return all, nil
}

// Partitions returns the partition counts of topics and views, with 0 for those that do not exist. It gets the newest
// metadata before it reports fewer partitions than a caller expects.
func (svc *Groups) Partitions(ctx context.Context, expected []groups.Offset) (func(string) int32, error) {
	count := func(name string) int32 { return groupTopics{svc.Meta.Image}.Topic(name).Partitions }
	if slices.ContainsFunc(expected, func(o groups.Offset) bool { return o.Number >= count(o.Topic) }) {
		return count, svc.Fresh.Refresh(ctx)
	}
	return count, nil
}

// repeatable reports whether a request may be sent again when its answer is lost. A delayed copy of a Kafka commit
// would overwrite a later one.
func repeatable(do groups.Do) bool {
	return !slices.Contains([]groups.Do{
		groups.Reset, groups.Delete, groups.StoreOffsets, groups.DeleteOffsets,
		groups.ClassicJoin, groups.Remove, groups.Reconcile, groups.Configure,
	}, do)
}
