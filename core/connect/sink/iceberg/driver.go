package iceberg

import (
	"cmp"
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/serde"
)

// Driver delivers to an api.IcebergDestination. It is a sink.TableDriver.
type Driver struct{}

// withColumns fills in the defaults that depend on the subject of the topic.
func withColumns(spec api.SinkSpec, subject string) api.SinkSpec {
	d := *spec.Iceberg
	if d.Subject = cmp.Or(d.Subject, subject); d.Subject != "" {
		d.Columns = cmp.Or(d.Columns, api.IcebergColumnsSchema)
	}
	d.Columns, spec.Iceberg = cmp.Or(d.Columns, api.IcebergColumnsRaw), &d
	return spec
}

// Describe implements sink.TableDriver.
func (Driver) Describe(spec api.SinkSpec, topic sink.TopicDefaults, status *api.SinkStatus) {
	d := withColumns(spec, topic.Subject).Iceberg
	if status.Columns = d.Columns; d.Columns != api.IcebergColumnsRaw {
		status.Subject = d.Subject
	}
}

// CanSkip implements sink.TableDriver.
func (Driver) CanSkip() bool { return false }

// Verify implements sink.Driver. It refuses to give the table of an existing sink the other kind of columns.
func (Driver) Verify(ctx context.Context, env sink.Env, old *api.SinkSpec) error {
	spec := withColumns(env.Spec, env.TopicDefaults.Subject)
	d := spec.Iceberg
	if old != nil && old.Iceberg != nil {
		if was := withColumns(*old, env.TopicDefaults.Subject).Iceberg; was.Table == d.Table && was.Columns != d.Columns {
			return invalid("table %s has %s columns, and this change would give it %s columns; choose another table", d.Table, was.Columns, d.Columns)
		}
	}
	table, err := NewTable(spec, env)
	if err != nil {
		return err
	}
	defer table.Close()
	if env.Paused {
		return nil
	}
	values := latestType(ctx, env.Schemas, d)
	return sink.Probe(ctx, func(ctx context.Context) error { return table.Probe(ctx, values) })
}

// latestType returns the type of the subject's latest schema. It is nil for raw columns, and if the topic's subject has no
// usable schema yet.
func latestType(ctx context.Context, schemas *serde.Cache, d *api.IcebergDestination) *schema.DataType {
	if d.Columns == api.IcebergColumnsRaw || d.Subject == "" {
		return nil
	}
	id, err := schemas.Pin(ctx, d.Subject, 0)
	if err != nil {
		return nil
	}
	session := schemas.Begin(ctx)
	defer session.Close()
	values, _ := session.TypeWithHistory(serde.TypeID{Schema: id}, d.Subject)
	return values
}

// Open implements sink.Driver.
func (Driver) Open(env sink.Env, o sink.Options) (sink.Delivery, error) {
	o.Spec = withColumns(o.Spec, env.TopicDefaults.Subject)
	table, err := NewTable(o.Spec, env)
	if err != nil {
		return nil, err
	}
	stream := tablesink.Stream(env, o.Spec.Topic)
	return &Runner{
		Options: o, Stream: stream, Lineage: env.Lineage, Table: table, Schemas: env.Schemas, Start: env.Start,
		TopicStream: tablesink.Stream(env, env.Subjects().Topic), expiry: expiry{table: table, stream: stream},
	}, nil
}
