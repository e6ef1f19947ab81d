package registry

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/storage/statelog"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

func protobuf(op Op, subject, text string) *Request {
	return &Request{Op: op, Subject: subject, Definition: schema.Definition{Type: schema.Protobuf, Text: text}}
}

// idOf returns the id in the response to a request, or the negative code of its refusal.
func idOf(t *testing.T, r *Registry, request *Request) int {
	t.Helper()
	answer, err := r.Serve(t.Context(), request)
	if err != nil {
		t.Fatal(err)
	}
	if answer.Refusal != nil {
		return -answer.Refusal.Code
	}
	return answer.Versions[0].ID
}

func descriptorOf(t *testing.T, text string) string {
	t.Helper()
	s, err := schema.Compile(schema.Source{Definition: schema.Definition{Type: schema.Protobuf, Text: text}})
	if err != nil {
		t.Fatal(err)
	}
	return s.Serialized
}

// decoded returns the JSON of a payload, or the error.
func decoded(t *testing.T, r *Registry, id int, payload string) string {
	t.Helper()
	s, err := schema.CompileStored(*serve(t, r, &Request{Op: GetID, ID: id}).Source)
	if err != nil {
		t.Fatal(err)
	}
	text, err := s.AppendJSON(nil, []byte("\x00\x00\x00\x00\x00"+payload))
	if err != nil {
		return err.Error()
	}
	return string(text)
}

func TestSpellingsOfAProtobufSchema(t *testing.T) {
	const (
		id, how, cents = "string id = 1;", "oneof how { string card = 2; string iban = 3; }", "int64 cents = 4;"
		date, money    = `import "google/type/date.proto";`, `import "google/type/money.proto";`
		tags, kind     = "map<string, string> tags = 5;", "enum Kind { A = 0; B = 1; C = 2; } reserved 9, 8;"
		entry          = "repeated TagsEntry tags = 5; message TagsEntry { option map_entry = true; string key = 1; string value = 2; }"
	)
	file := func(imports string, parts ...string) string {
		return `syntax = "proto3"; package pay; ` + imports + " message Payment { " + strings.Join(parts, " ") + " }"
	}
	for _, normalized := range []bool{false, true} {
		r := New(new(statelogtest.Log).Elect())
		first := protobuf(Register, "s", file(date+money, id, how, cents, tags, kind))
		first.Normalize = normalized
		serve(t, r, first)
		for _, tt := range []struct {
			text             string
			plain, normalize bool // it is found without normalize, and with it
		}{
			{first.Text, true, true}, {descriptorOf(t, first.Text), true, true},
			{file(date+money, kind, id, cents, tags, how), !normalized, true},
			{file(date+money, id, cents, entry, how, kind), !normalized, true},
			{file(date+money, cents, id, tags, how, kind), false, true}, {file(money+date, id, how, cents, tags, kind), false, true},
			{file(date+money, id, how, cents, tags, "reserved 8, 9; enum Kind { A = 0; C = 2; B = 1; }"), false, true},
			{file(date+money, id, how, "int32 cents = 4;", tags, kind), false, false},
			{file(date+money+"message First {}", id, how, cents, tags, kind), false, false},
		} {
			for normalize, found := range map[bool]bool{false: tt.plain, true: tt.normalize} {
				lookup := protobuf(Lookup, "s", tt.text)
				lookup.Normalize = normalize
				if got := idOf(t, r, lookup); (got == 1) != found || got != 1 && got != -SchemaNotFound {
					t.Errorf("stored normalized: %t, normalize: %t, %s: %d", normalized, normalize, tt.text, got)
				}
			}
		}
		other := protobuf(Register, "other", file(money+date, cents, id, tags, how, kind))
		if other.Normalize = true; idOf(t, r, other) != 1 {
			t.Error("another subject gets another id")
		}
	}
}

