package schema

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"testing"
)

func avroRecordOf(fields string) string {
	return `{"type":"record","name":"R","fields":[` + fields + `]}`
}

func TestConversionKeepsUnionBranches(t *testing.T) {
	from := compiled(t, Avro, paymentAvro)
	wider := compiled(t, Avro, strings.Replace(paymentAvro, `"fields":[`, `"fields":[{"name":"added","type":"int","default":1},`, 1))
	value := payment("a@x.org", "x", "A")
	text, _ := from.AppendJSON(nil, value)
	got, err := wider.Convert(new(Scratch), nil, 7, text, Original{from, value})
	// Apart from the new field, only the payload of the NaN differs.
	want := slices.Concat(header, []byte{2}, bytes.Replace(value[headerSize:], []byte{0x23, 0x01}, []byte{0x01, 0x00}, 1))
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %q, %v\nwant %q", got, err, want)
	}
}

func TestConversionFindsRecordBranchesByName(t *testing.T) {
	const created = `{"type":"record","name":"Created","fields":[{"name":"id","type":"int"}]}`
	deleted := strings.Replace(created, "Created", "Deleted", 1)
	events := func(branches ...string) string {
		return avroRecordOf(`{"name":"events","type":{"type":"array","items":[` + strings.Join(branches, ",") + `]}}`)
	}
	from, to := compiled(t, Avro, events(created, deleted)), compiled(t, Avro, events(`"null"`, deleted, created))
	value := append(slices.Clone(header), 4, 0, 2, 2, 4, 0) // Created 1, Deleted 2
	for text, want := range map[string][]byte{
		`{"events":[{"id":1},{"id":2}]}`: {4, 4, 2, 2, 4, 0},
		`{"events":[{"id":2}]}`:          {2, 2, 4, 0},
	} {
		if got, err := to.Convert(new(Scratch), nil, 7, []byte(text), Original{from, value}); err != nil || !bytes.Equal(got[headerSize:], want) {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	_, err := to.Convert(new(Scratch), nil, 7, []byte(`{"events":[{"id":1}]}`), Original{})
	if err == nil || !strings.Contains(err.Error(), "field events: it fits several branches") {
		t.Errorf("without an original: %v", err)
	}
}

func TestConversionOfPlainJSON(t *testing.T) {
	s := compiled(t, Avro, avroRecordOf(`{"name":"id","type":"long","aliases":["number"]},{"name":"tier","type":["string","null"],"default":"basic"},
		{"name":"customer","type":["null",{"type":"record","name":"C","fields":[{"name":"age","type":"int"}]}]}`))
	for text, want := range map[string]string{
		`{"id":9007199254740993}`:               `{"id":9007199254740993,"tier":"basic","customer":null}`,
		`{"tier":null,"id":1}`:                  `{"id":1,"tier":null,"customer":null}`,
		`{"id":1,"customer":{"age":3}}`:         `{"id":1,"tier":"basic","customer":{"age":3}}`,
		`{"id":1,"customer":{"age":"secret"}}`:  "field customer.age: it is not a valid int",
		`{"id":1,"customer":{"age":3,"vip":1}}`: "field customer: the schema has no field",
		`{"number":1}`:                          `{"id":1,"tier":"basic","customer":null}`,
		`{"number":1,"id":2}`:                   "field id: it occurs more than once",
		`{"id":1,"other":2}`:                    "the schema has no field",
		`{}`:                                    "field id: it is required",
	} {
		value, err := s.Convert(new(Scratch), nil, 7, []byte(text), Original{})
		var got []byte
		if err == nil {
			got, err = s.AppendJSON(nil, value)
		}
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.HasPrefix(string(got), want) || bytes.Contains(got, []byte("secret")) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestConversionDoesNotRoundIntegers(t *testing.T) {
	s := compiled(t, Avro, `["null","double","long"]`)
	for _, text := range []string{"9007199254740993", "0.5"} {
		value, err := s.Convert(new(Scratch), nil, 7, []byte(text), Original{})
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := s.AppendJSON(nil, value); string(got) != text {
			t.Errorf("%s became %s", text, got)
		}
	}
}

func TestConversionToAJSONSchemaNamesTheField(t *testing.T) {
	s := compiled(t, JSON, `{"properties":{"id":{"type":"integer"}},"required":["id"],"additionalProperties":false}`)
	for text, want := range map[string]string{`{}`: `field "id"`, `{"id":1,"z":1,"y":1}`: `field "y"`, `{"id":""}`: "properties/id/type"} {
		if _, err := s.Convert(new(Scratch), nil, 7, []byte(text), Original{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func TestConversionKeepsTheProtobufMessage(t *testing.T) {
	const a, b = `message A { int32 id = 1; }`, `message B { int32 id = 1; message C { int32 id = 1; } }`
	from := compiled(t, Protobuf, `syntax = "proto3"; package v1; `+a+b)
	to := compiled(t, Protobuf, `syntax = "proto3"; package v2; message First { int32 id = 1; } `+b)
	for name, indexes := range map[string][2][]byte{
		"another message": {{0}, {0}},
		"top level":       {{2, 2}, {2, 2}},
		"nested":          {{4, 2, 0}, {4, 2, 0}},
	} {
		got, err := to.Convert(new(Scratch), nil, 7, []byte(`{"id":5}`), Original{from, slices.Concat(header, indexes[0], []byte{8, 1})})
		if want := slices.Concat(header, indexes[1], []byte{8, 5}); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

// Clients and stages must store the same value for the same JSON.
func TestCreateAgreesWithConvert(t *testing.T) {
	s := compiled(t, Avro, avroRecordOf(`{"name":"id","type":["double","long"],"aliases":["number"]},
		{"name":"tier","type":["string","null"],"default":"basic"}`))
	for _, text := range []string{`{"id":9007199254740993,"tier":null}`, `{"id":0.5}`, `{"number":0.5,"tier":"gold"}`} {
		want, err := s.Convert(new(Scratch), nil, 7, []byte(text), Original{})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s.Create(new(Scratch), nil, 7, []byte(text)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %v, %v, want %v", text, got, err, want)
		}
	}
}

func TestCreateTakesTheFirstOfEqualBranches(t *testing.T) {
	record := avroRecordOf(`{"name":"id","type":"int"}`)
	s := compiled(t, Avro, `[`+record+`,`+strings.Replace(record, `"R"`, `"S"`, 1)+`]`)
	if got, err := s.Create(new(Scratch), nil, 7, []byte(`{"id":1}`)); err != nil || !bytes.Equal(got[headerSize:], []byte{0, 2}) {
		t.Errorf("%v, %v", got, err)
	}
}

func TestConversionDoesNotReinterpretValues(t *testing.T) {
	const millis, micros = `{"type":"long","logicalType":"timestamp-millis"}`, `{"type":"long","logicalType":"timestamp-micros"}`
	avro := func(typ string) *Schema { return compiled(t, Avro, avroRecordOf(`{"name":"f","type":`+typ+`}`)) }
	proto := func(field string) *Schema {
		return compiled(t, Protobuf, `syntax = "proto3"; message M { `+field+` = 1; }`)
	}
	for name, c := range map[string]struct {
		from, to            *Schema
		value, made, reason string // made is the stage's output, if that differs from value
	}{
		"unit":           {avro(millis), avro(micros), `{"f":5}`, "", "field f: its type changes from timestamp-millis to timestamp-micros"},
		"optional":       {avro(`["null",` + micros + `]`), avro(`["null",` + millis + `]`), `{"f":5}`, "", "to timestamp-millis"},
		"rescaled":       {avro(millis), avro(micros), `{"f":5}`, `{"f":5000}`, ""},
		"zero":           {avro(millis), avro(micros), `{"f":0}`, "", ""},
		"plain number":   {avro(`"long"`), avro(micros), `{"f":5}`, "", ""},
		"text":           {avro(`"string"`), avro(`"bytes"`), `{"f":"abcd"}`, "", "from text to bytes"},
		"list":           {avro(`{"type":"array","items":"bytes"}`), avro(`{"type":"array","items":"string"}`), `{"f":["abcd"]}`, "", "to text"},
		"added branch":   {avro(`"string"`), avro(`["bytes","string"]`), `{"f":"abcd"}`, "", ""},
		"Protobuf":       {proto("string f"), proto("bytes f"), `{"f":"abcd"}`, "", "field f: its type changes from text to bytes"},
		"Protobuf list":  {proto("repeated bytes f"), proto("repeated string f"), `{"f":["abcd"]}`, "", "to text"},
		"Protobuf map":   {proto("map<int32, string> f"), proto("map<int32, bytes> f"), `{"f":{"1":"abcd"}}`, "", "to bytes"},
		"Protobuf inner": {proto("message I { string s = 1; } I f"), proto("message I { bytes s = 1; } I f"), `{"f":{"s":"abcd"}}`, "", "field f.s: "},
		"Protobuf same":  {proto("bytes f"), proto("optional bytes f"), `{"f":"abcd"}`, "", ""},
		"Protobuf name":  {proto("string f"), proto("string g"), `{"f":"abcd"}`, "", `the schema has no field "f"`},
	} {
		value, err := c.from.Create(new(Scratch), nil, 1, []byte(c.value))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		_, err = c.to.Convert(new(Scratch), nil, 7, []byte(cmp.Or(c.made, c.value)), Original{c.from, value})
		if (err == nil) != (c.reason == "") || err != nil && !strings.Contains(err.Error(), c.reason) {
			t.Errorf("%s: got %v, want %q", name, err, c.reason)
		}
	}
}
