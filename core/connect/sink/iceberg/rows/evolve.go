package rows

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/schema"
)

// maxLeaves bounds the leaf columns that a sink gives a table.
const maxLeaves = 1000

const maxDecimalDigits = 38

// Evolution adds and widens the columns of a table, so that they can hold further types. It removes and renames none. A
// column that the owner has dropped returns, because skipping its field would lose values unnoticed.
type Evolution struct {
	Fields       []iceberg.NestedField
	LastColumnID int
	Changed      bool

	// Empty means that the table has no rows.
	Empty bool

	format Format
	leaves int
	since  int // see note.Since
}

// Evolve begins with a table's columns, and adds those that the format always has.
func Evolve(fields []iceberg.NestedField, lastColumnID int, format Format) *Evolution {
	e := &Evolution{Fields: fields, LastColumnID: lastColumnID, format: format}
	e.leaves = countLeaves(&iceberg.StructType{FieldList: fields}) - len(format.fixed()) - 1 // these are never refused
	e.Fields = e.mergeFields(e.Fields, fieldsOf(format.fixed()))
	e.leaves = countLeaves(&iceberg.StructType{FieldList: e.Fields})
	return e
}

// Add makes room for the values of a type.
func (e *Evolution) Add(t *schema.DataType) {
	if hasRowBranches(t, e.Fields) {
		for _, branch := range t.Branches {
			e.Add(branch)
		}
		return
	}
	for i := range e.Fields {
		if c := &e.Fields[i]; fieldOf(*c) == Typed.Column("extra") {
			n, _ := parseNote(c.Doc)
			n.Type = cmp.Or(n.Type, rowType(t))
			n.Since = cmp.Or(n.Since, e.LastColumnID)
			e.since = n.Since
			e.annotate(c, n)
		}
	}
	e.Fields = e.mergeFields(e.Fields, e.format.valueFields(t))
}

// hasRowBranches reports whether each branch of a top-level union fills columns as if it were the whole schema. That
// continues the columns of a record that has become a union. Otherwise the union fills the column "value".
func hasRowBranches(t *schema.DataType, columns []iceberg.NestedField) bool {
	if len(t.Branches) == 0 || !t.Retyped() {
		return false
	}
	return slices.ContainsFunc(columns, func(c iceberg.NestedField) bool {
		n, _ := parseNote(c.Doc)
		name := n.fieldNames(c.Name)[0]
		return n.Type != "" || name != "value" && !strings.HasPrefix(name, Typed.Column(""))
	})
}

// rowType returns the name of a record or message, which may have no fields, or "" for another type.
func rowType(t *schema.DataType) string {
	if t.Kind == schema.KindStruct || t.Kind == schema.KindAny && len(t.Branches) == 0 {
		return t.Name
	}
	return ""
}

func (e *Evolution) annotate(c *iceberg.NestedField, n note) {
	if comment := n.writeTo(c.Doc); comment != c.Doc {
		c.Doc, e.Changed = comment, true
	}
}

func countLeaves(t iceberg.Type) (n int) {
	nested, ok := t.(iceberg.NestedType)
	if !ok {
		return 1
	}
	for _, f := range nested.Fields() {
		n += countLeaves(f.Type)
	}
	return n
}

func (e *Evolution) mergeFields(have []iceberg.NestedField, fields []field) []iceberg.NestedField {
	have = slices.Clone(have)
	for i, at := range matchColumns(have, fields) {
		f, n := fields[i], note{}
		textByDefault := at >= 0 && have[at].ID > e.since
		if at >= 0 {
			n, _ = parseNote(have[at].Doc)
			have[at].Type = e.merge(have[at].Type, f.DataType)
		} else if e.leaves >= maxLeaves {
			continue
		} else if name := e.newColumnName(f, have, fields); name != "" {
			at, have = len(have), append(have, iceberg.NestedField{ID: e.newID(), Name: name, Type: e.create(f.DataType)})
			if name != f.Name {
				n.Fields = f.names.Own
			}
		} else {
			continue
		}
		n.learn(have[at].Name, f.names)
		if t := stringSource(have[at].Type, f.DataType); t != nil && (t.Kind == schema.KindAny || t.Retyped()) {
			if textByDefault {
				n.Strings = cmp.Or(n.Strings, textStrings)
			}
			n.Strings = n.stringsFor(t)
		}
		n.Unit = cmp.Or(n.Unit, e.unitFor(have[at].Type, f.DataType))
		e.annotate(&have[at], n)
	}
	return have
}

