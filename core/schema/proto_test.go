package schema

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
)

const (
	signup = `message Signup { string name = 1; string mail = 2; }`
	login  = `message Login { string host = 1; string user = 2; }`
	count  = `message Count { int32 n = 1; }`
	tags   = `map<string, string> tags = 1;`

	asSignup, asLogin = `{"name":"a","mail":"b"}`, `{"host":"a","user":"b"}`

	// javaEvents is how Confluent's Java serializer writes tags, signup and login.
	javaEvents = "syntax = \"proto3\";\npackage shop;\n\nmessage Events {\n  map<string, string> tags = 1;\n\n" +
		"  message Signup {\n    string name = 1;\n    string mail = 2;\n  }\n" +
		"  message Login {\n    string host = 1;\n    string user = 2;\n  }\n}\n"
	explicitTags = `repeated .shop.Events.TagsEntry tags = 1;
		message TagsEntry { option map_entry = true; string key = 1; string value = 2; }`
)

func eventsProto(parts ...string) string {
	return `syntax = "proto3"; package shop; message Events { ` + strings.Join(parts, " ") + ` }`
}

// nested is the payload of the first message's nested message with an index. It has two strings.
func nested(index byte) string { return "\x04\x00" + string(rune(2*index)) + "\x0a\x01a\x12\x01b" }

func nestedNames(t *testing.T, s *Schema) (names string) {
	t.Helper()
	var file descriptorpb.FileDescriptorProto
	raw, err := base64.StdEncoding.DecodeString(s.Serialized)
	if err := errors.Join(err, proto.Unmarshal(raw, &file)); err != nil {
		t.Fatal(err)
	}
	for _, m := range file.GetMessageType()[0].GetNestedType() {
		names += m.GetName()[:1]
	}
	return names
}

func TestMessageIndexesMeanWhatTheProducerMeant(t *testing.T) {
	descriptor := func(parts ...string) string { return compiled(t, Protobuf, eventsProto(parts...)).Serialized }
	const group = `syntax = "proto2"; message Events { message Signup { optional string name = 1; optional string mail = 2; }
		optional group Part = 1 { optional int32 n = 1; } message Login { optional string host = 1; optional string user = 2; } }`
	for name, tt := range map[string]struct {
		text, order   string
		signup, login byte
	}{
		"descriptor, map last":    {descriptor(signup, login, tags), "SLT", 0, 1},
		"descriptor, map between": {descriptor(signup, tags, login), "STL", 0, 2},
		"descriptor, map first":   {descriptor(tags, signup, login), "TSL", 1, 2},
		"descriptor with a group": {compiled(t, Protobuf, group).Serialized, "SPL", 0, 2},
		"explicit entry":          {eventsProto(explicitTags, signup, login), "TSL", 1, 2},
		"Java's text":             {javaEvents, "SLT", 0, 1},
	} {
		s := compiled(t, Protobuf, tt.text)
		again, err := CompileStored(Source{Definition: Definition{Type: Protobuf, Text: s.Text}, Registered: s.Registered})
		if err != nil || s.Registered != tt.text {
			t.Fatalf("%s: %v, registered as %q", name, err, s.Registered)
		}
		// Clients and brokers of earlier releases have only the text, and compile it as protoc does.
		strict := protoLinker{texts: map[string]string{rootFile: s.Text}}
		if _, err := strict.link(); err != nil {
			t.Errorf("%s: %v\n%s", name, err, s.Text)
		}
		for _, s := range []*Schema{s, again, compiled(t, Protobuf, s.Text)} {
			if a, b, order := jsonOf(t, s, nested(tt.signup)), jsonOf(t, s, nested(tt.login)), nestedNames(t, s); a != asSignup || b != asLogin || order != tt.order {
				t.Errorf("%s: %s, %s, order %s\n%s", name, a, b, order, s.Text)
			}
		}
	}
}

