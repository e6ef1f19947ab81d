package rows

import (
	"cmp"
	"slices"

	"github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// Plan maps the values of one type to the columns of one Layout. Not safe for concurrent use.
type Plan struct {
	root   *binding
	whole  bool // the value is not a struct, and root has one field for it
	direct bool // Batch.AddAvro can read the values
	// typeName is the record or message type, if it is not the table's usual one. extra names it for Batch.AddAvro.
	typeName string
	extra    []byte
	branches []*Plan // of a top-level union; see hasRowBranches
}

// binding pairs a column with the type of the values that it gets.
type binding struct {
	*column
	source  *schema.DataType
	convert converter // of a leaf column
	refusal error     // of every value but null
	// lenient moves a value that does not fit to the extra members, instead of refusing its record.
	lenient  bool
	branches []*binding // for source.Branches, unless the column has JSON

	// Of a struct column:
	members  []member       // in the order of the source's fields, which is that of most values
	byName   map[string]int // positions in members, also by the names in other versions
	declared int            // the number of members that the source has; the others are removed fields
	unbound  []*column      // that no field fills
	// claims has the names that mean different fields in different versions.
	claims map[string][]claim

	items      *binding     // of a list or map column
	convertKey keyConverter // of a map column
}

type member struct {
	*binding
	name     string
	key      string // in JSON
	rank     int    // schema.FieldNames.Rank
	seen     bool   // in the current object
	shadowed bool   // the current object is known to have name, so other names do not count
}

// Plan returns the plan for a type. nil is the type of tombstones.
func (l *Layout) Plan(t *schema.DataType) *Plan {
	p := &Plan{root: &binding{column: l.root, source: t}}
	if t != nil && hasRowBranches(t, l.root.typ.(*iceberg.StructType).FieldList) {
		for _, branch := range t.Branches {
			p.branches = append(p.branches, l.complete(&Plan{root: &binding{column: l.root, source: branch, lenient: true}}))
		}
	}
	return l.complete(p)
}

func (l *Layout) complete(p *Plan) *Plan {
	columns := slices.DeleteFunc(slices.Clone(l.root.fields), func(c *column) bool { return slices.Contains(l.fixed, c) })
	t := p.root.source
	if t == nil {
		p.root.unbound = columns
		return p
	}
	p.root.bindFields(columns, l.format.valueFields(t))
	p.whole, p.direct = t.Kind != schema.KindStruct, p.root.isDirect()
	if name, usual := rowType(t), l.fixed[contentColumn].note.Type; name != "" && usual != "" && name != usual {
		p.typeName, p.extra = name, append(jsondoc.AppendString([]byte(`{`+typesMember+`"":`), name), "}}"...)
	}
	return p
}

// Unfilled returns the path of a required column for which the type has no field, or "".
func (p *Plan) Unfilled() string { return p.root.unfilled() }

func (b *binding) unfilled() string {
	if at := slices.IndexFunc(b.unbound, func(c *column) bool { return c.required }); at >= 0 {
		return b.unbound[at].path
	}
	for i, m := range b.members {
		if i >= b.declared && m.required {
			return m.path
		}
		if path := m.unfilled(); path != "" {
			return path
		}
	}
	if b.items != nil {
		return b.items.unfilled()
	}
	return ""
}

// bindFields also binds the source's removed fields, because plain JSON may be of an earlier version.
func (b *binding) bindFields(columns []*column, fields []field) {
	b.byName, b.unbound = map[string]int{}, columns
	b.addMembers(fields, b.lenient)
	b.declared = len(b.members)
	removed := fieldsOf(b.source.Removed)
	b.addMembers(removed, true)
	b.findClaims(slices.Concat(fields, removed))
	for _, f := range b.source.Fields { // a field without a column must not pass for an earlier name of another
		if at, ok := b.byName[f.Name]; ok && (at >= b.declared || b.members[at].name != f.Name) {
			delete(b.byName, f.Name)
		}
	}
}

// addMembers gives fields their columns among the unbound ones.
func (b *binding) addMembers(fields []field, lenient bool) {
	columns := slices.Clone(b.unbound)
	for i, at := range matchColumns(describe(columns), fields) {
		if at < 0 {
			continue
		}
		f := fields[i]
		for _, name := range f.names.Own {
			if other, taken := b.byName[name]; !taken || name == f.Name && b.members[other].name != name {
				b.byName[name] = len(b.members)
			}
		}
		b.members = append(b.members, member{
			binding: bind(columns[at], f.DataType, lenient), name: f.Name, key: string(jsondoc.AppendString(nil, f.Name)),
			rank: f.names.Rank,
		})
		columns[at] = nil
	}
	b.unbound = slices.DeleteFunc(columns, func(c *column) bool { return c == nil })
}

// undeclared is the type of a part of a value that the table describes, but the value's schema does not.
var undeclared = &schema.DataType{WasText: true}

func bind(c *column, t *schema.DataType, lenient bool) *binding {
	// Databases have dates and times that Iceberg lacks, such as infinity.
	b := &binding{column: c, source: t, lenient: lenient || t.Retyped() || t.Integer != schema.KindAny}
	if t.Integer != schema.KindAny && isNumeric(c.typ) {
		b.bindCount()
		return b
	}
	switch typ := c.typ.(type) {
	case *iceberg.StructType:
		fields := t.Fields
		if t.Kind != schema.KindStruct {
			b.lenient = b.lenient || t.Kind == schema.KindAny || t.Kind == schema.KindMap
			for _, inner := range c.fields {
				names := inner.note.fieldNames(inner.name)
				fields = append(fields, schema.Field{Name: names[0], Aliases: names[1:], DataType: cmp.Or(t.Element, undeclared)})
			}
		}
		b.bindFields(c.fields, fieldsOf(fields))
	case *iceberg.ListType:
		b.items = bind(c.element, cmp.Or(t.Element, undeclared), b.lenient)
	case *iceberg.MapType:
		b.convertKey, b.lenient = keyConverterFor(typ.KeyType), b.lenient || !b.hasTextKeys()
		b.items = bind(c.element, cmp.Or(t.Element, undeclared), b.lenient)
	case iceberg.UUIDType, iceberg.FixedType: // narrower than the strings and bytes of a schema
		b.convert, b.lenient = converterFor(typ, t), true
	default:
		if b.hasJSON() {
			b.convert = jsonText
			return b
		}
		b.convert = converterFor(typ, t)
	}
	for _, branch := range t.Branches {
		inner := bind(c, branch, b.lenient)
		if c.typ.Equals(iceberg.StringType{}) && branch.Kind != schema.KindBytes && branch.Kind != schema.KindTime {
			inner.convert = b.convert // which tells 5 from "5"
		}
		b.branches = append(b.branches, inner)
	}
	return b
}

func (b *binding) hasJSON() bool {
	return b.typ.Equals(iceberg.StringType{}) && b.note.stringsFor(b.source) == jsonStrings
}

func (c *column) hasTextKeys() bool { return c.key.kind == parquet.ByteArray }
