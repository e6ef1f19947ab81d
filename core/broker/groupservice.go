package broker

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/kafkagroups"
	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// The types of a GroupService.
type (
	// GroupPartition is a partition of a topic or a view.
	GroupPartition = groupstate.Partition
	// GroupOffset is a position in a partition.
	GroupOffset = groupstate.Offset
	// OffsetDetail is stored with a GroupOffset.
	OffsetDetail = groupstate.Detail
	// GroupMember identifies the sender of a request.
	GroupMember = classicgroup.Caller
	// GroupRefusal is an error that has no errcode.Code.
	GroupRefusal = classicgroup.Refusal
	// GroupView describes a group.
	GroupView = groups.View
	// MemberView describes a member.
	MemberView = groups.MemberView
)

// GroupService is the part of the facade for consumers that fetch from partitions themselves and use a group only for
// membership and offsets, as Kafka's do. Any broker accepts its requests. It is safe for concurrent use.
type GroupService struct {
	b      *Broker
	groups kafkagroups.Service
	resets *access.Resets
}

// NewGroupService returns the group service of a broker.
func NewGroupService(b *Broker) *GroupService {
	return &GroupService{
		b, kafkagroups.Service{Groups: b.consumers, Transactions: b.transactions, Locator: b.locator},
		&access.Resets{Logger: b.logger},
	}
}

// Coordinator is the broker to which the requests for a group or a transactional id are best sent.
type Coordinator = kafkagroups.Coordinator

// Coordinators finds the coordinators of groups, or of transactional ids.
func (g *GroupService) Coordinators(ctx context.Context, transactional bool, names ...string) []Coordinator {
	kind := auth.Group
	if transactional {
		kind = auth.TransactionalID
	}
	found := make([]Coordinator, len(names))
	for i, name := range names {
		found[i].Err = g.b.guard.Allow(ctx, auth.Describe, kind.Named(name))
	}
	return g.groups.Coordinators(ctx, transactional, names, found, NewTopology(g.b).Own)
}

// List returns the groups that this broker coordinates and the caller may describe, without members and offsets.
func (g *GroupService) List(ctx context.Context) ([]GroupView, error) {
	return access.List(ctx, g.b.guard, auth.Group, g.groups.List, func(v GroupView) string { return v.Name })
}

// GroupDescription is a group and what the caller may do with it besides describing it.
type GroupDescription struct {
	GroupView
	MayRead, MayDelete bool
}

// Describe returns a group with its members, but without offsets. Topics that the caller may not describe are omitted,
// except from the opaque data of classic members.
func (g *GroupService) Describe(ctx context.Context, name string) (*GroupDescription, error) {
	group := auth.Group.Named(name)
	if err := g.b.guard.Allow(ctx, auth.Describe, group); err != nil {
		return nil, err
	}
	v, err := g.groups.Describe(ctx, name)
	if err != nil {
		return nil, err
	}
	for i := range v.Members {
		g.redact(ctx, &v.Members[i])
	}
	return &GroupDescription{
		*v,
		g.b.guard.Permits(ctx, auth.Read, group),
		g.b.guard.Permits(ctx, auth.Delete, group),
	}, nil
}

// redact replaces the parts of m that it changes, because the coordinator shares them.
func (g *GroupService) redact(ctx context.Context, m *MemberView) {
	m.Topics = g.b.readers.Permitted(ctx, auth.Describe, m.Topics)
	m.Claims = slices.DeleteFunc(slices.Clone(m.Claims), func(c groupstate.Claim) bool {
		return !g.b.readers.PermitsSource(ctx, auth.Describe, c.Topic)
	})
	if m.Kafka != nil {
		m.Kafka = new(*m.Kafka)
		m.Kafka.Names = g.b.readers.Permitted(ctx, auth.Describe, m.Kafka.Names)
	}
}
