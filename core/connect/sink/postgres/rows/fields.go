package rows

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// valueField is the name of a value that is not an object.
const valueField = "value"

var errName = errors.New("the name of a field is not valid UTF-8")

// target is where a batch stores a field, or the fields of an object.
type target struct {
	field   schema.Field
	path    string // the names from the root, joined by underscores
	column  int    // or -1
	spreads bool   // it has no column, but its fields may
	members map[string]*target
}

// rootOf returns the target for keys or values of a type, which is nil without a schema.
func (b *Batch) rootOf(t *schema.DataType) *target {
	t = cmp.Or(t, untyped)
	if b.roots[t] == nil {
		b.roots[t] = &target{field: schema.Field{DataType: t}, column: -1, members: map[string]*target{}}
	}
	return b.roots[t]
}

// member returns the target of a field.
func (b *Batch) member(parent *target, name []byte) *target {
	if known := parent.members[string(name)]; known != nil {
		return known
	}
	t := &target{field: fieldOf(parent.field.DataType, string(name)), column: -1}
	prefix := ""
	if parent.spreads {
		prefix = parent.path + "_"
	}
	t.path = prefix + t.field.Name
	for _, name := range namesOf(parent.field.DataType, t.field) {
		if t.column < 0 {
			t.column = b.table.columnFor(prefix + name)
		}
	}
	if t.spreads = t.column < 0 && b.newFields != api.NewFieldsAdd && b.table.hasPrefix(t.path+"_"); t.spreads {
		t.members = map[string]*target{}
	}
	parent.members[string(name)] = t
	return t
}

// fieldOf returns the field that has or had a name, or else an untyped one.
func fieldOf(parent *schema.DataType, name string) schema.Field {
	at := slices.IndexFunc(parent.Fields, func(f schema.Field) bool { return f.Name == name })
	if at < 0 {
		at = slices.IndexFunc(parent.Fields, func(f schema.Field) bool { return slices.Contains(f.Names().Own, name) })
	}
	if at < 0 {
		return schema.Field{Name: name, DataType: cmp.Or(parent.Element, untyped)}
	}
	return parent.Fields[at]
}

// namesOf returns the name of a field, and then its names in other versions that no sibling has.
func namesOf(parent *schema.DataType, field schema.Field) []string {
	others := slices.DeleteFunc(field.Names().Own, func(name string) bool {
		return slices.ContainsFunc(parent.Fields, func(f schema.Field) bool { return f.Name == name })
	})
	return append([]string{field.Name}, others...)
}

func (b *Batch) memberFor(parent *target, v jsondoc.Value) (*target, error) {
	name, ok := v.Key()
	if !ok || tablesink.HasUnpairedSurrogate(v.RawKey(), name) {
		return nil, errName
	}
	return b.member(parent, name), nil
}

// fillValue stores the value of a record in the current row.
func (b *Batch) fillValue(r *Record) error {
	if err := b.doc.Parse(r.Value); err != nil {
		return fmt.Errorf("the value is neither in the wire format of a schema registry nor JSON: %w", err)
	}
	if r.Plain && r.Type != nil {
		decoded, err := r.Type.FromAvroJSON(&b.doc)
		if err == nil && decoded.JSON != nil {
			err = b.doc.Parse(decoded.JSON)
		}
		if err != nil {
			return fmt.Errorf("cannot read the JSON value: %w", err)
		}
	}
	root := b.rootOf(r.Type)
	if kind := root.field.Kind; !b.doc.Root().Is('{') || kind == schema.KindMap {
		whole := b.member(b.rootOf(nil), []byte(valueField))
		return b.fillField(&target{field: schema.Field{Name: valueField, DataType: root.field.DataType}, path: valueField, column: whole.column}, b.doc.Root())
	}
	b.declare(root)
	return b.fillMembers(root, b.doc.Root())
}

// declare asks for a column for each field of a schema, also if the record lacks the field.
func (b *Batch) declare(root *target) {
	if b.newFields != api.NewFieldsAdd || b.declared[root] {
		return
	}
	for _, f := range root.field.Fields {
		if sqlType := declaredType(f); sqlType != "" && b.member(root, []byte(f.Name)).column < 0 {
			b.change.add(f.Name, sqlType)
		}
	}
	b.declared[root] = len(b.change.names) == 0
}

func (b *Batch) fillMembers(parent *target, object jsondoc.Value) error {
	for v := range object.Children {
		t, err := b.memberFor(parent, v)
		if err == nil {
			err = b.fillField(t, v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (b *Batch) fillField(t *target, v jsondoc.Value) error {
	switch {
	case t.column >= 0:
		return b.set(t.column, v, t.field.DataType)
	case t.spreads && v.Is('{'):
		return b.fillMembers(t, v)
	case v.Is('n') || b.newFields == api.NewFieldsIgnore:
	case b.newFields == api.NewFieldsAdd:
		b.change.add(t.field.Name, cmp.Or(declaredType(t.field), inferredType(v)))
	default:
		return fmt.Errorf("the table has no column %.80q for a field of the record; add it, or set new_fields to add or ignore", t.path)
	}
	return nil
}
