package rows

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func typeOf(t testing.TB, language schema.Type, text string) *schema.DataType {
	t.Helper()
	s, err := schema.Compile(schema.Source{Definition: schema.Definition{Type: language, Text: text}})
	check(t, err)
	return s.DataType("")
}

func avroRecord(t testing.TB, fields string) *schema.DataType {
	return typeOf(t, schema.Avro, `{"type":"record","name":"R","fields":[`+fields+`]}`)
}

// table has the columns for some types.
type table struct {
	*Evolution
	layout *Layout
	batch  *Batch
}

func newTable(t testing.TB, types ...*schema.DataType) *table {
	e := Evolve(nil, 0, Typed)
	for _, values := range types {
		e.Add(values)
	}
	l, err := NewLayout(iceberg.NewSchema(0, e.Fields...), Typed)
	check(t, err)
	return &table{e, l, l.NewBatch()}
}

var decorations = regexp.MustCompile(`\d+: |optional | \(wasmill:[^)]*\)`)

// columns describes the columns of the values.
func (tb *table) columns() string {
	var all []string
	for _, f := range tb.Fields[len(Typed.fixed()):] {
		all = append(all, f.Name+": "+decorations.ReplaceAllString(f.Type.String(), ""))
	}
	return strings.Join(all, "; ")
}

func (tb *table) add(values *schema.DataType, text string) error {
	return tb.batch.Add(Row{Record: &record.Record{Value: []byte(text), Timestamp: 1}, JSON: []byte(text), Plan: tb.layout.Plan(values)})
}

// read returns each row of the file as PATH=VALUE@REPETITION,DEFINITION for the leaves whose paths have a prefix.
func (tb *table) read(t testing.TB, prefix string) (all []string, _ Finished) {
	f := tb.layout.NewFile()
	check(t, f.Take(tb.batch))
	done, err := f.Finish()
	check(t, err)
	reader := parquet.NewReader(bytes.NewReader(done.Data))
	rows := make([]parquet.Row, done.Rows)
	if n, err := reader.ReadRows(rows); n != len(rows) || err != nil && !errors.Is(err, io.EOF) {
		t.Fatalf("%d of %d rows, %v", n, len(rows), err)
	}
	for _, row := range rows {
		var cells []string
		for _, v := range row {
			leaf := tb.layout.leaves[v.Column()]
			if stored, _ := reader.Schema().Lookup(reader.Schema().Columns()[v.Column()]...); stored.Node.ID() != leaf.id {
				t.Errorf("%s has the field id %d instead of %d", leaf.path, stored.Node.ID(), leaf.id)
			}
			if strings.HasPrefix(leaf.path, prefix) {
				cells = append(cells, fmt.Sprintf("%s=%s@%d,%d", leaf.path, strings.Trim(fmt.Sprintf("%+q", v.String()), `"`), v.RepetitionLevel(), v.DefinitionLevel()))
			}
		}
		all = append(all, strings.Join(cells, " "))
	}
	return all, done
}

func TestColumnsOfSchemas(t *testing.T) {
	for want, values := range map[string]*schema.DataType{
		"a: long; b: string; c: decimal(9, 2); d: timestamptz; e: list<date>; f: map<string, binary>; g: string; next: string": avroRecord(t,
			`{"name":"a","type":["null","long"]},{"name":"b","type":["int","string"]},
			{"name":"c","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},
			{"name":"d","type":{"type":"long","logicalType":"timestamp-millis"}},
			{"name":"e","type":{"type":"array","items":{"type":"int","logicalType":"date"}}},
			{"name":"f","type":{"type":"map","values":"bytes"}},{"name":"g","type":{"type":"record","name":"Empty","fields":[]}},
			{"name":"next","type":["null","R"]},{"name":"A","type":"int"},{"name":"wasmill_offset","type":"int"}`),
		"value: double": typeOf(t, schema.Avro, `"double"`),
		"a: long; b: decimal(20, 0); c: timestamptz; d: map<string, struct<x: float>>; e: list<string>": typeOf(t, schema.Protobuf,
			`syntax = "proto3"; import "google/protobuf/timestamp.proto";
			message M { uint32 a = 1; uint64 b = 2; google.protobuf.Timestamp c = 3; map<int32, N> d = 4; repeated M e = 5; }
			message N { float x = 1; }`),
		"a: long; b: timestamptz; c: string; d: struct<x: double>; e: map<string, boolean>; f: string; self: string": typeOf(t, schema.JSON,
			`{"type":"object","definitions":{"d":{"properties":{"x":{"type":["number","integer"]}}}},"properties":{
			"a":{"oneOf":[{"type":"null"},{"type":"integer"}]},"b":{"type":"string","format":"date-time"},"c":{"enum":["x"]},
			"d":{"$ref":"#/definitions/d"},"e":{"type":"object","additionalProperties":{"type":"boolean"}},
			"f":{"type":["string","integer"]},"g.h":{"type":"string"},"self":{"$ref":"#"}}}`),
	} {
		if got := newTable(t, values).columns(); got != want {
			t.Errorf("columns\n%s; want\n%s", got, want)
		}
	}
}

