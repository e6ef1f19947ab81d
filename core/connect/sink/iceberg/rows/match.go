package rows

import (
	"math"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/schema"
)

// reservedNames are Iceberg's metadata columns and the names of partition fields. Spark cannot read a table that has one
// of the former as a top-level column, and catalogs refuse the latter.
var reservedNames = []string{
	"_file", "_pos", "_deleted", "_spec_id", "_partition", "_row_id", "_last_updated_sequence_number",
	"_change_type", "_change_ordinal", "_commit_snapshot_id",
	"wasmill_timestamp_year", "wasmill_timestamp_month", "wasmill_timestamp_day", "wasmill_timestamp_hour",
}

// escape is appended to the name of a field that its column cannot have.
const escape = "_"

// field is a field of a schema that may fill a column.
type field struct {
	schema.Field
	names    schema.FieldNames
	reserved bool // its name
}

func fieldsOf(declared []schema.Field) []field {
	fields := make([]field, len(declared))
	for i, f := range declared {
		fields[i] = field{Field: f, names: f.Names()}
	}
	return fields
}

// valueFields returns the top-level fields for the values of a type. A value that is not a struct is the one field "value".
func (f Format) valueFields(t *schema.DataType) (fields []field) {
	if t.Kind != schema.KindStruct {
		return fieldsOf([]schema.Field{{Name: "value", DataType: t}})
	}
	fixed := f.fixed()
	isFixed := func(name string) bool {
		return slices.ContainsFunc(fixed, func(column schema.Field) bool { return strings.EqualFold(column.Name, name) })
	}
	for _, field := range fieldsOf(t.Fields) {
		if !isFixed(field.Name) {
			field.names.Own = slices.DeleteFunc(field.names.Own, isFixed)
			field.reserved = slices.Contains(reservedNames, strings.ToLower(field.Name))
			fields = append(fields, field)
		}
	}
	return fields
}

// pairing is a column that a field could fill. The lowest cost wins.
type pairing struct {
	field, column int
	cost          []int
}

// matchColumns returns the index of each field's column, or -1. No two fields get the same column.
func matchColumns(columns []iceberg.NestedField, fields []field) []int {
	pairings := pairingsOf(columns, fields)
	slices.SortStableFunc(pairings, func(a, b pairing) int { return slices.Compare(a.cost, b.cost) })
	matches, taken := slices.Repeat([]int{-1}, len(fields)), make([]bool, len(columns))
	for _, p := range pairings {
		if matches[p.field] < 0 && !taken[p.column] {
			matches[p.field], taken[p.column] = p.column, true
		}
	}
	return matches
}

// pairingsOf prefers, in this order: the same Protobuf number, an exact name, a column's latest name, the oldest field, a
// field's latest name, and the oldest column. A renamed field thereby keeps its column when a new field takes its former name.
func pairingsOf(columns []iceberg.NestedField, fields []field) (all []pairing) {
	type entry struct {
		column, age int
		name        string
	}
	byName, notes := map[string][]entry{}, make([]note, len(columns))
	for i, c := range columns {
		notes[i], _ = parseNote(c.Doc)
		notes[i].Fields = notes[i].fieldNames(c.Name)
		for age, name := range notes[i].Fields {
			key := strings.ToLower(name)
			byName[key] = append(byName[key], entry{i, age, name})
		}
		if key := strings.ToLower(c.Name); notes[i].Renamed { // as an inexact and oldest name
			byName[key] = append(byName[key], entry{i, math.MaxInt, ""})
		}
	}
	for i, f := range fields {
		for age, name := range f.columnNames() {
			for _, e := range byName[strings.ToLower(name)] {
				if n := notes[e.column]; n.admits(f.names) {
					unnumbered, inexact := n.Numbers[f.names.Message] == 0, !slices.Contains(f.names.Own, e.name)
					cost := []int{costIf(unnumbered), costIf(inexact), e.age, f.names.Rank, age, columns[e.column].ID}
					all = append(all, pairing{i, e.column, cost})
				}
			}
		}
	}
	return all
}

func costIf(worse bool) int {
	if worse {
		return 1
	}
	return 0
}

// columnNames returns the names under which a field looks for its column, the best first.
func (f field) columnNames() []string {
	names := f.names.Own
	if f.names.Number != 0 && f.names.Shared { // a column without a number was filled by the names of its records' versions
		names = append([]string{f.Name}, names...)
	}
	if f.reserved { // the table's owner may have created or renamed the column
		names = append(slices.Clip(names), f.Name+escape)
	}
	return names
}

// admits reports whether a field that shares a name with the column can be the column's field. n.Fields must be set.
func (n note) admits(names schema.FieldNames) bool {
	if number := n.Numbers[names.Message]; number != 0 {
		return number == names.Number
	}
	return n.Fields[0] == names.Own[0] || !overlap(n.Fields, names.Foreign) && !overlap(n.Not, names.Own)
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}

// newColumnName returns "" if a field can have no column. Query engines ignore case, and name nested columns with dots.
func (e *Evolution) newColumnName(f field, columns []iceberg.NestedField, siblings []field) string {
	indexOf := func(name string) int {
		return slices.IndexFunc(columns, func(c iceberg.NestedField) bool { return strings.EqualFold(c.Name, name) })
	}
	if latest := f.names.Own[0]; indexOf(f.Name) >= 0 && indexOf(latest) < 0 && !slices.Contains(reservedNames, strings.ToLower(latest)) {
		f.Name, f.reserved = latest, false // another field has taken its former name
	}
	switch at := indexOf(f.Name); {
	case strings.Contains(f.Name, "."), at >= 0 && columns[at].Name != f.Name:
		return ""
	case at < 0 && !f.reserved:
		return f.Name
	}
	name := f.Name + escape
	for indexOf(name) >= 0 || slices.ContainsFunc(siblings, func(other field) bool { return strings.EqualFold(other.Name, name) }) {
		name += escape
	}
	return name
}
