package schema

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/avro"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

type avroKind uint8

const (
	avroNull avroKind = iota
	avroBoolean
	avroInt
	avroLong
	avroFloat
	avroDouble
	avroString
	avroBytes
	avroFixed
	avroEnum
	avroArray
	avroMap
	avroRecord
	avroUnion
)

var avroKinds = []string{
	"null", "boolean", "int", "long", "float", "double", "string", "bytes", "fixed", "enum", "array", "map", "record",
	"union",
}

// maxDecimalDigits bounds the arithmetic on decimals. Wider ones are treated as bytes.
const maxDecimalDigits = 1000

// avroType is a node of a schema with its references resolved. The library's decoder is not used for values, because it
// does not tell which bytes a field came from.
type avroType struct {
	kind             avroKind
	name             string // the full name of a record, enum or fixed
	aliases          []string
	logical          string
	timeType         string // a logical type of dates or times, without "local-"; also set from "connect.name"
	bytesScale       string // of a decimal that is treated as bytes
	hasDefault       bool   // enum
	twins            bool   // a union with branches that JSON cannot tell apart
	ambiguous        bool   // it is or contains a union with twins
	size             int    // fixed
	precision, scale int    // a decimal has a precision
	symbols          []string
	positions        map[string]int // of symbols, fields, or branches by label
	fields           []avroField
	items            *avroType // array and map
	branches         []*avroType
}

type avroField struct {
	name       string
	aliases    []string
	hasDefault bool   // it declares a default that is valid for its type
	key        string // in quotes
	typ        *avroType
	fallback   jsondoc.Value // replaces a removed field; zero if it is required
	initial    jsondoc.Value // the default of a nullable field, unless that is null
}

type avroFormat struct {
	root      *avroType
	notations []notation // of its types, each once
	stamp     int32      // see Index
}

func compileAvro(m *workmem.Meter, source Source) (*Schema, error) {
	s, err := jsonForms(m, source.Text)
	if err != nil {
		return nil, err
	}
	if s.bytes, err = chargeAvro(m, source); err != nil {
		return nil, err
	}
	parsed, err := parseAvro(source)
	if err != nil {
		return nil, err
	}
	b := avroBuilder{named: map[string]*avroType{}, defined: map[string]bool{}, identity: parsed.Canonical()}
	f := &avroFormat{root: b.build(parsed.Root(), ""), stamp: newStamp()}
	finite := map[*avroType]bool{}
	for name, t := range b.named {
		if !b.defined[name] {
			return nil, fmt.Errorf("type %.255q is not defined; define it before its first use", name)
		}
		if !t.isFinite(finite) {
			s.Flaw = fmt.Errorf("record %.255q is infinitely recursive; make the recursive field optional", name)
		}
	}
	markAmbiguous(b.all)
	f.notations = notationsOf(b.all)
	s.bytes += b.checkDefaults(m, source.Size())
	s.format, s.identity = f, b.identity
	return s, nil
}

// isFinite reports whether no record contains itself unconditionally.
func (t *avroType) isFinite(known map[*avroType]bool) bool {
	if finite, seen := known[t]; seen || t.kind != avroRecord {
		return finite || !seen
	}
	known[t] = false
	known[t] = !slices.ContainsFunc(t.fields, func(f avroField) bool { return !f.typ.isFinite(known) })
	return known[t]
}

type avroBuilder struct {
	named     map[string]*avroType
	defined   map[string]bool
	identity  []byte // the canonical form, then the attributes that it omits
	all       []*avroType
	unchecked []uncheckedDefault
}

// uncheckedDefault is the JSON of a default that the parser has not seen.
type uncheckedDefault struct {
	record *avroType
	field  int
	text   string
}

