package schema

import (
	"context"
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/jhump/protoreflect/desc" //nolint:staticcheck // the printer needs it, and its successor is a beta
	"github.com/jhump/protoreflect/desc/protoprint"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// rootFile names the schema itself among the files that it imports.
const rootFile = "wasmill-schema.proto"

type protoFormat struct{ file protoreflect.FileDescriptor }

// compileProto accepts the text of a .proto file, or its descriptor in base64, which librdkafka's clients send. A
// descriptor is stored as text, because every client can read that.
func compileProto(source Source) (*Schema, error) {
	root, text := protocompile.SearchResult{Source: strings.NewReader(source.Text)}, source.Text
	if raw, err := base64.StdEncoding.DecodeString(text); err == nil {
		root = protocompile.SearchResult{Proto: new(descriptorpb.FileDescriptorProto)}
		if err := (proto.UnmarshalOptions{RecursionLimit: maxProtoDepth}).Unmarshal(raw, root.Proto); err != nil {
			return nil, fmt.Errorf("it is neither a .proto file nor a file descriptor: %w", err)
		}
		root.Proto.Name, root.Proto.SourceCodeInfo = proto.String(rootFile), nil
		addJSONNames(root.Proto.GetExtension(), root.Proto.GetMessageType())
	} else if err := checkNesting(text); err != nil {
		return nil, err
	}
	file, err := link(root, source.Imports)
	if err != nil {
		return nil, err
	}
	printed, err := printProto(file)
	if err != nil {
		return nil, err
	}
	if root.Proto != nil {
		source.Text = printed // it has a syntax statement, so it is not base64
		return compileProto(source)
	}
	descriptor, err := proto.MarshalOptions{Deterministic: true}.Marshal(protodesc.ToFileDescriptorProto(file))
	if err != nil {
		return nil, err
	}
	return &Schema{
		Text: text, Normalized: printed, Serialized: base64.StdEncoding.EncodeToString(descriptor),
		format: &protoFormat{file}, identity: []byte(printed),
	}, nil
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

// link compiles a file. Imports come from the references, or are built in.
func link(root protocompile.SearchResult, imports []Import) (protoreflect.FileDescriptor, error) {
	texts := map[string]string{}
	for _, i := range imports {
		texts[i.Name] = i.Text // direct references come after their own, and win
	}
	find := func(path string) (protocompile.SearchResult, error) {
		if path == rootFile {
			return root, nil
		}
		if text, ok := texts[path]; ok {
			return protocompile.SearchResult{Source: strings.NewReader(text)}, nil
		}
		return builtinProto(path)
	}
	compiler := protocompile.Compiler{
		Resolver: protocompile.WithStandardImports(protocompile.ResolverFunc(find)), MaxParallelism: 1,
	}
	files, err := compiler.Compile(context.Background(), rootFile)
	if err != nil {
		return nil, err
	}
	return files[0], nil
}

func printProto(file protoreflect.FileDescriptor) (string, error) {
	wrapped, err := desc.WrapFile(file)
	if err != nil {
		return "", err
	}
	return (&protoprint.Printer{Compact: true}).PrintProtoToString(wrapped)
}

// protoTokens matches comments, strings and brackets.
var protoTokens = regexp.MustCompile(`//.*|/\*(?s:.*?)\*/|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|[][{}<>]`)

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
