package rows

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
)

// write is a value of a version, and the cells that it must fill.
type write struct {
	version int
	value   any // plain JSON as a string, the wire format, or nil to only register the version
	want    string
}

// story is the versions of a subject, and the writes to its table.
type story struct {
	columns []iceberg.NestedField // that the table has at first
	// versions are the fields of Avro records, or whole schemas. "" deletes all earlier ones permanently.
	versions []string
	writes   []write
}

// softDeleted is a prefix of versions.
const softDeleted = "deleted "

var noise = regexp.MustCompile(`\S+=<null>\S+|wasmill_(offset|partition|timestamp)\S+|@\d+,\d+|\\`)

// run registers each version just before its first write.
func (s story) run(t *testing.T) { s.runWith(t, func(*Evolution, int) {}) }

// runWith lets prepare set the options for each write.
func (s story) runWith(t *testing.T, prepare func(e *Evolution, write int)) {
	var schemas []*schema.Schema
	var types []*schema.DataType
	history, e := new(schema.TypeHistory), Evolve(s.columns, 20, Typed)
	for i, w := range s.writes {
		for len(types) <= w.version {
			text, deleted := strings.CutPrefix(s.versions[len(types)], softDeleted)
			d := schema.Definition{Type: schema.Avro, Text: text}
			switch {
			case d.Text == "":
				history, schemas, types = new(schema.TypeHistory), append(schemas, nil), append(types, nil)
				continue
			case strings.HasPrefix(d.Text, `{"name"`):
				d.Text = `{"type":"record","name":"R","fields":[` + d.Text + `]}`
			case strings.HasPrefix(d.Text, "message"):
				d.Type, d.Text = schema.Protobuf, `syntax = "proto3"; `+d.Text
			case strings.HasPrefix(d.Text, `{"properties"`):
				d.Type = schema.JSON
			}
			compiled, err := schema.Compile(schema.Source{Definition: d})
			check(t, err)
			schemas, types = append(schemas, compiled), append(types, compiled.DataType(""))
			history.Add(types[len(types)-1], deleted)
		}
		if w.value == nil {
			continue
		}
		prepare(e, i)
		e.Add(types[w.version])
		e = Evolve(e.Fields, e.LastColumnID, Typed)
		prepare(e, i)
		if e.Add(types[w.version]); e.Changed {
			t.Errorf("version %d changes the columns twice: %v", w.version, e.Fields)
		}
		l, err := NewLayout(iceberg.NewSchema(0, e.Fields...), Typed)
		check(t, err)
		w.check(t, &table{e, l, l.NewBatch()}, schemas[w.version], l.Plan(types[w.version]))
	}
}

// check adds the value directly, if that is possible, and from its JSON form.
func (w write) check(t *testing.T, tb *table, s *schema.Schema, plan *Plan) {
	row := Row{Record: &record.Record{}, Plan: plan}
	if text, ok := w.value.(string); ok {
		row.JSON, row.Plain = []byte(text), true
	} else {
		row.Value = w.value.([]byte)
		typed, err := s.DecodeTyped(nil, nil, row.Value)
		check(t, err)
		row.JSON, row.Choices = typed.JSON, typed.Choices
		tb.batch.AddAvro(row)
	}
	got := []string{"refused"}
	if tb.batch.Add(row) == nil {
		got, _ = tb.read(t, "")
	}
	for _, cells := range got {
		if cells = strings.Join(strings.Fields(noise.ReplaceAllString(cells, "")), " "); cells != w.want {
			t.Errorf("version %d, %s:\n%s; want\n%s", w.version, row.JSON, cells, w.want)
		}
	}
}

func tell(t *testing.T, stories map[string]story) {
	for name, s := range stories {
		t.Run(name, s.run)
	}
}

func stringColumns(names ...string) (columns []iceberg.NestedField) {
	for i, name := range names {
		columns = append(columns, iceberg.NestedField{ID: i + 1, Name: name, Type: iceberg.StringType{}})
	}
	return columns
}

