package schema

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

func compiled(t testing.TB, language Type, text string, imports ...Import) *Schema {
	t.Helper()
	s, err := Compile(Source{Definition: Definition{Type: language, Text: text}, Imports: imports})
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return s
}

var header = []byte{0, 0, 0, 0, 7}

const paymentAvro = `{"type":"record","name":"Payment","namespace":"shop","fields":[
	{"name":"mail","type":"string"},{"name":"id","type":"long"},{"name":"score","type":"double"},
	{"name":"wide","type":["int","long"]},{"name":"blob","type":"bytes"},
	{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}},
	{"name":"kind","type":{"type":"enum","name":"Kind","symbols":["A","B"]}},
	{"name":"tags","type":{"type":"array","items":["Kind","string"]}},
	{"name":"extra","type":{"type":"map","values":"float"}},
	{"name":"next","type":["null","Payment"]}]}`

// payment has values that JSON cannot tell from others: a long 5, a string "A", a NaN with a payload.
func payment(mail string, tags ...string) []byte {
	text := func(b []byte, s string) []byte { return append(binary.AppendVarint(b, int64(len(s))), s...) }
	b := binary.AppendVarint(text(slices.Clone(header), mail), math.MaxInt64)
	b = text(append(binary.LittleEndian.AppendUint64(b, 0x7ff8000000000123), 2, 10), "\xff\x00")
	amount, _ := new(big.Int).SetString("1234567890123456789012", 10)
	b = binary.AppendVarint(append(text(b, string(amount.Bytes())), 2), int64(len(tags)))
	for _, tag := range tags {
		b = text(append(b, 2), tag)
	}
	return append(text(append(b, 0, 2), "z"), 0, 0, 0, 0x80, 0, 0)
}

// edit converts a value to JSON, replaces pairs of strings, and converts it back.
func edit(t *testing.T, s *Schema, value []byte, pairs ...string) ([]byte, error) {
	t.Helper()
	text, err := s.AppendJSON(nil, value)
	if err != nil {
		t.Fatal(err)
	}
	changed := strings.NewReplacer(pairs...).Replace(string(text))
	if changed == string(text) {
		t.Fatalf("%q change nothing in %s", pairs, text)
	}
	return s.Encode(new(Scratch), nil, []byte(changed), value)
}

