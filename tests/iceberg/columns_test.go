//go:build unix

package iceberg

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/tests/harness"
)

// avro encodes values without the broker's library. An int is also a union's branch, an enum's symbol, a boolean false
// or the length of a block; a []byte is copied as it is.
func avro(values ...any) string {
	var b []byte
	for _, v := range values {
		switch v := v.(type) {
		case int:
			b = binary.AppendVarint(b, int64(v))
		case string:
			b = append(binary.AppendVarint(b, int64(len(v))), v...)
		case float32:
			b = binary.LittleEndian.AppendUint32(b, math.Float32bits(v))
		case float64:
			b = binary.LittleEndian.AppendUint64(b, math.Float64bits(v))
		case []byte:
			b = append(b, v...)
		default:
			panic(fmt.Sprintf("no Avro encoding of %T", v))
		}
	}
	return string(b)
}

// protobuf encodes pairs of a field number and a value.
func protobuf(pairs ...any) string {
	var b []byte
	for ; len(pairs) > 0; pairs = pairs[2:] {
		number := protowire.Number(pairs[0].(int))
		switch v := pairs[1].(type) {
		case int:
			b = protowire.AppendVarint(protowire.AppendTag(b, number, protowire.VarintType), uint64(v))
		case string:
			b = protowire.AppendString(protowire.AppendTag(b, number, protowire.BytesType), v)
		case float64:
			b = protowire.AppendFixed64(protowire.AppendTag(b, number, protowire.Fixed64Type), math.Float64bits(v))
		default:
			panic(fmt.Sprintf("no Protobuf encoding of %T", v))
		}
	}
	return string(b)
}

// startWithSchema starts a sink whose columns come from schemas.
func (f *fixture) startWithSchema(kind, schema string) (prefix string) {
	f.t.Helper()
	f.start(harness.Options{})
	prefix = f.register(kind, schema)
	f.spec.Iceberg.Columns = api.IcebergColumnsSchema
	f.put()
	return prefix
}

func testRaw(f *fixture) {
	f.run(harness.Options{})
	f.storeSecret()
	f.createTopic(topic, 2, nil)
	headers := []record.RecordHeader{{Key: []byte("h"), Value: []byte("1")}, {Key: []byte("h")}, {Key: []byte("é"), Value: []byte{}}}
	f.produce(0, record.Record{Timestamp: noon + 1, Key: []byte("k"), Value: []byte("\x00\xff"), Headers: headers},
		record.Record{Timestamp: noon, Key: []byte{}, Value: []byte{}})
	f.produce(1, record.Record{Timestamp: 0}, record.Record{Timestamp: -1})
	f.put()
	if s := f.awaitEnd(4); s.Status.SinkCounts != (api.SinkCounts{Delivered: 4}) {
		f.t.Errorf("the counts are %+v", s.Status.SinkCounts)
	}
	s := f.read("true")
	check(f.t, s.compare(f.t, nil, []string{
		`{"partition": 0, "offset": 0, "timestamp": "2024-02-29T12:00:00.001000Z", "key": "b:k", "value": "b:\u0000\u00ff",
		  "headers": [{"key": "h", "value": "b:1"}, {"key": "h", "value": null}, {"key": "é", "value": "b:"}]}`,
		`{"partition": 0, "offset": 1, "timestamp": "` + noonText + `", "key": "b:", "value": "b:", "headers": []}`,
		`{"partition": 1, "offset": 0, "timestamp": "1970-01-01T00:00:00Z", "headers": []}`,
		`{"partition": 1, "offset": 1, "headers": []}`,
	}))
	s.expectColumns(f.t, "key binary", "value binary", "headers list<struct<key string, value binary>>", "timestamp timestamptz",
		"partition int", "offset long")
}

const avroTypes = `{"type": "record", "name": "All", "fields": [
	{"name": "ok", "type": "boolean"}, {"name": "i", "type": "int"}, {"name": "l", "type": "long"},
	{"name": "f", "type": "float"}, {"name": "d", "type": "double"}, {"name": "s", "type": "string"},
	{"name": "b", "type": "bytes"}, {"name": "x", "type": {"type": "fixed", "name": "X", "size": 2}},
	{"name": "e", "type": {"type": "enum", "name": "E", "symbols": ["A", "B"]}},
	{"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
	{"name": "big", "type": {"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": 0}},
	{"name": "day", "type": {"type": "int", "logicalType": "date"}},
	{"name": "clock", "type": {"type": "int", "logicalType": "time-millis"}},
	{"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
	{"name": "local", "type": {"type": "long", "logicalType": "local-timestamp-micros"}},
	{"name": "note", "type": ["null", "string"]},
	{"name": "items", "type": {"type": "array", "items": {"type": "record", "name": "Item", "fields": [
		{"name": "sku", "type": "string"}, {"name": "sizes", "type": {"type": "array", "items": ["null", "int"]}}]}}},
	{"name": "by", "type": {"type": "map", "values": ["null", "Item"]}},
	{"name": "top", "type": ["null", "Item"]},
	{"name": "either", "type": ["int", "string"]}]}`

