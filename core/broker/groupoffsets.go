package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/kafkagroups"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// OffsetCommit sets offsets of a group. A client that is no member can do so while the group is empty.
type OffsetCommit = kafkagroups.OffsetCommit

// CommittedOffsets are the offsets of a group in the topics and views that the caller may describe.
type CommittedOffsets = kafkagroups.CommittedOffsets

// Commit stores offsets, even if they are lower than before, and creates the group if necessary. Unless err refuses
// the whole request, errs has the result for each offset.
func (g *GroupService) Commit(ctx context.Context, c OffsetCommit) (errs []error, err error) {
	return g.commit(ctx, c, kafkagroups.Staging{})
}

// commit is Commit. With a transaction, the offsets wait for its end.
func (g *GroupService) commit(ctx context.Context, c OffsetCommit, stage kafkagroups.Staging) (errs []error, err error) {
	if err := g.b.readers.Group(ctx, c.Group); err != nil {
		return nil, err
	}
	partitions := shape.Convert(c.Offsets, func(o GroupOffset) GroupPartition { return o.Partition })
	errs, err = g.groups.Commit(ctx, c, stage, g.allowRead(ctx, partitions))
	if err == nil && c.By.Outside() {
		g.resets.Log(ctx, c.Group, c.Offsets, errs)
	}
	return errs, err
}

// allowRead returns, for each partition, nil or why the caller may not read it.
func (g *GroupService) allowRead(ctx context.Context, partitions []GroupPartition) []error {
	errs := make([]error, len(partitions))
	for i, p := range partitions {
		if i > 0 && p.Topic == partitions[i-1].Topic {
			errs[i] = errs[i-1]
		} else {
			errs[i] = g.b.guard.AllowSource(ctx, auth.Read, p.Topic)
		}
	}
	return errs
}

// Offsets returns the offsets of a group, which need not exist, in some topics, or in all if topics is nil. An offset
// whose records were lost is lowered to where its log diverges. The error is COORDINATOR_NOT_AVAILABLE while a
// partition that may have lost records has no leader.
func (g *GroupService) Offsets(
	ctx context.Context, group string, by GroupMember, topics []string,
) (*CommittedOffsets, error) {
	return g.OffsetsWhere(ctx, group, by, topics, func(GroupPartition) bool { return true })
}

// OffsetsWhere is Offsets for the partitions that match. It does not depend on the leaders of the others.
func (g *GroupService) OffsetsWhere(
	ctx context.Context, group string, by GroupMember, topics []string, match func(GroupPartition) bool,
) (*CommittedOffsets, error) {
	if err := g.b.guard.Allow(ctx, auth.Describe, auth.Group.Named(group)); err != nil {
		return nil, err
	}
	stored, err := g.groups.Load(ctx, group, by)
	if err != nil {
		return nil, err
	}
	wanted, refused := map[string]bool{}, map[string]error{}
	for _, topic := range topics {
		if err := g.b.guard.AllowSource(ctx, auth.Describe, topic); err != nil {
			refused[topic] = err
		} else {
			wanted[topic] = true
		}
	}
	out, err := g.groups.Select(ctx, stored, func(p GroupPartition) bool {
		return match(p) && (wanted[p.Topic] || topics == nil && g.b.readers.PermitsSource(ctx, auth.Describe, p.Topic))
	})
	if err != nil {
		return nil, err
	}
	out.Refused = refused
	return out, nil
}

// DeleteOffsets deletes offsets in topics that no member reads. Its results are like those of Commit.
func (g *GroupService) DeleteOffsets(
	ctx context.Context, group string, partitions []GroupPartition,
) (errs []error, err error) {
	if err := g.b.guard.Allow(ctx, auth.Delete, auth.Group.Named(group)); err != nil {
		return nil, err
	}
	return g.groups.DeleteOffsets(ctx, group, partitions, g.allowRead(ctx, partitions))
}