const (
	signupAndLogin = `message Signup { string name = 1; string mail = 2; } message Login { string host = 1; string user = 2; }`
	mapLast        = `syntax = "proto3"; message Events { ` + signupAndLogin + ` map<string, string> tags = 1; }`
	mapFirst       = `syntax = "proto3"; message Events { map<string, string> tags = 1; ` + signupAndLogin + ` }`
	secondNested   = "\x04\x00\x02\x0a\x01a\x12\x01b"
)

func TestDescriptorsWithOtherIndexesGetOtherIDs(t *testing.T) {
	r := New(new(statelogtest.Log).Elect())
	for range 2 {
		for i, tt := range [][2]string{{mapLast, `{"host":"a","user":"b"}`}, {mapFirst, `{"name":"a","mail":"b"}`}} {
			id := idOf(t, r, protobuf(Register, "s", descriptorOf(t, tt[0])))
			if got := decoded(t, r, id, secondNested); id != i+1 || got != tt[1] {
				t.Errorf("%s: id %d, %s", tt[0], id, got)
			}
		}
	}
	// A broker of an earlier release rewrites the entry without the attributes that it does not know.
	var entry storedSchema
	if err := json.Unmarshal(put("", r.state.Load().schemas[2]).Value, &entry); err != nil || !schema.IsDescriptor(entry.Registered) {
		t.Fatalf("%+v, %v", entry, err)
	}
	r = withEntries(t, storedSchema{Definition: entry.Definition, Fingerprint: entry.Fingerprint})
	if id, got := idOf(t, r, protobuf(Register, "s1", descriptorOf(t, mapFirst))), decoded(t, r, 1, secondNested); id != 1 || got != `{"name":"a","mail":"b"}` {
		t.Errorf("without the descriptor: id %d, %s", id, got)
	}
}

// withEntries returns a registry in which subject sN has the Nth entry, with id N.
func withEntries(t *testing.T, entries ...storedSchema) *Registry {
	t.Helper()
	r := New(new(statelogtest.Log).Elect())
	serve(t, r, &Request{Op: ListSubjects})
	records := []statelog.Record{put(kindLastID, len(entries))}
	for i, entry := range entries {
		v := Version{Subject: "s" + string(rune('1'+i)), Version: 1, ID: i + 1}
		records = append(records, put(schemaKey(v.ID), entry), v.record())
	}
	s, err := newState().with(records)
	if err != nil {
		t.Fatal(err)
	}
	r.state.Store(s)
	return r
}

// earlierEntries were written by release 31df039f, the first two for descriptors.
var earlierEntries = []storedSchema{{
	Definition: schema.Definition{Type: schema.Protobuf, Text: "syntax = \"proto3\";\nmessage Events {\n  map<string, string> tags = 1;\n" +
		"  message Signup {\n    string name = 1;\n    string mail = 2;\n  }\n  message Login {\n    string host = 1;\n    string user = 2;\n  }\n}\n"},
	Fingerprint: "116ca4f1bc1150157d9ede1b5dfba79ef64f8414ad62f94411b10fcbe47bb095",
}, {
	Definition: schema.Definition{Type: schema.Protobuf, Text: "syntax = \"proto3\";\npackage shop;\nmessage Item {\n  string mail = 1;\n}\n" +
		"message Order {\n  Item item = 1;\n  message Item {\n    string note = 1;\n  }\n}\n"},
	Fingerprint: "224244a50426ce693dbc352dbb2d0804c875efa45b9f5082d3086733cd60bad6",
}, {
	Definition: schema.Definition{Text: `{"type":"record","name":"R","fields":[{"name":"a","type":["null","string"],"aliases":["b"]},` +
		`{"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2},"default":"\u0001"}]}`},
	Fingerprint: "e357c71ddf5033c22f53c664c64e1d5af5e8714fe4b3019cc63d1f4ba3dd1c9a",
}}