func TestFieldsKeepTheirColumns(t *testing.T) {
	const mail, email = `{"name":"mail","type":"string"}`, `{"name":"email","type":"string"}`
	const both, reserved = mail + "," + email, `{"name":"_deleted","type":"string"}`
	versions := []string{mail, `{"name":"email","aliases":["mail"],"type":"string"}`, email, both, mail, "", both}
	a, ab := avro(1, "a"), avro(1, "a", 1, "b")
	tell(t, map[string]story{
		"alias without records": {nil, versions, []write{{0, a, "mail=a"}, {2, a, "mail=a"}}},
		"old record last":       {nil, versions, []write{{2, a, "email=a"}, {0, a, "email=a"}}},
		"name reused": {nil, versions, []write{
			{0, a, "mail=a"}, {3, ab, "mail=b mail_=a"}, {4, a, "mail_=a"}, {0, a, "mail=a"}, {6, ab, "mail=b mail_=a"},
		}},
		"reused name first": {nil, versions, []write{{4, a, "mail=a"}, {0, a, "email=a"}, {3, ab, "email=b mail=a"}}},
		"history deleted":   {nil, versions, []write{{0, a, "mail=a"}, {1, a, "mail=a"}, {6, ab, "mail=b mail_=a"}}},
		"already split":     {stringColumns("mail", "email"), versions, []write{{2, a, "email=a"}, {3, ab, "email=b mail=a"}}},
		"plain JSON": {nil, versions, []write{
			{2, `{"mail":"a"}`, "email=a"}, {2, `{"mail":"a","email":"b"}`, `email=b wasmill_extra={"/mail":"a"}`},
		}},
		"removed": {nil, []string{both, email}, []write{{0, ab, "email=b mail=a"}, {1, `{"mail":"a"}`, "mail=a"}, {1, a, "email=a"}}},
		"Protobuf": {nil, []string{"message M { string a = 1; }", "message M { string b = 1; }", "message M { int32 c = 1; }"},
			[]write{{0, `{"a":"x"}`, "a=x"}, {1, `{"b":"x"}`, "a=x"}, {2, `{"c":1}`, "c=1"}}},
		"other case": {stringColumns("MAIL"), versions, []write{{0, a, "MAIL=a"}}},
		"both cases": {nil, []string{mail + `,{"name":"Mail","type":"string"}`, `{"name":"Mail","type":"string"}`},
			[]write{{0, ab, `mail=a wasmill_extra={"/Mail":"b"}`}, {1, a, `wasmill_extra={"/Mail":"a"}`}}},
		"reserved": {nil, []string{reserved, reserved + `,{"name":"_deleted_","type":"string"}`},
			[]write{{0, a, "_deleted_=a"}, {1, ab, "_deleted_=a _deleted__=b"}}},
		"reserved column": {stringColumns("_deleted"), []string{reserved}, []write{{0, a, "_deleted=a"}}},
		"escaped column":  {stringColumns("_deleted_"), []string{reserved}, []write{{0, a, "_deleted_=a"}}},
	})
}

// stringsMessage returns a message whose string fields are numbered from 1. "-" skips a number.
func stringsMessage(message string, names ...string) string {
	text := "message " + message + " {"
	for i, name := range names {
		if name != "-" {
			text += fmt.Sprintf(" optional string %s = %d;", name, i+1)
		}
	}
	return text + " }"
}

func TestColumnHasOneProtobufNumber(t *testing.T) {
	m := func(names ...string) string { return stringsMessage("M", names...) }
	const header = "\x00\x00\x00\x00\x01\x00"
	one, two, both := []byte(header+"\x0a\x011"), []byte(header+"\x12\x012"), []byte(header+"\x0a\x011\x12\x012")
	const ab = "a=1 b=2"
	tell(t, map[string]story{
		"moved":           {nil, []string{m("a"), m("-", "a")}, []write{{0, one, "a=1"}, {1, two, "a_=2"}, {0, one, "a=1"}}},
		"old record last": {nil, []string{m("a"), m("-", "a")}, []write{{1, two, "a=2"}, {0, one, "a_=1"}, {1, two, "a=2"}}},
		"history deleted": {nil, []string{m("a"), "", m("-", "a")}, []write{{0, one, "a=1"}, {2, two, "a_=2"}}},
		"swapped":         {nil, []string{m("a", "b"), m("b", "a")}, []write{{0, both, ab}, {1, both, ab}, {0, both, ab}}},
		"number of another": {nil, []string{m("a", "b"), m("c", "a"), m("b", "a")}, []write{
			{0, both, ab}, {1, both, ab}, {2, both, ab}, {0, both, ab},
		}},
		"name reused":   {nil, []string{m("a"), m("old", "a")}, []write{{0, one, "a=1"}, {1, both, "a=1 a_=2"}}},
		"number reused": {nil, []string{m("a", "b"), m("-", "b"), m("c", "b")}, []write{{0, both, ab}, {2, both, "b=2 c=1"}}},
		"two messages": {nil, []string{m("a", "b"), "", stringsMessage("N", "b", "a")}, []write{
			{0, both, ab}, {2, both, `a=2 b=1 wasmill_extra={"types":{"":"N"}}`}, {0, both, ab},
		}},
		"released table": {stringColumns("a"), []string{m("a"), m("-", "a")}, []write{{1, two, "a=2"}, {0, one, "a_=1"}}},
		"released, swap ahead": {stringColumns("a", "b"), []string{m("a", "b"), m("b", "a")}, []write{
			{1, nil, ""}, {0, both, ab}, {1, both, ab},
		}},
	})
}

