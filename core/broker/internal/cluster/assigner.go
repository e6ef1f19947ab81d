package cluster

import (
	"context"
	"log/slog"
	"maps"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/errcode"
)

// TopicOptions refine a change of a topic.
type TopicOptions struct {
	Replicas     [][]int32 // by NodeID, the brokers of each new partition; nil lets the broker choose
	ValidateOnly bool
}

// Assigner creates topics, adds partitions and moves replicas for clients that name brokers by NodeID. It is safe for
// concurrent use.
type Assigner struct {
	ID      raft.ServerID
	Meta    *controller.Controller
	Fresh   *reconcile.Freshness
	Changes *reconcile.Proposer
	Topics  *admin.Topics
	Logger  *slog.Logger
}

// Create implements broker.TopicAdmin.Create.
func (a *Assigner) Create(ctx context.Context, spec api.TopicSpec, o TopicOptions) (api.TopicSpec, error) {
	plan, err := a.plan(o)
	if err != nil {
		return api.TopicSpec{}, err
	}
	t, err := a.Topics.CreateBy(ctx, spec, plan)
	if err != nil {
		return api.TopicSpec{}, err
	}
	return api.TopicSpec{Name: t.Name, Partitions: t.Partitions, Replication: t.Replication,
		Config: maps.Clone(t.Config)}, nil
}

// Grow implements broker.TopicAdmin.Grow.
func (a *Assigner) Grow(ctx context.Context, name string, partitions int32, o TopicOptions) error {
	plan, err := a.plan(o)
	switch t := a.Meta.Image().Topic(name); {
	case err != nil:
		return err
	case partitions < 1:
		return errcode.New(errcode.InvalidPartitions, "topic %s: the number of partitions must be positive", name)
	case t != nil && partitions <= t.Partitions:
		return errcode.New(errcode.InvalidPartitions, "topic %s already has %d partitions; ask for more", name, t.Partitions)
	case t != nil && o.Replicas != nil && len(o.Replicas) != int(partitions-t.Partitions):
		return errcode.New(errcode.InvalidReplicaAssignment, "topic %s: brokers are named for %d partitions, and %d are new",
			name, len(o.Replicas), partitions-t.Partitions)
	}
	return a.Topics.AlterBy(ctx, name, api.TopicChange{Partitions: partitions}, plan)
}

func (a *Assigner) plan(o TopicOptions) (admin.Plan, error) {
	plan := admin.Plan{ValidateOnly: o.ValidateOnly}
	brokers := map[int32]string{NodeID(string(a.ID)): string(a.ID)}
	for _, m := range a.Meta.Image().Brokers() {
		brokers[NodeID(m.ID)] = m.ID
	}
	for _, nodes := range o.Replicas {
		var ids []string
		for _, node := range nodes {
			if brokers[node] == "" || slices.Contains(ids, brokers[node]) {
				return plan, errcode.New(errcode.InvalidReplicaAssignment, "broker %d is unknown, or named twice for a partition",
					node)
			}
			ids = append(ids, brokers[node])
		}
		if len(ids) == 0 {
			return plan, errcode.New(errcode.InvalidReplicaAssignment, "each partition needs at least one broker")
		}
		plan.Replicas = append(plan.Replicas, ids)
	}
	return plan, nil
}
