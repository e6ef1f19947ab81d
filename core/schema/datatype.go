package schema

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wasmill/wasmill/core/schema/workmem"
)

// Kind is what a JSON value stands for.
type Kind uint8

// The kinds. Dates and times are numbers if their DataType has a Unit, and otherwise strings as in RFC 3339. A timestamp
// may also be an object with seconds and nanos.
const (
	KindAny Kind = iota // any JSON value
	KindBool
	KindInt32
	KindInt64
	KindFloat32
	KindFloat64
	KindDecimal
	KindString
	KindBytes // in base64
	KindDate
	KindTime
	KindTimestamp
	KindLocalTimestamp
	KindStruct
	KindList
	KindMap // with strings as keys
)

// DataType is the type of the JSON form of values, in terms that all schema languages share. Any value may be null. It is
// a finite tree: what is recursive, too deep or too large is KindAny.
type DataType struct {
	Kind             Kind
	Precision, Scale int           // of KindDecimal
	Unit             time.Duration // of a date or time that is a number
	Fields           []Field       // of KindStruct; at least one
	Element          *DataType     // of KindList and KindMap
	Branches         []*DataType   // of KindAny, if it is an Avro union; without null
	Name             string        // the full name of a message, or the name of an Avro type as a branch
	// Integer is the declared kind of a number that only an annotation of Kafka Connect makes a date or time.
	Integer Kind

	// The fields below are set by a TypeHistory.
	WasText bool    // an earlier version has a string or a time of day here
	Removed []Field // of KindStruct: the fields that only earlier versions have
	run     *typeRun

	avro *avroType // with its union; nil for another language
}

// AsInteger returns a type that has an Integer kind without its annotation.
func (t DataType) AsInteger() *DataType {
	t.Kind, t.Integer, t.Unit = t.Integer, KindAny, 0
	return &t
}

// Field is a member of a struct.
type Field struct {
	Name    string
	Aliases []string // earlier names
	*DataType

	slot    slot          // of a Protobuf field
	message string        // the full name of the Protobuf message in which slot is valid
	history *fieldHistory // nil without a TypeHistory
}

const maxTypeDepth, maxTypeNodes = 16, 10_000

var errUndeclaredField = errors.New("it has a Protobuf field that its schema does not declare; register and use the producer's schema")

// Typed is the JSON form of a value, with the types that JSON does not show.
type Typed struct {
	JSON    []byte
	Message string   // the full name of a Protobuf message
	Choices []Choice // in the order of the text
}

// Choice is the branch that a value has in an Avro union whose branches can have the same JSON.
type Choice struct {
	At     int32  // where the value begins in the JSON
	Branch string // its DataType.Name
}

const choiceBytes = 24

func (t *avroType) branchName() string { return cmp.Or(t.name, t.logical, avroKinds[t.kind]) }

// DecodeTyped is AppendTyped to buffer[:0] that also finds the choices.
func (s *Schema) DecodeTyped(m *workmem.Meter, buffer, value []byte) (t Typed, err error) {
	dst, payload := buffer[:0], value[headerSize:]
	if f, ok := s.format.(*avroFormat); ok && f.root.ambiguous {
		r := avroReader{in: payload, out: dst, output: outputFor(m, dst, payload), choices: new([]Choice)}
		text, err := r.all(f.root)
		return Typed{JSON: text, Choices: *r.choices}, err
	}
	t.JSON, t.Message, err = s.AppendTyped(m, dst, value)
	return t, err
}

// AppendTyped is AppendJSONWithin that refuses a value whose JSON form would lack a part of it. It also returns the full
// name of a Protobuf message, or "" for another language.
func (s *Schema) AppendTyped(m *workmem.Meter, dst, value []byte) (_ []byte, message string, err error) {
	f, ok := s.format.(*protoFormat)
	if !ok {
		dst, err = s.AppendJSONWithin(m, dst, value)
		return dst, "", err
	}
	parsed, _, err := f.parse(m, value[headerSize:])
	if err != nil {
		return dst, "", err
	}
	if hasUnknown(parsed) {
		return dst, "", errUndeclaredField
	}
	dst, err = f.printer(m, dst, value[headerSize:]).print(parsed)
	return dst, string(parsed.Descriptor().FullName()), err
}

// DataType returns the type of the values. message is Typed.Message, or "" for the first one.
func (s *Schema) DataType(message string) *DataType {
	var b typeBuilder
	switch f := s.format.(type) {
	case *avroFormat:
		return b.avro(f.root)
	case *jsonFormat:
		return b.json(f.root)
	case *protoFormat:
		for _, root := range f.roots() {
			if o := root.(protoObject); message == "" || message == string(o.message.FullName()) {
				return b.message(o)
			}
		}
	}
	return new(DataType)
}

// typeBuilder keeps a DataType finite.
type typeBuilder struct {
	path  []any // the schema nodes that are being built
	nodes int
	// unions builds the branches of unions, so that they do not use up the nodes of later fields.
	unions *typeBuilder
}

