package kafkasink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/serde"
)

// SchemaRemedy tells a user how to deliver records with schema ids.
const SchemaRemedy = "set kafka.schema_registry to the remote registry, or set kafka.ignore_schemas if the ids mean the same there"

// numberBytes is the size of a big-endian int64. From 2^24 on, such a number begins like data with a low schema id, and its
// last three bytes can match the schema by chance.
const numberBytes = 8

// part is the key or the value of a record.
type part string

const (
	keyPart   part = "key"
	valuePart part = "value"
)

func (p part) of(r *sink.Record) *[]byte {
	if p == keyPart {
		return &r.Key
	}
	return &r.Value
}

// subjectOf returns the subject that serializers use for a topic by default.
func (p part) subjectOf(topic string) string { return topic + "-" + string(p) }

// localSubject returns the subject of the sink's own topic.
func (p part) localSubject(t sink.TopicSubjects) string {
	switch {
	case p == keyPart && t.Required.Key != "":
		return t.Required.Key
	case p == valuePart && t.Required.Value != "":
		return t.Required.Value
	}
	return p.subjectOf(t.Topic)
}

// owns reports whether all subjects of a schema are for this part.
func (p part) owns(found serde.Identity, t sink.TopicSubjects) bool {
	for subject := range found.Subjects {
		if subject != p.localSubject(t) && !strings.HasSuffix(subject, p.subjectOf("")) {
			return false
		}
	}
	return true
}

func (p part) other() part {
	if p == keyPart {
		return valuePart
	}
	return keyPart
}

// mayHaveID applies the setting schema_ids.
func (p part) mayHaveID(to *api.KafkaDestination) bool {
	return p == keyPart && to.SchemaIDs != api.SchemaIDsInValues || p == valuePart && to.SchemaIDs != api.SchemaIDsInKeys
}

// LacksRegistry reports whether a definition says nothing about the schemas of its remote cluster.
func LacksRegistry(spec api.SinkSpec) bool {
	return spec.Kafka != nil && spec.Kafka.SchemaRegistry == nil && !spec.Kafka.IgnoreSchemas
}

// refusesIDs reports whether local schema ids must not reach the cluster of a connected producer.
func (d *Destination) refusesIDs(p *producer) bool {
	return d.ChecksSchemas && LacksRegistry(d.Spec) && *p.cluster.Load() != d.ClusterID
}

// probeSchemas checks the remote registry, or refuses a topic whose records need one. The output of a view is not known yet.
func (d *Destination) probeSchemas(ctx context.Context, p *producer) error {
	if d.exporter != nil {
		return d.exporter.remote.probe(ctx, valuePart.subjectOf(d.Spec.Kafka.Topic))
	}
	if !d.refusesIDs(p) {
		return nil
	}
	if t := d.Subjects(); t.Topic == d.Spec.Topic && t.Required != (serde.Requirement{}) {
		return sink.Haltf("topic %q requires schemas, whose ids can mean other schemas in the remote cluster; %s", t.Topic, SchemaRemedy)
	}
	return nil
}

// withRemoteIDs returns the records with the schema ids of the remote registry. It changes only copies, because a retry or a
// dead letter needs the local ids.
func (d *Destination) withRemoteIDs(ctx context.Context, records []*sink.Record) ([]*sink.Record, error) {
	if !slices.ContainsFunc(records, resemblesSchemaData) {
		return records, nil
	}
	if p, err := d.connect(ctx, d.shared); err != nil || d.exporter == nil && !d.refusesIDs(p) {
		return records, err
	}
	t := translation{Destination: d, session: d.Schemas.Begin(ctx), topic: d.Subjects()}
	defer t.session.Close()
	copies := make([]*sink.Record, len(records))
	for i, r := range records {
		copies[i] = new(*r)
		for _, p := range []part{keyPart, valuePart} {
			if err := t.rewrite(ctx, copies[i], p); err != nil {
				return nil, err
			}
		}
	}
	return copies, nil
}

func resemblesSchemaData(r *sink.Record) bool {
	key, _ := schema.ID(r.Key) // 0 for data without an id
	value, _ := schema.ID(r.Value)
	return key > 0 || value > 0
}

// translation replaces the schema ids of one request.
type translation struct {
	*Destination
	session *serde.Session
	topic   sink.TopicSubjects
}

func (t translation) rewrite(ctx context.Context, r *sink.Record, p part) error {
	found, err := t.identify(r, p)
	if err != nil || found.ID == 0 {
		return err
	}
	if t.exporter == nil {
		return haltAt(r, "the %s has schema id %d, which can mean another schema in the remote cluster; %s", p, found.ID, SchemaRemedy)
	}
	id, err := t.exporter.remoteID(ctx, found, p, t.topic)
	if err == nil && id != found.ID {
		*p.of(r) = schema.WithID(*p.of(r), id)
	}
	return err
}

// identify returns the schema of a key or value. Its ID is 0 for other data.
func (t translation) identify(r *sink.Record, p part) (none serde.Identity, _ error) {
	if !p.mayHaveID(t.Spec.Kafka) {
		return none, nil
	}
	data := *p.of(r)
	found, err := t.session.Identify(data)
	if err != nil || found.ID == 0 || t.Spec.Kafka.SchemaIDs != "" {
		return found, err
	}
	switch matches, err := t.session.Matches(data); {
	case err != nil, !matches && (len(data) == numberBytes || p.other().owns(found, t.topic)):
		return none, err
	case !matches && t.exporter != nil:
		return none, haltAt(r, "the %s begins with schema id %d but does not match that schema, so it is encrypted, damaged or binary; "+
			"set kafka.schema_ids to values, keys or both", p, found.ID)
	case len(data) != numberBytes:
		return found, nil
	}
	switch _, own := found.Subjects[p.localSubject(t.topic)]; {
	case own:
	case p.other().owns(found, t.topic):
		return none, nil
	case p == keyPart && t.exporter != nil:
		return none, haltAt(r, "the key can be a 64-bit number or have schema id %d; set kafka.schema_ids to values, keys or both", found.ID)
	}
	return found, nil
}

func haltAt(r *sink.Record, format string, args ...any) error {
	return sink.Haltf("partition %d, offset %d: %s", r.Partition, r.Offset, fmt.Sprintf(format, args...))
}
