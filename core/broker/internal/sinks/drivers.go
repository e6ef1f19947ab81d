package sinks

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/awsauth"
	"github.com/wasmill/wasmill/core/internal/sink"
	"github.com/wasmill/wasmill/core/internal/sink/httpsink"
	"github.com/wasmill/wasmill/core/internal/sink/iceberg"
	"github.com/wasmill/wasmill/core/internal/sink/kafkasink"
	"github.com/wasmill/wasmill/core/metadata"
)

// drivers has the destinations by their keys in api.SinkSpec.
var drivers = map[string]driver{
	"http": {Driver: httpsink.Driver, additions: []addition{
		{metadata.DeliveryVersion, httpsink.NewerSetting}, {metadata.ServicesVersion, httpsink.ServicesSetting},
	}},
	"kafka":   {Driver: kafkasink.Driver, additions: []addition{{metadata.ServicesVersion, kafkasink.NewerSetting}}},
	"iceberg": {Driver: iceberg.Driver{}, version: metadata.TierVersion, additions: []addition{{metadata.ServicesVersion, iceberg.NewerSetting}}},
}

// addition describes the settings that a destination gained with a format version.
type addition struct {
	version int
	usedBy  func(api.SinkSpec) (setting string) // "" if the sink has none of them
}

type driver struct {
	sink.Driver
	// version is the format version from which all brokers know the destination. It is 0 if all that have sinks do.
	version int
	// additions are in the order of their versions.
	additions []addition
	// variant is set by driverOf.
	variant settings.Field
}

func driverOf(spec api.SinkSpec) (driver, error) {
	variant, err := settings.VariantOf(spec)
	d := drivers[variant.Key]
	d.variant = variant
	return d, err
}

func (d driver) writesTable() bool {
	_, ok := d.Driver.(sink.TableDriver)
	return ok
}

// agree raises the format version to that of a driver and its settings, if the cluster can.
func (s *Service) agree(ctx context.Context, d driver, spec api.SinkSpec) error {
	feature, version := d.variant.Variant, d.version
	for _, a := range d.additions {
		if setting := a.usedBy(spec); setting != "" {
			feature, version = setting, a.version
		}
	}
	if spec.BatchSize > 1000 {
		feature, version = "a batch size above 1000", metadata.ServicesVersion
	}
	if version == 0 || s.Changes.AgreeIfKnown(ctx, version) {
		return nil
	}
	return errcode.New(errcode.UnsupportedVersion,
		"%s needs format version %d; upgrade all brokers and finalize the upgrade, then retry", feature, version)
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
		AgreeColumnNotes: func(ctx context.Context) (bool, error) {
			return s.Changes.AgreeUnlessHeld(ctx, metadata.DeliveryVersion)
		},
		ClusterID: image.ClusterID(), Copy: metadata.Lineage{Image: image}.Copy(), Lineage: metadata.Lineage{Image: image},
		Partitions: topic.Partitions, Subjects: s.subjectsOf(in, topic), ChecksSchemas: start.ChecksSchemas,
		AllowSubject: func(ctx context.Context, subject string) error {
			return s.Guard.AllowSubject(in.AsCreator(ctx), subject)
		},
		TopicID: uint64(topic.ID), TopicCreatedAt: topic.CreatedAt, TopicSubject: start.Subject, Start: start.startOf,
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
