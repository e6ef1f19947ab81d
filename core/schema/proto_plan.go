package schema

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// Limits of the use of a plan for whole messages. A message of maxPlannedBytes cannot exceed maxProtoFields. maxPlannedFields
// counts the declared fields of a message and of those around it.
const maxPlannedBytes, maxPlannedFields = maxProtoFields, 2048

// protoPlan reads and writes the messages of one type without reflection, if they are canonical: parsing and marshaling such a message
// returns its bytes. Serializers write nearly all messages so. Unknown fields, map entries, groups, extensions and negative zeros
// are not canonical here.
type protoPlan struct {
	descriptor protoreflect.MessageDescriptor
	fields     []protoStep // in the order of their declaration, which is that of the JSON
	byName     map[string]*protoStep
	// marshaled are the same fields in the order of the encoding. ordered says that both orders are equal.
	marshaled []*protoStep
	ordered   bool
	supported bool // it has no required field, which marshaling would check
	jsonBytes int  // of its names and defaults, at most
}

// The indexes of the fields of a map entry.
const entryKey, entryValue = 0, 1

// isRegularEntry reports whether a message is a map entry as compilers declare it. A registered descriptor can have others.
func isRegularEntry(m protoreflect.MessageDescriptor) bool {
	if m == nil || !m.IsMapEntry() || m.Fields().Len() != 2 || m.Oneofs().Len() > 0 {
		return false
	}
	_, nested := m.Parent().(protoreflect.MessageDescriptor)
	key, value := m.Fields().Get(entryKey), m.Fields().Get(entryValue)
	return nested && key.Number() == 1 && value.Number() == 2 && value.Kind() != protoreflect.GroupKind &&
		key.Cardinality() == protoreflect.Optional && value.Cardinality() == protoreflect.Optional
}

func (plan *protoPlan) hasStringKey() bool {
	return plan.fields[entryKey].kind == protoreflect.StringKind
}

type protoPlans map[protoreflect.MessageDescriptor]*protoPlan

// protoStep is one field of a protoPlan.
type protoStep struct {
	descriptor protoreflect.FieldDescriptor
	index      int
	position   int    // in protoPlan.marshaled; -1 if it is not there
	key        string // in quotes, with a colon
	tag        uint64
	tagBytes   int
	kind       protoreflect.Kind
	wire       protowire.Type // of one value
	oneof      int            // 1 + its index; 0 for none
	jsonBytes  int            // of one value, apart from the content of strings and bytes
	message    *protoPlan

	presence, packed, isMap bool
	list                    bool // also for a map, which is a list of entries
}

func wireType(kind protoreflect.Kind) protowire.Type {
	switch kind {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	default:
		return protowire.VarintType
	}
}

// protoPlanner makes the plans of a file's messages and of those that they can contain.
type protoPlanner struct {
	plans   protoPlans
	pending []protoreflect.MessageDescriptor
	enums   map[protoreflect.EnumDescriptor]int // the length of the longest name
}

func plansOf(file protoreflect.FileDescriptor) protoPlans {
	p := protoPlanner{plans: protoPlans{}, enums: map[protoreflect.EnumDescriptor]int{}}
	p.findAll(file.Messages())
	for i := 0; i < len(p.pending); i++ {
		p.fill(p.pending[i])
	}
	return p.plans
}

func (p *protoPlanner) findAll(level protoreflect.MessageDescriptors) {
	for i := range level.Len() {
		p.find(level.Get(i))
		p.findAll(level.Get(i).Messages())
	}
}

func (p *protoPlanner) find(m protoreflect.MessageDescriptor) *protoPlan {
	if p.plans[m] == nil {
		p.plans[m], p.pending = &protoPlan{descriptor: m}, append(p.pending, m)
	}
	return p.plans[m]
}

func (p *protoPlanner) fill(m protoreflect.MessageDescriptor) {
	plan := p.plans[m]
	plan.fields, plan.supported = make([]protoStep, m.Fields().Len()), m.RequiredNumbers().Len() == 0
	plan.byName = make(map[string]*protoStep, len(plan.fields))
	for i := range plan.fields {
		plan.fields[i] = p.step(m.Fields().Get(i))
		f := &plan.fields[i]
		plan.byName[string(f.descriptor.Name())] = f
		plan.jsonBytes += len(f.key) + f.jsonBytes
		if oneof := f.descriptor.ContainingOneof(); oneof != nil && oneof.IsSynthetic() && oneof.Fields().Len() > 1 ||
			f.isMap != isRegularEntry(f.descriptor.Message()) {
			plan.supported = false // no compiler writes such a descriptor
		}
		if f.kind != protoreflect.GroupKind {
			plan.marshaled = append(plan.marshaled, f)
		}
	}
	// The library marshals the members of oneofs last.
	slices.SortFunc(plan.marshaled, func(a, b *protoStep) int { return cmp.Or(cmp.Compare(a.oneof, b.oneof), cmp.Compare(a.tag, b.tag)) })
	for position, f := range plan.marshaled {
		f.position = position
	}
	plan.ordered = slices.IsSortedFunc(plan.marshaled, func(a, b *protoStep) int { return cmp.Compare(a.index, b.index) })
}