// nested builds a type that contains others, unless it contains itself or exceeds a limit.
func (b *typeBuilder) nested(node any, build func() *DataType) *DataType {
	if b.nodes++; b.nodes > maxTypeNodes || len(b.path) == maxTypeDepth || slices.Contains(b.path, node) {
		return new(DataType)
	}
	b.path = append(b.path, node)
	defer func() { b.path = b.path[:len(b.path)-1] }()
	t := build()
	if b.nodes += len(t.Fields); t.Kind == KindStruct && len(t.Fields) == 0 {
		return new(DataType)
	}
	return t
}

var avroTimes = map[string]DataType{
	"date":                   {Kind: KindDate, Unit: 24 * time.Hour},
	"time-millis":            {Kind: KindTime, Unit: time.Millisecond},
	"time-micros":            {Kind: KindTime, Unit: time.Microsecond},
	"time-nanos":             {Kind: KindTime, Unit: time.Nanosecond},
	"timestamp-millis":       {Kind: KindTimestamp, Unit: time.Millisecond},
	"timestamp-micros":       {Kind: KindTimestamp, Unit: time.Microsecond},
	"local-timestamp-millis": {Kind: KindLocalTimestamp, Unit: time.Millisecond},
	"local-timestamp-micros": {Kind: KindLocalTimestamp, Unit: time.Microsecond},
	"timestamp-nanos":        {Kind: KindTimestamp, Unit: time.Nanosecond},
	"local-timestamp-nanos":  {Kind: KindLocalTimestamp, Unit: time.Nanosecond},
}

var avroScalars = map[avroKind]Kind{
	avroBoolean: KindBool, avroInt: KindInt32, avroLong: KindInt64, avroFloat: KindFloat32, avroDouble: KindFloat64,
	avroString: KindString, avroEnum: KindString, avroBytes: KindBytes, avroFixed: KindBytes,
}

func (b *typeBuilder) avro(t *avroType) *DataType {
	built := b.avroContent(t)
	built.avro, built.Name = t, cmp.Or(built.Name, t.branchName())
	return built
}

func (b *typeBuilder) avroContent(t *avroType) *DataType {
	base := avroLong // that of the types without a range
	if limits, ok := logicalRanges[t.logical]; ok {
		base = limits.kind
	}
	if logical, ok := avroTimes[t.logical]; ok && base == t.kind && t.logical != "time-nanos" { // not a type of Avro
		return &logical
	}
	switch {
	case t.timeType != "":
		annotated := avroTimes[t.timeType]
		annotated.Integer = avroScalars[t.kind]
		return &annotated
	case t.precision > 0:
		return &DataType{Kind: KindDecimal, Precision: t.precision, Scale: t.scale}
	case t.kind == avroUnion:
		return b.union(t)
	case t.kind == avroArray:
		return b.nested(t, func() *DataType { return &DataType{Kind: KindList, Element: b.avro(t.items)} })
	case t.kind == avroMap:
		return b.nested(t, func() *DataType { return &DataType{Kind: KindMap, Element: b.avro(t.items)} })
	case t.kind == avroRecord:
		return b.nested(t, func() *DataType {
			record := &DataType{Kind: KindStruct}
			for _, f := range t.fields {
				record.Fields = append(record.Fields, Field{Name: f.name, Aliases: f.aliases, DataType: b.avro(f.typ)})
			}
			return record
		})
	}
	return &DataType{Kind: avroScalars[t.kind]}
}

func (b *typeBuilder) union(t *avroType) *DataType {
	branches := slices.DeleteFunc(slices.Clone(t.branches), func(o *avroType) bool { return o.kind == avroNull })
	if len(branches) == 1 {
		return b.avro(branches[0])
	}
	if b.unions == nil {
		b.unions = new(typeBuilder)
		b.unions.unions = b.unions
	}
	union, inner := new(DataType), b.unions
	inner.path, inner.nodes = b.path, inner.nodes+len(branches)
	if inner.nodes <= maxTypeNodes {
		for _, branch := range branches {
			union.Branches = append(union.Branches, inner.avro(branch))
		}
	}
	return union
}

func (b *typeBuilder) message(o protoObject) *DataType {
	if o.message.FullName() == "google.protobuf.Timestamp" && len(b.path) > 0 {
		return &DataType{Kind: KindTimestamp}
	}
	built := b.nested(o.message, func() *DataType {
		t := &DataType{Kind: KindStruct}
		for _, m := range o.members() {
			t.Fields = append(t.Fields, Field{
				Name: m.name, DataType: b.protoField(o, m.field), slot: m.slot(), message: string(o.message.FullName()),
			})
		}
		return t
	})
	built.Name = string(o.message.FullName())
	return built
}

func (b *typeBuilder) protoField(o protoObject, f protoreflect.FieldDescriptor) *DataType {
	switch {
	case f.IsMap():
		return &DataType{Kind: KindMap, Element: b.protoValue(o, f.MapValue())}
	case f.IsList():
		return &DataType{Kind: KindList, Element: b.protoValue(o, f)}
	}
	return b.protoValue(o, f)
}

