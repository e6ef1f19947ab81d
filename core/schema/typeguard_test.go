package schema

import (
	"errors"
	"strings"
	"testing"
)

func created(t *testing.T, s *Schema, text string) []byte {
	t.Helper()
	value, err := s.Create(new(Scratch), nil, 1, []byte(text))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return value
}

func TestMovedFieldsKeepTheirMeaning(t *testing.T) {
	const date, millis = `{"type":"int","logicalType":"date"}`, `{"type":"long","logicalType":"timestamp-millis"}`
	const decimal = `{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}`
	avro := func(name, typ string) *Schema {
		return compiled(t, Avro, avroRecordOf(`{"name":"`+name+`","type":`+typ+`}`))
	}
	proto := func(field string) *Schema {
		return compiled(t, Protobuf, `syntax = "proto3"; message M { `+field+` = 1; }`)
	}
	list := func(typ string) string {
		return `{"type":"record","name":"L","fields":[{"name":"v","type":` + typ + `},{"name":"next","type":["null","L"]}]}`
	}
	moved := &Conversion{Route: Route{{Moves: []Move{{To: []string{"g"}, From: [][]string{{"f"}}}}}}, Direct: true}
	for name, c := range map[string]struct {
		from, to      *Schema
		value, reason string
	}{
		"unit":       {avro("f", date), avro("g", millis), `5`, "field f: its type changes from date to timestamp-millis"},
		"null":       {avro("f", `["null",`+date+`]`), avro("g", `["null",`+millis+`]`), `null`, ""},
		"same":       {avro("f", date), avro("g", date), `5`, ""},
		"Debezium":   {avro("f", `{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}`), avro("g", millis), `5`, "from timestamp-micros"},
		"recursive":  {avro("f", list(date)), avro("g", list(millis)), `{"v":0,"next":{"v":0,"next":{"v":5}}}`, "field f.next.next.v"},
		"map":        {avro("f", `{"type":"map","values":`+date+`}`), avro("g", list(millis)), `{"v":5}`, "from date"},
		"branch":     {avro("f", `"string"`), avro("g", `["bytes","string"]`), `"abcd"`, "from text to bytes"},
		"language":   {avro("f", `"bytes"`), proto("string g"), `"abcd"`, "from bytes to text"},
		"scale":      {avro("f", `{"type":"bytes","logicalType":"decimal","precision":2,"scale":5}`), avro("g", `"bytes"`), `"AQ=="`, "scale 5"},
		"rounded":    {avro("f", decimal), proto("double g"), `12345678901234567.89`, "cannot hold all its digits"},
		"exact":      {avro("f", decimal), proto("double g"), `1234567.80`, ""},
		"long":       {proto("int64 f"), avro("g", `"float"`), `16777217`, "cannot hold all its digits"},
		"not copied": {avro("f", date), avro("f", millis), `5`, ""},
	} {
		err := c.from.Renames(nil, nil).CheckTypes(new(Scratch), created(t, c.from, `{"f":`+c.value+`}`), c.to, moved)
		if (err == nil) != (c.reason == "") || err != nil && !strings.Contains(err.Error(), c.reason) {
			t.Errorf("%s: got %v, want %q", name, err, c.reason)
		}
	}
}

func TestTimesAreEncodedFromText(t *testing.T) {
	for _, c := range [][4]string{
		{"int", "date", "2024-01-02", "19724"}, {"int", "date", "2024-01-02T00:00:01Z", ""},
		{"long", "timestamp-millis", "1970-01-02", "86400000"}, {"long", "timestamp-millis", "1970-01-01T00:00:00.001000+01:00", "-3599999"},
		{"long", "timestamp-millis", "1970-01-01T00:00:00.0001Z", ""}, {"long", "local-timestamp-micros", "1970-01-01T00:00:00+01:00", ""},
		{"long", "timestamp-nanos", "2500-01-01", ""}, {"long", "time-micros", "00:00:01.500", "1500000"}, {"int", "time-millis", "25:00:00", ""},
	} {
		s := compiled(t, Avro, `["null",{"type":"`+c[0]+`","logicalType":"`+c[1]+`"}]`)
		var got []byte
		if value, err := s.Create(new(Scratch), nil, 1, []byte(`"`+c[2]+`"`)); err == nil {
			got, _ = s.AppendJSON(nil, value)
		}
		if string(got) != c[3] {
			t.Errorf("%s as %s is %q, want %q", c[2], c[1], got, c[3])
		}
	}
	s := compiled(t, Avro, `[{"type":"int","logicalType":"date"},"string"]`)
	if got, _ := s.AppendJSON(nil, created(t, s, `"2024-01-02"`)); string(got) != `"2024-01-02"` {
		t.Errorf("a union with a string has %s", got)
	}
}

func TestUnknownFieldsCountWhereTheyAreCopied(t *testing.T) {
	s := compiled(t, Protobuf, `syntax = "proto3"; message M { int32 n = 1; M after = 2; repeated int32 l = 3; }`)
	whole, after := &Mapping{Moves: []Move{Stay}}, &Mapping{Moves: []Move{{From: [][]string{{"after"}}}}}
	for body, want := range map[string][2]bool{
		"\x08\x07\x1a\x01\x01": {}, "\x98\x06\x05": {true, false}, "\x0a\x00": {true, false}, "\x12\x03\x98\x06\x05": {true, true},
	} {
		for i, mapping := range []*Mapping{whole, after} {
			if err := s.Renames(nil, nil).CheckDeclared(nil, framed("\x00"+body), mapping); errors.Is(err, errDropsUndeclared) != want[i] {
				t.Errorf("%q with mapping %d: %v", body, i, err)
			}
		}
	}
}

func TestPrune(t *testing.T) {
	const text, want = `{"x":{"id":1}, "id":1,"l":[{"a":1,"x":[2]}],"m":{"k":{"x":1}}}`, `{"id":1,"l":[{"a":1}],"m":{"k":{}}}`
	const inner = `{"properties":{"a":{}}}`
	for language, definition := range map[Type]string{
		Avro: avroRecordOf(`{"name":"n","type":"int","aliases":["id"]},{"name":"l","type":["null",{"type":"array","items":
			{"type":"record","name":"I","fields":[{"name":"a","type":"int"}]}}]},{"name":"m","type":{"type":"map","values":"I"}}`),
		Protobuf: `syntax = "proto3"; message M { int32 id = 1; repeated I l = 2; map<string, I> m = 3; } message I { int32 a = 1; }`,
		JSON:     `{"properties":{"id":{},"l":{"items":` + inner + `},"m":{"additionalProperties":` + inner + `}},"additionalProperties":false}`,
	} {
		if got, err := compiled(t, language, definition).Prune(new(Scratch), []byte(text), Original{}); string(got) != want {
			t.Errorf("%s: got %s, %v", language, got, err)
		}
	}
}