func TestPlainJSONMixesNoFields(t *testing.T) {
	m := func(names ...string) string { return stringsMessage("M", names...) }
	const mail, email = `{"name":"mail","type":"string"}`, `{"name":"email","aliases":["mail"],"type":"string"}`
	tell(t, map[string]story{
		"moved": {nil, []string{m("a", "b"), m("-", "b", "a")}, []write{
			{0, `{"a":"1"}`, "a=1"}, {1, `{"a":"1"}`, "refused"}, {1, `{"a":null,"b":"2"}`, "b=2"},
		}},
		"swapped": {nil, []string{m("a", "b"), m("b", "a")}, []write{{1, `{"a":"1","b":"2"}`, "refused"}}},
		"other names tell": {nil, []string{m("a", "b"), m("c", "a")}, []write{
			{0, `{"a":"1","b":"2"}`, "a=1 b=2"}, {1, `{"c":"1","a":"2"}`, "a=1 b=2"}, {1, `{"a":"1","b":"2"}`, "a=1 b=2"}, {1, `{"a":"1"}`, "refused"},
		}},
		"soft-deleted": {nil, []string{softDeleted + m("a"), m("-", "a")}, []write{{0, `{"a":"1"}`, "a=1"}, {1, `{"a":"2"}`, "a_=2"}}},
		"Avro": {nil, []string{mail, email, `{"name":"email","type":"string"},` + mail}, []write{
			{0, `{"mail":"1"}`, "mail=1"}, {2, `{"email":"1","mail":"2"}`, "mail=1 mail_=2"}, {2, `{"mail":"1"}`, "refused"},
		}},
	})
}

// typesOfC returns versions of a record with the one field c.
func typesOfC(types ...string) []string {
	for i, typ := range types {
		if typ != "" {
			types[i] = `{"name":"c","type":` + typ + `}`
		}
	}
	return types
}

