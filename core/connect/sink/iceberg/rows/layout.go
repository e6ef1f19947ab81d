// Package rows turns records into the rows of an Iceberg table, and writes those to Parquet files.
package rows

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/wasmill/wasmill/core/schema"
)

// Format says which columns a record has.
type Format bool

// The formats.
const (
	Raw   Format = false // the value is one binary column
	Typed Format = true  // each field of the value is a column
)

// Column returns the name of the column for a part of the record, such as "timestamp".
func (f Format) Column(part string) string {
	if f == Typed {
		return "wasmill_" + part
	}
	return part
}

var (
	binaryType  = &schema.DataType{Kind: schema.KindBytes}
	stringType  = &schema.DataType{Kind: schema.KindString}
	headersType = &schema.DataType{Kind: schema.KindList, Element: &schema.DataType{
		Kind: schema.KindStruct, Fields: []schema.Field{{Name: "key", DataType: stringType}, {Name: "value", DataType: binaryType}},
	}}
)

// The positions in Format.fixed.
const (
	keyColumn     = iota
	contentColumn // the value if it is raw; otherwise its members that no column holds exactly
	headersColumn
	timestampColumn
	partitionColumn
	offsetColumn
)

// fixed returns the columns that every table of the format has.
func (f Format) fixed() []schema.Field {
	fields := []schema.Field{
		keyColumn:       {Name: "key", DataType: binaryType},
		contentColumn:   {Name: "value", DataType: binaryType},
		headersColumn:   {Name: "headers", DataType: headersType},
		timestampColumn: {Name: "timestamp", DataType: &schema.DataType{Kind: schema.KindTimestamp}},
		partitionColumn: {Name: "partition", DataType: &schema.DataType{Kind: schema.KindInt32}},
		offsetColumn:    {Name: "offset", DataType: &schema.DataType{Kind: schema.KindInt64}},
	}
	if f == Typed {
		fields[contentColumn] = schema.Field{Name: "extra", DataType: stringType}
	}
	for i := range fields {
		fields[i].Name = f.Column(fields[i].Name)
	}
	return fields
}

// column is a node of a table's schema, with its place in Parquet's encoding of nested values.
type column struct {
	name, path string
	comment    string
	note       note // of an element, that of its list or map
	id         int
	typ        iceberg.Type
	kind       parquet.Kind // of a leaf
	required   bool
	defined    int // the definition level of a value that is not null
	repeats    int // of a list or map: the repetition level of its elements after the first
	first, end int // its leaf columns

	fields       []*column // of a struct, sorted by name as in the Parquet schema
	key, element *column   // of a map; a list has only an element
}

// Layout is how the rows of one version of a table's schema are written.
type Layout struct {
	format  Format
	root    *column
	fixed   []*column
	header  []*column // the name and the value of a header
	leaves  []*column
	parquet *parquet.Schema
}

// NewLayout returns why a table's columns cannot take the records of a format, if they cannot. Optional columns of types
// that no schema has, such as maps with dates as keys, are left out of the files and so read as null.
func NewLayout(table *iceberg.Schema, format Format) (*Layout, error) {
	l := &Layout{format: format, root: &column{required: true, typ: &iceberg.StructType{FieldList: table.Fields()}}}
	node, err := l.build(l.root, 0)
	if err != nil {
		return nil, err
	}
	fixed := fieldsOf(format.fixed())
	for i, at := range matchColumns(describe(l.root.fields), fixed) {
		want := new(Evolution).create(fixed[i].DataType)
		if at < 0 || !l.root.fields[at].isOrWas(fixed[i].Name) || !sameType(l.root.fields[at].typ, want) {
			return nil, fmt.Errorf("the table needs a column %s of type %s", fixed[i].Name, want)
		}
		l.fixed = append(l.fixed, l.root.fields[at])
	}
	header := l.fixed[headersColumn].element.fields
	for _, at := range matchColumns(describe(header), fieldsOf(headersType.Element.Fields)) {
		l.header = append(l.header, header[at])
	}
	l.parquet = parquet.NewSchema("table", node)
	return l, nil
}

// isOrWas is false for a column of the table's owner whose name differs from a name only in case.
func (c *column) isOrWas(name string) bool {
	return c.name == name || c.note.Renamed || slices.Equal(c.note.Fields, []string{name})
}

// TimestampID returns the field id of the column with the record's timestamp.
func (l *Layout) TimestampID() int { return l.fixed[timestampColumn].id }

// describe returns what matchColumns needs to know of columns.
func describe(columns []*column) []iceberg.NestedField {
	described := make([]iceberg.NestedField, len(columns))
	for i, c := range columns {
		described[i] = iceberg.NestedField{ID: c.id, Name: c.name, Doc: c.comment}
	}
	return described
}

// sameType ignores field ids, renames in a, and whether values are required.
func sameType(a, b iceberg.Type) bool {
	x, nested := a.(iceberg.NestedType)
	y, ok := b.(iceberg.NestedType)
	if !nested || !ok {
		return a.Equals(b)
	}
	return a.Type() == b.Type() && slices.EqualFunc(x.Fields(), y.Fields(), func(f, g iceberg.NestedField) bool {
		return fieldOf(f) == g.Name && sameType(f.Type, g.Type)
	})
}

