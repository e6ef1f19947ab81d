package iceberg

import (
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/serde"
)

// valueType identifies the type of a row's value.
type valueType struct {
	serde.TypeID
	unwrapped int // the number of the schema's envelopes that the value lacks
}

// plainTypes finds the types of plain JSON values in the latest schema of a subject. If that describes change events, a
// value can also be the row that unwrap has taken from an event. Not safe for concurrent use.
type plainTypes struct {
	latest serde.Latest
	names  []map[string]bool // of the fields, by valueType.unwrapped
	doc    jsondoc.Doc
}

// refresh adopts every registration before the call.
func (p *plainTypes) refresh(session *serde.Session, subject string) error {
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

// typeOf returns the outermost of the types that declare the most members of a value.
func (p *plainTypes) typeOf(value []byte) valueType {
	t := valueType{TypeID: serde.TypeID{Schema: p.latest.ID}}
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
			t.unwrapped, most = unwrapped, declared
		}
	}
	return t
}
