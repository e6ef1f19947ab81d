package rows

import (
	"slices"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/core/internal/schema/jsondoc"
)

// Plan maps the values of one type to the columns of one Layout. Not safe for concurrent use.
type Plan struct {
	root   *binding
	whole  bool // the value is not a struct, and root has one field for it
	direct bool // Batch.AddAvro can read the values
}

// binding pairs a column with the type of the values that it gets.
type binding struct {
	*column
	source  *schema.DataType
	convert converter // of a leaf column

	// Of a struct column:
	members []member       // in the order of the source's fields, which is that of most values
	byName  map[string]int // positions in members
	unbound []*column      // that no field fills

	items *binding // of a list or map column
}

type member struct {
	*binding
	key  string // in JSON
	seen bool   // in the current object
}

// Plan returns the plan for a type. nil is the type of tombstones.
func (l *Layout) Plan(t *schema.DataType) *Plan {
	var fields []schema.Field
	if t != nil {
		fields = l.format.valueFields(t)
	}
	root := &binding{column: l.root, source: t}
	root.bindFields(slices.DeleteFunc(slices.Clone(l.root.fields), func(c *column) bool { return slices.Contains(l.fixed, c) }), fields)
	return &Plan{root: root, whole: t != nil && t.Kind != schema.KindStruct, direct: t != nil && root.isDirect()}
}

// Unfilled returns the path of a required column for which the type has no field, or "".
func (p *Plan) Unfilled() string { return p.root.unfilled() }

func (b *binding) unfilled() string {
	if at := slices.IndexFunc(b.unbound, func(c *column) bool { return c.required }); at >= 0 {
		return b.unbound[at].path
	}
	for _, m := range b.members {
		if path := m.unfilled(); path != "" {
			return path
		}
	}
	if b.items != nil {
		return b.items.unfilled()
	}
	return ""
}

func (b *binding) bindFields(columns []*column, fields []schema.Field) {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.name
	}
	b.byName = map[string]int{}
	bound := make([]bool, len(columns))
	for _, f := range fields {
		if at := columnOf(names, f, fields); at >= 0 && !bound[at] {
			bound[at], b.byName[f.Name] = true, len(b.members)
			b.members = append(b.members, member{binding: bind(columns[at], f.DataType), key: string(jsondoc.AppendString(nil, f.Name))})
		}
	}
	for i, c := range columns {
		if !bound[i] {
			b.unbound = append(b.unbound, c)
		}
	}
}

func bind(c *column, t *schema.DataType) *binding {
	b := &binding{column: c, source: t}
	switch c.typ.(type) {
	case *iceberg.StructType:
		b.bindFields(c.fields, t.Fields)
	case *iceberg.ListType, *iceberg.MapType:
		element := t.Element
		if element == nil {
			element = new(schema.DataType)
		}
		b.items = bind(c.element, element)
	default:
		b.convert = converterFor(c.typ, t)
	}
	return b
}