func TestEvolutionKeepsColumnsAndIDs(t *testing.T) {
	old := avroRecord(t, `{"name":"a","type":"int"},{"name":"b","type":"float"},{"name":"gone","type":"string"},
		{"name":"s","type":{"type":"array","items":{"type":"record","name":"S","fields":[{"name":"x","type":"int"}]}}}`)
	current := avroRecord(t, `{"name":"new","type":"string"},{"name":"z","aliases":["a"],"type":"long"},{"name":"b","type":"double"},
		{"name":"s","type":{"type":"array","items":{"type":"record","name":"S","fields":[{"name":"x","type":"long"},{"name":"y","type":"int"}]}}}`)
	before, tb := newTable(t, old), newTable(t, old, current)
	if got, want := tb.columns(), "a: long; b: double; gone: string; s: list<struct<x: long, y: int>>; new: string"; got != want {
		t.Errorf("columns %s; want %s", got, want)
	}
	for i, f := range before.Fields {
		if tb.Fields[i].ID != f.ID {
			t.Errorf("column %s has a new id", f.Name)
		}
	}
	again := Evolve(tb.Fields, tb.LastColumnID, Typed)
	again.Add(old)
	if again.Add(current); again.Changed || tb.LastColumnID != before.LastColumnID+2 {
		t.Errorf("known types changed the columns: %+v", again)
	}
	check(t, errors.Join(tb.add(old, `{"a":1,"b":0.1,"gone":"","s":[]}`), tb.add(current, `{"new":"","z":4294967296,"b":0.1,"s":[]}`)))
	if got, _ := tb.read(t, "a"); fmt.Sprint(got) != "[a=1@0,1 a=4294967296@0,1]" {
		t.Errorf("rows %q", got)
	}
}

func TestNestedValues(t *testing.T) {
	values := avroRecord(t, `{"name":"n","type":["null",{"type":"map","values":{"type":"array","items":["null","int"]}}]}`)
	tb := newTable(t, values)
	var want []string
	for _, tt := range [][2]string{
		{`{"n":null}`, "n.key=<null>@0,0 n.value.element=<null>@0,0"},
		{`{"n":{}}`, "n.key=<null>@0,1 n.value.element=<null>@0,1"},
		{`{"n":{"a":[1,"x"]}}`, ""},
		{`{"n":{"a":[],"a":[]}}`, ""},
		{`{"n":{},"n":{}}`, ""},
		{`{"n":{"a":[1,null],"b":[],"c":null}}`,
			"n.key=a@0,2 n.key=b@1,2 n.key=c@1,2 n.value.element=1@0,5 n.value.element=<null>@2,4 n.value.element=<null>@1,3 n.value.element=<null>@1,2"},
	} {
		if err := tb.add(values, tt[0]); (err != nil) != (tt[1] == "") {
			t.Errorf("%s: %v", tt[0], err)
		} else if err == nil {
			want = append(want, tt[1])
		}
	}
	if got, _ := tb.read(t, "n"); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("rows\n%q; want\n%q", got, want)
	}
}