func (b *avroBuilder) build(n *avro.SchemaNode, namespace string) *avroType {
	kind := slices.Index(avroKinds, n.Type)
	if n.Type == "error" {
		kind = int(avroRecord)
	}
	if kind < 0 {
		if !strings.Contains(n.Type, ".") && b.defined[n.Type] && !b.defined[fullName(n.Type, namespace)] {
			namespace = ""
		}
		return b.lookup(fullName(n.Type, namespace))
	}
	n = asWritten(*n)
	b.identity = fmt.Appendf(b.identity, "\n%q %d %d %q %q %q %#v",
		n.LogicalType, n.Precision, n.Scale, n.Aliases, n.Doc, n.EnumDefault, n.Props)
	t, name := new(avroType), ""
	if k := avroKind(kind); k == avroRecord || k == avroEnum || k == avroFixed {
		name = fullName(n.Name, n.Namespace)
		t, b.defined[name] = b.lookup(name), true
		namespace = name[:max(0, strings.LastIndex(name, "."))]
	}
	*t = avroType{
		kind: avroKind(kind), name: name, aliases: n.Aliases, logical: n.LogicalType, size: n.Size, hasDefault: n.HasEnumDefault,
	}
	b.all = append(b.all, t)
	if n.LogicalType == "decimal" && n.Precision <= maxDecimalDigits {
		t.precision, t.scale = n.Precision, n.Scale
	}
	t.setMeaning(n)
	switch t.kind {
	case avroArray:
		t.items = b.build(n.Items, namespace)
	case avroMap:
		t.items = b.build(n.Values, namespace)
	case avroUnion:
		t.positions = map[string]int{}
		for i := range n.Branches {
			t.branches = append(t.branches, b.build(&n.Branches[i], namespace))
			t.positions[t.branches[i].label()] = i
		}
	case avroEnum:
		t.symbols, t.positions = n.Symbols, map[string]int{}
		for i, symbol := range n.Symbols {
			t.positions[symbol] = i
		}
	case avroRecord:
		t.positions = map[string]int{}
		for i := range n.Fields {
			t.fields, t.positions[n.Fields[i].Name] = append(t.fields, b.field(&n.Fields[i], namespace)), i
			if text, ok := n.Fields[i].Props[asidePrefix+"default"].(string); ok {
				b.unchecked = append(b.unchecked, uncheckedDefault{t, i, text})
			}
		}
	default:
	}
	return t
}

func (b *avroBuilder) field(f *avro.SchemaField, namespace string) avroField {
	b.identity = fmt.Appendf(b.identity, "\n%t %#v %q %q %q %#v",
		f.HasDefault, f.Default, f.Aliases, f.Order, f.Doc, f.Props)
	field := avroField{name: f.Name, key: string(jsondoc.AppendString(nil, f.Name)), typ: b.build(&f.Type, namespace)}
	field.aliases, field.hasDefault = f.Aliases, f.HasDefault
	if text, ok := f.Props[asidePrefix+"aliases"].(string); ok && json.Unmarshal([]byte(text), &field.aliases) != nil {
		field.aliases = nil
	}
	switch nullable := slices.ContainsFunc(field.typ.branches, func(t *avroType) bool { return t.kind == avroNull }); {
	case nullable && f.Default != nil:
		field.fallback, field.initial = defaultJSON(nil), defaultJSON(f.Default)
	case nullable || f.HasDefault:
		field.fallback = defaultJSON(f.Default)
	}
	return field
}

// defaultJSON returns the zero value for a default that has no JSON form.
func defaultJSON(value any) jsondoc.Value {
	if text, err := json.Marshal(value); err == nil {
		if doc := new(jsondoc.Doc); doc.Parse(text) == nil {
			return doc.Root()
		}
	}
	return jsondoc.Value{}
}

// checkDefaults adopts the unchecked defaults that are valid. A reader could not use the others. The result
// is the memory that they retain.
func (b *avroBuilder) checkDefaults(m *workmem.Meter, sourceBytes int) (kept int) {
	w := avroWriter{Scratch: &Scratch{Meter: m}, output: unlimited(m, nil), mode: defaulting, steps: 1<<16 + 16*sourceBytes}
	for _, d := range b.unchecked {
		f := &d.record.fields[d.field]
		if w.out = w.out[:0]; w.made.Parse([]byte(d.text)) != nil || w.value(f.typ, w.made.Root(), jsondoc.Value{}) != nil {
			continue
		}
		f.hasDefault = true
		used := m.Used()
		text, err := (&avroFormat{root: f.typ}).read(m, nil, w.out, nil)
		m.Rewind(used)
		if doc := new(jsondoc.Doc); err == nil && !f.fallback.Exists() && m.Charge(cap(text)) == nil && index(m, doc, text) == nil {
			f.fallback, kept = doc.Root(), kept+m.Used()-used
		}
	}
	return kept
}

func (b *avroBuilder) lookup(name string) *avroType {
	if b.named[name] == nil {
		b.named[name] = &avroType{kind: avroRecord}
	}
	return b.named[name]
}

func fullName(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}
