// Package postgres writes the records of a topic or view to a PostgreSQL table, exactly once.
//
// The leader of each source partition runs one task. A task commits rows together with its position, and only if the stored
// position is still the one from which it has read. The database alone says what was delivered: after any failure, the task
// reads its position again, and a former leader cannot write a record twice.
package postgres

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"unicode"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/postgres/rows"
	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

// Driver delivers to an api.PostgresDestination. It is a sink.TableDriver.
type Driver struct{}

func invalid(format string, args ...any) error {
	return errcode.New(errcode.InvalidRequest, format, args...)
}

// Prepare implements sink.Driver.
func (Driver) Prepare(spec *api.SinkSpec) error {
	d := spec.Postgres
	u, err := outbound.ParsePostgres(d.URL)
	if err != nil {
		return err
	}
	if u.SSLMode == outbound.SSLDisable && d.TLS != nil {
		return invalid("the URL has sslmode=disable, which contradicts the tls settings; remove one of them")
	}
	parts := strings.Split(d.Table, ".")
	unusable := func(name string) bool {
		return name == "" || len(name) > rows.MaxNameBytes || strings.ContainsFunc(name, unicode.IsControl)
	}
	if len(parts) > 2 || slices.ContainsFunc(parts, unusable) {
		return invalid("table must have the form NAME or SCHEMA.NAME, with at most %d bytes in each part", rows.MaxNameBytes)
	}
	if name := parts[len(parts)-1]; name == positionsTable || name == keysTable {
		return invalid("sinks keep their progress in the table %s; choose another name", name)
	}
	return outbound.CheckTLS(d.TLS)
}

// withDefaults fills in the settings that follow from the topic.
func withDefaults(d api.PostgresDestination, topic sink.TopicDefaults) api.PostgresDestination {
	if d.Reads == "" && topic.Compacted {
		d.Reads = api.SinkReadsRows
	}
	d.Reads, d.Subject = cmp.Or(d.Reads, api.SinkReadsEvents), cmp.Or(d.Subject, topic.Subject)
	return d
}

// Describe implements sink.TableDriver.
func (Driver) Describe(spec api.SinkSpec, topic sink.TopicDefaults, status *api.SinkStatus) {
	d := withDefaults(*spec.Postgres, topic)
	status.Reads, status.Subject = d.Reads, d.Subject
}

// CanSkip implements sink.TableDriver.
func (Driver) CanSkip() bool { return true }

// Verify implements sink.Driver.
func (Driver) Verify(ctx context.Context, env sink.Env, _ *api.SinkSpec) error {
	if !env.Upgraded {
		return errcode.New(errcode.UnsupportedVersion,
			"a PostgreSQL sink needs format version 21; upgrade all brokers and finalize the upgrade, then retry")
	}
	db, err := newDatabase(env)
	if err != nil || env.Paused {
		return err
	}
	defer db.close()
	d := withDefaults(*env.Spec.Postgres, env.TopicDefaults)
	return sink.Probe(ctx, func(ctx context.Context) error {
		return db.use(ctx, func(c *conn) error { return probe(ctx, c, d) })
	})
}

// Open implements sink.Driver.
func (Driver) Open(env sink.Env, o sink.Options) (sink.Delivery, error) {
	db, err := newDatabase(env)
	if err != nil {
		return nil, err
	}
	return &runner{
		Options: o, env: env, db: db, to: withDefaults(*o.Spec.Postgres, env.TopicDefaults), stream: tablesink.Stream(env, o.Spec.Topic),
	}, nil
}