func TestAvroKeepsWhatAStageDidNotTouch(t *testing.T) {
	s, value := compiled(t, Avro, paymentAvro), payment("a@x.org", "x", "A")
	const want = `{"mail":"a@x.org","id":9223372036854775807,"score":"NaN","wide":5,"blob":"/wA=",` +
		`"amount":12345678901234567890.12,"kind":"B","tags":["x","A"],"extra":{"z":-0},"next":null}`
	if text, err := s.AppendJSON(nil, value); string(text) != want {
		t.Fatalf("%s, %v", text, err)
	}
	// The other replacements are what JavaScript does to numbers.
	got, err := edit(t, s, value, "a@x.org", "*", `"x",`, "", "67890.12", "67000", ":-0", ":0", `,"next":null`, "")
	if want := payment("*", "A"); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got  %x, %v\nwant %x", got, err, want)
	}
	got, _ = edit(t, s, value, "12345678901234567890.12", "-1.28")
	if text, _ := s.AppendJSON(nil, got); !strings.Contains(string(text), `"amount":-1.28,`) {
		t.Errorf("a new decimal: %s", text)
	}
	for _, bad := range [][3]string{
		{"9223372036854775807", `"secret"`, "field id"}, {`"mail":"a@x.org",`, "", "field mail: it is required"},
		{`"B"`, `"secret"`, "field kind"}, {`"next"`, `"other"`, `no field "other"`}, {"890.12", "890.123", "decimal"},
		{`"wide":5`, `"wide":5,"wide":6`, "more than once"}, {"null}", "null", "invalid JSON"},
	} {
		_, err := edit(t, s, value, bad[0], bad[1])
		if err == nil || !strings.Contains(err.Error(), bad[2]) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

const orderProto = `syntax = "proto3"; package shop; import "google/type/date.proto";
	message Other {}
	message Order { string mail = 1; uint64 id = 2; repeated Line lines = 3; map<int32, string> notes = 4;
		oneof pay { string card = 5; bytes token = 6; } int32 count = 7; google.type.Date day = 8;
		message Line { string name = 1; } }`

func order(mail string, lines ...string) []byte {
	field := func(b []byte, n protowire.Number, s string) []byte {
		return protowire.AppendString(protowire.AppendTag(b, n, protowire.BytesType), s)
	}
	b := protowire.AppendVarint(append(field(append(slices.Clone(header), 2, 2), 1, mail), 2<<3), math.MaxUint64)
	for _, name := range lines {
		b = field(b, 3, string(field(field(nil, 1, name), 98, name[:1])))
	}
	return field(field(field(b, 4, "\x08\x01\x12\x01n"), 5, "4111"), 99, "unknown")
}

func TestProtobufKeepsWhatAStageDidNotTouch(t *testing.T) {
	s, value := compiled(t, Protobuf, orderProto), order("a@x.org", "pen", "ink")
	const want = `{"mail":"a@x.org","id":18446744073709551615,"lines":[{"name":"pen"},{"name":"ink"}],` +
		`"notes":{"1":"n"},"card":"4111","count":0}`
	if text, err := s.AppendJSON(nil, value); string(text) != want {
		t.Fatalf("%s, %v", text, err)
	}
	for want, pairs := range map[string][]string{
		string(order("*", "p*", "ink")): {"a@x.org", "*", "pen", "p*"},
		string(order("a@x.org", "ink")): {`{"name":"pen"},`, ""},
	} {
		if got, err := edit(t, s, value, pairs...); err != nil || string(got) != want {
			t.Errorf("%q: got %q, %v", pairs, got, err)
		}
	}
	if got, err := edit(t, s, value, `"card":"4111",`, "", `"n"`, `"m"`); err != nil || bytes.Contains(got, []byte("4111")) {
		t.Errorf("a removed field: %q, %v", got, err)
	}
	for _, bad := range []string{`"count":"x"`, `"count":1e10`, `"token":"AA=="`, `"other":1`, `"day":3`} {
		if _, err := edit(t, s, value, `"count":0`, bad); err == nil {
			t.Errorf("%s is accepted", bad)
		}
	}
	if again := compiled(t, Protobuf, s.Serialized); again.Fingerprint != s.Fingerprint {
		t.Errorf("the descriptor is another schema:\n%s\n%s", again.Text, s.Normalized)
	}
}

func TestBadSchemasAreRefused(t *testing.T) {
	local := filepath.Join(t.TempDir(), "local.json")
	if err := os.WriteFile(local, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		language   Type
		text, want string
	}{
		{Avro, `{"type":"record","name":"R","fields":[{"name":"r","type":"R"}]}`, "recursive"},
		{Avro, `"Missing"`, "Missing"}, {Avro, strings.Repeat("[", 1e5), "nested"}, {"XML", "<a/>", "unknown schema type"},
		{Avro, `"` + strings.Repeat("x", MaxTextBytes) + `"`, "larger"},
		{JSON, `{"$ref":"file://` + local + `"}`, "not a reference"}, {JSON, `{"$schema":"file://` + local + `"}`, "not a reference"},
		{JSON, `{"allOf":[{"$ref":"#"}]}`, "refers to itself"}, {JSON, `{"minimum":1e999999}`, "digits"},
		{JSON, `{"anyOf":[` + strings.Repeat("{},", 2e4) + `{}]}`, "more than"}, {JSON, `{"type":"text"}`, "type"},
		{Protobuf, `syntax = "proto3"; import "` + local + `";`, "import is unknown"},
		{Protobuf, `syntax = "proto3"; import "` + rootFile + `";`, "cycle"},
		{Protobuf, "option (a) = " + strings.Repeat("{a:/*}*/", 1e5), "nested"},
		{Protobuf, base64.StdEncoding.EncodeToString([]byte{0xff}), "neither"},
	} {
		if _, err := Compile(Source{Definition: Definition{Type: tt.language, Text: tt.text}}); err == nil ||
			!strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s %.60s: %v", tt.language, tt.text, err)
		}
	}
}