func (p *protoPlanner) step(fd protoreflect.FieldDescriptor) protoStep {
	f := protoStep{
		descriptor: fd, index: fd.Index(), position: -1, key: string(jsondoc.AppendString(nil, string(fd.Name()))) + ":", kind: fd.Kind(),
		wire: wireType(fd.Kind()), jsonBytes: valueBytes, list: fd.IsList() || fd.IsMap(), packed: fd.IsPacked(),
		presence: fd.HasPresence() || isRegularEntry(fd.ContainingMessage()), // an entry also has its default values
	}
	if f.tag = protowire.EncodeTag(fd.Number(), f.wire); f.packed {
		f.tag = protowire.EncodeTag(fd.Number(), protowire.BytesType)
	}
	f.tagBytes, f.isMap = protowire.SizeVarint(f.tag), fd.IsMap()
	if oneof := fd.ContainingOneof(); oneof != nil && !oneof.IsSynthetic() {
		f.oneof = 1 + oneof.Index()
	}
	if fd.Message() != nil {
		f.message = p.find(fd.Message())
	}
	if enum := fd.Enum(); enum != nil {
		if p.enums[enum] == 0 {
			for i := range enum.Values().Len() {
				p.enums[enum] = max(p.enums[enum], jsondoc.StringSize(string(enum.Values().Get(i).Name())))
			}
		}
		f.jsonBytes += p.enums[enum]
	}
	return f
}

// shortestVarint returns a varint and its size, which is 0 unless it is valid and as short as possible.
func shortestVarint(in []byte, at int) (value uint64, size int) {
	if uint(at) < uint(len(in)) && in[at] < 0x80 {
		return uint64(in[at]), 1
	}
	if value, size = protowire.ConsumeVarint(in[at:]); size != protowire.SizeVarint(value) {
		return 0, 0
	}
	return value, size
}

// read returns the next value of the field's type: a number, or the length of the content that ends at end. end is negative if
// the value is cut off or not as short as possible.
func (f *protoStep) read(in []byte, at int) (value uint64, end int) {
	switch {
	case f.wire == protowire.Fixed32Type && len(in)-at >= 4:
		return uint64(binary.LittleEndian.Uint32(in[at:])), at + 4
	case f.wire == protowire.Fixed64Type && len(in)-at >= 8:
		return binary.LittleEndian.Uint64(in[at:]), at + 8
	case f.wire == protowire.BytesType:
		return delimited(in, at)
	case f.wire == protowire.VarintType:
		if value, size := shortestVarint(in, at); size > 0 {
			return value, at + size
		}
	}
	return 0, -1
}

// shortText returns the end of a single string of 1 to 127 bytes, and otherwise 0. Most fields are such strings, and need no call.
func (f *protoStep) shortText(in []byte, at int) (end int) {
	if f.kind != protoreflect.StringKind || f.list || uint(at) >= uint(len(in)) || in[at]-1 >= 0x7f || int(in[at]) >= len(in)-at {
		return 0
	}
	return at + 1 + int(in[at])
}

// delimited is protoStep.read for content after its length.
func delimited(in []byte, at int) (length uint64, end int) {
	length, size := shortestVarint(in, at)
	if size == 0 || length > uint64(len(in)-at-size) {
		return 0, -1
	}
	return length, at + size + int(length)
}

// locate appends the range of each field, with its tags, in the order of declaration. in must be canonical from the offset on.
// The range of an absent field is empty, and at the place where marshaling would put it.
func (plan *protoPlan) locate(places []jsondoc.Span, in []byte, at int) []jsondoc.Span {
	base := len(places)
	places = append(places, make([]jsondoc.Span, len(plan.fields))...)
	tag, size := shortestVarint(in, at)
	for _, f := range plan.marshaled {
		from := at
		for size > 0 && tag == f.tag {
			if end := f.shortText(in, at+size); end > 0 {
				at = end
			} else if f.packed {
				_, at = delimited(in, at+size)
			} else {
				_, at = f.read(in, at+size)
			}
			tag, size = shortestVarint(in, at)
		}
		places[base+f.index] = span(from, at)
	}
	return places
}

// scalar converts a result of read, other than a message.
func (f *protoStep) scalar(value uint64, in []byte, end int) protoreflect.Value {
	switch f.kind {
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(string(in[end-int(value) : end]))
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes(in[end-int(value) : end])
	case protoreflect.BoolKind:
		return protoreflect.ValueOfBool(value == 1)
	case protoreflect.EnumKind:
		return protoreflect.ValueOfEnum(protoreflect.EnumNumber(value))
	case protoreflect.FloatKind:
		return protoreflect.ValueOfFloat32(math.Float32frombits(uint32(value)))
	case protoreflect.DoubleKind:
		return protoreflect.ValueOfFloat64(math.Float64frombits(value))
	case protoreflect.Sint32Kind, protoreflect.Sint64Kind:
		return protoreflect.ValueOfInt64(protowire.DecodeZigZag(value))
	case protoreflect.Sfixed32Kind:
		return protoreflect.ValueOfInt32(int32(value))
	case protoreflect.Int32Kind, protoreflect.Int64Kind, protoreflect.Sfixed64Kind:
		return protoreflect.ValueOfInt64(int64(value))
	default:
		return protoreflect.ValueOfUint64(value)
	}
}
