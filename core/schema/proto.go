package schema

import (
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/wasmill/wasmill/core/schema/workmem"
)

// rootFile names the schema itself among the files that it imports.
const rootFile = "wasmill-schema.proto"

type protoFormat struct {
	file       protoreflect.FileDescriptor
	extensions *protoExtensions
	indexing   indexing
	// mixed is set if a message declares both an implicit and an ordinary nested type. Otherwise indexing has no effect.
	mixed bool
	// unordered is set for a text that a release without stored descriptors may have printed from a descriptor.
	unordered bool
	// plans returns the plans of all messages of the file.
	plans func() protoPlans
	stamp int32 // see Index
}

// compileProto accepts the text of a .proto file, or its descriptor in base64, which librdkafka's clients send.
func compileProto(m *workmem.Meter, source Source) (*Schema, error) {
	registered := source.Text
	if source.Registered != "" {
		registered = source.Registered
	}
	kept, err := chargeProto(m, registered, source.Imports)
	if err != nil {
		return nil, err
	}
	linked, err := linkProto(registered, source.Imports)
	if err != nil {
		return nil, err
	}
	// The fingerprint is that of earlier releases, so that all brokers of a cluster find the same duplicates.
	unordered, err := printUnordered(linked.file)
	if err != nil {
		return nil, err
	}
	f := &protoFormat{file: linked.file, extensions: extensionsOf(linked.file), unordered: registered == unordered, stamp: newStamp()}
	f.plans = sync.OnceValue(func() protoPlans { return plansOf(f.file) })
	f.indexing, f.mixed = indexingOf(registered, linked, f.unordered), isMixed(linked.file.Messages())
	s := &Schema{Text: source.Text, Registered: source.Registered, Flaw: linked.flaw, format: f, identity: []byte(unordered)}
	s.bytes = kept
	if err := f.describe(s, linked); err != nil {
		return nil, err
	}
	switch {
	case linked.stripped && !linked.descriptor: // a printed text would lack options or imports
		tokens := protoWords(registered)
		s.Normalized, s.identity = s.Text, append(s.identity, tokens...)
		s.Spelling, s.Shape = s.Spelling+tokens, s.Shape+tokens
	case source.Registered == "" && (linked.descriptor || linked.relaxed || f.mixed && f.indexing == skipsEntries):
		s.Registered = registered
		s.Text, err = f.portableText(source.Imports)
	}
	return s, err
}

// describe fills in the forms that are derived from the descriptor.
func (f *protoFormat) describe(s *Schema, linked linkedProto) error {
	descriptor := protodesc.ToFileDescriptorProto(f.file)
	if f.indexing == skipsEntries {
		moveEntriesLast(descriptor.GetMessageType())
	}
	serialized, err := proto.MarshalOptions{Deterministic: true}.Marshal(descriptor)
	if err != nil {
		return err
	}
	s.Serialized = base64.StdEncoding.EncodeToString(serialized)
	if s.Spelling, err = (protoLayout{oneofsLast: true, mapsLast: true}).print(f.file); err != nil {
		return err
	}
	if s.Shape, err = (protoLayout{sorted: true, mapsLast: true}).print(f.file); err != nil {
		return err
	}
	switch {
	case !f.mixed:
		s.Normalized = s.Shape
	case f.indexing == skipsEntries || linked.entries: // a Java serializer that normalizes does not count map entries
		s.Normalized = countedMark + s.Shape
	case f.indexing == unknownOrder:
		s.Normalized = s.Text
	default:
		s.Normalized, err = protoLayout{sorted: true}.print(f.file)
		s.Normalized = map[indexing]string{countsEntries: countedMark, eitherWay: normalizedMark}[f.indexing] + s.Normalized
	}
	return err
}

// portableText returns a text that protoc compiles, and in which each message has the index that producers use.
func (f *protoFormat) portableText(imports []Import) (string, error) {
	text, err := protoLayout{mapsLast: f.indexing == skipsEntries}.print(f.file)
	if err != nil {
		return "", err
	}
	again, err := linkProto(text, imports)
	if err != nil {
		return "", err
	}
	if f.indexedBy(&protoFormat{file: again.file}) != Same {
		return "", errors.New("no .proto file declares its messages in this order; generate it with protoc")
	}
	if f.mixed && f.indexing != eitherWay {
		text = countedMark + text
	}
	return text, nil
}

// IsDescriptor reports whether a Protobuf schema is a descriptor in base64 instead of a text.
func IsDescriptor(text string) bool {
	_, err := base64.StdEncoding.DecodeString(text)
	return err == nil && text != ""
}

func parseDescriptor(text string) (*descriptorpb.FileDescriptorProto, error) {
	file := new(descriptorpb.FileDescriptorProto)
	raw, err := base64.StdEncoding.DecodeString(text)
	if err == nil {
		err = proto.UnmarshalOptions{RecursionLimit: maxProtoDepth}.Unmarshal(raw, file)
	}
	if err != nil {
		return nil, fmt.Errorf("it is neither a .proto file nor a file descriptor: %w", err)
	}
	file.Name, file.SourceCodeInfo = proto.String(rootFile), nil
	addJSONNames(file.GetExtension(), file.GetMessageType())
	return file, nil
}

var underscores = regexp.MustCompile(`_+.?`)

// addJSONNames gives fields their default JSON names, which generated code omits and the compiler expects.
func addJSONNames(fields []*descriptorpb.FieldDescriptorProto, messages []*descriptorpb.DescriptorProto) {
	for _, f := range fields {
		if f.JsonName == nil {
			f.JsonName = new(underscores.ReplaceAllStringFunc(f.GetName(), func(s string) string {
				return strings.ToUpper(strings.TrimLeft(s, "_"))
			}))
		}
	}
	for _, m := range messages {
		addJSONNames(m.GetField(), m.GetNestedType())
		addJSONNames(m.GetExtension(), nil)
	}
}

const commentsAndStrings = `//.*|/\*(?s:.*?)\*/|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'`

var (
	// protoTokens matches comments, strings and brackets.
	protoTokens = regexp.MustCompile(commentsAndStrings + `|[][{}<>]`)
	anyToken    = regexp.MustCompile(commentsAndStrings + `|\w+|\S`)
)

// protoWords returns a text without its comments and formatting.
func protoWords(text string) string {
	var words strings.Builder
	for _, token := range anyToken.FindAllString(text, -1) {
		if !strings.HasPrefix(token, "//") && !strings.HasPrefix(token, "/*") {
			words.WriteString(token + " ")
		}
	}
	return words.String()
}

// checkNesting protects the stack of the compiler.
func checkNesting(text string) error {
	depth := 0
	for _, token := range protoTokens.FindAllString(text, -1) {
		switch token {
		case "{", "[", "<":
			if depth++; depth > maxProtoDepth {
				return fmt.Errorf("it is nested more than %d levels deep; flatten it", maxProtoDepth)
			}
		case "}", "]", ">":
			depth = max(0, depth-1)
		}
	}
	return nil
}
