package coordination

import (
	"context"
	"log/slog"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// Groups are the coordinators of consumer groups.
type Groups struct {
	coordinators[*groups.Coordinator, groups.Request, groups.Answer]
}

// NewGroups creates the coordinators and registers them with h.
func NewGroups(h *Host) *Groups {
	svc := new(Groups)
	svc.topic = catalog.GroupsTopic
	svc.start = func(p *partition.Partition, logger *slog.Logger) *groups.Coordinator {
		c := groups.New(p, groupTopics{h.Meta.Image}, logger)
		c.UseBudget(h.StateBudget)
		return c
	}
	svc.question = func(r *groups.Request) remote.Question {
		return remote.Question{Wait: r.Wait, Repeatable: repeatable(r.Do)}
	}
	svc.register(h)
	return svc
}

// groupTopics are the topics as consumer groups see them.
type groupTopics struct{ image func() *metadata.Image }

// Topic implements groupstate.Topics.
func (g groupTopics) Topic(name string) groupstate.Topic {
	image := g.image()
	is := groupstate.Topic{AsOf: image.Version()}
	if t := sourceIn(image, name); t != nil {
		is.ID, is.Partitions = uint64(t.ID), t.Partitions
	}
	return is
}

// Rack implements groupstate.Topics: it is that of the preferred leader, from which records are read.
func (g groupTopics) Rack(p groupstate.Partition) string {
	image := g.image()
	if t := sourceIn(image, p.Topic); t != nil && p.Number < t.Partitions {
		if a := image.Assignment(t, p.Number); len(a.Replicas) > 0 {
			if b := image.Broker(a.Replicas[0]); b != nil {
				return b.Rack
			}
		}
	}
	return ""
}

// Recovery returns the leader epoch at which the cluster's last recovery began all partitions, or 0.
func (g groupTopics) Recovery() int32 { return int32(witness.Generation(g.image().ClusterID())) }

// Recovery returns the leader epoch at which the cluster's last recovery began all partitions, or 0.
func (svc *Groups) Recovery() int32 { return groupTopics{svc.Meta.Image}.Recovery() }

// sourceIn is a topic, or that of a view; nil if there is none.
func sourceIn(image *metadata.Image, name string) *metadata.Topic {
	if v := image.View(name); v != nil {
		name = v.Topic
	}
	return image.Topic(name)
}

// coordinate has a request carried out by the broker that coordinates its group.
func (svc *Groups) coordinate(ctx context.Context, r *groups.Request) (*groups.Answer, error) {
	find := svc.find
	if r.Do == groups.Join || r.Do == groups.Reset {
		find = svc.open
	}
	t, err := find(ctx)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		err = errcode.New(errcode.GroupIDNotFound, "there is no consumer group %q", r.Group)
	}
	if err != nil {
		return nil, err
	}
	return svc.ask(ctx, t, partitionOf(r.Group), r)
}
