package rows

import (
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/internal/schema"
)

// maxLeaves bounds the leaf columns that a sink gives a table.
const maxLeaves = 1000

const maxDecimalDigits = 38

// Evolution adds and widens the columns of a table, so that they can hold further types. It removes and renames none.
type Evolution struct {
	Fields       []iceberg.NestedField
	LastColumnID int
	Changed      bool

	format Format
	leaves int
}

// Evolve begins with a table's columns, and adds those that the format always has.
func Evolve(fields []iceberg.NestedField, lastColumnID int, format Format) *Evolution {
	e := &Evolution{Fields: fields, LastColumnID: lastColumnID, format: format}
	e.leaves = countLeaves(&iceberg.StructType{FieldList: fields}) - len(format.fixed()) - 1 // these are never refused
	e.Fields = e.mergeFields(e.Fields, format.fixed())
	e.leaves = countLeaves(&iceberg.StructType{FieldList: e.Fields})
	return e
}

// Add makes room for the values of a type.
func (e *Evolution) Add(t *schema.DataType) {
	e.Fields = e.mergeFields(e.Fields, e.format.valueFields(t))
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

// columnOf returns the index of a field's column among names: the one with its name, or else with an alias that is not
// the name of a sibling.
func columnOf(names []string, f schema.Field, siblings []schema.Field) int {
	at := slices.Index(names, f.Name)
	for _, alias := range f.Aliases {
		if at < 0 && !slices.ContainsFunc(siblings, func(other schema.Field) bool { return other.Name == alias }) {
			at = slices.Index(names, alias)
		}
	}
	return at
}

func (e *Evolution) mergeFields(have []iceberg.NestedField, fields []schema.Field) []iceberg.NestedField {
	have = slices.Clone(have)
	var names []string
	for _, f := range have {
		names = append(names, f.Name)
	}
	for _, f := range fields {
		if at := columnOf(names, f, fields); at >= 0 {
			have[at].Type = e.merge(have[at].Type, f.DataType)
			continue
		}
		// Query engines ignore case, and name nested columns with dots.
		taken := slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, f.Name) })
		if taken || f.Name == "" || strings.Contains(f.Name, ".") || e.leaves >= maxLeaves {
			continue
		}
		have, names = append(have, iceberg.NestedField{ID: e.newID(), Name: f.Name, Type: e.create(f.DataType)}), append(names, f.Name)
	}
	return have
}

func (e *Evolution) newID() int {
	e.LastColumnID, e.Changed = e.LastColumnID+1, true
	return e.LastColumnID
}

var primitives = map[schema.Kind]iceberg.Type{
	schema.KindBool: iceberg.BooleanType{}, schema.KindInt32: iceberg.Int32Type{}, schema.KindInt64: iceberg.Int64Type{},
	schema.KindFloat32: iceberg.Float32Type{}, schema.KindFloat64: iceberg.Float64Type{}, schema.KindBytes: iceberg.BinaryType{},
	schema.KindDate: iceberg.DateType{}, schema.KindTime: iceberg.TimeType{},
	schema.KindTimestamp: iceberg.TimestampTzType{}, schema.KindLocalTimestamp: iceberg.TimestampType{},
}

func (e *Evolution) create(t *schema.DataType) iceberg.Type {
	switch t.Kind {
	case schema.KindStruct:
		if fields := e.mergeFields(nil, t.Fields); len(fields) > 0 {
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
	if primitive := primitives[t.Kind]; primitive != nil {
		return primitive
	}
	return iceberg.StringType{}
}

// merge returns the type of an existing column, with the promotions that Iceberg allows.
func (e *Evolution) merge(have iceberg.Type, t *schema.DataType) iceberg.Type {
	wider := have
	switch have := have.(type) {
	case *iceberg.StructType:
		return &iceberg.StructType{FieldList: e.mergeFields(have.FieldList, t.Fields)}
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
		if t.Kind == schema.KindInt64 {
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
