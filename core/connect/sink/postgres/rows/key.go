package rows

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/keyvalue"
)

var errNoKey = errors.New("the record has no key, so it names no row; give the records keys, or set reads to events")

// keyText returns the key as JSON if it has a schema, and else as it is.
func (r *Record) keyText() []byte {
	if r.KeyJSON != nil {
		return r.KeyJSON
	}
	return r.Key
}

// keyFields returns the key as an object, or the zero Value if it has no fields.
func (b *Batch) keyFields(r *Record) (none jsondoc.Value) {
	if key := r.keyText(); !keyvalue.MayBeJSON(key) || b.keyDoc.Parse(key) != nil {
		return none
	}
	if v := keyvalue.PayloadOf(b.keyDoc.Root()); v.Is('{') && v.Count() > 1 {
		return v
	}
	return none
}

// fillKey stores the key of a record in the primary key of the current row.
func (b *Batch) fillKey(r *Record) error {
	if r.Key == nil {
		return errNoKey
	}
	fields := b.keyFields(r)
	switch sole := len(b.key) == 1; {
	case len(b.key) == 0:
		return b.declareKey(r, fields)
	case sole && (!fields.Exists() || b.table.Columns[b.key[0]].Name == KeyColumn):
		return b.fillWholeKey(r, b.key[0])
	}
	root := b.rootOf(r.KeyType)
	for v := range fields.Children {
		t, err := b.memberFor(root, v)
		if err != nil {
			return err
		}
		if t.column < 0 || !b.table.Columns[t.column].Key {
			return fmt.Errorf("the key has the field %.80q, which is not in the primary key (%s)", t.path, b.keyNames())
		}
		if err := b.set(t.column, v, t.field.DataType); err != nil {
			return err
		}
	}
	for _, column := range b.key {
		if b.current[column].state != filled {
			return fmt.Errorf("the key lacks a value for a column of the primary key (%s)", b.keyNames())
		}
	}
	return nil
}

func (b *Batch) keyNames() string {
	var names []string
	for _, column := range b.key {
		names = append(names, b.table.Columns[column].Name)
	}
	return strings.Join(names, ", ")
}

// fillWholeKey stores the value of a key, so that its spellings name one row as they do in a lookup table.
func (b *Batch) fillWholeKey(r *Record, column int) error {
	c, key := &b.table.Columns[column], b.normalizer.Normalize(r.keyText(), nil)
	switch {
	case c.Type == bytea && r.KeyJSON == nil:
		b.setText(column, appendHex(b.text, r.Key))
		return nil
	case c.Textual && !c.Array:
		b.setText(column, appendKeyText(b.text, key.Text))
		return nil
	case key.IsNumber || !utf8.Valid(key.Text):
		b.scratch = append(b.scratch[:0], key.Text...)
	default:
		b.scratch = jsondoc.AppendString(b.scratch[:0], key.Text)
	}
	if b.keyDoc.Parse(b.scratch) != nil {
		return fmt.Errorf("column %q of type %s %w", c.Name, c.Type, errType)
	}
	return b.set(column, b.keyDoc.Root(), cmp.Or(r.KeyType, untyped))
}

// appendKeyText writes a binary key as PostgreSQL writes a bytea.
func appendKeyText(dst, key []byte) []byte {
	if !utf8.Valid(key) || bytes.IndexByte(key, 0) >= 0 {
		return appendHex(dst, key)
	}
	return append(dst, key...)
}

// declareKey returns the Change that gives a new table its primary key.
func (b *Batch) declareKey(r *Record, fields jsondoc.Value) error {
	for v := range fields.Children {
		t, err := b.memberFor(b.rootOf(r.KeyType), v)
		if err != nil {
			return err
		}
		sqlType := cmp.Or(declaredType(t.field), inferredType(v))
		if inValue := fieldOf(cmp.Or(r.Type, untyped), t.field.Name).Kind; sqlType == numeric && r.KeyType == nil &&
			(inValue == schema.KindInt32 || inValue == schema.KindInt64) {
			sqlType = bigint
		}
		b.change.add(t.field.Name, sqlType)
	}
	if !fields.Exists() {
		b.change.add(KeyColumn, text)
	}
	b.change.actions = append(b.change.actions, "ADD PRIMARY KEY ("+strings.Join(b.change.names, ", ")+")")
	return nil
}

// appendID appends what tells the current row from the others.
func (b *Batch) appendID(dst []byte) []byte {
	for _, column := range b.key {
		value := b.textOf(b.current[column])
		if b.table.Columns[column].Type == numeric {
			value = jsondoc.PlainNumber(value)
		}
		dst = append(append(dst, value...), 0)
	}
	return dst
}
