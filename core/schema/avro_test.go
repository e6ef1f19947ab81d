package schema

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func avroText(s string) string { return string(binary.AppendVarint(nil, int64(len(s)))) + s }

func framed(payload string) []byte { return append(slices.Clone(header), payload...) }

func recordOf(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }

func jsonOf(t *testing.T, s *Schema, payload string) string {
	t.Helper()
	text, err := s.AppendJSON(nil, framed(payload))
	if err != nil {
		return "error: " + err.Error()
	}
	return string(text)
}

func TestAvroAcceptsWhatConfluentsRegistryAccepts(t *testing.T) {
	decimal := func(attributes string) string {
		return recordOf(`{"name":"a","type":{"type":"bytes","logicalType":"decimal"` + attributes + `}}`)
	}
	const text, binary = `{"a":"x"}`, `{"a":"eA=="}`
	seen := map[string]bool{}
	for _, tt := range [][2]string{
		{recordOf(`{"name":"a","type":"string","default":null}`), text},
		{recordOf(`{"name":"a","type":"string","default":1}`), text},
		{recordOf(`{"name":"a","type":"string","order":"ASCENDING","doc":null,"aliases":["a"]}`), text},
		{recordOf(`{"name":"a","type":{"type":{"type":"string","size":3}}}`), text},
		{recordOf(`{"name":"a-b $","type":"string"}`), `{"a-b $":"x"}`},
		{`{"type":"record","name":"1st","namespace":"shop-db..public","size":1,"fields":[{"name":"a","type":"string"}]}`, text},
		{decimal(`,"precision":64,"scale":127,"connect.version":1`), binary}, {decimal(`,"precision":2,"scale":5`), binary},
		{decimal(`,"precision":9,"scale":-2`), binary}, {decimal(`,"precision":0`), binary}, {decimal(``), binary},
		{decimal(`,"precision":2147483647`), binary},
		{recordOf(`{"name":"a","type":{"type":"fixed","name":"F","size":2,"logicalType":"decimal","precision":5}}`), `{"a":"Ang="}`},
		{recordOf(`{"name":"a","default":null,"type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}}`), `{"a":1.20}`},
	} {
		s := compiled(t, Avro, tt[0])
		if got := jsonOf(t, s, "\x02x"); got != tt[1] || s.Text != tt[0] || seen[s.Fingerprint] {
			t.Errorf("%s: decodes %s, is stored as %s, has another's fingerprint: %t", tt[0], got, s.Text, seen[s.Fingerprint])
		}
		seen[s.Fingerprint] = true
	}
	const enum = `{"type":"enum","name":"a-b.E","symbols":["N/A"],"default":"?"}`
	s := compiled(t, Avro, recordOf(`{"name":"a","type":"A"},{"name":"b","type":"B"}`),
		Import{"A", `{"type":"record","name":"A","fields":[{"name":"e","type":` + enum + `}]}`},
		Import{"B", `{"type":"record","name":"B","fields":[{"name":"e","type":` + enum + `}]}`})
	if got := jsonOf(t, s, "\x00\x00"); got != `{"a":{"e":"N/A"},"b":{"e":"N/A"}}` {
		t.Errorf("two references that embed one type: %s", got)
	}
}

func TestValidDefaultsSurviveAnInvalidOne(t *testing.T) {
	s := compiled(t, Avro, recordOf(`{"name":"a","type":"string","default":null},{"name":"b","type":"bytes","default":"\u00ff"}`))
	value := framed("\x02x\x02y")
	if got, err := edit(t, s, value, `,"b":"eQ=="`, ""); err != nil || !bytes.Equal(got, framed("\x02x\x02\xff")) {
		t.Errorf("%q, %v", got, err)
	}
	if _, err := edit(t, s, value, `"a":"x",`, ""); !errors.Is(err, errRequired) {
		t.Errorf("an invalid default replaces a field: %v", err)
	}
}

