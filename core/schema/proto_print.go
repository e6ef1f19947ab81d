package schema

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/jhump/protoreflect/desc" //nolint:staticcheck // the printer needs it, and its successor is a beta
	"github.com/jhump/protoreflect/desc/protoprint"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// printUnordered prints all fields before the nested messages, and shortens type names. Both can change the meaning of
// the file, so the result is only good for a fingerprint.
func printUnordered(file protoreflect.FileDescriptor) (string, error) {
	wrapped, err := desc.WrapFile(file)
	if err != nil {
		return "", err
	}
	return (&protoprint.Printer{Compact: true}).PrintProtoToString(wrapped)
}

// protoLayout is an order in which to print a file. The zero value keeps the index of every message.
type protoLayout struct {
	mapsLast   bool // map fields follow the nested messages, whose indexes then do not count map entries
	oneofsLast bool // oneofs follow the other fields
	sorted     bool // imports, fields, enum values and reservations are sorted, and oneofs follow the other fields
}

// The numbers of fields in descriptor.proto, of which the paths of source locations consist.
const (
	filePackageTag, fileImportTag, fileMessageTag, fileEnumTag, fileExtensionTag = 2, 3, 4, 5, 7

	messageFieldTag, messageNestedTag, messageEnumTag, messageRangeTag = 2, 3, 4, 5
	messageExtensionTag, messageReservedTag, messageReservedNameTag    = 6, 9, 10

	enumValueTag, enumReservedTag, enumReservedNameTag = 2, 4, 5
)

// print must not run while the file is in use: the printer follows source locations, which print makes up.
func (l protoLayout) print(file protoreflect.FileDescriptor) (string, error) {
	wrapped, err := desc.WrapFile(file)
	if err != nil {
		return "", err
	}
	d, p := wrapped.AsFileDescriptorProto(), protoPlacer{protoLayout: l}
	p.place([]int32{filePackageTag}, 0)
	p.placeAll([]int32{fileImportTag}, arrange(d.GetDependency(), l.sorted, strings.Compare))
	p.scope(nil, d.GetMessageType(), fileMessageTag, p.fields(d.GetExtension(), fileExtensionTag))
	p.enums([]int32{fileEnumTag}, d.GetEnumType())
	d.SourceCodeInfo = &descriptorpb.SourceCodeInfo{Location: p.locations}
	defer func() { d.SourceCodeInfo = nil }()
	text, err := (&protoprint.Printer{Compact: true, ForceFullyQualifiedNames: true}).PrintProtoToString(wrapped)
	return goFloats.ReplaceAllStringFunc(text, func(token string) string {
		if at := strings.LastIndex(token, "= "); token[0] == 'f' || token[0] == 'd' {
			return token[:at] + strings.ToLower(strings.Replace(token[at:], "+", "", 1))
		}
		return token
	}), err
}

// goFloats matches comments, strings, and defaults of infinity or NaN, which the printer spells as Go does.
var goFloats = regexp.MustCompile(commentsAndStrings + `|\b(?:float|double) \w+ = \d+ \[[^\n]*?\bdefault = (?:[+-]Inf|NaN)\b`)

// protoPlacer gives each element that it places the next line.
type protoPlacer struct {
	protoLayout
	locations []*descriptorpb.SourceCodeInfo_Location
}

func (p *protoPlacer) place(path []int32, more ...int32) {
	location := &descriptorpb.SourceCodeInfo_Location{Path: slices.Concat(path, more), Span: []int32{int32(len(p.locations)), 0, 0}}
	p.locations = append(p.locations, location)
}

func (p *protoPlacer) placeAll(path, indexes []int32) {
	for _, i := range indexes {
		p.place(path, i)
	}
}

// arrange returns the indexes of items, sorted or not.
func arrange[T any](items []T, sorted bool, compare func(a, b T) int) []int32 {
	indexes := make([]int32, len(items))
	for i := range indexes {
		indexes[i] = int32(i)
	}
	if sorted {
		slices.SortStableFunc(indexes, func(a, b int32) int { return compare(items[a], items[b]) })
	}
	return indexes
}

func byStart[T interface{ GetStart() int32 }](a, b T) int {
	return cmp.Compare(a.GetStart(), b.GetStart())
}

// placedField is a field or an extension, with the end of its path.
type placedField struct {
	*descriptorpb.FieldDescriptorProto
	tag, index int32
}