func testAvro(f *fixture) {
	prefix := f.startWithSchema("AVRO", avroTypes)
	f.write(
		prefix+avro([]byte{1}, math.MinInt32, math.MaxInt64, float32(1.5), -2.25, "é", "\xff", []byte("xy"), 1,
			"\xcf\xc7", "\x01\x00\x00\x00\x00\x00\x00\x00\x00", 19782, 3_723_004, noon, -1, 1, "n",
			2, "a", 3, 1, 7, 0, 1, 8, 0, "b", 0, 0, // items
			2, "k", 1, "c", 0, "none", 0, 0, // by
			1, "t", 1, 0, 0, 1, "text"),
		prefix+avro(0, 0, 0, float32(0.5), 0.5, "", "", []byte("\x00\x00"), 0, "\x00", "\xff", -1, 0, 0, 0, 0, 0, 0, 0, 0, 5),
	)
	f.awaitEnd(2)
	s := f.expect(
		`{"wasmill_offset": 0, "ok": true, "i": -2147483648, "l": 9223372036854775807, "f": 1.5, "d": -2.25, "s": "é",
		  "b": "b:\u00ff", "x": "b:xy", "e": "B", "price": "-123.45", "big": "18446744073709551616", "day": "2024-02-29",
		  "clock": "01:02:03.004000", "at": "`+noonText+`", "local": "1969-12-31T23:59:59.999999", "note": "n",
		  "items": [{"sku": "a", "sizes": [7, null, 8]}, {"sku": "b", "sizes": []}],
		  "by": {"k": {"sku": "c", "sizes": []}, "none": null}, "top": {"sku": "t", "sizes": [null]}, "either": "\"text\""}`,
		`{"wasmill_offset": 1, "ok": false, "i": 0, "l": 0, "f": 0.5, "d": 0.5, "s": "", "b": "b:", "x": "b:\u0000\u0000", "e": "A",
		  "price": "0.00", "big": "-1", "day": "1969-12-31", "clock": "00:00:00", "at": "1970-01-01T00:00:00Z",
		  "local": "1970-01-01T00:00:00", "items": [], "by": {}, "either": "5"}`,
	)
	const item = "struct<sku string, sizes list<int>>"
	s.expectColumns(f.t, "ok boolean", "i int", "l long", "f float", "d double", "s string", "b binary", "x binary", "e string",
		"price decimal(9, 2)", "big decimal(38, 0)", "day date", "clock string", "at timestamptz", "local timestamp", "note string",
		"items list<"+item+">", "by map<string, "+item+">", "top "+item, "either string")
	// Wrong statistics would make a reader skip the file.
	for where, offset := range map[string]int{
		"i < 0": 0, "l > 1": 0, "d < 0": 0, "s = 'é'": 0, "price < -100.00": 0, "big < 0": 1, "day < '1970-01-01'": 1,
		"top.sku = 't'": 0, "note IS NULL": 1, "note IS NOT NULL": 0,
	} {
		for reader, rows := range f.read(where).Rows {
			if len(rows) != 1 || fmt.Sprint(rows[0]["wasmill_offset"]) != fmt.Sprint(offset) {
				f.t.Errorf("for %s, %s reads %v, want offset %d", where, reader, rows, offset)
			}
		}
	}
}

