package admin

import (
	"cmp"
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/cluster/placement"
	"github.com/wasmill/wasmill/core/metadata"
)

// Plan refines a change of a topic. Such a change may have an extended configuration.
type Plan struct {
	Replicas     [][]string // the brokers of each new partition; nil lets the broker choose
	ValidateOnly bool
}

// CreateBy creates a topic, and returns it as it is or would be.
func (svc *Topics) CreateBy(ctx context.Context, spec api.TopicSpec, p Plan) (*metadata.Topic, error) {
	return svc.carryOut(ctx, spec.Name, p,
		func(image *metadata.Image, unreachable []string) (metadata.Command, [][]string) {
			c := metadata.CreateTopic{
				Name: spec.Name, Partitions: spec.Partitions, Config: spec.Config, Replicas: p.in(image),
				Replication: cmp.Or(spec.Replication, svc.MinReplication.Default(image)),
			}
			if c.Replicas == nil {
				c.Replicas = placement.Places(image, unreachable, nil, max(c.Partitions, 1), c.Replication)
			}
			return metadata.Extend(c), c.Replicas
		})
}

// AlterBy changes a topic's configuration or adds partitions.
func (svc *Topics) AlterBy(ctx context.Context, name string, change api.TopicChange, p Plan) error {
	_, err := svc.carryOut(ctx, name, p, func(image *metadata.Image, unreachable []string) (metadata.Command, [][]string) {
		c := metadata.AlterTopic{
			Name: name, Partitions: change.Partitions, Replication: change.Replication, Config: change.Config,
			Replicas: p.in(image),
		}
		if t := image.Topic(name); t != nil && c.Partitions > t.Partitions && c.Replicas == nil {
			c.Replicas = placement.Places(image, unreachable, t, c.Partitions-t.Partitions, cmp.Or(c.Replication, t.Replication))
		}
		return metadata.Extend(c), c.Replicas
	})
	return err
}

// in returns the replicas for a command. A broker that has always been alone is not registered, and so not named.
func (p Plan) in(image *metadata.Image) [][]string {
	if len(image.Brokers()) == 0 {
		return nil
	}
	return p.Replicas
}

// carryOut tries the command on a copy of the metadata first, which is all that Plan.ValidateOnly does.
func (svc *Topics) carryOut(
	ctx context.Context, name string, p Plan, command func(*metadata.Image, []string) (metadata.Command, [][]string),
) (*metadata.Topic, error) {
	if err := catalog.RefuseInternal(name); err != nil {
		return nil, err
	}
	if err := svc.Fresh.Refresh(ctx); err != nil {
		return nil, err
	}
	image := svc.Meta.Image()
	c, _ := command(image, svc.Directory.Unavailable())
	if err := svc.checkBroker(image, c); err != nil {
		return nil, err
	}
	if _, err := svc.checkGrowth(ctx, image, c); err != nil {
		return nil, err
	}
	_, result, err := metadata.Apply(image, metadata.Entry{At: time.Now(), Command: c})
	if err != nil {
		return nil, err
	}
	if p.ValidateOnly {
		return result.Topic, nil
	}
	return result.Topic, svc.place(ctx, name, command)
}