func TestEntriesOfAnEarlierReleaseAreRepaired(t *testing.T) {
	r := withEntries(t, earlierEntries...)
	for i, entry := range earlierEntries {
		if id := idOf(t, r, &Request{Op: Register, Subject: "copy" + string(rune('1'+i)), Definition: entry.Definition}); id != i+1 {
			t.Errorf("entry %d gets id %d", i+1, id)
		}
	}
	if got := decoded(t, r, 1, secondNested); !strings.Contains(got, "register the schema again") {
		t.Errorf("before the repair: %s", got)
	}
	for i, tt := range []struct{ text, payload, want string }{
		{mapLast, secondNested, `{"host":"a","user":"b"}`},
		{`syntax = "proto3"; package shop; message Item { string mail = 1; }
			message Order { .shop.Item item = 1; message Item { string note = 1; } }`, "\x02\x02\x0a\x03\x0a\x01a", `{"item":{"mail":"a"}}`},
	} {
		number, get := string(rune('1'+i)), &Request{Op: GetID, ID: i + 1}
		request, before := protobuf(Register, "s"+number, descriptorOf(t, tt.text)), serve(t, r, get).Fingerprint
		request.Repair = serve(t, r, request).Repairable
		if !slices.Equal(request.Repair, []string{"copy" + number, "s" + number}) || serve(t, r, get).Fingerprint != before {
			t.Fatalf("it is repaired without consent, or for %q", request.Repair)
		}
		for range 2 {
			if id, got := idOf(t, r, request), decoded(t, r, i+1, tt.payload); id != i+1 || got != tt.want || serve(t, r, get).Fingerprint == before {
				t.Errorf("after the repair: id %d, %s", id, got)
			}
		}
	}
}

func TestImportTakesWhatARegistryHeld(t *testing.T) {
	r := New(new(statelogtest.Log).Elect())
	held := []schema.Definition{
		{Text: `{"type":"record","name":"R","fields":[{"name":"r","type":"R"}]}`},
		{Type: schema.Protobuf, Text: `syntax = "proto3"; import "gogo.proto"; message M { string a = 1 [(gogo.nullable) = false]; }`},
		{Type: schema.Protobuf, Text: `syntax = "proto3"; enum A { NONE = 0; } enum B { NONE = 0; } message M { A a = 1; }`},
		{Type: schema.JSON, Text: `{"pattern":"^(?!x)"}`},
	}
	request := func(i, id int) *Request {
		return &Request{Op: Register, Subject: string(rune('a' + i)), Definition: held[i], ID: id}
	}
	for i := range held {
		if got := idOf(t, r, request(i, 0)); got != -InvalidSchema {
			t.Errorf("%s outside an import: %d", held[i].Text, got)
		}
	}
	serve(t, r, &Request{Op: SetMode, Setting: importing})
	for i := range held {
		serve(t, r, request(i, 10+i))
	}
	for _, bad := range []schema.Definition{
		{Text: `{`}, {Text: `"Missing"`}, {Type: schema.Protobuf, Text: `message {`},
		{Type: schema.Protobuf, Text: `syntax = "proto3"; import "b.proto"; message M { B b = 1; }`},
	} {
		if got := idOf(t, r, &Request{Op: Register, Subject: "bad", Definition: bad, ID: 99}); got != -InvalidSchema {
			t.Errorf("%s: %d", bad.Text, got)
		}
	}
	serve(t, r, &Request{Op: SetMode, Setting: readWrite})
	for i, want := range [][2]string{{"", "nested"}, {"\x00\x0a\x01x", `{"a":"x"}`}, {"\x00", "cannot apply"}, {`"y"`, `"y"`}} {
		id, text := idOf(t, r, request(i, 0)), serve(t, r, &Request{Op: GetID, ID: 10 + i}).Source.Text
		if got := decoded(t, r, 10+i, want[0]); id != 10+i || text != held[i].Text || !strings.Contains(got, want[1]) {
			t.Errorf("%s: id %d, text %s, value %s", held[i].Text, id, text, got)
		}
	}
}
