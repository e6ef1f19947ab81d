package rows

import (
	"encoding/binary"
	"math"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
)

const directSchema = `{"type":"record","name":"R","fields":[
	{"name":"i","type":["int","null"]},{"name":"ok","type":["null","boolean"]},{"name":"f","type":["null","float"]},
	{"name":"d","type":["null","double"]},{"name":"e","type":["null",{"type":"enum","name":"E","symbols":["A","B"]}]},
	{"name":"x","type":["null",{"type":"fixed","name":"X","size":1}]},
	{"name":"day","type":["null",{"type":"int","logicalType":"date"}]},
	{"name":"at","type":["null",{"type":"long","logicalType":"timestamp-millis"}]},
	{"name":"m","type":["null",{"type":"map","values":{"type":"array","items":["null",
		{"type":"record","name":"S","fields":[{"name":"s","type":"string"},{"name":"b","type":"bytes"}]}]}}]}]}`

// avro returns a value with a header. An int is a varint, and a string is copied.
func avro(parts ...any) []byte {
	value := []byte{0, 0, 0, 0, 1}
	for _, part := range parts {
		if n, ok := part.(int64); ok {
			value = binary.AppendVarint(value, n)
		} else if n, ok := part.(int); ok {
			value = binary.AppendVarint(value, int64(n))
		} else {
			value = append(value, part.(string)...)
		}
	}
	return value
}

var fullValue = avro(0, -7, 1, "\x01", 1, "\xcd\xcc\xcc\x3d", 1, "\x01\x00\x00\x00\x00\x00\xf0\x7e", 1, 1, 1, "x", 1, -3, 1, 5,
	1, 1, 1, "k", 2, 1, 2, "é", 0, 0, 0, -1, 3, 1, "l", 0, 0)

// FuzzAddAvro requires that AddAvro adds the row that Add adds, or nothing.
func FuzzAddAvro(f *testing.F) {
	s, err := schema.Compile(schema.Source{Definition: schema.Definition{Type: schema.Avro, Text: directSchema}})
	check(f, err)
	values, wider := s.DataType(""), avroRecord(f, `{"name":"i","type":"long"},{"name":"f","type":"double"},{"name":"z","type":"int"}`)
	for _, value := range [][]byte{
		fullValue, append(slices.Clone(fullValue), 0), fullValue[:len(fullValue)-1],
		avro(1, 0, 0, 0, 0, 0, 0, 0, 0),                           // all null
		avro(0, int64(math.MaxInt32+1), 0, 0, 0, 0, 0, 0, 0, 0),   // not an int
		avro(1, 0, 0, 0, 0, 0, 0, 1, int64(math.MaxInt64), 0),     // not microseconds
		avro(0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 0),      // a repeated key
		avro(0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, "\xff", 0, 0),    // a key that is not text
		avro(0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 1, 0, int64(1<<60), 0), // too few elements
	} {
		f.Add(value[5:], false)
		f.Add(value[5:], true)
	}
	f.Fuzz(func(t *testing.T, payload []byte, widen bool) {
		types := []*schema.DataType{values}
		if widen {
			types = append(types, wider)
		}
		direct, viaJSON := newTable(t, types...), newTable(t, types...)
		for i, value := range [][]byte{fullValue, avro(string(payload)), fullValue} {
			row := Row{Record: &record.Record{Value: value}, Plan: direct.layout.Plan(values)}
			if !direct.batch.AddAvro(row) {
				if i != 1 {
					t.Fatal("a valid value needs its JSON form")
				}
				continue
			}
			text, err := s.AppendJSON(nil, value)
			check(t, err)
			check(t, viaJSON.batch.Add(Row{Record: row.Record, JSON: text, Plan: viaJSON.layout.Plan(values)}))
		}
		got, _ := direct.read(t, "")
		if want, _ := viaJSON.read(t, ""); !slices.Equal(got, want) {
			t.Errorf("rows\n%q; want\n%q", got, want)
		}
	})
}

func TestConversionsNeedTheJSONForm(t *testing.T) {
	for _, tt := range []struct{ column, source string }{
		{`"double"`, `"long"`},
		{`"string"`, `"bytes"`},
		{`"string"`, `["int","string"]`},
		{`"long"`, `{"type":"long","logicalType":"timestamp-millis"}`},
		{`{"type":"array","items":"bytes"}`, `{"type":"array","items":{"type":"fixed","name":"X","size":0}}`},
		{`{"type":"array","items":"int"}`, `{"type":"map","values":"int"}`},
		{`"int"`, `"int"},{"name":"unknown","type":"int"`},
	} {
		tb := newTable(t, avroRecord(t, `{"name":"c","type":`+tt.column+`}`))
		if tb.layout.Plan(avroRecord(t, `{"name":"c","type":`+tt.source+`}`)).direct {
			t.Errorf("%+v is read directly", tt)
		}
	}
}
