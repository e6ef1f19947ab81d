package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/kafkagroups"
	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// The messages of members.
type (
	// ClassicJoin enters a group whose leader assigns.
	ClassicJoin = classicgroup.Join
	// ClassicJoined answers a ClassicJoin.
	ClassicJoined = classicgroup.Joined
	// ClassicSync asks for an assignment.
	ClassicSync = classicgroup.Sync
	// ClassicSynced answers a ClassicSync.
	ClassicSynced = classicgroup.Synced
	// MemberBeat is the heartbeat of a member to which the coordinator assigns.
	MemberBeat = groups.Beat
)

// Join enters a classic group and waits for its next generation. With handshake, a new dynamic member only gets its id,
// along with the error classicgroup.MemberIDRequired. The group keeps j's slices.
func (g *GroupService) Join(ctx context.Context, group string, j ClassicJoin, handshake bool) (*ClassicJoined, error) {
	if err := g.b.readers.Group(ctx, group); err != nil {
		return nil, err
	}
	if err := kafkagroups.CheckJoin(&j); err != nil {
		return nil, err
	}
	j.Topics = g.b.readers.Permitted(ctx, auth.Describe, kafkagroups.ValidTopics(j.Topics)) // their lag becomes visible
	return access.Watched(ctx, g.b.guard, func() error { return g.b.readers.Group(ctx, group) },
		func(ctx context.Context) (*ClassicJoined, error) { return g.groups.Join(ctx, group, &j, handshake) }, nil)
}

// Sync waits for the member's assignment. The group keeps the assignments in s.
func (g *GroupService) Sync(ctx context.Context, group string, s ClassicSync) (*ClassicSynced, error) {
	if err := kafkagroups.CheckSync(&s); err != nil {
		return nil, err
	}
	return access.Watched(ctx, g.b.guard, func() error { return g.b.readers.Group(ctx, group) },
		func(ctx context.Context) (*ClassicSynced, error) { return g.groups.Sync(ctx, group, &s) }, nil)
}

// Heartbeat keeps the session of a classic member alive.
func (g *GroupService) Heartbeat(ctx context.Context, group string, by GroupMember) error {
	if err := g.b.readers.Group(ctx, group); err != nil {
		return err
	}
	return g.groups.Heartbeat(ctx, group, by)
}

// Leave removes members, named by member id or instance id. It returns a refusal, or 0, for each.
func (g *GroupService) Leave(ctx context.Context, group string, members []GroupMember) ([]GroupRefusal, error) {
	if err := g.b.readers.Group(ctx, group); err != nil {
		return nil, err
	}
	return g.groups.Leave(ctx, group, members)
}

// Reconcile joins, keeps or leaves a group whose coordinator assigns, and returns the member's state. It sets
// beat.Matches: a pattern matches the topics and views that the caller may describe at the time of each heartbeat.
func (g *GroupService) Reconcile(ctx context.Context, group string, beat MemberBeat) (*MemberView, error) {
	if err := g.b.readers.Group(ctx, group); err != nil {
		return nil, err
	}
	if err := kafkagroups.CheckSubscription(beat.Names); err != nil {
		return nil, err
	}
	for _, name := range beat.Names {
		if err := g.b.guard.AllowSource(ctx, auth.Describe, name); err != nil {
			return nil, err
		}
	}
	own, err := g.groups.Reconcile(ctx, group, beat, NewTopology(g.b).Names)
	if err != nil {
		return nil, err
	}
	g.redact(ctx, own)
	return own, nil
}