func testProtobuf(f *fixture) {
	prefix := f.startWithSchema("PROTOBUF", `syntax = "proto3"; import "google/protobuf/timestamp.proto";
		message All {
			int32 i = 1; uint32 u = 2; uint64 big = 3; double d = 4; bytes b = 5; Kind kind = 6; optional string note = 7;
			google.protobuf.Timestamp at = 8; repeated Item items = 9; map<int32, string> names = 10; Item top = 11;
			oneof choice { string text = 12; sint64 number = 13; }
			message Item { string sku = 1; repeated int64 sizes = 2; }
			enum Kind { A = 0; B = 1; }
		}`)
	f.write(prefix+protobuf(1, -1, 2, math.MaxUint32, 3, -1, 4, 1.5, 5, "\xff", 6, 1, 7, "", 8, protobuf(1, noon/1000, 2, 1999),
		9, protobuf(1, "a", 2, "\x07\x08"), 9, "", 10, protobuf(1, 5, 2, "five"), 11, protobuf(2, 9), 13, 3), prefix)
	f.awaitEnd(2)
	const item = "struct<sku string, sizes list<long>>"
	f.expect(
		`{"wasmill_offset": 0, "i": -1, "u": 4294967295, "big": "18446744073709551615", "d": 1.5, "b": "b:\u00ff", "kind": "B",
		  "note": "", "at": "2024-02-29T12:00:00.000001Z", "items": [{"sku": "a", "sizes": [7, 8]}, {"sku": "", "sizes": []}],
		  "names": {"5": "five"}, "top": {"sku": "", "sizes": [9]}, "number": -2,
		  "wasmill_extra": {"/at": {"seconds": 1709208000, "nanos": 1999}}}`,
		`{"wasmill_offset": 1, "i": 0, "u": 0, "big": "0", "d": 0.0, "b": "b:", "kind": "A", "items": [], "names": {}}`,
	).expectColumns(f.t, "i int", "u long", "big decimal(20, 0)", "d double", "b binary", "kind string", "note string",
		"at timestamptz", "items list<"+item+">", "names map<string, string>", "top "+item, "text string", "number long")
}

const jsonTypes = `{"type": "object", "properties": {
	"id": {"type": "integer"}, "score": {"type": "number"}, "ok": {"type": "boolean"}, "note": {"type": ["string", "null"]},
	"at": {"type": "string", "format": "date-time"}, "day": {"type": "string", "format": "date"},
	"tags": {"type": "array", "items": {"type": "string"}}, "counts": {"type": "object", "additionalProperties": {"type": "integer"}},
	"user": {"type": "object", "properties": {"name": {"type": "string"}}}, "any": {}}}`

func testJSONSchema(f *fixture) {
	prefix := f.startWithSchema("JSON", jsonTypes)
	f.write(prefix+`{"id": 9007199254740993, "score": 2, "ok": true, "note": "\ud83d\ude00\n", "at": "2024-02-29T13:30:00.5+01:30",
		"day": "2024-02-29", "tags": ["a", ""], "counts": {"x": 1}, "user": {"name": "Ann"}, "any": [1,{"a":null}]}`,
		prefix+`{"id": 1e2, "note": null, "tags": [], "counts": {}, "user": {}}`)
	f.awaitEnd(2)
	f.expect(
		`{"wasmill_offset": 0, "id": 9007199254740993, "score": 2.0, "ok": true, "note": "😀\n", "at": "2024-02-29T12:00:00.500000Z",
		  "day": "2024-02-29", "tags": ["a", ""], "counts": {"x": 1}, "user": {"name": "Ann"}, "any": "[1,{\"a\":null}]"}`,
		`{"wasmill_offset": 1, "id": 100, "tags": [], "counts": {}, "user": {"name": null}}`,
	).expectColumns(f.t, "id long", "score double", "ok boolean", "note string", "at timestamptz", "day date", "tags list<string>",
		"counts map<string, long>", "user struct<name string>", "any string")
}

func testPlainJSON(f *fixture) {
	f.start(harness.Options{})
	f.register("JSON", jsonTypes)
	f.spec.Iceberg.Subject = subject
	f.put()
	f.write(`{"id": 1}`, `{"id": 2, "new": [1.50], "a/b.c": 1, "ID": 3, "wasmill_offset": 9, "user": {"name": "Ann", "age": 30}}`)
	f.awaitEnd(2)
	f.expect(`{"wasmill_offset": 0, "id": 1}`, `{"wasmill_offset": 1, "id": 2, "user": {"name": "Ann"},
		"wasmill_extra": {"/new": [1.50], "/a~1b.c": 1, "/ID": 3, "/wasmill_offset": 9, "/user/age": 30}}`)
}

// The schema has no list or map of structs, because PyIceberg reads their nulls as empty.
func testTombstone(f *fixture) {
	f.write(f.startWithSchema("JSON", jsonTypes) + `{"id": 1}`)
	f.produce(0, record.Record{Timestamp: noon, Key: []byte("gone")})
	f.awaitEnd(2)
	check(f.t, f.read("id IS NULL").compare(f.t, nil, []string{
		`{"wasmill_partition": 0, "wasmill_offset": 1, "wasmill_timestamp": "` + noonText + `", "wasmill_key": "b:gone", "wasmill_headers": []}`,
	}))
}