func TestValuesKeepTheirMeaning(t *testing.T) {
	const on = `{"type":"record","name":"On","fields":[{"name":"n","type":"long"}]}`
	const text, union, millis = `"string"`, `["string","long"]`, `{"type":"long","logicalType":"timestamp-millis"}`
	off := strings.Replace(on, "On", "Off", 1)
	events, a, unionA := "["+on+","+off+"]", avro(1, "a"), avro(0, 1, "a")
	tell(t, map[string]story{
		"branches": {nil, typesOfC(`{"type":"array","items":` + events + `}`), []write{
			{0, avro(2, 1, 7, 0, 7, 0), `c.element={"n":7} c.element={"n":7} wasmill_extra={"types":{"/c/0":"Off","/c/1":"On"}}`},
		}},
		"quadratic pointers": {nil, typesOfC(`{"type":"map","values":{"type":"array","items":["int","long"]}}`), []write{
			{0, avro(1, 10_000, strings.Repeat("k", 10_000), 1000, strings.Repeat("\x00", 2000), 0, 0), "refused"},
		}},
		"record to union": {nil, typesOfC(on, events), []write{{0, avro(7), "c.n=7"}, {1, avro(1, 7), `c.n=7 wasmill_extra={"types":{"/c":"Off"}}`}}},
		"top-level union": {nil, []string{on, events}, []write{{0, avro(7), "n=7"}, {1, avro(1, 7), `n=7 wasmill_extra={"types":{"":"Off"}}`}}},
		"two schemas":     {nil, []string{on, "", off}, []write{{0, avro(7), "n=7"}, {2, avro(7), `n=7 wasmill_extra={"types":{"":"Off"}}`}}},
		"string to union": {nil, typesOfC(text, "", union), []write{{0, a, "c=a"}, {2, unionA, "c=a"}, {2, avro(1, 5), `c=5 wasmill_extra={"/c":5}`}}},
		"union to string": {nil, typesOfC(union, text), []write{{0, unionA, `c="a`}, {1, a, `c="a`}}}, // read trims the last quote
		"old text column": {stringColumns("c"), typesOfC(text, union), []write{{1, unionA, "c=a"}}},
		"old JSON column": {stringColumns("c"), typesOfC(union), []write{{0, unionA, `c="a`}}},
		"bytes to union":  {nil, typesOfC(`"bytes"`, `["bytes","long"]`), []write{{0, a, "c=a"}, {1, unionA, "c=a"}}},
		"time to union":   {nil, typesOfC(millis, `["string",`+millis+`]`), []write{{0, avro(1), "c=1000"}, {1, avro(1, 1), "c=1000"}}},
		"string to bytes": {nil, typesOfC(text, `"bytes"`), []write{{0, a, "c=a"}, {1, a, "c=a"}, {1, avro(1, "\xff"), `wasmill_extra={"/c":"/w=="}`}}},
		"int to double": {nil, typesOfC(`"int"`, `"double"`), []write{
			{0, avro(1), "c=1"}, {1, `{"c":2.0}`, "c=2"}, {1, `{"c":1.5}`, `wasmill_extra={"/c":1.5}`},
		}},
		"incompatible": {nil, typesOfC(`"int"`, text), []write{{0, avro(1), "c=1"}, {1, a, "refused"}}},
		"time unit": {nil, typesOfC(millis, strings.Replace(millis, "millis", "micros", 1)), []write{
			{1, avro(1), "c=1"}, {1, `{"c":1}`, "refused"}, {1, `{"c":"1970-01-01T00:00:01Z"}`, "c=1000000"},
		}},
		"object to any": {nil, []string{`{"properties":{"c":{"properties":{"s":{"type":"string"}}}}}`, `{"properties":{"c":{}}}`}, []write{
			{0, `{"c":{"s":"a"}}`, "c.s=a"}, {1, `{"c":{"s":"a"}}`, "c.s=a"}, {1, `{"c":1}`, `wasmill_extra={"/c":1}`},
		}},
	})
}

