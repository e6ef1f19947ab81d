package links

import (
	"cmp"
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/broker/internal/kafkagroups"
	"github.com/wasmill/wasmill/core/connect/link"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// local implements link.Local with the permissions of a link's creator.
type local struct {
	*Service
	in *connectors.Instance
}

func (l local) Image() *metadata.Image            { return l.Topics.Meta.Image() }
func (l local) Refresh(ctx context.Context) error { return l.Topics.Fresh.Refresh(ctx) }
func (l local) Surveys() bool                     { return l.Topics.Meta.Leader() == l.Topics.ID }
func (l local) Led() []link.Led                   { return l.led(l.in.Connector.ID) }

func (l local) UUID(id metadata.TopicID) [16]byte {
	return catalog.TopicUUID(l.Image().ClusterID(), id)
}

func (l local) MayCopy(ctx context.Context, topic string) error {
	if err := l.in.Check(ctx); err != nil {
		return err
	}
	return l.in.Allow(auth.Write, auth.Topic.Named(topic))
}

// Admit does not wait for the end of a hold, because the caller may also copy a table that the deployment waits for.
func (l local) Admit(topic string) (partition.Guard, func(), error) {
	t, err := l.Topics.Catalog.UserTopic(topic)
	if err != nil {
		return nil, nil, err
	}
	permit := t.Permits.Hold()
	return permit, permit.Leave, nil
}

// allowTopic requires what it takes to fill a topic, which may not exist yet.
func (l local) allowTopic(name string) error {
	err := cmp.Or(catalog.RefuseInternal(name), l.in.Allow(auth.Write, auth.Topic.Named(name)))
	if err == nil && l.Image().Topic(name) == nil {
		err = l.in.Allow(auth.Create, auth.Topic.Named(name))
	}
	return err
}

func (l local) CreateTopic(ctx context.Context, c metadata.CreateTopic) error {
	if err := l.allowTopic(c.Name); err != nil {
		return err
	}
	return l.Topics.CreatePlaced(l.in.AsCreator(ctx), c)
}

func (l local) AlterTopic(ctx context.Context, c metadata.AlterTopic) error {
	if err := l.allowTopic(c.Name); err != nil {
		return err
	}
	return l.Topics.AlterPlaced(l.in.AsCreator(ctx), c)
}

func (l local) StopTopic(ctx context.Context, id metadata.TopicID, reason string) error {
	_, err := l.Topics.Changes.Propose(ctx, metadata.StopLinkedTopics{Topics: []metadata.TopicID{id}, Reason: reason})
	return err
}

func (l local) CopyOffsets(ctx context.Context, group string, offsets []groupstate.Offset) (api.LinkedGroupState, error) {
	if err := l.in.Allow(auth.Read, auth.Group.Named(group)); err != nil {
		return "", errcode.From(err).Reword("%s; grant it, or exclude the group from the link", errcode.From(err).Detail)
	}
	image := l.Image()
	offsets = slices.DeleteFunc(offsets, func(o groupstate.Offset) bool { // promoted since the survey began
		t := image.Topic(o.Topic)
		return t == nil || t.Link == nil || t.Link.ID != l.in.Connector.ID
	})
	if len(offsets) == 0 {
		return "", nil
	}
	for i, o := range offsets {
		if i > 0 && o.Topic == offsets[i-1].Topic {
			continue
		}
		if err := l.in.Allow(auth.Read, auth.Topic.Named(o.Topic)); err != nil {
			return "", err
		}
	}
	return kafkagroups.Copy(ctx, l.Groups, group, offsets)
}

func (l local) Partitions(ctx context.Context, topic string) ([]api.PartitionState, error) {
	t, err := l.Topics.Topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	return t.State, nil
}

func (l local) AskRegistry(ctx context.Context, r *registry.Request) (*registry.Answer, error) {
	if r.Op == registry.Register { // an import, because ids are global
		if err := l.in.Allow(auth.Alter, auth.TheCluster); err != nil {
			return nil, err
		}
	}
	return l.Schemas.Ask(ctx, r)
}