func testRequiredColumn(f *fixture) {
	f.start(harness.Options{})
	f.register("JSON", jsonTypes)
	call(f.t, "POST", f.catalog.URL+"/v1/namespaces", `{"namespace": ["`+f.namespace+`"]}`, nil)
	for i, tt := range []struct {
		column, subject string
		refused         bool
	}{{"id", subject, false}, {"other", subject, true}, {"id", "", true}} {
		table := fmt.Sprint("table", i) // a sink that was accepted adds columns to its table
		call(f.t, "POST", f.catalog.URL+"/v1/namespaces/"+f.namespace+"/tables", `{"name": "`+table+`", "schema": {"type": "struct",
			"fields": [{"id": 1, "name": "`+tt.column+`", "type": "long", "required": true}]}}`, nil)
		f.spec.Iceberg.Table, f.spec.Iceberg.Subject = f.namespace+"."+table, tt.subject
		_, err := f.sinks().Put(deadline(f.t), fmt.Sprint(sink, i), f.spec)
		if (err != nil) != tt.refused || err != nil && !strings.Contains(err.Error(), "required column "+tt.column) {
			f.t.Errorf("%+v: %v", tt, err)
		}
	}
}

func testAvroEvolution(f *fixture) {
	const decimal = `{"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "scale": 1, "precision": `
	first := f.startWithSchema("AVRO", `{"type": "record", "name": "R", "fields": [
		{"name": "n", "type": "int"}, {"name": "f", "type": "float"}, {"name": "old", "type": "string"}, {"name": "gone", "type": "string"},
		{"name": "items", "type": {"type": "array", "items": {"type": "record", "name": "I", "fields": [{"name": "a", "type": "int"}]}}},
		`+decimal+`4}}]}`)
	oldValue := first + avro(-1, float32(1.5), "x", "g", 1, 2, 0, "\xf1")
	f.write(oldValue)
	f.awaitEnd(1)
	call(f.t, "PUT", f.broker.URL+"/config/"+subject, `{"compatibility": "NONE"}`, nil) // Avro does not promote decimals
	second := f.register("AVRO", `{"type": "record", "name": "R", "fields": [
		{"name": "added", "type": "string", "default": ""},
		{"name": "n", "type": "long"}, {"name": "f", "type": "double"}, {"name": "new", "aliases": ["old"], "type": "string"},
		{"name": "items", "type": {"type": "array", "items": {"type": "record", "name": "I", "fields": [
			{"name": "b", "type": ["null", "string"], "default": null}, {"name": "a", "type": "long"}]}}},
		`+decimal+`20}}]}`)
	f.write(oldValue, second+avro("a", 1<<40, 0.1, "y", 1, 1, "b", 1<<40, 0, "\x01\x00\x00\x00\x00\x00"), oldValue)
	f.awaitEnd(4)
	const oldRow = `"n": -1, "f": 1.5, "old": "x", "gone": "g", "items": [{"a": 2, "b": null}], "price": "-1.5"}`
	oldRows := []string{`{"wasmill_offset": 0, ` + oldRow, `{"wasmill_offset": 1, ` + oldRow, `{"wasmill_offset": 3, ` + oldRow}
	f.expect(append(oldRows, `{"wasmill_offset": 2, "added": "a", "n": 1099511627776, "f": 0.1, "old": "y",
		"items": [{"a": 1099511627776, "b": "b"}], "price": "109951162777.6"}`)...,
	).expectColumns(f.t, "n long", "f double", "old string", "gone string", "items list<struct<a long, b string>>",
		"price decimal(20, 1)", "added string")
	check(f.t, f.read("n < 0").compare(f.t, envelope, oldRows))
}

func testProtobufEvolution(f *fixture) {
	first := f.startWithSchema("PROTOBUF", `syntax = "proto3"; message M { int32 n = 1; string old = 2; }`)
	f.write(first + protobuf(1, 1, 2, "x"))
	f.awaitEnd(1)
	second := f.register("PROTOBUF", `syntax = "proto3"; message M { int64 n = 1; string new = 2; repeated string tags = 3; }`)
	f.write(second + protobuf(1, 1<<40, 2, "y", 3, "t"))
	f.awaitEnd(2)
	f.expect(`{"wasmill_offset": 0, "n": 1, "old": "x"}`, `{"wasmill_offset": 1, "n": 1099511627776, "old": "y", "tags": ["t"]}`).
		expectColumns(f.t, "n long", "old string", "tags list<string>")
}
