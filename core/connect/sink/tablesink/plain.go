package tablesink

import (
	"cmp"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/serde"
)

// ValueType identifies the type of a row's value.
type ValueType struct {
	serde.TypeID
	Unwrapped int // the number of the schema's envelopes that the value lacks
}

// Load describes the type, with its history in a subject. The result must not be modified.
func (t ValueType) Load(session *serde.Session, subject string) (*schema.DataType, error) {
	values, err := session.TypeWithHistory(t.TypeID, subject)
	if err != nil {
		return nil, err
	}
	for range t.Unwrapped {
		values = cmp.Or(values.Unwrapped(), values)
	}
	return values, nil
}

// PlainTypes finds the types of plain JSON values in the latest schema of a subject. If that describes change events, a
// value can also be the row that unwrap has taken from an event. Not safe for concurrent use.
type PlainTypes struct {
	latest serde.Latest
	names  []map[string]bool // of the fields, by ValueType.Unwrapped
	doc    jsondoc.Doc
}

// Refresh adopts every registration before the call.
func (p *PlainTypes) Refresh(session *serde.Session, subject string) error {
	latest, err := session.Latest(subject, p.latest)
	if err != nil || latest == p.latest {
		return err
	}
	values, err := session.TypeWithHistory(serde.TypeID{Schema: latest.ID}, subject)
	if err != nil {
		return err
	}
	p.latest, p.names = latest, nil
	for ; values != nil; values = values.Unwrapped() {
		p.names = append(p.names, fieldNames(values))
	}
	return nil
}

func fieldNames(t *schema.DataType) map[string]bool {
	names := map[string]bool{}
	for _, f := range t.Fields {
		for _, name := range f.Names().Own {
			names[name] = true
		}
	}
	return names
}

// TypeOf returns the outermost of the types that declare the most members of a value.
func (p *PlainTypes) TypeOf(value []byte) ValueType {
	t := ValueType{TypeID: serde.TypeID{Schema: p.latest.ID}}
	if len(p.names) == 1 || p.doc.Parse(value) != nil || !p.doc.Root().Is('{') {
		return t
	}
	most := 0
	for unwrapped, names := range p.names {
		declared := 0
		for member := range p.doc.Root().Children {
			if name, _ := member.Key(); names[string(name)] {
				declared++
			}
		}
		if declared > most {
			t.Unwrapped, most = unwrapped, declared
		}
	}
	return t
}