func TestAvroResolution(t *testing.T) {
	field := func(typ string) string { return `{"name":"a","type":` + typ + `}` }
	inner := func(fields string) string { return `{"type":"record","name":"I","fields":[` + fields + `]}` }
	enum := func(rest string) string { return field(`{"type":"enum","name":"E","symbols":` + rest + `}`) }
	const nullable, invalid = `{"name":"m","type":["null","string"]}`, `{"name":"z","type":"int","default":null}`
	for _, tt := range []struct {
		writer, reader string
		want           bool
	}{
		{``, nullable, false}, {``, field(`["string","null"]`), false}, {``, field(`"null"`), false},
		{``, field(`["null","string"],"default":null`), true}, {``, field(`["string","null"],"default":null`), true},
		{field(inner(``)), field(inner(nullable)), false},
		{field(`{"type":"array","items":["null",` + inner(``) + `]}`), field(`{"type":"array","items":["null",` + inner(nullable) + `]}`), false},
		{field(`{"type":"map","values":` + inner(``) + `}`), field(`{"type":"map","values":` + inner(nullable) + `}`), false},
		{nullable, field(`["null","string"],"aliases":["m"]`), true},
		{nullable + "," + field(`"string"`), field(`["null","string"],"aliases":["m"]`), false},
		{``, invalid, false}, {invalid, invalid + "," + field(`"int","default":1`), true},
		{invalid + "," + nullable, invalid + "," + field(`["null","string"],"aliases":["m"]`), true},
		{field(`"int"`), field(`["null","double"]`), true}, {field(`["null","int"]`), field(`"int"`), false},
		{field(`"bytes"`), field(`"string"`), true}, {field(`["null","R"]`), field(`["null","R"]`), true},
		{enum(`["A","B"]`), enum(`["A"]`), false}, {enum(`["A","B"]`), enum(`["A"],"default":"A"`), true},
		{field(inner(``)), field(`{"type":"record","name":"J","fields":[]}`), false},
		{field(inner(``)), field(`["null",{"type":"record","name":"J","aliases":["I"],"fields":[]}]`), true},
		{field(`{"type":"fixed","name":"F","size":1}`), field(`{"type":"fixed","name":"F","size":2}`), false},
		{field(`{"type":"bytes","logicalType":"decimal","precision":4}`), field(`{"type":"bytes","logicalType":"decimal","precision":4,"scale":1}`), false},
	} {
		if reasons := compiled(t, Avro, recordOf(tt.reader)).Reads(compiled(t, Avro, recordOf(tt.writer))); (reasons == nil) != tt.want {
			t.Errorf("%s reads %s: %q", tt.reader, tt.writer, reasons)
		}
	}
}

const eventsAvro = `[{"type":"record","name":"Added","fields":[{"name":"sku","type":"string"},{"name":"by","type":"string"}]},
	{"type":"record","name":"Removed","fields":[{"name":"sku","type":"string"},{"name":"by","type":"string"}]}]`

// events encodes a list such as "+lamp/ann -desk/bob", in which a sign is the branch, and returns its JSON too.
func events(list string) (payload, text string) {
	var objects []string
	for _, event := range strings.Fields(list) {
		sku, by, _ := strings.Cut(event[1:], "/")
		payload += map[byte]string{'+': "\x00", '-': "\x02"}[event[0]] + avroText(sku) + avroText(by)
		objects = append(objects, fmt.Sprintf(`{"sku":%q,"by":%q}`, sku, by))
	}
	return string(binary.AppendVarint(nil, int64(len(objects)))) + payload + "\x00", "[" + strings.Join(objects, ",") + "]"
}

