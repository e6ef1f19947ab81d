package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/stream/copies"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Flow returns the resources that the caller may describe, and the edges between them.
func (b *Broker) Flow(ctx context.Context) (*api.Flow, error) {
	if err := b.guard.Authenticated(ctx); err != nil {
		return nil, err
	}
	_, graph, incomplete := b.flowGraph(ctx)
	described := b.redact.Flow(ctx, graph)
	described.Incomplete = incomplete
	return described, nil
}

// CheckFlow is Flow with the problems of the stages that the caller may read.
func (b *Broker) CheckFlow(ctx context.Context) (*api.Flow, error) {
	described, err := b.Flow(ctx)
	if err != nil {
		return nil, err
	}
	described.Problems = b.flowMistakes(ctx)
	return described, nil
}

func (b *Broker) flowMistakes(ctx context.Context) []api.FlowProblem {
	ctx, tab := b.quotas.Open(ctx)
	defer tab.ChargeFuel()
	all := b.checker.Problems(ctx)
	for _, p := range b.transforms.UndecidedViews(ctx) {
		if b.guard.Permits(ctx, auth.DescribeConfigs, auth.View.Named(p.Name)) {
			all = append(all, p)
		}
	}
	return all
}

// flowGraph returns the newest image, its graph with the queues, and why those are missing if they are.
func (b *Broker) flowGraph(ctx context.Context) (_ *metadata.Image, _ *flow.Graph, incomplete string) {
	image, graph, err := b.flowWithQueues(ctx)
	if err != nil {
		incomplete = errcode.From(err).Detail
	}
	return image, graph, incomplete
}

// flowWithQueues implements flows.WithQueues. After an error, the graph lacks the queues.
func (s *services) flowWithQueues(ctx context.Context) (*metadata.Image, *flow.Graph, error) {
	queues, err := s.queues.Queues(ctx)
	image := s.meta.Image()
	builder := flows.Builder(image)
	for _, q := range queues {
		builder.Queue(q.Name, q.Topic, q.DeadLetterTopic)
	}
	if err != nil {
		err = errcode.From(err).Reword("the queues cannot be listed: %s", errcode.From(err).Detail)
	}
	return image, builder.Graph(), err
}

// FieldCopies lists the places that hold a field of a topic, or its whole records if field is empty.
func (b *Broker) FieldCopies(ctx context.Context, topic, field string) (*api.FieldCopies, error) {
	if err := b.guard.Allow(ctx, auth.Describe, auth.Topic.Named(topic)); err != nil {
		return nil, err
	}
	if err := catalog.RefuseInternal(topic); err != nil {
		return nil, err
	}
	if err := b.writer.Fresh.Refresh(ctx); err != nil { // a resource that another broker has acknowledged counts
		return nil, err
	}
	image, graph, noQueues := b.flowGraph(ctx)
	q := copies.Query{Image: image, Graph: graph, Topic: image.Topic(topic)}
	if q.Topic == nil {
		return nil, errcode.New(errcode.UnknownTopicOrPartition, "there is no topic %.255q; for a view, specify its topic", topic)
	}
	if field != "" {
		path, err := schema.ParsePath(field)
		if err != nil {
			return nil, errcode.New(errcode.InvalidRequest, "field: %w", err)
		}
		q.Field = path.Readings[len(path.Readings)-1]
		if q.Renamed, err = transform.RenamedPaths(ctx, b.writer.Loader, q.Topic, q.Field); err != nil {
			return nil, err
		}
	}
	q.Plugin = func(s metadata.Stage) string {
		traits, _ := b.writer.Loader.Describe(ctx, image, s) // an unavailable module is an unknown one
		return traits.Plugin
	}
	q.SeesEdge, q.SeesStages = b.redact.Edges(ctx), b.redact.Stages(ctx)
	found := &api.FieldCopies{Topic: topic, Field: field}
	found.Copies, found.Incomplete = copies.List(q)
	if noQueues != "" {
		found.Incomplete = append(found.Incomplete, noQueues)
	}
	return found, nil
}