// A value is stored exactly, or not at all.
func TestConversions(t *testing.T) {
	const decimal = `{"type":"bytes","logicalType":"decimal","precision":%d,"scale":2}`
	small, large := fmt.Sprintf(decimal, 4), fmt.Sprintf(decimal, 20)
	const millis, date = `{"type":"long","logicalType":"timestamp-millis"}`, `{"type":"int","logicalType":"date"}`
	for _, tt := range []struct{ column, source, value, want string }{
		{`"long"`, `"long"`, "-9223372036854775808", "-9223372036854775808"},
		{`"long"`, `"long"`, "9223372036854775808", ""},
		{`"long"`, `"double"`, "1.2e3", "1200"},
		{`"long"`, `"double"`, "1.5", ""},
		{`"long"`, `"double"`, "1e-999999999", ""},
		{`"long"`, `"string"`, `"1"`, ""},
		{`"int"`, `"int"`, "2147483648", ""},
		{`"double"`, `"long"`, "9007199254740993", ""},
		{`"double"`, `"double"`, `"-Infinity"`, "-Inf"},
		{`"float"`, `"float"`, "1e39", ""},
		{small, small, "-12.3", "-1230"},
		{small, small, "100", ""},
		{small, small, "1.234", ""},
		{large, large, "-0.01", `\xff\xff\xff\xff\xff\xff\xff\xff\xff`},
		{millis, millis, "-1", "-1000"},
		{millis, millis, "9223372036854776", ""},
		{millis, `"long"`, "1", ""},
		{millis, `"string"`, `"1970-01-01T01:00:01+01:00"`, "1000000"},
		{date, date, "-1", "-1"},
		{date, millis, "1", ""},
		{`"bytes"`, `"bytes"`, `"QQ=="`, "A"},
		{`"bytes"`, `"string"`, `"QQ=="`, "QQ=="},
		{`"string"`, `"bytes"`, `"/w=="`, ""},
		{`"string"`, `["int","string"]`, `"1"`, `\"1\`},
		{`"boolean"`, `"int"`, "1", ""},
	} {
		tb := newTable(t, avroRecord(t, `{"name":"c","type":`+tt.column+`}`))
		if err := tb.add(avroRecord(t, `{"name":"c","type":`+tt.source+`}`), `{"c":`+tt.value+`}`); (err != nil) != (tt.want == "") {
			t.Errorf("%+v: %v", tt, err)
		} else if err == nil {
			if got, _ := tb.read(t, "c"); got[0] != "c="+tt.want+"@0,1" {
				t.Errorf("%+v: %s", tt, got[0])
			}
		}
	}
}

func TestMembersWithoutAColumnAreKept(t *testing.T) {
	values := typeOf(t, schema.JSON, `{"properties":{"l":{"type":"array","items":{"properties":{"x":{"type":"integer"}}}}}}`)
	tb := newTable(t, values)
	check(t, errors.Join(tb.add(values, `{"a/b":{"c":1},"l":[{"x":1},{"y":[2],"x":2}],"wasmill_offset":7}`), tb.add(values, `{"l":[]}`)))
	got, _ := tb.read(t, "wasmill_extra")
	if want := `[wasmill_extra={\"/a~1b\":{\"c\":1},\"/l/1/y\":[2],\"/wasmill_offset\":7}@0,1 wasmill_extra=<null>@0,0]`; fmt.Sprint(got) != want {
		t.Errorf("rows %s", got)
	}
}

// A row has the original of each value that its column only approximates, and differs from that of a tombstone.
func TestNothingChangesSilently(t *testing.T) {
	values := typeOf(t, schema.JSON, `{"properties":{"n":{"type":"number"},"t":{"type":"string","format":"date-time"},
		"s":{"type":"string"},"m":{"type":"object","additionalProperties":{"type":"number"}}}}`)
	for _, tt := range []struct{ value, cell, extra string }{ // no cell: the value does not fit
		{`{"n":0.1}`, "n=0.1", ""},
		{`{"n":0.100000000000000000000}`, "n=0.1", ""},
		{`{"n":0.30000000000000004}`, "n=0.3", ""},
		{`{"n":1E23}`, "n=1e+23", ""},
		{`{"n":9007199254740992}`, "n=9.007199", ""},
		{`{"n":9007199254740993}`, "", ""},
		{`{"n":1152921504606847000}`, "", ""},
		{`{"n":1e999}`, "", ""},
		{`{"n":0.10000000000000001}`, "n=0.1", `{"/n":0.10000000000000001}`},
		{`{"n":1e-999}`, "n=0@", `{"/n":1e-999}`},
		{`{"x":1,"m":{"a":1,"b":9007199254740993.5},"y":2}`, "m.key=b", `{"/x":1,"/m/b":9007199254740993.5,"/y":2}`},
		{`{"t":"1970-01-01t00:00:01z"}`, "t=1000000@", ""},
		{`{"t":"1970-01-01T00:00:00.000001000-00:00"}`, "t=1@", ""},
		{`{"t":"1970-01-01T00:00:00.000001999Z"}`, "t=1@", `{"/t":"1970-01-01T00:00:00.000001999Z"}`},
		{`{"t":"1970-01-01T00:00:00.0000010001Z"}`, "t=1@", `{"/t":"1970-01-01T00:00:00.0000010001Z"}`},
		{`{"t":{"nanos":2000}}`, "t=2@", ""},
		{`{"t":{"nanos":2001}}`, "t=2@", `{"/t":{"nanos":2001}}`},
		{`{"s":"\ufffd\ud83d\ude00\\ud800"}`, `s=\ufffd\U0001f600`, ""},
		{`{"s":"a\ud800"}`, `s=a\ufffd`, `{"/s":"a\ud800"}`},
		{`{"m":{"\ud800":1}}`, "", ""},
		{`null`, "n=<null>", `{"":null}`},
		{`{}`, "n=<null>", `{"":{}}`},
		{`{"n":null}`, "n=<null>", `{"":{"n":null}}`},
	} {
		tb, extra := newTable(t, values), "wasmill_extra=<null>"
		if tt.extra != "" {
			extra = "wasmill_extra=" + strings.Trim(fmt.Sprintf("%q", tt.extra), `"`) + "@"
		}
		if err := tb.add(values, tt.value); (err != nil) != (tt.cell == "") {
			t.Errorf("%s: %v", tt.value, err)
		} else if err == nil {
			if got, _ := tb.read(t, ""); !strings.Contains(got[0], tt.cell) || !strings.Contains(got[0], extra) {
				t.Errorf("%+v: %s", tt, got[0])
			}
		}
	}
}

// The JSON form of a large float is an integer that differs from the float.
func TestLargeFloats(t *testing.T) {
	values := avroRecord(t, `{"name":"f","type":"float"}`)
	tb := newTable(t, values)
	row := Row{Record: &record.Record{}, JSON: []byte(`{"f":123456790000}`), Plan: tb.layout.Plan(values)}
	check(t, tb.batch.Add(row))
	if row.Plain = true; tb.batch.Add(row) == nil {
		t.Error("an integer in plain JSON was rounded")
	}
}

func TestRawRecordsAndTheirStatistics(t *testing.T) {
	e := Evolve([]iceberg.NestedField{{ID: 1, Name: "id", Type: iceberg.FixedTypeOf(maxFixedBytes + 1)}}, 1, Raw)
	l, err := NewLayout(iceberg.NewSchema(0, e.Fields...), Raw)
	check(t, err)
	tb := &table{e, l, l.NewBatch()}
	headers := []record.RecordHeader{{Key: []byte("h"), Value: []byte{}}, {Key: []byte("h")}}
	check(t, tb.batch.Add(Row{Record: &record.Record{Key: []byte{}, Value: []byte("v"), Timestamp: 2, Headers: headers}, Partition: 3, Offset: 9}))
	if err := tb.batch.Add(Row{Record: &record.Record{Headers: []record.RecordHeader{{Key: []byte{0xff}}}}, Offset: 10}); err == nil {
		t.Error("a header name that is not text was accepted")
	}
	check(t, tb.batch.Add(Row{Record: &record.Record{Timestamp: record.NoTimestamp}, Partition: 3, Offset: 11}))
	got, done := tb.read(t, "")
	want := "[headers.element.key=h@0,4 headers.element.key=h@1,4 headers.element.value=@0,4 headers.element.value=<null>@1,3 " +
		"key=@0,1 offset=9@0,1 partition=3@0,1 timestamp=2000@0,1 value=v@0,1 " +
		"headers.element.key=<null>@0,1 headers.element.value=<null>@0,1 " +
		"key=<null>@0,0 offset=11@0,1 partition=3@0,1 timestamp=<null>@0,0 value=<null>@0,0]"
	if fmt.Sprint(got) != want {
		t.Errorf("rows\n%s; want\n%s", got, want)
	}
	offset, timestamp := l.fixed[offsetColumn].id, l.fixed[timestampColumn].id
	if le := binary.LittleEndian; le.Uint64(done.Lower[offset]) != 9 || le.Uint64(done.Upper[offset]) != 11 ||
		le.Uint64(done.Lower[timestamp]) != 2000 || done.Nulls[timestamp] != 1 || done.Values[timestamp] != 2 {
		t.Errorf("statistics %v to %v, %v of %v null", done.Lower, done.Upper, done.Nulls, done.Values)
	}
}

func TestUnusableTables(t *testing.T) {
	for _, f := range []iceberg.NestedField{
		{ID: 1, Name: "offset", Type: iceberg.StringType{}},
		{ID: 1, Name: "Offset", Type: iceberg.Int64Type{}},
		{ID: 1, Name: "id", Type: &iceberg.MapType{KeyID: 20, KeyType: iceberg.DateType{}, ValueID: 21, ValueType: iceberg.DateType{}}, Required: true},
	} {
		if _, err := NewLayout(iceberg.NewSchema(0, Evolve([]iceberg.NestedField{f}, 1, Raw).Fields...), Raw); err == nil {
			t.Errorf("a table with %v is accepted", f)
		}
	}
}

// FuzzAdd requires that any value either leaves the batch as it was, or adds exactly one readable row.
func FuzzAdd(f *testing.F) {
	values := avroRecord(f, `{"name":"a","type":{"type":"map","values":{"type":"array","items":["int","string"]}}},
		{"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":30,"scale":3}},{"name":"f","type":"double"},
		{"name":"t","type":{"type":"long","logicalType":"timestamp-millis"}}`)
	f.Add(`{"a":{"k":[1,"\u00e9"]},"d":-1.5e2,"f":"NaN","t":"2026-01-01T00:00:00Z","x":{"y":[]}}`)
	f.Add(`{"t":1,"d":1,"a":{"k":{}}}`)
	f.Fuzz(func(t *testing.T, text string) {
		tb, want := newTable(t, values), 2
		check(t, tb.add(values, `{}`))
		if tb.add(values, text) == nil {
			want++
		}
		check(t, tb.add(values, `{"f":7}`))
		if got, _ := tb.read(t, "f"); len(got) != want || got[want-1] != "f=7@0,1" {
			t.Errorf("rows %q", got)
		}
	})
}

func TestTimesDoNotLoseTheirUnit(t *testing.T) {
	logical := func(name string) *schema.DataType {
		return avroRecord(t, `{"name":"at","type":{"type":"long","logicalType":"`+name+`"}}`)
	}
	millis := logical("timestamp-millis")
	for _, first := range []*schema.DataType{
		logical("local-timestamp-millis"), logical("none"), avroRecord(t, `{"name":"at","type":"double"}`), avroRecord(t, `{"name":"at","type":"string"}`),
	} {
		if tb := newTable(t, first, millis); tb.add(millis, `{"at":1700000000000}`) == nil {
			t.Errorf("milliseconds were written to %s", tb.columns())
		}
	}
	check(t, newTable(t, logical("timestamp-micros"), millis).add(millis, `{"at":1700000000000}`))
}

func TestAvroTimes(t *testing.T) {
	for _, tt := range []struct {
		column, source string
		value          int64
		cell           string // empty if the value does not fit
		extra          bool
	}{
		{"time-micros", "time-micros", 86_399_999_999, "at=23:59:59.999999@", false},
		{"time-micros", "time-micros", 86_400_000_000, "", false},
		{"time-micros", "time-micros", -1, "", false},
		{"timestamp-nanos", "timestamp-nanos", 7000, "at=7@", false},
		{"timestamp-micros", "timestamp-nanos", 7001, "at=7@", true},
		{"local-timestamp-nanos", "local-timestamp-nanos", -1, "at=-1@", true},
		{"timestamp-nanos", "timestamp-millis", 7, "at=7000@", false},
		{"timestamp-nanos", "none", 7, "", false},
		{"none", "timestamp-nanos", 7, "", false},
		{"timestamp-millis", "local-timestamp-millis", 7, "", false},
	} {
		const field = `{"name":"at","type":{"type":"long","logicalType":%q}}`
		source := avroRecord(t, fmt.Sprintf(field, tt.source))
		tb := newTable(t, avroRecord(t, fmt.Sprintf(field, tt.column)), source)
		fits := tb.batch.AddAvro(Row{Record: &record.Record{Value: avro(tt.value)}, Plan: tb.layout.Plan(source)}) ||
			tb.add(source, fmt.Sprintf(`{"at":%d}`, tt.value)) == nil
		if fits != (tt.cell != "") {
			t.Errorf("%+v: fits is %v", tt, fits)
		} else if fits {
			if got, _ := tb.read(t, ""); !strings.Contains(got[0], tt.cell) || strings.Contains(got[0], "wasmill_extra=<null>") == tt.extra {
				t.Errorf("%+v: %s", tt, got[0])
			}
		}
	}
}