func TestUnionBranchesSurviveListEdits(t *testing.T) {
	s := compiled(t, Avro, `{"type":"array","items":`+eventsAvro+`}`)
	var long, masked string
	for i := range 5000 {
		long += fmt.Sprintf(" %c%d/ann", "+-"[i%2], i)
		if i%3 > 0 {
			masked += fmt.Sprintf(" %c%d/x", "+-"[i%2], i)
		}
	}
	for name, tt := range map[string][2]string{ // a question mark: the branch cannot be known
		"filter and mask":            {"+test/ann -lamp/ann", "-lamp/x"},
		"mask everything":            {"+a/ann -b/bob", "+x/x -x/x"},
		"mask to a present value":    {"+a/x -a/ann", "+a/x -a/x"},
		"reverse one branch":         {"+a/ann +b/bob -c/eve", "+b/x +a/x -c/x"},
		"swap or reverse":            {"+a/ann -b/ann", "?b/ann ?a/ann"},
		"the same with a mask":       {"+a/ann -b/ann", "?b/x ?a/x"},
		"the same for all values":    {"+a/ann -b/bob", "?b/bob ?a/ann"},
		"the same among equals":      {"+a/ann +a/ann -b/ann", "?b/ann ?a/ann ?a/ann"},
		"the same in fewer elements": {"+a/ann -b/ann +c/ann", "?b/ann ?a/ann"},
		"swap one of two values":     {"+a/ann -b/bob", "+a/bob -b/ann"},
		"repeat":                     {"+a/ann -b/ann", "+a/ann -b/ann -b/ann"},
		"equal JSON in order":        {"+test/ann -a/ann +a/ann", "-a/x +a/x"},
		"values move in place":       {"+a/1 -b/2", "+a/2 -b/3"},
		"values move and a filter":   {"+a/1 -b/2 +c/9", "+a/2 -b/3"},
		"only one branch":            {"-a/ann -b/bob", "-x/x"},
		"a long list":                {long, masked},
		"one of two equals":          {"+a/ann -a/ann", "?a/ann"},
		"filter and mask all":        {"+a/ann -b/bob", "?x/x"},
		"a neighbor's value":         {"+a/1 -a/2", "?a/2 ?a/4"},
		"the same with a filter":     {"+a/1 -a/2 +a/9", "?a/2 ?a/3"},
		"the same for a part":        {"+a/1 -a/2 +b/9", "?a/2 ?a/3 +b/10"},
		"a new element":              {"-a/ann", "-a/ann ?b/bob"},
	} {
		original, _ := events(tt[0])
		want, text := events(tt[1])
		got, err := s.Encode(new(Scratch), nil, []byte(text), framed(original))
		if unclear := strings.Contains(tt[1], "?"); unclear != errors.Is(err, errUnclearBranch) || !unclear && !bytes.Equal(got, framed(want)) {
			t.Errorf("%s: %.200q, %v", name, got, err)
		}
	}
}

