package sinks

import (
	"cmp"
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/httpsink"
	"github.com/wasmill/wasmill/core/connect/sink/iceberg"
	"github.com/wasmill/wasmill/core/connect/sink/kafkasink"
	"github.com/wasmill/wasmill/core/connect/sink/postgres"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/awsauth"
	"github.com/wasmill/wasmill/core/metadata"
)

// drivers has the destinations by their keys in api.SinkSpec.
var drivers = map[string]sink.Driver{
	"http": httpsink.Driver, "kafka": kafkasink.Driver, "iceberg": iceberg.Driver{}, "postgres": postgres.Driver{},
}

type driver struct {
	sink.Driver
	variant settings.Field
}

func driverOf(spec api.SinkSpec) (driver, error) {
	variant, err := settings.VariantOf(spec)
	return driver{drivers[variant.Key], variant}, err
}

func (d driver) writesTable() bool {
	_, ok := d.Driver.(sink.TableDriver)
	return ok
}

var errNoClusterID = errcode.New(errcode.NotLeaderOrFollower, "the cluster has no id yet; retry")

// envOf describes a sink to its driver.
func (s *Service) envOf(ctx context.Context, in *connectors.Instance, spec api.SinkSpec, topic *metadata.Topic, start setup) (sink.Env, error) {
	image := s.Image()
	if image.ClusterID() == "" {
		return sink.Env{}, errNoClusterID
	}
	return sink.Env{
		Spec: spec, Paused: in.Connector.Paused, Secrets: in.Secrets, Dialer: in.Outbound, Schemas: s.Schemas,
		AWSIdentity: func() (awsauth.Provider, error) { return s.AWS.For("sink", in.Connector.Name) },
		ClusterID:   image.ClusterID(), Copy: metadata.Lineage{Image: image}.Copy(), Lineage: metadata.Lineage{Image: image},
		Partitions: topic.Partitions, Subjects: s.subjectsOf(in, topic), ChecksSchemas: start.ChecksSchemas,
		AllowSubject: func(ctx context.Context, subject string) error {
			return s.Guard.AllowSubject(in.AsCreator(ctx), subject)
		},
		TopicID: uint64(topic.ID), TopicCreatedAt: topic.CreatedAt, TopicDefaults: start.TopicDefaults, Start: start.startOf,
		Upgraded: image.Upgraded(),
		Generation: func(partition int32, offset int64) int32 {
			return cmp.Or(s.Image().TopicByID(topic.ID), topic).Generation(partition, offset)
		},
		MaxReplyBytes: s.limitOf(replyTopicOf(spec)), CheckCluster: Cycles{s}.guard(in, spec),
		ReadsLink: Cycles{s}.readsLink(in.Connector.Name),
		Compile:   func(condition string) (sink.Condition, error) { return s.Reader.Conditions.Compile(ctx, condition) },
	}, nil
}

func (s *Service) limitOf(topic string) func() int64 {
	return func() int64 {
		if t, _, err := s.Reader.Source(topic); err == nil {
			return int64(t.Config.MaxMessageBytes)
		}
		return 1 << 20
	}
}
