// Package rows converts records to the statements that write them to a PostgreSQL table. It does no I/O. A statement
// has names only as quoted identifiers, and values only as parameters.
package rows

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// MaxNameBytes is the length at which PostgreSQL cuts an identifier off, without an error.
const MaxNameBytes = 63

// maxColumns bounds the columns that records can add. PostgreSQL permits 1,600.
const maxColumns = 1000

// KeyColumn holds a key that has no fields.
const KeyColumn = "key"

// The columns that get a record's metadata, if the table has them.
const keyMetadata, timestampMetadata, partitionMetadata, offsetMetadata = "wasmill_key", "wasmill_timestamp", "wasmill_partition", "wasmill_offset"

// EventColumns declares the first columns of a new table for events.
const EventColumns = keyMetadata + " text, " + timestampMetadata + " timestamptz, " + partitionMetadata + " integer, " + offsetMetadata + " bigint"

// Quote returns a name as an identifier. Several parts form a qualified name.
func Quote(parts ...string) string {
	quoted := make([]string, len(parts))
	for i, part := range parts {
		quoted[i] = `"` + strings.ReplaceAll(part, `"`, `""`) + `"`
	}
	return strings.Join(quoted, ".")
}

// Table is the description of a table.
type Table struct {
	Name    string   `json:"-"`   // quoted
	Own     bool     `json:"own"` // a sink has created it
	Columns []Column `json:"columns"`
}

// Column is the description of a column. A domain counts as its base type.
type Column struct {
	Name string `json:"name"`
	// Type is the type of the values or of an array's elements, as PostgreSQL writes it in SQL. It has no modifier, because
	// a cast to varchar(3) would cut a value off, whereas the assignment to such a column refuses it.
	Type      string `json:"type"`
	Modifier  int    `json:"modifier"` // pg_attribute.atttypmod
	Array     bool   `json:"array"`
	Textual   bool   `json:"textual"`
	Key       bool   `json:"key"`      // part of the primary key
	Default   bool   `json:"default"`  // also set for a Sequence
	Sequence  bool   `json:"sequence"` // serial or identity
	Generated bool   `json:"generated"`
}

// HasKey reports whether the table has a primary key.
func (t *Table) HasKey() bool {
	return slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Key })
}

// columnFor returns the index of the column for a field, or -1. In SQL without quotes, userId declares the column userid.
func (t *Table) columnFor(field string) int {
	exact := t.index(columnName(field))
	if exact >= 0 || t.Own {
		return exact
	}
	return t.index(strings.ToLower(field))
}

func (t *Table) index(name string) int {
	return slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name })
}

func (t *Table) hasPrefix(prefix string) bool {
	return slices.ContainsFunc(t.Columns, func(c Column) bool {
		return strings.HasPrefix(c.Name, prefix) || strings.HasPrefix(c.Name, strings.ToLower(prefix))
	})
}

var systemColumns = []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"}

// columnName returns the name of a field, unless PostgreSQL would refuse it or cut it off.
func columnName(field string) string {
	switch {
	case slices.Contains(systemColumns, field):
		return field + "_"
	case field == "" || len(field) > MaxNameBytes || strings.Contains(field, "\x00"):
		digest := sha256.Sum256([]byte(field))
		start := strings.ToValidUTF8(field[:min(len(field), MaxNameBytes-9)], "")
		return fmt.Sprintf("%s_%x", strings.ReplaceAll(start, "\x00", ""), digest[:4])
	}
	return field
}

// Change is the error of a record for which the table needs further columns.
type Change struct {
	names, actions []string
}

func (c *Change) Error() string { return "the table lacks the columns " + strings.Join(c.names, ", ") }

// SQL returns the statement that changes the table.
func (c *Change) SQL(t *Table) string {
	return "ALTER TABLE " + t.Name + " " + strings.Join(c.actions, ", ")
}

func (c *Change) add(field, sqlType string) {
	if name := Quote(columnName(field)); len(c.names) <= maxColumns && !slices.Contains(c.names, name) {
		c.names, c.actions = append(c.names, name), append(c.actions, "ADD COLUMN "+name+" "+sqlType)
	}
}

// The types of Column.Type that need a conversion.
const (
	boolean, bytea, numeric   = "boolean", "bytea", "numeric"
	smallint, integer, bigint = "smallint", "integer", "bigint"
	float4, float8            = "real", "double precision"
	jsonText, jsonb           = "json", "jsonb"
	date, timeOfDay           = "date", "time without time zone"
	timestamp, timestamptz    = "timestamp without time zone", "timestamp with time zone"
	text                      = "text"
)

// declaredTypes are wide, so that a compatible change of a schema, as from int to long, needs no change of a column.
var declaredTypes = map[schema.Kind]string{
	schema.KindBool: boolean, schema.KindInt32: bigint, schema.KindInt64: bigint, schema.KindFloat32: float8,
	schema.KindFloat64: float8, schema.KindDecimal: numeric, schema.KindString: text, schema.KindBytes: bytea,
	schema.KindDate: date, schema.KindTime: timeOfDay, schema.KindTimestamp: timestamptz, schema.KindLocalTimestamp: timestamp,
	schema.KindStruct: jsonb, schema.KindList: jsonb, schema.KindMap: jsonb,
}

// declaredType returns the type of a new column, or "" if only a value can tell.
func declaredType(f schema.Field) string {
	switch {
	case len(f.Branches) > 0:
		return jsonb
	case f.Kind == schema.KindTimestamp && f.Integer != schema.KindAny: // Debezium's annotations have no zone
		return timestamp
	case f.Kind == schema.KindFloat64 && f.DataType.Name == "" && f.Names().Number == 0: // a number of JSON Schema is decimal
		return numeric
	}
	return declaredTypes[f.Kind]
}

// inferredType returns the type of a new column for a value without a declared type.
func inferredType(v jsondoc.Value) string {
	switch {
	case v.IsNumber():
		return numeric
	case v.Is('t'), v.Is('f'):
		return boolean
	case v.Is('{'), v.Is('['):
		return jsonb
	}
	return text
}