func (b *typeBuilder) protoValue(o protoObject, f protoreflect.FieldDescriptor) *DataType {
	switch f.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return b.message(protoObject{f.Message(), o.extensions})
	case protoreflect.BoolKind:
		return &DataType{Kind: KindBool}
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		return &DataType{Kind: KindInt32}
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return &DataType{Kind: KindDecimal, Precision: 20}
	case protoreflect.FloatKind:
		return &DataType{Kind: KindFloat32}
	case protoreflect.DoubleKind:
		return &DataType{Kind: KindFloat64}
	case protoreflect.StringKind, protoreflect.EnumKind:
		return &DataType{Kind: KindString}
	case protoreflect.BytesKind:
		return &DataType{Kind: KindBytes}
	default:
		return &DataType{Kind: KindInt64}
	}
}

// jsonTraits is what some subschemas together say about one value.
type jsonTraits struct {
	types      map[string]bool
	format     string
	properties map[string]*jsonschema.Schema
	items      *jsonschema.Schema
	others     *jsonschema.Schema // additionalProperties
	unclear    bool               // it has several alternatives besides null, or is a tuple
}

// add follows references, conjunctions, and a choice between null and one other subschema.
func (t *jsonTraits) add(s *jsonschema.Schema, seen map[*jsonschema.Schema]bool) {
	if s == nil || seen[s] {
		return
	}
	seen[s] = true
	if s.Types != nil {
		for _, name := range s.Types.ToStrings() {
			t.types[name] = true
		}
	}
	if listsStrings(s) {
		t.types["string"] = true
	}
	if s.Format != nil {
		t.format = s.Format.Name
	}
	maps.Copy(t.properties, s.Properties)
	if items, ok := s.Items.(*jsonschema.Schema); ok {
		t.items = items
	} else if s.Items2020 != nil {
		t.items = s.Items2020
	}
	if others, ok := s.AdditionalProperties.(*jsonschema.Schema); ok {
		t.others = others
	}
	choices := slices.DeleteFunc(slices.Concat(s.AnyOf, s.OneOf), func(choice *jsonschema.Schema) bool {
		return choice.Types != nil && slices.Equal(choice.Types.ToStrings(), []string{"null"})
	})
	if len(choices) > 1 && !slices.ContainsFunc(choices, func(choice *jsonschema.Schema) bool { return !listsStrings(choice) }) {
		choices = choices[:1]
	}
	if len(choices) > 1 {
		t.unclear, choices = t.unclear || s.Types == nil && len(s.Properties) == 0, nil
	}
	t.unclear = t.unclear || len(s.PrefixItems) > 0
	for _, part := range slices.Concat(s.AllOf, choices, []*jsonschema.Schema{s.Ref}) {
		t.add(part, seen)
	}
}

// listsStrings reports whether a subschema has a const or an enum, with only strings and null.
func listsStrings(s *jsonschema.Schema) bool {
	values := valuesOf(s)
	return values != nil && !slices.ContainsFunc(values, func(v any) bool { _, text := v.(string); return !text && v != nil })
}

var jsonScalars = map[string]Kind{
	"boolean": KindBool, "integer": KindInt64, "number": KindFloat64, "string": KindString,
	"string date-time": KindTimestamp, "string date": KindDate,
}

func (b *typeBuilder) json(s *jsonschema.Schema) *DataType {
	t := jsonTraits{types: map[string]bool{}, properties: map[string]*jsonschema.Schema{}}
	t.add(s, map[*jsonschema.Schema]bool{})
	if delete(t.types, "null"); t.types["number"] {
		delete(t.types, "integer")
	}
	if len(t.types) == 0 && len(t.properties) > 0 {
		t.types["object"] = true
	}
	switch {
	case len(t.types) != 1 || t.unclear:
		return new(DataType)
	case t.types["array"]:
		return b.nested(s, func() *DataType { return &DataType{Kind: KindList, Element: b.json(t.items)} })
	case t.types["object"] && len(t.properties) == 0 && t.others != nil:
		return b.nested(s, func() *DataType { return &DataType{Kind: KindMap, Element: b.json(t.others)} })
	case t.types["object"]:
		for s.Ref != nil && len(s.Properties) == 0 && s.Ref != s { // so that a recursion is noticed at once
			s = s.Ref
		}
		return b.nested(s, func() *DataType {
			object := &DataType{Kind: KindStruct}
			for _, name := range slices.Sorted(maps.Keys(t.properties)) {
				object.Fields = append(object.Fields, Field{Name: name, DataType: b.json(t.properties[name])})
			}
			return object
		})
	}
	name := slices.Collect(maps.Keys(t.types))[0]
	if kind, ok := jsonScalars[name+" "+t.format]; ok {
		return &DataType{Kind: kind}
	}
	return &DataType{Kind: jsonScalars[name]}
}