func TestUnionBranchesSurviveOtherEdits(t *testing.T) {
	const smaller = `[{"type":"record","name":"A","fields":[{"name":"a","type":"string"}]},
		{"type":"record","name":"B","fields":[{"name":"a","type":"string"},{"name":"b","type":"string"}]}]`
	for name, tt := range map[string]struct{ schema, original, text, want string }{ // no result: it must fail
		"reordered records with other names": {`{"type":"array","items":` + smaller + `}`, "\x04\x00\x02x\x02\x02y\x02z\x00",
			`[{"a":"y","b":"z"},{"a":"x"}]`, "\x04\x02\x02y\x02z\x00\x02x\x00"},
		"reordered numbers": {`{"type":"array","items":["int","long"]}`, "\x04\x00\x02\x02\x04\x00", `[2,1]`, "\x04\x02\x04\x00\x02\x00"},
		"a swap within elements": {`{"type":"array","items":` + recordOf(`{"name":"e","type":`+eventsAvro+`}`) + `}`,
			"\x04\x00\x02a\x00\x02\x02b\x00\x00", `[{"e":{"sku":"b","by":""}},{"e":{"sku":"a","by":""}}]`, ""},
		"a masked map key": {`{"type":"map","values":` + eventsAvro + `}`, "\x02\x02k\x02\x02a\x02b\x00",
			`{"*":{"sku":"a","by":"x"}}`, "\x02\x02*\x02\x02a\x02x\x00"},
		"a union inside an element": {`{"type":"array","items":` + recordOf(`{"name":"id","type":"int"},{"name":"n","type":["int","long"]}`) + `}`,
			"\x04\x02\x00\x0a\x04\x02\x0c\x00", `[{"id":2,"n":0}]`, "\x02\x04\x02\x00\x00"},
		"a removed field": {smaller, "\x02\x02a\x02b", `{"a":"a"}`, ""},
		"an added field":  {smaller, "\x00\x02a", `{"a":"a","b":"b"}`, "\x02\x02a\x02b"},
		"new text":        {`["null","bytes","string"]`, "\x00", `"test"`, "\x04\x08test"},
		"changed bytes":   {`["null","bytes","string"]`, "\x02\x00", `"YQ=="`, "\x02\x02a"},
		"a new element":   {`{"type":"array","items":` + smaller + `}`, "\x00", `[{"a":"a"}]`, "\x02\x00\x02a\x00"},
	} {
		got, err := compiled(t, Avro, tt.schema).Encode(new(Scratch), nil, []byte(tt.text), framed(tt.original))
		if (err != nil) != (tt.want == "") || err == nil && !bytes.Equal(got, framed(tt.want)) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestErrorsNameTheFieldOfAnOptionalRecord(t *testing.T) {
	s := compiled(t, Avro, `["null",`+recordOf(`{"name":"a","type":"int"}`)+`]`)
	if _, err := s.Encode(new(Scratch), nil, []byte(`{"a":"1"}`), framed("\x00")); err == nil || err.Error() != "field a: it is not a valid int" {
		t.Error(err)
	}
}

func TestUnionsTakeTheBranchThatHoldsANumber(t *testing.T) {
	const all, decimal = `["null","float","double","long"]`, `["null","double",{"type":"bytes","logicalType":"decimal","precision":30,"scale":20}]`
	const null, float, double = "\x00", "\x02\x00\x00\x00\x00", "\x04\x00\x00\x00\x00\x00\x00\x00\x00"
	for _, tt := range []struct {
		union, original, number string
		branch                  byte
	}{
		{all, null, "1.50", 1}, {all, null, "16777217", 2}, {all, null, "0.1234567890123", 2}, {all, null, "0.12345678901234567890", 2},
		{all, null, "2882429806056571124", 3}, {all, float, "0.1", 1}, {all, float, "0.10000000149011612", 1}, {all, float, "16777217", 2},
		{all, double, "1.5", 2}, {all, double, "9007199254740993", 3}, {decimal, null, "0.12345678901234567891", 2},
		{`["null","float","int"]`, null, "0.1234567890123", 1},
	} {
		got, err := compiled(t, Avro, tt.union).Encode(new(Scratch), nil, []byte(tt.number), framed(tt.original))
		if err != nil || got[headerSize] != 2*tt.branch {
			t.Errorf("%s in %s: %q, %v; want branch %d", tt.number, tt.union, got, err, tt.branch)
		}
	}
}

func TestChangedValuesFitTheirLogicalTypes(t *testing.T) {
	for _, tt := range []struct{ typ, logical, original, good, bad string }{
		{"string", "uuid", "\x02x", `"00000000-0000-0000-0000-00000000000a"`, `"` + strings.Repeat("a", 64) + `"`},
		{"int", "date", "\x02", "2932896", "2932897"}, {"int", "time-millis", "\x02", "0", "-1"},
		{"long", "time-micros", "\x02", "86399999999", "86400000000"},
		{"long", "timestamp-millis", "\x02", "-1", "253402300800000"},
		{"bytes", "big-decimal", "\x00", `"AgcE"`, `"abcdabcd"`},
	} {
		s := compiled(t, Avro, recordOf(fmt.Sprintf(`{"name":"a","type":["null",{"type":%q,"logicalType":%q}]}`, tt.typ, tt.logical)))
		original := framed("\x02" + tt.original)
		same, _ := s.AppendJSON(nil, original)
		for text, valid := range map[string]bool{`{"a":` + tt.good + `}`: true, `{"a":` + tt.bad + `}`: false, " " + string(same): true, `{}`: true} {
			if _, err := s.Encode(new(Scratch), nil, []byte(text), original); (err == nil) != valid {
				t.Errorf("%s %s: %v", tt.logical, text, err)
			}
		}
	}
}

func TestAStageCannotAddAField(t *testing.T) {
	for language, tt := range map[Type][2]string{
		Avro: {recordOf(`{"name":"a","type":"string"}`), "\x02x"}, Protobuf: {`syntax = "proto3"; message R { string a = 1; }`, "\x00"},
	} {
		if _, err := edit(t, compiled(t, language, tt[0]), framed(tt[1]), "}", `,"b":1}`); err == nil || !strings.Contains(err.Error(), `no field "b"`) {
			t.Errorf("%s: %v", language, err)
		}
	}
}