func TestAnUnclearIndexIsNotGuessed(t *testing.T) {
	unordered := func(parts ...string) string {
		text, err := printUnordered(compiled(t, Protobuf, eventsProto(parts...)).format.(*protoFormat).file)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	unclear := "error: " + ErrUnclearIndex.Error()
	for _, tt := range []struct {
		text  string
		index byte
		want  string
	}{
		{eventsProto(tags, signup), 0, asSignup}, {eventsProto(tags, signup), 1, asSignup},
		{eventsProto(tags, signup, count), 1, asSignup}, {eventsProto(tags, count, login), 1, asLogin},
		{eventsProto(tags, signup, login), 1, asSignup}, {eventsProto(tags, signup, login), 2, asLogin},
		{eventsProto(signup, login, tags), 1, asLogin}, {eventsProto(tags, signup), 2, "error: " + errMessageIndex.Error()},
		{unordered(signup, tags), 0, asSignup}, {unordered(count, login, tags), 1, asLogin},
		{unordered(signup, login, tags), 1, unclear},
	} {
		s := compiled(t, Protobuf, tt.text)
		if got := jsonOf(t, s, nested(tt.index)); got != tt.want {
			t.Errorf("index %d of %s: %s", tt.index, tt.text, got)
		}
		if err := s.Check(new(Scratch), framed(nested(tt.index))); tt.want == unclear && err != nil {
			t.Errorf("index %d of %s is refused: %v", tt.index, tt.text, err)
		}
	}
}

func TestProtobufAcceptsWhatConfluentsSerializersRegister(t *testing.T) {
	const entry, asMap = "\x00\x0a\x06\x0a\x01a\x12\x01b", `{"tags":{"a":"b"}}`
	for _, tt := range [][2]string{
		{eventsProto(explicitTags), asMap},
		{eventsProto(strings.Replace(explicitTags, "= 1;", `= 1 [json_name = "t", deprecated = true];`, 1)), asMap},
		{`syntax = "proto2"; message E { repeated TagsEntry tags = 1; optional int32 n = 2 [default = 4];
			message TagsEntry { option map_entry = true; optional string key = 1; optional string value = 2; } }`, asMap},
		{eventsProto(strings.ReplaceAll(explicitTags, "TagsEntry", "ConnectDefault2Entry")), `{"tags":[{"key":"a","value":"b"}]}`},
		{eventsProto(tags, "oneof _unused {}"), asMap},
		{eventsProto(`map<string, string> tags = 1 [(confluent.field_meta) = { params: [{ key: "a", value: "b" }] }];`), asMap},
		{eventsProto(tags) + `option php_generic_services = false;`, asMap},
		{eventsProto(tags) + `import "confluent/type/decimal.proto"; import "confluent/types/decimal.proto";
			import "confluent/type/variant.proto"; import "confluent/meta.proto"; import "confluent/meta.proto";
			message M { confluent.type.Variant v = 1 [(confluent.field_meta).rules = { name: "r" }]; }`, asMap},
	} {
		s := compiled(t, Protobuf, tt[0])
		if got := jsonOf(t, s, entry); got != tt[1] {
			t.Errorf("%s: %s", tt[0], got)
		}
		compiled(t, Protobuf, s.Normalized)
		compiled(t, Protobuf, `syntax = "proto3"; import "e.proto";`, Import{"e.proto", s.Text})
	}
	for _, file := range googleTypes {
		compiled(t, Protobuf, fmt.Sprintf(`syntax = "proto3"; import %q;`, file.Path()))
	}
	s := compiled(t, Protobuf, `syntax = "proto3"; import "google/type/interval.proto"; message M { google.type.Interval i = 1; }`)
	if got := jsonOf(t, s, "\x00\x0a\x04\x0a\x02\x08\x07"); got != `{"i":{"start_time":{"seconds":7,"nanos":0}}}` {
		t.Error(got)
	}
	a, b := compiled(t, Protobuf, eventsProto(`option (x) = 1;`)), compiled(t, Protobuf, eventsProto(`option (x) = 2;`))
	if a.Fingerprint == b.Fingerprint || a.Like(b) != Different {
		t.Error("an undeclared option does not count")
	}
	for _, bad := range []string{eventsProto(explicitTags, "string b = 1;"), eventsProto(explicitTags, "Missing m = 2;"), eventsProto("required string a = 1;")} {
		if _, err := Compile(Source{Definition: Definition{Type: Protobuf, Text: bad}}); err == nil {
			t.Errorf("%s is accepted", bad)
		}
	}
}

func TestPrintedTextKeepsTheScopeOfTypes(t *testing.T) {
	s := compiled(t, Protobuf, compiled(t, Protobuf, `syntax = "proto3"; package shop;
		message Order { .shop.Item item = 1; message Item { string note = 1; } } message Item { string mail = 1; }`).Serialized)
	for _, text := range []string{s.Text, s.Normalized} {
		if got := jsonOf(t, compiled(t, Protobuf, text), "\x00\x0a\x03\x0a\x01a"); got != `{"item":{"mail":"a"}}` {
			t.Errorf("%s\n%s", got, text)
		}
	}
}

func TestPrintedTextsDeclareTheSameSchema(t *testing.T) {
	texts := []string{
		`syntax = "proto3"; package a.b; import "google/protobuf/descriptor.proto"; import public "google/type/date.proto";
		option java_package = "x"; option (owner) = { name: "n" }; message Owner { string name = 1; }
		extend google.protobuf.FileOptions { Owner owner = 5000; } extend google.protobuf.FieldOptions { bool pii = 5000; }
		service S { rpc Get(M) returns (stream Owner); }
		message M { oneof z { int32 d = 9; int32 c = 2; } map<int32, N> m = 7; optional string o = 3 [(pii) = true, json_name = "O"];
			enum E { option allow_alias = true; Z = 0; NEG = -1; ZERO = 0; reserved 5 to 7; reserved "Q"; }
			message N { map<string, E> e = 2; message O {} map<string, O> a = 1; } reserved "x", "w"; oneof y { N n = 1; } }`,
		`syntax = "proto2"; message A { extensions 200 to max, 100 to 110; optional E e = 2 [default = Y]; message B {}
			oneof o { group G = 3 { optional bytes b = 1 [default = "\001"]; } } extend A { optional group H = 101 {} } message C {} }
		enum E { Y = 2; X = 1; } extend A { optional group Top = 100 { required int32 n = 1; } } message Last {}`,
		`edition = "2023"; message A { int32 n = 2 [features.field_presence = IMPLICIT]; message B {} map<string, B> m = 1; }`,
	}
	for _, file := range append(slices.Clone(googleTypes), descriptorpb.File_google_protobuf_descriptor_proto) {
		raw, err := proto.Marshal(protodesc.ToFileDescriptorProto(file))
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, base64.StdEncoding.EncodeToString(raw))
	}
	for _, text := range texts {
		s := compiled(t, Protobuf, compiled(t, Protobuf, text).Serialized)
		for _, printed := range []string{s.Text, s.Normalized} {
			if again := compiled(t, Protobuf, printed); again.Like(s) != Same || again.Registered != "" {
				t.Errorf("%.60s is printed as\n%.2000s", text, printed)
			}
		}
	}
}

