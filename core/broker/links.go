package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/broker/internal/kafkagroups"
	"github.com/wasmill/wasmill/core/broker/internal/links"
	"github.com/wasmill/wasmill/core/connect/link"
	"github.com/wasmill/wasmill/core/guard/auth"
)

func (a *assembly) composeLinks() {
	*a.links = links.Service{
		AWS: a.aws, Connectors: a.connectors, Topics: a.topics, Groups: &kafkagroups.Service{Groups: a.consumers}, Schemas: a.schemas,
		Fetches: a.opts.Admission.Links, Unpack: a.writer.Unpack, Queues: a.queues, Validator: a.consumers.Positions,
	}
	connectors.Register[api.LinkSpec, link.Report, api.LinkStatus](a.connectors, api.KindLink, a.links)
}

// PromoteLink makes linked topics writable. It needs alter and describe_configs on the link, and alter on each topic.
func (b *Broker) PromoteLink(ctx context.Context, name string, request api.LinkPromotion) (*api.LinkPromoted, error) {
	for _, op := range []auth.Operation{auth.Alter, auth.DescribeConfigs} { // its warnings describe the source
		if err := b.guard.Allow(ctx, op, auth.Link.Named(name)); err != nil {
			return nil, err
		}
	}
	promotion, err := b.links.NewPromotion(ctx, name, request)
	if err != nil {
		return nil, err
	}
	for _, t := range promotion.Topics {
		if err := b.guard.Allow(ctx, auth.Alter, auth.Topic.Named(t.Name)); err != nil {
			return nil, err
		}
	}
	return promotion.Run(ctx)
}

// SaveStranded copies the stranded records of a promoted topic into a new topic. It needs what a promotion needs, read on the
// promoted topic, and create and write on the new one.
func (b *Broker) SaveStranded(ctx context.Context, name string, request api.LinkSave) (*api.LinkSaved, error) {
	var err error
	need := func(r auth.Resource, ops ...auth.Operation) {
		for _, op := range ops {
			if err == nil {
				err = b.guard.Allow(ctx, op, r)
			}
		}
	}
	need(auth.Link.Named(name), auth.Alter, auth.DescribeConfigs)
	need(auth.Topic.Named(request.Topic), auth.Alter, auth.Read)
	need(auth.Topic.Named(request.Into), auth.Create, auth.Write)
	if b.meta.Image().Pipeline(request.Topic) != nil { // the records have not passed it
		need(auth.Pipeline.Named(request.Topic), auth.Alter)
	}
	if err != nil {
		return nil, err
	}
	return b.links.Save(ctx, name, request)
}

// LocalStranded returns, by link, the stranded records that this broker has counted, for metrics. It is not authorized.
func (b *Broker) LocalStranded() map[string][]api.StrandedRecords { return b.links.LocalStranded() }

// LocalLinks returns, by link, the partitions that this broker leads, for metrics. It is not authorized.
func (b *Broker) LocalLinks() map[string][]api.LinkedTopic { return b.links.Local() }
