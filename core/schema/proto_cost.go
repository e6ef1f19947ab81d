package schema

import (
	"encoding/base64"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/wasmill/wasmill/core/schema/workmem"
)

// The memory of the parts of a dynamicpb.Message.
const (
	protoMessageBytes = 520 // with room for eight fields
	protoFieldBytes   = 112
	protoElementBytes = 64 // of a packed list
)

// messageCost returns the memory of a message that is unmarshaled from b.
func (f *protoFormat) messageCost(message protoreflect.MessageDescriptor, b []byte) int {
	const short = 512 // an upper bound is cheaper than a walk; a submessage takes at least two bytes
	if len(b) <= short {
		return (1 + len(b)/2) * (protoMessageBytes + protoFieldBytes)
	}
	return f.fieldsCost(message, b, 0) + 2*len(b)
}

// fieldsCost counts up to the first error.
func (f *protoFormat) fieldsCost(message protoreflect.MessageDescriptor, b []byte, depth int) int {
	bytes := protoMessageBytes
	for len(b) > 0 && depth <= maxProtoDepth {
		number, kind, tag := protowire.ConsumeTag(b)
		if tag < 0 {
			break
		}
		var content []byte
		var n int
		switch kind {
		case protowire.BytesType:
			content, n = protowire.ConsumeBytes(b[tag:])
		case protowire.StartGroupType:
			if content, n = protowire.ConsumeGroup(number, b[tag:]); n < 0 { // it is unmarshaled up to its error
				return bytes + len(b)*(protoMessageBytes+protoFieldBytes)/2
			}
		default:
			n = protowire.ConsumeFieldValue(number, kind, b[tag:])
		}
		if n < 0 {
			break
		}
		if b, bytes = b[tag+n:], bytes+protoFieldBytes; kind == protowire.BytesType || kind == protowire.StartGroupType {
			bytes += f.contentCost(f.extensions.fieldByNumber(message, number), content, depth)
		}
	}
	return bytes
}

func (f *protoFormat) contentCost(fd protoreflect.FieldDescriptor, content []byte, depth int) int {
	switch {
	case fd == nil:
		return 0
	case fd.Message() != nil:
		return f.fieldsCost(fd.Message(), content, depth+1)
	case !fd.IsList():
		return 0
	}
	elements := 0
	switch fd.Kind() {
	case protoreflect.StringKind, protoreflect.BytesKind:
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		elements = len(content) / 4
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		elements = len(content) / 8
	default:
		for _, c := range content {
			elements += int(^c >> 7) // the last byte of a varint
		}
	}
	return elements * protoElementBytes
}

// fileSize describes .proto files for an estimate of their memory.
type fileSize struct {
	tokens, declarations int
	scope                int // the longest full name of a scope, which the name or the type of each declaration can repeat
}

// chargeProto charges the compilation of a file and its imports, and returns what the result retains with its plans.
func chargeProto(m *workmem.Meter, text string, imports []Import) (kept int, err error) {
	const keptPerDeclaration, keptPerToken, perDeclaration, perToken, perByte = 650, 40, 350, 150, 16
	var size fileSize
	bytes := len(text)
	if IsDescriptor(text) {
		err = size.addDescriptor(m, text)
	} else {
		size.addText(text)
	}
	if err != nil {
		return 0, err
	}
	for _, i := range imports {
		size.addText(i.Text)
		bytes += len(i.Text)
	}
	kept = size.declarations*(keptPerDeclaration+4*size.scope) + size.tokens*keptPerToken
	return kept, m.Charge(kept + size.declarations*(perDeclaration+8*size.scope) + size.tokens*perToken + bytes*perByte)
}

func (s *fileSize) addText(text string) {
	const maxPackage = 512 // the compiler refuses a longer name
	scopes := []int{0}
	name, header, inPackage := 0, 0, false // lengths of the package's name, and of the words of the statement so far
	for rest := text; ; s.tokens++ {
		var token string
		if token, rest = nextProtoToken(rest); token == "" {
			return
		}
		switch token[0] {
		case '{':
			scopes = append(scopes, scopes[len(scopes)-1]+header)
			s.scope = max(s.scope, min(name, maxPackage)+scopes[len(scopes)-1])
			s.declarations, header = s.declarations+2, 0
		case '}':
			scopes, header = scopes[:max(1, len(scopes)-1)], 0
		case ';':
			if inPackage {
				name = header
			}
			s.declarations, header, inPackage = s.declarations+1, 0, false
		case '<': // a map declares a message with two fields
			s.declarations += 4
		case '/', '"', '\'':
		default:
			inPackage, header = inPackage || header == 0 && token == "package", header+len(token)
		}
	}
}

// addDescriptor leaves errors in the descriptor to the compiler.
func (s *fileSize) addDescriptor(m *workmem.Meter, text string) error {
	const tokensPerField = 2
	raw, _ := base64.StdEncoding.DecodeString(text)
	f := protoFormat{extensions: new(protoExtensions)}
	bytes := f.fieldsCost(new(descriptorpb.FileDescriptorProto).ProtoReflect().Descriptor(), raw, 0)
	if err := m.Charge(bytes); err != nil {
		return err
	}
	m.Refund(bytes)
	s.tokens += bytes / (protoFieldBytes * tokensPerField)
	if file, _ := parseDescriptor(text); file != nil {
		s.addScope(len(file.GetPackage()), &descriptorpb.DescriptorProto{
			NestedType: file.GetMessageType(), EnumType: file.GetEnumType(), Extension: file.GetExtension(),
		})
		for _, service := range file.GetService() {
			s.declarations, s.scope = s.declarations+len(service.GetMethod()), max(s.scope, len(service.GetName()))
		}
	}
	return nil
}

func (s *fileSize) addScope(outer int, m *descriptorpb.DescriptorProto) {
	scope := outer + 1 + len(m.GetName())
	s.scope = max(s.scope, scope)
	s.declarations += 2 + len(m.GetField()) + len(m.GetExtension()) + len(m.GetOneofDecl())
	for _, e := range m.GetEnumType() {
		s.declarations, s.scope = s.declarations+2+len(e.GetValue()), max(s.scope, scope+len(e.GetName()))
	}
	for _, nested := range m.GetNestedType() {
		s.addScope(scope, nested)
	}
}

// nextProtoToken returns the first word, comment, string or punctuation mark of a text, or "" at its end.
func nextProtoToken(text string) (token, rest string) {
	at := anyToken.FindStringIndex(text)
	if at == nil {
		return "", ""
	}
	return text[at[0]:at[1]], text[at[1]:]
}