func (p *protoPlacer) fields(fields []*descriptorpb.FieldDescriptorProto, tag int32) (placed []placedField) {
	group := func(f *descriptorpb.FieldDescriptorProto) int {
		if f.OneofIndex != nil && !f.GetProto3Optional() {
			return 1
		}
		return 0
	}
	for _, i := range arrange(fields, p.sorted || p.oneofsLast, func(a, b *descriptorpb.FieldDescriptorProto) int {
		if !p.sorted {
			return cmp.Compare(group(a), group(b))
		}
		return cmp.Or(cmp.Compare(a.GetExtendee(), b.GetExtendee()), cmp.Compare(group(a), group(b)),
			cmp.Compare(a.GetNumber(), b.GetNumber()))
	}) {
		placed = append(placed, placedField{fields[i], tag, i})
	}
	return placed
}

// scope places the messages and fields of a file or a message. A map or a group declares a message where it stands, so
// the messages with lower indexes must precede it.
func (p *protoPlacer) scope(path []int32, messages []*descriptorpb.DescriptorProto, tag int32, fields []placedField) {
	owners, declares := ownersOf(messages, fields)
	isEntry := func(m *descriptorpb.DescriptorProto) bool { return m.GetOptions().GetMapEntry() }
	free := p.mapsLast || !slices.ContainsFunc(messages, func(m *descriptorpb.DescriptorProto) bool { return !isEntry(m) })
	next := 0
	placeMessages := func(end int) {
		for ; next < end; next++ {
			if isEntry(messages[next]) && free {
				continue
			}
			if owner, ok := owners[next]; ok {
				p.place(path, owner.tag, owner.index)
			}
			p.place(path, tag, int32(next))
			p.message(slices.Concat(path, []int32{tag, int32(next)}), messages[next])
		}
	}
	for _, f := range fields {
		at, owns := declares[f]
		switch {
		case owns && isEntry(messages[at]) && free:
			placeMessages(len(messages))
			p.place(path, f.tag, f.index)
		case owns:
			placeMessages(at + 1)
		default:
			p.place(path, f.tag, f.index)
		}
	}
	placeMessages(len(messages))
}

// ownersOf pairs the indexes of map entries and groups with the fields that declare them.
func ownersOf(messages []*descriptorpb.DescriptorProto, fields []placedField) (map[int]placedField, map[placedField]int) {
	positions, owners, declares := map[string]int{}, map[int]placedField{}, map[placedField]int{}
	for i, m := range messages {
		positions[m.GetName()] = i
	}
	for _, f := range fields {
		name := protoreflect.FullName(f.GetTypeName()).Name()
		at, nested := positions[string(name)]
		_, taken := owners[at]
		isMap := nested && messages[at].GetOptions().GetMapEntry() && f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED
		if nested && !taken && (isMap || f.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP) {
			owners[at], declares[f] = f, at
		}
	}
	return owners, declares
}

func (p *protoPlacer) message(path []int32, m *descriptorpb.DescriptorProto) {
	in := func(tag int32) []int32 { return slices.Concat(path, []int32{tag}) }
	p.placeAll(in(messageReservedTag), arrange(m.GetReservedRange(), p.sorted, byStart))
	p.placeAll(in(messageReservedNameTag), arrange(m.GetReservedName(), p.sorted, strings.Compare))
	p.placeAll(in(messageRangeTag), arrange(m.GetExtensionRange(), p.sorted, byStart))
	p.scope(path, m.GetNestedType(), messageNestedTag,
		append(p.fields(m.GetField(), messageFieldTag), p.fields(m.GetExtension(), messageExtensionTag)...))
	p.enums(in(messageEnumTag), m.GetEnumType())
}

func (p *protoPlacer) enums(path []int32, enums []*descriptorpb.EnumDescriptorProto) {
	for i, e := range enums {
		p.place(path, int32(i))
		in := func(tag int32) []int32 { return slices.Concat(path, []int32{int32(i), tag}) }
		rank := func(v *descriptorpb.EnumValueDescriptorProto) int64 {
			if v == e.GetValue()[0] { // the first value is the default
				return -1 << 32
			}
			return int64(v.GetNumber())
		}
		p.placeAll(in(enumValueTag), arrange(e.GetValue(), p.sorted, func(a, b *descriptorpb.EnumValueDescriptorProto) int {
			return cmp.Compare(rank(a), rank(b))
		}))
		p.placeAll(in(enumReservedTag), arrange(e.GetReservedRange(), p.sorted, byStart))
		p.placeAll(in(enumReservedNameTag), arrange(e.GetReservedName(), p.sorted, strings.Compare))
	}
}
