package broker

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/cluster"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// Node is a broker with a Kafka listener.
type Node = cluster.Node

// PartitionLayout says where a partition is.
type PartitionLayout = cluster.PartitionLayout

// NoNode stands for a leader that is unknown or lacks the caller's Kafka listener.
const NoNode = cluster.NoNode

// ErrIsolated marks the error of a broker that is cut off from the majority of its cluster.
var ErrIsolated = cluster.ErrIsolated

// NodeID is the number of a broker: its id if that is a number, else a hash of it.
func NodeID(brokerID string) int32 { return cluster.NodeID(brokerID) }

// Layout describes the cluster and some of its topics and views.
type Layout = cluster.Layout

// TopicLayout describes a topic or a view. With Err, only Name is set.
type TopicLayout = cluster.TopicLayout

// Election is the state of a partition's leadership.
type Election = cluster.Election

// The states.
const (
	PreferredLeads  = cluster.PreferredLeads
	PreferredIsDue  = cluster.PreferredIsDue  // it is in sync, so the leader is about to hand over
	PreferredIsAway = cluster.PreferredIsAway // it is unreachable, behind or in maintenance mode
	Leaderless      = cluster.Leaderless
)

// ElectionOf classifies a partition.
func ElectionOf(p PartitionLayout) Election { return cluster.ElectionOf(p) }

// Topology is the part of the facade for clients that send each request to the leader of its partition. It is safe for
// concurrent use.
type Topology struct{ b *Broker }

// NewTopology returns the topology of a broker's cluster.
func NewTopology(b *Broker) *Topology { return &Topology{b: b} }

// Self is the number of this broker.
func (t *Topology) Self() int32 { return t.b.topology.Self() }

// Node returns a broker's address for the caller's Kafka listener. The error is NOT_LEADER_OR_FOLLOWER if the broker is
// unreachable or lacks that listener.
func (t *Topology) Node(ctx context.Context, brokerID string) (Node, error) {
	if err := t.b.guard.Authenticated(ctx); err != nil {
		return Node{}, err
	}
	return t.b.topology.Node(ctx, brokerID)
}

// Own returns the Kafka address of this broker.
func (t *Topology) Own(ctx context.Context) (Node, error) { return t.Node(ctx, string(t.b.id)) }

// Names lists the topics and views that the caller may describe, in order.
func (t *Topology) Names(ctx context.Context) ([]string, error) {
	if err := t.b.guard.Authenticated(ctx); err != nil {
		return nil, err
	}
	return t.b.topology.Names(func(name string, view bool) bool {
		if view {
			return t.b.guard.Permits(ctx, auth.Describe, auth.View.Named(name))
		}
		return t.b.guard.Permits(ctx, auth.Describe, auth.Topic.Named(name))
	}), nil
}

// NameOf returns the name of the topic or view with an id, if the caller may describe it. The error for an unknown id
// is UNKNOWN_TOPIC_OR_PARTITION. No error contains the name. A known id costs no I/O.
func (t *Topology) NameOf(ctx context.Context, id [16]byte) (string, error) {
	if err := t.b.guard.Authenticated(ctx); err != nil {
		return "", err
	}
	name, err := t.b.topology.NameOf(ctx, id)
	if err != nil {
		return "", err
	}
	err = t.b.guard.AllowSource(ctx, auth.Describe, name)
	if errcode.Is(err, errcode.TopicAuthorizationFailed) {
		return "", errcode.New(errcode.TopicAuthorizationFailed,
			"the caller may not describe the topic or view with the id %x", id)
	}
	if err != nil {
		return "", err
	}
	return name, nil
}

// IDOf returns the id of a topic or view that the caller may describe.
func (t *Topology) IDOf(ctx context.Context, name string) ([16]byte, error) {
	found := t.Lookup(ctx, name)
	return found[0].ID, found[0].Err
}

// Lookup describes topics and views without their partitions' leaders and replicas, in the order of names.
func (t *Topology) Lookup(ctx context.Context, names ...string) []TopicLayout {
	return t.b.topology.Lookup(ctx, t.allowDescribe(ctx), names...)
}

func (t *Topology) allowDescribe(ctx context.Context) cluster.Allow {
	return func(name string) error { return t.b.guard.AllowSource(ctx, auth.Describe, name) }
}

// Describe asks the brokers what they lead. The topics are in the order of names, of which there may be none. A
// broker that is cut off from the majority returns ErrIsolated.
func (t *Topology) Describe(ctx context.Context, names ...string) (*Layout, error) {
	if err := t.b.guard.Authenticated(ctx); err != nil {
		return nil, err
	}
	return t.b.topology.Describe(ctx, t.allowDescribe(ctx), names)
}

// AwaitPreferred describes the topics before and after it has waited, at most for the timeout, until none of the wanted
// partitions is PreferredIsDue. Leaders hand over by themselves. It needs alter on the cluster.
func (t *Topology) AwaitPreferred(
	ctx context.Context, names []string, wanted func(topic string, partition int32) bool, timeout time.Duration,
) (before, after *Layout, err error) {
	if err := t.b.guard.Allow(ctx, auth.Alter, auth.TheCluster); err != nil {
		return nil, nil, err
	}
	return cluster.AwaitPreferred(ctx, func() (*Layout, error) { return t.Describe(ctx, names...) }, wanted, timeout)
}
