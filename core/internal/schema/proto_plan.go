package schema

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wasmill/wasmill/core/internal/schema/jsondoc"
)

// protoPlan reads the messages of one type without reflection, if they are canonical: parsing and marshaling such a message
// returns its bytes. Serializers write nearly all messages so. Unknown fields, maps, groups and extensions are not canonical here.
type protoPlan struct {
	fields []protoStep // in the order of their declaration, which is that of the JSON
	// marshaled are the same fields in the order of the encoding. ordered says that both orders are equal.
	marshaled []*protoStep
	ordered   bool
	supported bool // it has no required field, which marshaling would check
	jsonBytes int  // of its names and defaults, at most
}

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

	presence, list, packed, isMap bool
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

// protoPlanner makes the plans of a message and of those that it can contain.
type protoPlanner struct {
	plans   map[protoreflect.MessageDescriptor]*protoPlan
	pending []protoreflect.MessageDescriptor
	enums   map[protoreflect.EnumDescriptor]int // the length of the longest name
}

func planOf(root protoreflect.MessageDescriptor) *protoPlan {
	p := protoPlanner{plans: map[protoreflect.MessageDescriptor]*protoPlan{}, enums: map[protoreflect.EnumDescriptor]int{}}
	plan := p.find(root)
	for i := 0; i < len(p.pending); i++ {
		p.fill(p.pending[i])
	}
	return plan
}

func (p *protoPlanner) find(m protoreflect.MessageDescriptor) *protoPlan {
	if p.plans[m] == nil {
		p.plans[m], p.pending = new(protoPlan), append(p.pending, m)
	}
	return p.plans[m]
}

func (p *protoPlanner) fill(m protoreflect.MessageDescriptor) {
	plan := p.plans[m]
	plan.fields, plan.supported = make([]protoStep, m.Fields().Len()), m.RequiredNumbers().Len() == 0
	for i := range plan.fields {
		plan.fields[i] = p.step(m.Fields().Get(i))
		f := &plan.fields[i]
		plan.jsonBytes += len(f.key) + f.jsonBytes
		if oneof := f.descriptor.ContainingOneof(); oneof != nil && oneof.IsSynthetic() && oneof.Fields().Len() > 1 {
			plan.supported = false // no compiler writes such a descriptor
		}
		if !f.isMap && f.kind != protoreflect.GroupKind {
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
		wire: wireType(fd.Kind()), jsonBytes: valueBytes, presence: fd.HasPresence(), list: fd.IsList(), packed: fd.IsPacked(),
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

// protoChecker decides whether a payload is canonical, and whether its JSON certainly fits a budget.
type protoChecker struct {
	budget int // bytes of JSON, apart from the content of strings and bytes
}

// message checks the end of in, from an offset on. bounds, unless it is nil, gets those of an Index.
func (c *protoChecker) message(plan *protoPlan, in []byte, at, depth int, bounds []int32) bool {
	if c.budget -= plan.jsonBytes; c.budget < 0 || !plan.supported || depth >= maxProtoDepth/2 {
		return false
	}
	oneof, bounded := 0, 0
	for rest := plan.marshaled; at < len(in); {
		tag := uint64(in[at])
		if tag >= 0x80 {
			tag, _ = shortestVarint(in, at)
		}
		for len(rest) > 0 && rest[0].tag != tag {
			rest = rest[1:]
		}
		if len(rest) == 0 || rest[0].oneof > 0 && rest[0].oneof == oneof {
			return false
		}
		f := rest[0]
		for ; bounds != nil && bounded <= f.position; bounded++ {
			bounds[bounded] = int32(at)
		}
		if oneof = f.oneof; !f.list || f.packed {
			rest = rest[1:]
		}
		at += f.tagBytes
		switch end := f.shortText(in, at); {
		case end > 0 && isASCII(in, at+1, end):
			at = end
		case f.packed:
			at = c.packed(f, in, at)
		default:
			at = c.value(f, in, at, depth)
		}
		if at < 0 {
			return false
		}
	}
	for ; bounded < len(bounds); bounded++ {
		bounds[bounded] = int32(at)
	}
	return c.budget >= 0
}

// packed is value for a packed list.
func (c *protoChecker) packed(f *protoStep, in []byte, at int) (end int) {
	length, end := delimited(in, at)
	if length == 0 {
		return -1
	}
	for at = end - int(length); at >= 0 && at < end; {
		at = c.value(f, in[:end], at, 0)
	}
	return at
}

// value returns the offset after a value, or a negative number.
func (c *protoChecker) value(f *protoStep, in []byte, at, depth int) (end int) {
	value, end := f.read(in, at)
	valid := end >= 0 && (value != 0 || f.presence || f.list)
	if f.list { // the plan has counted any other value, so adding or removing a string does not change the cost in an Index
		c.budget -= f.jsonBytes
	}
	switch f.kind {
	case protoreflect.StringKind:
		valid = valid && (isASCII(in, end-int(value), end) || utf8.Valid(in[end-int(value):end]))
	case protoreflect.MessageKind:
		valid = valid && c.message(f.message, in[:end], end-int(value), depth+1, nil)
	case protoreflect.BoolKind:
		valid = valid && value <= 1
	case protoreflect.Int32Kind, protoreflect.EnumKind:
		valid = valid && uint64(int32(value)) == value
	case protoreflect.Uint32Kind, protoreflect.Sint32Kind:
		valid = valid && value <= math.MaxUint32
	case protoreflect.FloatKind: // the library converts it to 64 bits, which can change the bits of a NaN
		valid = valid && !math.IsNaN(float64(math.Float32frombits(uint32(value))))
	default:
	}
	if !valid {
		return -1
	}
	return end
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