// stringSource returns the part of a type that fills a string column, or the strings of a list or map column, or nil.
func stringSource(column iceberg.Type, t *schema.DataType) *schema.DataType {
	if t == nil {
		return nil
	}
	for _, branch := range t.Branches {
		if inner := stringSource(column, branch); inner != nil && inner != branch {
			return inner
		}
	}
	switch column := column.(type) {
	case *iceberg.ListType:
		return stringSource(column.Element, t.Element)
	case *iceberg.MapType:
		return stringSource(column.ValueType, t.Element)
	case iceberg.StringType:
		return t
	}
	return nil
}

func (e *Evolution) newID() int {
	e.LastColumnID, e.Changed = e.LastColumnID+1, true
	return e.LastColumnID
}

// primitives lacks the time of day, which becomes a string: Spark cannot load a table that has a time column.
var primitives = map[schema.Kind]iceberg.Type{
	schema.KindBool: iceberg.BooleanType{}, schema.KindInt32: iceberg.Int32Type{}, schema.KindInt64: iceberg.Int64Type{},
	schema.KindFloat32: iceberg.Float32Type{}, schema.KindFloat64: iceberg.Float64Type{}, schema.KindBytes: iceberg.BinaryType{},
	schema.KindDate:      iceberg.DateType{},
	schema.KindTimestamp: iceberg.TimestampTzType{}, schema.KindLocalTimestamp: iceberg.TimestampType{},
}

func (e *Evolution) create(t *schema.DataType) iceberg.Type {
	switch t.Kind {
	case schema.KindStruct:
		if fields := e.mergeFields(nil, fieldsOf(t.Fields)); len(fields) > 0 {
			return &iceberg.StructType{FieldList: fields}
		}
	case schema.KindList:
		return &iceberg.ListType{ElementID: e.newID(), Element: e.create(t.Element)}
	case schema.KindMap:
		e.leaves++
		return &iceberg.MapType{KeyID: e.newID(), KeyType: iceberg.StringType{}, ValueID: e.newID(), ValueType: e.create(t.Element)}
	default:
	}
	e.leaves++
	if t.Kind == schema.KindDecimal && t.Precision <= maxDecimalDigits {
		return iceberg.DecimalTypeOf(t.Precision, t.Scale)
	}
	if latest := t.LatestKind(); (t.Kind == schema.KindInt32 || t.Kind == schema.KindInt64) &&
		(latest == schema.KindFloat32 || latest == schema.KindFloat64) { // Iceberg could not promote the column later
		return iceberg.Float64Type{}
	}
	if primitive := primitives[t.Kind]; primitive != nil {
		return primitive
	}
	return iceberg.StringType{}
}

// merge returns the type of an existing column, with the promotions that Iceberg allows.
func (e *Evolution) merge(have iceberg.Type, t *schema.DataType) iceberg.Type {
	for _, branch := range t.Branches {
		have = e.merge(have, branch)
	}
	wider := have
	switch have := have.(type) {
	case *iceberg.StructType:
		return &iceberg.StructType{FieldList: e.mergeFields(have.FieldList, fieldsOf(t.Fields))}
	case *iceberg.ListType:
		if t.Kind == schema.KindList {
			return &iceberg.ListType{ElementID: have.ElementID, ElementRequired: have.ElementRequired, Element: e.merge(have.Element, t.Element)}
		}
	case *iceberg.MapType:
		if merged := *have; t.Kind == schema.KindMap {
			merged.ValueType = e.merge(have.ValueType, t.Element)
			return &merged
		}
	case iceberg.Int32Type:
		if t.Kind == schema.KindInt64 || t.Integer == schema.KindInt64 {
			wider = iceberg.Int64Type{}
		}
	case iceberg.Float32Type:
		if t.Kind == schema.KindFloat64 {
			wider = iceberg.Float64Type{}
		}
	case iceberg.DecimalType:
		if t.Kind == schema.KindDecimal && t.Scale == have.Scale() && t.Precision > have.Precision() {
			wider = iceberg.DecimalTypeOf(min(t.Precision, maxDecimalDigits), t.Scale)
		}
	}
	e.Changed = e.Changed || !wider.Equals(have)
	return wider
}
