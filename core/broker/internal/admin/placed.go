package admin

import (
	"cmp"
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/cluster/placement"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// CreatePlaced chooses the replicas of a new topic and creates it.
func (svc *Topics) CreatePlaced(ctx context.Context, c metadata.CreateTopic) error {
	return svc.place(ctx, c.Name, func(image *metadata.Image, unreachable []string) (metadata.Command, [][]string) {
		c := c
		c.Replication = cmp.Or(c.Replication, svc.MinReplication.Default(image))
		c.Replicas = placement.Places(image, unreachable, nil, max(c.Partitions, 1), c.Replication)
		return c, c.Replicas
	})
}

// AlterPlaced chooses the replicas of added partitions and changes a topic.
func (svc *Topics) AlterPlaced(ctx context.Context, c metadata.AlterTopic) error {
	if err := catalog.RefuseInternal(c.Name); err != nil {
		return err
	}
	return svc.place(ctx, c.Name, placedChange(c))
}

// validateChange returns the error that AlterPlaced would return now.
func (svc *Topics) validateChange(ctx context.Context, c metadata.AlterTopic) error {
	_, err := svc.carryOut(ctx, c.Name, Plan{ValidateOnly: true}, func(image *metadata.Image, unreachable []string) (metadata.Command, [][]string) {
		placed, replicas := placedChange(c)(image, unreachable)
		return allowExtended(placed), replicas
	})
	return err
}

func placedChange(c metadata.AlterTopic) func(*metadata.Image, []string) (metadata.Command, [][]string) {
	return func(image *metadata.Image, unreachable []string) (metadata.Command, [][]string) {
		c := c
		if t := image.Topic(c.Name); t != nil && c.Partitions > t.Partitions {
			c.Replicas = placement.Places(image, unreachable, t, c.Partitions-t.Partitions, cmp.Or(c.Replication, t.Replication))
		}
		return c, c.Replicas
	}
}

// AlterCommand checks a change of a topic against an image, and returns its command.
func (svc *Topics) AlterCommand(ctx context.Context, image *metadata.Image, name string, change api.TopicChange) (metadata.Command, error) {
	if change.ValidateOnly {
		return nil, errcode.New(errcode.InvalidRequest, "a switch does not accept validate_only")
	}
	alter := metadata.AlterTopic{Name: name, Partitions: change.Partitions, Replication: change.Replication, Config: change.Config}
	c, _ := placedChange(alter)(image, svc.Directory.Unavailable())
	if err := cmp.Or(catalog.RefuseInternal(name), svc.checkBroker(image, c)); err != nil {
		return nil, err
	}
	c, err := svc.checkGrowth(ctx, image, c)
	return allowExtended(c), err
}
