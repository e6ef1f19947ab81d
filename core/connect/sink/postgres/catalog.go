package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/postgres/rows"
)

// The tables with the progress of all sinks that write to one schema. docs/formats/sink-position.md describes them.
const positionsTable, keysTable = "wasmill_positions", "wasmill_keys"

// ownComment marks a table that a sink has created.
const ownComment = "Created by a Wasmill sink, which adds a column for each new field."

// creationLock is the advisory lock that serializes the creation of tables. IF NOT EXISTS alone fails in a race.
const creationLock = 0x7761736d696c6c

// place is where a sink's table is or will be.
type place struct {
	Schema       string `json:"schema"`
	HasSchema    bool   `json:"has_schema"`
	Kind         string `json:"kind"` // pg_class.relkind; empty without a table
	HasPositions bool   `json:"has_positions"`
	HasKeys      bool   `json:"has_keys"`
	MayCreate    bool   `json:"may_create"`

	table, positions, keys string // quoted
	keyed                  bool
}

const locateSQL = `
SELECT json_build_object('schema', name, 'has_schema', n.oid IS NOT NULL, 'kind', relkind,
	'has_positions', EXISTS (SELECT FROM pg_class WHERE relnamespace = n.oid AND relname = $3),
	'has_keys', EXISTS (SELECT FROM pg_class WHERE relnamespace = n.oid AND relname = $4),
	'may_create', coalesce(has_schema_privilege(n.oid, 'CREATE'), has_database_privilege(current_database(), 'CREATE')))
FROM (SELECT relkind, coalesce(nspname, nullif($2, ''), current_schema()) AS name
	FROM (SELECT) one LEFT JOIN pg_class c ON c.oid = to_regclass($1) LEFT JOIN pg_namespace n ON n.oid = relnamespace) t
LEFT JOIN pg_namespace n ON nspname = name`

// locate looks a name without a schema up in the user's search path.
func locate(ctx context.Context, c *conn, d api.PostgresDestination) (p place, _ error) {
	schema, name, qualified := strings.Cut(d.Table, ".")
	if !qualified {
		schema, name = "", d.Table
	}
	text, err := c.value(ctx, locateSQL, rows.Quote(strings.Split(d.Table, ".")...), schema, positionsTable, keysTable)
	if err == nil {
		err = json.Unmarshal([]byte(text), &p)
	}
	switch {
	case err != nil:
		return p, err
	case p.Schema == "":
		return p, sink.Haltf("the user's search path has no schema; write the table as SCHEMA.NAME")
	case p.Kind != "" && p.Kind != "r" && p.Kind != "p":
		return p, sink.Haltf("%s is not a table; choose another name", d.Table)
	}
	p.table, p.positions, p.keys = rows.Quote(p.Schema, name), rows.Quote(p.Schema, positionsTable), rows.Quote(p.Schema, keysTable)
	p.keyed = d.Reads == api.SinkReadsRows
	return p, nil
}

// creation returns the statements that create what is missing. A table for rows gets its columns from the first record.
func (p place) creation() (statements []string) {
	if !p.HasSchema {
		statements = append(statements, "CREATE SCHEMA "+rows.Quote(p.Schema))
	}
	if !p.HasPositions {
		statements = append(statements, "CREATE TABLE "+p.positions+` (target regclass, source text, partition integer,
			position jsonb NOT NULL, lag bigint NOT NULL, PRIMARY KEY (target, source, partition))`)
	}
	if !p.HasKeys && p.keyed {
		statements = append(statements, "CREATE TABLE "+p.keys+` (key uuid, target regclass, partition integer NOT NULL,
			deleted_at timestamptz, version bytea NOT NULL, PRIMARY KEY (key, target)) WITH (fillfactor = 70)`,
			"CREATE INDEX ON "+p.keys+" (target, deleted_at) WHERE deleted_at IS NOT NULL")
	}
	if p.Kind != "" {
		return statements
	}
	columns := rows.EventColumns
	if p.keyed {
		columns = ""
	}
	statements = append(statements, "CREATE TABLE "+p.table+" ("+columns+")", "COMMENT ON TABLE "+p.table+" IS '"+ownComment+"'")
	const ofDroppedTables = " WHERE target NOT IN (SELECT oid FROM pg_class)"
	if p.HasKeys {
		statements = append(statements, "DELETE FROM "+p.keys+" WHERE target IN (SELECT target FROM "+p.positions+ofDroppedTables+")")
	}
	return append(statements, "DELETE FROM "+p.positions+ofDroppedTables)
}

