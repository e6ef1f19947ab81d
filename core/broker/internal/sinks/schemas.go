package sinks

import (
	"cmp"
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/kafkasink"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/schema/serde"
)

// registryWait bounds the delay that an unavailable registry adds to a description.
const registryWait = time.Second

// subjectsOf returns sink.Env.Subjects.
func (s *Service) subjectsOf(in *connectors.Instance, topic *metadata.Topic) func() sink.TopicSubjects {
	return func() sink.TopicSubjects {
		current := cmp.Or(cmp.Or(in.Proposed, s.Image()).TopicByID(topic.ID), topic)
		config, _ := metadata.ParseExtendedConfig(current.Config) // it was checked when it was set
		return sink.TopicSubjects{Topic: topic.Name, Required: serde.Requirement{Key: config.KeySubject, Value: config.ValueSubject}}
	}
}

// hasUncheckedSchemas returns api.SinkStatus.UncheckedSchemas. A cluster that never had a schema needs no warning.
func (s *Service) hasUncheckedSchemas(ctx context.Context, spec api.SinkSpec, start setup) bool {
	if start.ChecksSchemas || !kafkasink.LacksRegistry(spec) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, registryWait)
	defer cancel()
	answer, err := s.Schemas.Ask(ctx, &registry.Request{Op: registry.GetID})
	return err == nil && answer.LastID > 0
}
