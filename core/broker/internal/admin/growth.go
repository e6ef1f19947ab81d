package admin

import (
	"cmp"
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/metadata"
)

// growing returns the topic to which a command adds partitions, or nil.
func growing(image *metadata.Image, command metadata.Command) (metadata.AlterTopic, *metadata.Topic) {
	c, alters := command.(metadata.AlterTopic)
	if t := image.Topic(c.Name); alters && t != nil && c.Partitions > t.Partitions {
		return c, t
	}
	return c, nil
}

// serve makes a change of a topic. It adds partitions through Grow, unless the topic is internal, or a link makes
// the change, which has the ends of its source.
func (svc *Topics) serve(ctx context.Context, command metadata.Command, topic string) error {
	c, t := growing(svc.Meta.Image(), command)
	if t != nil && c.Linked == 0 && catalog.KeptIn(topic) == "" {
		checked := func(ctx context.Context) (metadata.Command, error) {
			return c, svc.refuseSplitKeys(ctx, svc.Meta.Image(), c)
		}
		if err := svc.Grow(ctx, checked); err != nil {
			return err
		}
		failed, err := svc.Fresh.Reconciler.Reconcile(ctx)
		return disk.StorageError(cmp.Or(err, failed[topic]))
	}
	_, err := svc.Changes.Serve(ctx, command, topic)
	return err
}

// checkGrowth refuses a change that would move keys away from the state of a derivation, or from their rows. It returns any
// other command as it is. The state machine repeats the check of state.
func (svc *Topics) checkGrowth(ctx context.Context, image *metadata.Image, command metadata.Command) (metadata.Command, error) {
	c, t := growing(image, command)
	if c.Name == "" || catalog.KeptIn(c.Name) != "" || t != nil && t.Link != nil && c.Linked == 0 {
		return command, nil
	}
	if t != nil {
		c.Followers = svc.groupings(image).Followers(ctx, c.Name, c.Partitions)
		if err := c.CheckGrowth(image); err != nil {
			return nil, err
		}
	}
	return c, svc.refuseSplitKeys(ctx, image, c)
}
