package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/cluster"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

// TopicAdmin is the part of the facade that changes topics with all of Kafka's configuration keys, explicit replicas
// and dry runs. It is safe for concurrent use.
type TopicAdmin struct{ b *Broker }

// NewTopicAdmin returns the topic administration of a broker.
func NewTopicAdmin(b *Broker) TopicAdmin { return TopicAdmin{b} }

// TopicOptions refine a change of a topic.
type TopicOptions = cluster.TopicOptions

// Reassignment names the brokers of a partition by NodeID, the preferred leader first. Nil cancels a move.
type Reassignment = cluster.Reassignment

// TopicDefaults returns the default of each configuration key that TopicAdmin accepts.
func TopicDefaults(replication int16) map[string]string {
	return metadata.ExtendedDefaults(replication)
}

// Create creates a topic, and returns its spec with the defaults for partitions and replication filled in.
func (a TopicAdmin) Create(ctx context.Context, spec api.TopicSpec, o TopicOptions) (api.TopicSpec, error) {
	if err := a.b.guard.Allow(ctx, auth.Create, auth.Topic.Named(spec.Name)); err != nil {
		return api.TopicSpec{}, err
	}
	return a.b.assigner.Create(ctx, spec, o)
}

// Configure sets configuration keys, and resets those with a nil value.
func (a TopicAdmin) Configure(ctx context.Context, name string, config map[string]*string, validateOnly bool) error {
	if err := a.b.guard.Allow(ctx, auth.AlterConfigs, auth.Topic.Named(name)); err != nil {
		return err
	}
	return a.b.redact.Refusal(ctx, a.b.topics.AlterBy(ctx, name, api.TopicChange{Config: config}, admin.Plan{ValidateOnly: validateOnly}))
}

// Grow raises the number of a topic's partitions.
func (a TopicAdmin) Grow(ctx context.Context, name string, partitions int32, o TopicOptions) error {
	if err := a.b.guard.Allow(ctx, auth.Alter, auth.Topic.Named(name)); err != nil {
		return err
	}
	return a.b.redact.Refusal(ctx, a.b.assigner.Grow(ctx, name, partitions, o))
}

// Reassign starts moves of a topic's partitions and returns the result of each. With mayResize, moves that give all
// partitions another number of replicas also change the replication factor. It needs alter on the cluster.
func (a TopicAdmin) Reassign(ctx context.Context, topic string, moves []Reassignment, mayResize bool) ([]error, error) {
	if err := a.b.guard.Allow(ctx, auth.Alter, auth.TheCluster); err != nil {
		return nil, err
	}
	return a.b.assigner.Reassign(ctx, topic, moves, mayResize)
}

// DefaultReplication returns the replication factor of topics that are created without one. It needs describe on the
// cluster.
func (a TopicAdmin) DefaultReplication(ctx context.Context) (int16, error) {
	if err := a.b.guard.Allow(ctx, auth.Describe, auth.TheCluster); err != nil {
		return 0, err
	}
	return a.b.topics.MinReplication.Default(a.b.meta.Image()), nil
}

// ReplicaSize is the disk space of one replica.
type ReplicaSize = admin.ReplicaSize

// Storage returns this broker's data directory and its replicas in order. It needs describe on the cluster.
func (a TopicAdmin) Storage(ctx context.Context) (dir string, replicas []ReplicaSize, err error) {
	if err := a.b.guard.Allow(ctx, auth.Describe, auth.TheCluster); err != nil {
		return "", nil, err
	}
	return a.b.dir.Root(), a.b.topics.ReplicaSizes(), nil
}
