package broker

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/health"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/task/workers"
)

// parallelPipelines bounds the descriptions of pipelines in progress, each of which asks all brokers.
const parallelPipelines = 16

// Problems returns the problems of the given kinds, or of all kinds, in the resources that the caller may describe.
func (b *Broker) Problems(ctx context.Context, kinds ...api.ProblemKind) ([]api.ResourceProblem, error) {
	seesCluster := b.guard.Permits(ctx, auth.Describe, auth.TheCluster)
	var err error
	if seesCluster {
		err = b.guard.Allow(ctx, auth.Describe, auth.TheCluster) // this works without a quorum
	} else {
		err = b.guard.Authenticated(ctx)
	}
	if err != nil {
		return nil, err
	}
	return health.Examine(ctx, health.Source{
		Broker: string(b.id),
		Ready:  func(context.Context) error { return b.Ready() },
		Cluster: func(ctx context.Context) (*api.Cluster, error) {
			if !seesCluster {
				return nil, nil
			}
			return b.cluster.Cluster(ctx)
		},
		Mistakes:   func(ctx context.Context) ([]api.FlowProblem, error) { return b.flowMistakes(ctx), nil },
		Connectors: func(ctx context.Context) ([]api.AnyConnector, error) { return Connectors{b}.List(ctx, "") },
		Encryption: b.security.SecretEncryption, Topics: b.Topics, Topic: b.Topic, Tables: b.Tables,
		Derivations: b.Derivations, Views: b.Views, Pipelines: b.pipelines, Queues: b.Queues,
	}, kinds...)
}

// pipelines describes the write pipelines that the caller may describe.
func (b *Broker) pipelines(ctx context.Context) (all []api.Pipeline, _ error) {
	stored := slices.DeleteFunc(b.meta.Image().Pipelines(), func(s *metadata.Pipeline) bool {
		return !b.guard.Permits(ctx, auth.Describe, auth.Pipeline.Named(s.Topic))
	})
	described, errs := make([]*api.Pipeline, len(stored)), make([]error, len(stored))
	workers.Each(len(stored), parallelPipelines, func(i int) { described[i], errs[i] = b.Pipeline(ctx, stored[i].Topic) })
	var failure error
	for i, err := range errs {
		if err == nil {
			all = append(all, *described[i])
		} else if !errcode.Is(err, errcode.NotFound) && !errcode.Is(err, errcode.UnknownTopicOrPartition) { // deleted meanwhile
			failure = err
		}
	}
	return all, failure
}