func TestStagesSeeExtensions(t *testing.T) {
	s := compiled(t, Protobuf, `syntax = "proto2"; package crm; import "more.proto"; import "base.proto";
		message Card { optional Person person = 1; extend Person { repeated string mail = 101; } }`,
		Import{"base.proto", `syntax = "proto2"; package crm; message Person { optional string mail = 1; extensions 100 to 199; }`},
		Import{"more.proto", `syntax = "proto2"; package crm; import "base.proto"; extend Person { optional string private = 100; }`})
	card := func(person string) string { return "\x00\x0a" + string(rune(len(person))) + person }
	value := card("\xa2\x06\x01p\xaa\x06\x01q")
	if got := jsonOf(t, s, value); got != `{"person":{"private":"p","[crm.Card.mail]":["q"]}}` {
		t.Fatal(got)
	}
	for want, pairs := range map[string][]string{
		"\xa2\x06\x01*\xaa\x06\x01q": {`"p"`, `"*"`}, "\xa2\x06\x01p\xaa\x06\x01*": {`"q"`, `"*"`}, "\xaa\x06\x01q": {`"private":"p",`, ""},
	} {
		if got, err := edit(t, s, framed(value), pairs...); err != nil || !bytes.Equal(got, framed(card(want))) {
			t.Errorf("%q: %q, %v", pairs, got, err)
		}
	}
}