func TestAvroJSONEncoding(t *testing.T) {
	const address = `{"type":"record","name":"com.shop.Address","fields":[{"name":"city","type":["null","string"]}]}`
	const on, texts = `{"type":"record","name":"On","fields":[{"name":"n","type":"long"}]}`, `{"type":"map","values":"string"}`
	values := func(typ string, pairs ...string) story {
		s := story{versions: typesOfC(typ)}
		for pair := range slices.Chunk(pairs, 2) {
			s.writes = append(s.writes, write{0, `{"c":` + pair[0] + `}`, pair[1]})
		}
		return s
	}
	tell(t, map[string]story{
		"string": values(`["null","string"]`, `{"string":"x"}`, "c=x", `"x"`, "c=x", `{"other":"x"}`, `c={"other":"x"}`),
		"number": values(`["null","long"]`, `{"long":5}`, "c=5", `{"int":5}`, "c=5", `{"string":"x"}`, "refused"),
		"record": values(`["null",`+address+`]`,
			`{"com.shop.Address":{"city":{"string":"x"}}}`, "c.city=x", `{"Address":{"city":"x"}}`, "c.city=x", `{"city":"x"}`, "c.city=x"),
		"array": values(`["null",{"type":"array","items":["null","int"]}]`, `{"array":[{"int":1},{"int":2}]}`, "c.element=1 c.element=2"),
		"map": values(`["null",`+texts+`]`,
			`{"map":{"k":"v"}}`, "c.key=k c.value=v", `{"map":"v"}`, "c.key=map c.value=v", `{"string":"v"}`, "c.key=string c.value=v"),
		"unclear":   values(`["string",`+texts+`]`, `{"string":"x"}`, "refused", `{"k":"x"}`, `c={"k":"x"}`),
		"twins":     values("["+on+","+strings.Replace(on, "On", "Off", 1)+"]", `{"Off":{"n":7}}`, `c={"n":7} wasmill_extra={"types":{"/c":"Off"}}`),
		"bytes":     values(`["null","bytes"]`, `{"bytes":"YWJj"}`, "c=YWJj", `"YWJj"`, "c=abc", `{"bytes":"€"}`, "refused"),
		"decimal":   values(`["null",{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}]`, `{"bytes":"\u0004\u00d2"}`, "c=1234"),
		"time":      values(`["null",{"type":"long","logicalType":"timestamp-millis"}]`, `{"long":1}`, "c=1000", `{"long.timestamp-millis":1}`, "c=1000"),
		"recursive": values(`["null","R"]`, `{"R":{"c":{"R":{"c":null}}}}`, `c={"c":{"c":null}}`),
		"field named like a type": values(`["null",{"type":"record","name":"S","fields":[{"name":"string","type":"string"}]}]`,
			`{"string":"x"}`, "c.string=x"),
		"bytes beside a union": {nil, []string{`{"name":"a","type":["null","int"]},{"name":"b","type":["null","int"]},{"name":"c","type":"bytes"}`}, []write{
			{0, `{"a":{"int":1},"c":"YWJj"}`, "a=1 c=YWJj"}, {0, `{"a":1,"c":"YWJj"}`, "a=1 c=abc"}, {0, `{"a":{"int":1},"b":2,"c":"YWJj"}`, "refused"},
		}},
		"earlier version": {nil, []string{`{"name":"a","type":["null","string"]},{"name":"b","type":["null","int"]}`, `{"name":"c","type":"string","aliases":["a"]}`},
			[]write{{0, `{"a":"x"}`, "a=x"}, {1, `{"a":{"string":"x"},"b":{"int":1}}`, "a=x b=1"}}},
	})
}

func TestExistingColumnsAreFilled(t *testing.T) {
	column := func(typ iceberg.Type) []iceberg.NestedField {
		return []iceberg.NestedField{{ID: 1, Name: "c", Type: typ}}
	}
	debezium := typesOfC(`{"type":"long","connect.name":"io.debezium.time.Timestamp"}`)
	tell(t, map[string]story{
		"uuid": {column(iceberg.UUIDType{}), typesOfC(`"string"`, `{"type":"fixed","name":"U","size":16}`), []write{
			{0, `{"c":"61626364-6566-6768-696A-6b6c6d6e6f70"}`, "c=abcdefghijklmnop"}, {0, `{"c":"61"}`, `wasmill_extra={"/c":"61"}`},
			{1, avro("abcdefghijklmnop"), "c=abcdefghijklmnop"},
		}},
		"fixed": {column(iceberg.FixedTypeOf(2)), typesOfC(`"bytes"`), []write{{0, avro(2, "ab"), "c=ab"}, {0, avro(0), `wasmill_extra={"/c":""}`}}},
		"time": {column(iceberg.TimeType{}), typesOfC(`{"type":"int","logicalType":"time-millis"}`), []write{
			{0, avro(5), "c=5000"}, {0, `{"c":"00:00:01.5"}`, "c=1500000"},
		}},
		"integer keys": {
			column(&iceberg.MapType{KeyID: 2, KeyType: iceberg.Int32Type{}, ValueID: 3, ValueType: iceberg.Int32Type{}}),
			typesOfC(`{"type":"map","values":"int"}`),
			[]write{{0, avro(1, 1, "5", 6, 0), "c.key=5 c.value=6"}, {0, `{"c":{"5":6,"05":7}}`, `wasmill_extra={"/c":{"5":6,"05":7}}`}},
		},
		"Debezium in long": {column(iceberg.Int64Type{}), debezium, []write{{0, avro(5), "c=5"}}},
		"Debezium in timestamp": {column(iceberg.TimestampType{}), debezium, []write{
			{0, avro(5), "c=5000"}, {0, avro(int64(1e15)), `wasmill_extra={"/c":1000000000000000}`},
		}},
	})
}