// locateOrCreate needs no privilege to create anything if all tables exist.
func locateOrCreate(ctx context.Context, c *conn, d api.PostgresDestination) (place, error) {
	p, err := locate(ctx, c, d)
	if err != nil || len(p.creation()) == 0 {
		return p, err
	}
	if err := c.begin(ctx, fmt.Sprintf("SELECT pg_advisory_xact_lock(%d)", creationLock)); err != nil {
		return p, err
	}
	if p, err = locate(ctx, c, d); err != nil {
		return p, err
	}
	return p, c.script(ctx, strings.Join(append(p.creation(), "COMMIT"), "; "))
}

// describeSQL follows domains and arrays down to the type of the values.
const describeSQL = `
WITH RECURSIVE base(number, type, modifier, is_array) AS (
	SELECT attnum, atttypid, atttypmod, false FROM pg_attribute WHERE attrelid = $1::text::regclass AND attnum > 0 AND NOT attisdropped
	UNION ALL
	SELECT number, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, greatest(modifier, typtypmod), is_array OR typtype <> 'd'
	FROM base JOIN pg_type t ON t.oid = type WHERE typtype = 'd' OR typcategory = 'A')
SELECT json_build_object('own', strpos(obj_description($1::regclass, 'pg_class'), $2) > 0, 'columns', json_agg(json_build_object(
	'name', attname, 'type', format_type(type, -1), 'modifier', modifier, 'array', is_array, 'textual', typcategory = 'S',
	'key', attnum = ANY ((SELECT conkey FROM pg_constraint WHERE conrelid = $1::regclass AND contype = 'p')::smallint[]),
	'default', atthasdef OR attidentity <> '', 'generated', attgenerated <> '',
	'sequence', attidentity <> '' OR atthasdef AND
		(SELECT pg_get_expr(adbin, adrelid) LIKE 'nextval(%' FROM pg_attrdef WHERE adrelid = attrelid AND adnum = attnum)
	) ORDER BY attnum))
FROM base JOIN pg_type t ON t.oid = type JOIN pg_attribute ON attrelid = $1::regclass AND attnum = number
WHERE typtype <> 'd' AND typcategory <> 'A'`

func (p place) describe(ctx context.Context, c *conn) (*rows.Table, error) {
	t := &rows.Table{Name: p.table}
	text, err := c.value(ctx, describeSQL, p.table, ownComment)
	if err == nil {
		err = json.Unmarshal([]byte(text), t)
	}
	if err == nil && p.keyed && len(t.Columns) > 0 && !t.HasKey() {
		err = sink.Haltf("table %s has no primary key, which the sink needs to replace and delete rows; "+
			"add one for the fields of the records' keys, or set reads to events", p.table)
	}
	return t, err
}

// alter makes a change, unless another partition has changed the table first. It waits only briefly for its lock, because
// all later queries of the table wait behind it.
func (p place) alter(ctx context.Context, c *conn, before *rows.Table, change *rows.Change) error {
	if err := c.begin(ctx, "SET LOCAL lock_timeout = 2000; LOCK TABLE "+p.table); err != nil {
		return fmt.Errorf("add columns to %s: %w", p.table, err)
	}
	now, err := p.describe(ctx, c)
	if err == nil && reflect.DeepEqual(now, before) {
		err = c.script(ctx, change.SQL(now))
	}
	if err != nil {
		return fmt.Errorf("add columns to %s: %w", p.table, err)
	}
	return c.commit(ctx)
}

// probe checks that the sink can write. It changes nothing.
func probe(ctx context.Context, c *conn, d api.PostgresDestination) error {
	p, err := locate(ctx, c, d)
	if err != nil {
		return err
	}
	if len(p.creation()) > 0 && !p.MayCreate {
		return sink.Haltf("the user may not create tables in schema %s, where the sink needs %s and the tables for its progress; "+
			"grant CREATE on the schema", rows.Quote(p.Schema), d.Table)
	}
	const all = "SELECT, INSERT, UPDATE, DELETE"
	for _, table := range []struct {
		exists           bool
		name, privileges string
	}{
		{p.Kind != "", p.table, map[bool]string{true: all, false: "SELECT, INSERT"}[p.keyed]},
		{p.HasPositions, p.positions, all},
		{p.HasKeys && p.keyed, p.keys, all},
	} {
		if !table.exists {
			continue
		}
		granted, err := c.test(ctx, "SELECT bool_and(has_table_privilege($1::text, p)) FROM unnest(string_to_array($2, ', ')) p", table.name, table.privileges)
		if err != nil {
			return err
		}
		if !granted {
			return sink.Haltf("the user may not write to table %s; grant %s on it", table.name, table.privileges)
		}
	}
	if p.Kind != "" {
		_, err = p.describe(ctx, c)
	}
	return err
}