func TestUnknownFieldsFollowTheirElement(t *testing.T) {
	s := compiled(t, Protobuf, `syntax = "proto3"; message M { repeated L l = 1; } message L { string a = 1; string b = 2; }`)
	line := func(a, b string) string { return "\x0a\x09\x0a\x01" + a + "\x12\x01" + b + "\x1a\x01" + a }
	for text, want := range map[string]string{
		`{"l":[{"a":"2","b":"*"}]}`:                             line("2", "*"),
		`{"l":[{"a":"1","b":"*"},{"a":"2","b":"*"}]}`:           line("1", "*") + line("2", "*"),
		`{"l":[{"a":"3"},{"a":"1","b":"x"},{"a":"2","b":"y"}]}`: "\x0a\x03\x0a\x013" + line("1", "x") + line("2", "y"),
	} {
		got, err := s.Encode(new(Scratch), nil, []byte(text), framed("\x00"+line("1", "x")+line("2", "y")))
		if err != nil || !bytes.Equal(got, framed("\x00"+want)) {
			t.Errorf("%s: %q, %v", text, got, err)
		}
	}
	const swapped = `{"l":[{"a":"2","b":"x"},{"a":"1","b":"x"}]}`
	for _, text := range []string{`{"l":[{"a":"*","b":"*"}]}`, swapped} {
		if _, err := s.Encode(new(Scratch), nil, []byte(text), framed("\x00"+line("1", "x")+line("2", "x"))); !errors.Is(err, errUnclearElement) {
			t.Errorf("%s has elements of unknown origin: %v", text, err)
		}
	}
	alike := func(a string) string { return strings.TrimSuffix(line(a, "x"), a) + "u" }
	got, err := s.Encode(new(Scratch), nil, []byte(swapped), framed("\x00"+alike("1")+alike("2")))
	if err != nil || !bytes.Equal(got, framed("\x00"+alike("2")+alike("1"))) {
		t.Errorf("elements with the same unknown fields: %q, %v", got, err)
	}
}

func TestInfiniteDefaultsSurvivePrinting(t *testing.T) {
	text := compiled(t, Protobuf, `syntax = "proto2"; enum E { NaN = 0; } message M { optional double a = 1 [default = inf];
		optional float b = 2 [deprecated = true, default = -inf]; optional double c = 3 [default = nan];
		optional E e = 4 [default = NaN]; optional string s = 5 [default = "float f = 1 [default = NaN]"]; }`)
	s := compiled(t, Protobuf, text.Serialized)
	for _, printed := range []string{s.Text, s.Normalized} {
		if compiled(t, Protobuf, printed).Fingerprint != text.Fingerprint {
			t.Errorf("another schema is printed:\n%s", printed)
		}
	}
}

func TestARedactionDoesNotGuessTheNumbering(t *testing.T) {
	mail, _ := ParsePath("mail")
	renames := compiled(t, Protobuf, eventsProto(tags, signup, login)).Renames([]Path{mail}, []History{})
	if text, err := renames.AppendJSON(nil, nil, framed(nested(1))); !errors.Is(err, errEitherIndex) {
		t.Errorf("got %s, %v", text, err)
	}
	renames = compiled(t, Protobuf, eventsProto(signup, login, tags)).Renames([]Path{mail}, []History{})
	if text, err := renames.AppendJSON(nil, nil, framed(nested(1))); string(text) != asLogin {
		t.Errorf("got %s, %v", text, err)
	}
}

func TestTypedValuesLackNoField(t *testing.T) {
	s := compiled(t, Protobuf, `syntax = "proto3"; message M { int32 n = 1; M m = 2; }`)
	for body, want := range map[string]error{"\x08\x07": nil, "\x98\x06\x05": errUndeclaredField, "\x12\x03\x98\x06\x05": errUndeclaredField} {
		if _, message, err := s.AppendTyped(nil, nil, []byte("\x00\x00\x00\x00\x01\x00"+body)); !errors.Is(err, want) || err == nil && message != "M" {
			t.Errorf("%q: message %q, %v", body, message, err)
		}
	}
}