func TestNoteGolden(t *testing.T) {
	const want = `See wasmill:{docs}. wasmill:{"fields":["b","a"],"renamed":true,"not":["c"],"numbers":{"M":2},"strings":"json","unit":"ms","type":"R","since":9}`
	n := note{Fields: []string{"b", "a"}, Not: []string{"c"}, Strings: jsonStrings, Unit: "ms", Type: "R", Since: 9}
	n.Numbers, n.Renamed = map[string]int{"M": 2}, true
	if got := n.writeTo(`See wasmill:{docs}. wasmill:{"since":9}`); got != want || n.writeTo(got) != got {
		t.Errorf("the comment is %s", got)
	}
}

func TestNumericColumnKeepsItsTimeUnit(t *testing.T) {
	const millis, micros = `{"type":"long","connect.name":"io.debezium.time.Timestamp"}`, `{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}`
	long := func(comment string) []iceberg.NestedField {
		return []iceberg.NestedField{{ID: 1, Name: "c", Type: iceberg.Int64Type{}, Doc: comment}}
	}
	tell(t, map[string]story{
		"finer": {long(""), typesOfC(millis, micros), []write{
			{0, avro(5), "c=5"}, {1, avro(5000), "c=5"}, {1, avro(-1), `c=-1 wasmill_extra={"/c":-1}`}, {0, avro(5), "c=5"}, {1, `{"c":5}`, "refused"},
		}},
		"coarser": {long(""), typesOfC(micros, "", millis), []write{
			{0, avro(5), "c=5"}, {2, avro(5), "c=5000"}, {2, avro(int64(1e17)), `wasmill_extra={"/c":100000000000000000}`},
		}},
		"list": {
			[]iceberg.NestedField{{ID: 1, Name: "c", Type: &iceberg.ListType{ElementID: 2, Element: iceberg.Int64Type{}}}},
			typesOfC(`{"type":"array","items":`+millis+`}`, `{"type":"array","items":`+micros+`}`),
			[]write{{0, avro(1, 5, 0), "c.element=5"}, {1, avro(1, 5000, 0), "c.element=5"}},
		},
		"unknown":    {long(""), typesOfC(millis, micros), []write{{1, avro(5000), "refused"}, {0, avro(5), "refused"}}},
		"stated":     {long(`wasmill:{"unit":"ms"}`), typesOfC(millis, micros), []write{{1, avro(5000), "c=5"}}},
		"misspelled": {long(`wasmill:{"unit":"millis"}`), typesOfC(micros), []write{{0, avro(5000), "refused"}}},
	})
	story{long(""), typesOfC(millis, micros), []write{{1, avro(5), "c=5"}, {0, avro(5), "c=5000"}}}.
		runWith(t, func(e *Evolution, _ int) { e.Empty = true })
}

// Each story begins with the columns that a sink below format version 18 has created.
func TestColumnsWithoutNotesKeepTheirValues(t *testing.T) {
	const mail, email = `{"name":"mail","type":"string"}`, `{"name":"email","type":"string"}`
	column := func(name string, typ iceberg.Type) []iceberg.NestedField {
		return []iceberg.NestedField{{ID: 1, Name: name, Type: typ}}
	}
	text, a := iceberg.StringType{}, avro(1, "a")
	for _, s := range []story{
		{column("c", iceberg.TimeType{}), typesOfC(`{"type":"int","logicalType":"time-millis"}`), []write{{0, avro(5), "c=5000"}}},
		{column("c", iceberg.Int64Type{}), typesOfC(`{"type":"long","connect.name":"io.debezium.time.Timestamp"}`), []write{{0, avro(5), "c=5"}}},
		{column("c", text), typesOfC(`["string","long"]`), []write{{0, avro(0, 1, "a"), `c="a`}}},
		{column("_deleted", text), []string{`{"name":"_deleted","type":"string"}`}, []write{{0, a, "_deleted=a"}}},
		{column("mail", text), []string{mail, `{"name":"email","aliases":["mail"],"type":"string"}`, mail + "," + email}, []write{
			{2, avro(1, "a", 1, "b"), "mail=b mail_=a"},
		}},
	} {
		s.run(t)
	}
}
