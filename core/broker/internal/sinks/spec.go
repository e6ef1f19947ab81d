package sinks

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

func invalid(format string, args ...any) error {
	return errcode.New(errcode.InvalidRequest, format, args...)
}

// Prepare implements connectors.Kind.
func (*Service) Prepare(spec api.SinkSpec, old *api.SinkSpec) (api.SinkSpec, error) {
	settings.Fill(&spec)
	d, err := driverOf(spec)
	if err := cmp.Or(err, settings.Check(spec)); err != nil {
		return spec, err
	}
	if spec.DeadLetterTopic != "" && spec.DeadLetterTopic == replyTopicOf(spec) {
		return spec, invalid("replies and dead letters need different topics")
	}
	if _, err := metadata.ParseStart(spec.StartFrom); err != nil {
		return spec, err
	}
	if old != nil {
		if err := checkChange(*old, spec, d); err != nil {
			return spec, err
		}
		spec.StartFrom = old.StartFrom // it has no effect any more
	}
	err = d.Prepare(&spec)
	return spec, err
}

func checkChange(old, spec api.SinkSpec, now driver) error {
	if old.Topic != spec.Topic {
		return invalid("the sink reads %q, and its topic cannot be changed; create another sink, "+
			"and set its start_from, because it does not continue at this sink's position", old.Topic)
	}
	was, err := driverOf(old)
	for _, d := range []driver{was, now} {
		if d.writesTable() && was.variant.Key != now.variant.Key {
			return invalid("a sink cannot change to or from %s, which keeps the position in its table; create another sink", d.variant.Variant)
		}
	}
	return err
}

// replyTopicOf returns the topic that the destination's settings name, or "".
func replyTopicOf(spec api.SinkSpec) string {
	spec.DeadLetterTopic = ""
	for _, r := range settings.References(spec) {
		if r.Kind == settings.Output {
			return r.Name
		}
	}
	return ""
}

// Verify implements connectors.Verifier.
func (s *Service) Verify(ctx context.Context, in *connectors.Instance, spec api.SinkSpec) error {
	topic, err := s.proposedTopic(ctx, in, spec)
	if err != nil {
		return err
	}
	if err := s.checkReferences(ctx, spec, topic.ID, in.Connector.Paused); err != nil {
		return err
	}
	start, err := setupOf(in.Connector)
	if err != nil { // a new sink has none
		start = setup{TopicDefaults: s.defaultsOf(topic), ChecksSchemas: true}
	}
	d, driverErr := driverOf(spec)
	env, envErr := s.envOf(ctx, in, spec, topic.Meta, start)
	old, oldErr := s.storedSpec(in.Connector.ID)
	if err := cmp.Or(driverErr, envErr, oldErr); err != nil {
		return err
	}
	return d.Verify(ctx, env, old)
}

// storedSpec returns nil for a new sink.
func (s *Service) storedSpec(id uint64) (spec *api.SinkSpec, err error) {
	if stored := (metadata.Connectors{Image: s.Image()}).ByID(id); stored != nil {
		err = json.Unmarshal(stored.Spec, &spec)
	}
	return spec, err
}

// checkReferences checks the topics that a sink writes to, and its subjects.
func (s *Service) checkReferences(ctx context.Context, spec api.SinkSpec, source metadata.TopicID, paused bool) error {
	refs, err := connectors.ReferencesOf(spec)
	if err != nil {
		return err
	}
	for _, name := range refs.Writes {
		output, err := s.Reader.Fresh.Writable(ctx, name)
		if err == nil && output.ID == source {
			err = invalid("the sink reads %q, and would deliver its own replies or dead letters; choose another topic for them", name)
		}
		if err == nil && name == spec.DeadLetterTopic {
			err = produce.RefuseCompacted(output)
		}
		if err != nil {
			return err
		}
	}
	for _, subject := range refs.Subjects {
		if err := s.checkSubject(ctx, subject, paused); err != nil {
			return err
		}
	}
	return nil
}

// checkSubject requires that the caller may see a subject and, unless the sink is paused, that it has a schema.
func (s *Service) checkSubject(ctx context.Context, subject string, paused bool) error {
	if err := s.Guard.AllowSubject(ctx, subject); err != nil || paused {
		return err
	}
	_, err := s.Schemas.Pin(ctx, subject, 0)
	if errcode.Is(err, errcode.InvalidPipeline) {
		return invalid("subject %q has no usable schema; register one first", subject)
	}
	return err
}

// proposedTopic returns the topic that a sink would read. A deployment can create the sink's view, or change the topic's
// settings, in the same command.
func (s *Service) proposedTopic(ctx context.Context, in *connectors.Instance, spec api.SinkSpec) (*catalog.TopicState, error) {
	name := spec.Topic
	if v := in.Proposed.View(name); v != nil {
		name = v.Topic
	}
	topic, _, err := s.Reader.Source(name)
	if s.Reader.Fresh.MayKnow(ctx, &err, name) {
		topic, _, err = s.Reader.Source(name)
	}
	if err != nil {
		return nil, err
	}
	proposed := *topic
	if m := in.Proposed.TopicByID(topic.ID); m != nil {
		proposed.Config, err = metadata.ParseExtendedConfig(m.Config)
	}
	return &proposed, err
}