// child builds a column within a parent that is defined at a level. It returns nil for one that is left out.
func (l *Layout) child(parent *column, f iceberg.NestedField, defined, repeats int) (*column, parquet.Node, error) {
	c := &column{name: f.Name, path: strings.TrimPrefix(parent.path+"."+f.Name, "."), id: f.ID, typ: f.Type, required: f.Required, defined: defined}
	c.comment, c.note = f.Doc, parent.note
	if parent.fields != nil {
		c.note, _ = parseNote(f.Doc)
	}
	if !c.required {
		c.defined++
	}
	node, err := l.build(c, repeats)
	switch {
	case err != nil:
		return nil, nil, err
	case node == nil && c.required && parent.fields != nil:
		return nil, nil, fmt.Errorf("the required column %s has the unsupported type %s", c.path, c.typ)
	case node == nil:
		l.leaves = l.leaves[:c.first]
		return nil, nil, nil
	case !c.required:
		node = parquet.Optional(node)
	}
	return c, parquet.FieldID(node, c.id), nil
}

// build completes a column, and returns its Parquet node, or nil if its type is not supported.
func (l *Layout) build(c *column, repeats int) (node parquet.Node, err error) {
	const maxLevel = 100
	c.first, c.repeats = len(l.leaves), repeats+1
	defer func() { c.end = len(l.leaves) }()
	if c.defined > maxLevel {
		return nil, nil
	}
	switch t := c.typ.(type) {
	case *iceberg.StructType:
		return l.buildStruct(c, t, repeats)
	case *iceberg.ListType:
		if c.element, node, err = l.child(c, t.ElementField(), c.defined+1, c.repeats); node == nil {
			return nil, err
		}
		return parquet.List(node), nil
	case *iceberg.MapType:
		var key parquet.Node
		if keyConverterFor(t.KeyType) == nil {
			return nil, nil
		}
		if c.key, key, err = l.child(c, t.KeyField(), c.defined+1, c.repeats); key == nil {
			return nil, err
		}
		if c.element, node, err = l.child(c, t.ValueField(), c.defined+1, c.repeats); node == nil {
			return nil, err
		}
		return parquet.Map(key, node), nil
	}
	if l.leaves, node = append(l.leaves, c), leafNode(c.typ); node != nil {
		c.kind = node.Type().Kind()
	}
	return node, nil
}

func (l *Layout) buildStruct(c *column, t *iceberg.StructType, repeats int) (parquet.Node, error) {
	group := parquet.Group{}
	c.fields = []*column{}
	for _, f := range slices.SortedFunc(slices.Values(t.FieldList), func(a, b iceberg.NestedField) int { return strings.Compare(a.Name, b.Name) }) {
		field, node, err := l.child(c, f, c.defined, repeats)
		if err != nil {
			return nil, err
		}
		if field != nil {
			c.fields, group[f.Name] = append(c.fields, field), node
		}
	}
	if len(group) == 0 {
		return nil, nil
	}
	return group, nil
}

// maxFixedBytes bounds the length of a fixed column, by which the Parquet writer sizes its buffers.
const maxFixedBytes = 4096

// leafNode follows appendix A of the Iceberg specification.
func leafNode(t iceberg.Type) parquet.Node {
	switch t := t.(type) {
	case iceberg.BooleanType:
		return parquet.Leaf(parquet.BooleanType)
	case iceberg.Int32Type:
		return parquet.Leaf(parquet.Int32Type)
	case iceberg.Int64Type:
		return parquet.Leaf(parquet.Int64Type)
	case iceberg.Float32Type:
		return parquet.Leaf(parquet.FloatType)
	case iceberg.Float64Type:
		return parquet.Leaf(parquet.DoubleType)
	case iceberg.StringType:
		return parquet.String()
	case iceberg.BinaryType:
		return parquet.Leaf(parquet.ByteArrayType)
	case iceberg.UUIDType:
		return parquet.UUID()
	case iceberg.FixedType:
		if t.Len() > 0 && t.Len() <= maxFixedBytes {
			return parquet.Leaf(parquet.FixedLenByteArrayType(t.Len()))
		}
	case iceberg.DateType:
		return parquet.Date()
	case iceberg.TimeType:
		return parquet.TimeAdjusted(parquet.Microsecond, false)
	case iceberg.TimestampType:
		return parquet.TimestampAdjusted(parquet.Microsecond, false)
	case iceberg.TimestampTzType:
		return parquet.TimestampAdjusted(parquet.Microsecond, true)
	case iceberg.DecimalType:
		physical := parquet.FixedLenByteArrayType(decimalBytes(t.Precision()))
		if t.Precision() <= int32Digits {
			physical = parquet.Int32Type
		} else if t.Precision() <= int64Digits {
			physical = parquet.Int64Type
		}
		return parquet.Decimal(t.Scale(), t.Precision(), physical)
	}
	return nil
}