func TestExponentialSchemasEnd(t *testing.T) {
	record, definitions := `"null"`, `"d0":{"type":"string"}`
	for i := range 50 {
		second := map[bool]string{true: `"null"`, false: fmt.Sprintf(`"R%d"`, i-1)}[i == 0]
		record = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s},{"name":"b","type":%s}]}`,
			i, record, second)
		definitions += fmt.Sprintf(`,"d%d":{"anyOf":[{"$ref":"#/$defs/d%d"},{"$ref":"#/$defs/d%[2]d"}]}`, i+1, i)
	}
	for _, tt := range []struct {
		language      Type
		text, payload string
		want          error
	}{
		{Avro, record, "", errExpands}, {Avro, `{"type":"array","items":"null"}`, "\xfe\xff\xff\xff\xff\x7f", errExpands},
		{JSON, `{"$defs":{` + definitions + `},"not":{"$ref":"#/$defs/d50"}}`, "1", errAmbiguous},
	} {
		s := compiled(t, tt.language, tt.text)
		if err := s.Check(new(Scratch), append(slices.Clone(header), tt.payload...)); err == nil ||
			!strings.Contains(err.Error(), tt.want.Error()) {
			t.Errorf("%.60s: %v", tt.text, err)
		}
		if reasons := s.Reads(compiled(t, tt.language, tt.text)); reasons != nil {
			t.Errorf("%.60s cannot read itself: %s", tt.text, reasons)
		}
	}
}

func TestCompatibility(t *testing.T) {
	fields := map[Type]string{
		Avro: `{"type":"record","name":"R","fields":[%s]}`, Protobuf: `syntax = "proto3"; message M { %s }`, JSON: "{%s}",
	}
	const closed, tree = `"additionalProperties":false,`, `"properties":{"kids":{"items":{"$ref":"#"}},"n":`
	for _, tt := range []struct {
		language          Type
		old, now          string
		backward, forward bool
	}{
		{Avro, ``, `{"name":"a","type":"int"}`, false, true}, {Avro, ``, `{"name":"a","type":"int","default":1}`, true, true},
		{Avro, `{"name":"a","type":"int"}`, `{"name":"a","type":"long"}`, true, false},
		{Protobuf, `int32 a = 1;`, `int64 b = 1; string c = 2;`, true, true},
		{Protobuf, `int32 a = 1;`, `string a = 1;`, false, false}, {Protobuf, ``, `message N {}`, true, false},
		{Protobuf, `int32 a = 1; int32 b = 2;`, `oneof o { int32 a = 1; int32 b = 2; }`, false, true},
		{JSON, ``, `"properties":{"a":{"type":"string"}}`, false, true},
		{JSON, closed + `"properties":{}`, closed + `"properties":{"a":{"type":"string"}}`, true, false},
		{JSON, `"required":["a"]`, ``, true, false}, {JSON, `"enum":[1]`, `"enum":[1,2]`, true, false},
		{JSON, `"type":"string"`, `"oneOf":[{"type":"null"},{"type":"string"}]`, true, false},
		{JSON, tree + `{"type":"integer"}}`, tree + `{"type":"number"}}`, true, false},
		{JSON, `"maxLength":3,"title":"a"`, `"maxLength":2`, false, true},
	} {
		old := compiled(t, tt.language, fmt.Sprintf(fields[tt.language], tt.old))
		now := compiled(t, tt.language, fmt.Sprintf(fields[tt.language], tt.now))
		if b, f := now.Reads(old), old.Reads(now); (b == nil) != tt.backward || (f == nil) != tt.forward {
			t.Errorf("%s to %s: backward %q, forward %q", tt.old, tt.now, b, f)
		}
	}
}

func TestReferences(t *testing.T) {
	for _, tt := range []struct {
		language  Type
		text      string
		imported  Import
		good, bad string
	}{
		{Avro, `{"type":"record","name":"a.R","fields":[{"name":"e","type":"b.E"},{"name":"f","type":"b.E"}]}`,
			Import{"b.E", `{"type":"enum","name":"E","namespace":"b","symbols":["X"]}`}, "\x00\x00", "\x00\x02"},
		{Protobuf, `syntax = "proto3"; import "b/e.proto"; message R { E e = 1; }`,
			Import{"b/e.proto", `syntax = "proto3"; message E { string s = 1; }`}, "\x00\x0a\x00", "\x00\x0a\x01\x0a"},
		{JSON, `{"$id":"urn:x:r","items":{"$ref":"urn:x:e"}}`, Import{"urn:x:e", `{"type":"string"}`}, `["a"]`, `[1]`},
		{JSON, `{"items":{"$ref":"e.json"}}`, Import{"e.json", `{"type":"string"}`}, `["a"]`, `[1]`},
	} {
		s := compiled(t, tt.language, tt.text, tt.imported)
		good := s.Check(new(Scratch), append(slices.Clone(header), tt.good...))
		if bad := s.Check(new(Scratch), append(slices.Clone(header), tt.bad...)); good != nil || bad == nil {
			t.Errorf("%s: %v, %v", tt.text, good, bad)
		}
	}
}

// FuzzConversion checks that decoded values are JSON, and that encoded ones decode.
func FuzzConversion(f *testing.F) {
	schemas := []*Schema{compiled(f, Avro, paymentAvro), compiled(f, Protobuf, orderProto)}
	for i, value := range [][]byte{payment("a", "x", "A"), order("a", "pen")} {
		text, _ := schemas[i].AppendJSON(nil, value)
		f.Add(value[headerSize:], text)
	}
	f.Fuzz(func(t *testing.T, payload, made []byte) {
		for _, s := range schemas {
			value := append(slices.Clone(header), payload...)
			text, err := s.AppendJSON(nil, value)
			if err != nil {
				continue
			}
			if !json.Valid(text) {
				t.Fatalf("not JSON: %s", text)
			}
			if encoded, err := s.Encode(new(Scratch), nil, made, value); err == nil {
				if _, err := s.AppendJSON(nil, encoded); err != nil {
					t.Fatalf("%s does not decode: %v", made, err)
				}
			}
			for _, to := range schemas {
				if converted, err := to.Convert(new(Scratch), nil, 7, made, Original{s, value}); err == nil {
					if _, err := to.AppendJSON(nil, converted); err != nil {
						t.Fatalf("%s does not decode after its conversion: %v", made, err)
					}
				}
			}
		}
	})
}
