package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/script"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// editScript makes the edit that the key names.
const editScript = `export const paths = ["items.p", "first.p", "last.p", "x: number?", "y"];
const edits = {
  values(v) { [v.items[0].p, v.items[1].p] = [v.items[1].p, v.items[0].p]; },
  reverse(v) { v.items.reverse(); },
  both(v) { edits.values(v); edits.reverse(v); },
  fields(v) { [v.first, v.last] = [v.last, v.first]; },
  pop(v) { v.first = v.items.pop(); },
  push(v) { v.items.push({p: 3}); },
  rebuild(v) { v.items = v.items.map(item => ({p: 3 - item.p})); },
  nan(v) { v.y = 0 / 0; },
  infinity(v) { v.y = -1 / 0; },
  word(v) { v.y = "NaN"; },
};
export function each(v, out, record) {
  edits[record.key](v);
  out.keep();
}`

// TestDeclaredFieldsKeepWhatJSONOmits covers union branches, unknown fields, NaN and unset fields.
func TestDeclaredFieldsKeepWhatJSONOmits(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles JavaScript")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	for name, wasm := range map[string][]byte{
		"edit":   must(script.JavaScript.Module("edit.js", []byte(editScript)))(t),
		"mirror": wasmtest.Mirror(2),
		"filled": wasmtest.Declared(`{"fields":[{"name":"n","type":"i64","fill":true},{"name":"Note","fold":true,"type":"string","fill":true},
			{"name":"inner","type":"object","fields":[{"name":"n","type":"i64","fill":true}]}]}`),
	} {
		must(c.PutModule(deadline(t), name, wasm))(t)
	}
	register := func(subject string, language sr.SchemaType, text string) string {
		id := must(registryOf(t, b).CreateSchema(deadline(t), subject, sr.Schema{Type: language, Schema: text}))(t).ID
		return string([]byte{0, 0, 0, 0, byte(id)})
	}
	topics := map[string]string{}
	for _, tt := range schemaEdits(register) {
		name, found := topics[tt.stage]
		if !found {
			name = fmt.Sprint("t", len(topics))
			topics[tt.stage] = name
			topic(t, c, name, 1)
			cliOutput(t, b, "pipeline", "set", name, "--stage", tt.stage)
		}
		before := len(rows(t, c, name, 0))
		body := recordtest.Build(t, record.BuilderOptions{}, record.Record{Key: []byte(tt.key), Value: []byte(tt.value), Timestamp: time.Now().UnixMilli()})
		result, err := c.ProduceBatches(deadline(t), name, 0, body)
		if err == nil {
			err = result.Err()
		}
		got := values(rows(t, c, name, 0))[before:]
		if tt.failure == "" && !slices.Equal(got, []string{tt.want}) || tt.failure != "" && !strings.Contains(fmt.Sprint(err), tt.failure) {
			t.Errorf("%s, %s of %q: got %q, %v; want %q %s", tt.stage, tt.key, tt.value, got, err, tt.want, tt.failure)
		}
	}
}

// schemaEdit is a record for a stage. It has either the value that the stage stores, or a part of the failure.
type schemaEdit struct{ stage, key, value, want, failure string }

// schemaEdits takes a function that registers a schema, and returns the header of its values.
func schemaEdits(register func(subject string, language sr.SchemaType, text string) string) []schemaEdit {
	named := func(name, fields string) string {
		return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
	}
	twins := func(field string) string {
		return "[" + named("Add", `{"name":"`+field+`","type":"int"}`) + "," + named("Remove", `{"name":"`+field+`","type":"int"}`) + "]"
	}
	changes := `{"name":"items","type":{"type":"array","items":` + twins("p") + `}},
		{"name":"first","type":["Add","Remove"]},{"name":"last","type":["Add","Remove"]}`
	var (
		unions = register("unions", sr.TypeAvro, named("R", changes))
		wider  = register("wider", sr.TypeAvro, named("R", `{"name":"extra","type":`+named("E", "")+`},`+changes))
		parts  = register("parts", sr.TypeAvro, named("R", `{"name":"n","type":"int"},{"name":"parts","type":{"type":"array","items":`+twins("n")+`}}`))
		lists  = register("lists", sr.TypeProtobuf, `syntax="proto3"; message R { repeated I items=1; I first=2; I last=3; } message I { int32 p=1; }`) + "\x00"
		floats = register("floats", sr.TypeAvro, named("R", `{"name":"x","type":"float"},{"name":"y","type":"float"}`))
		text   = register("text", sr.TypeAvro, named("R", `{"name":"y","type":"string"}`))
		label  = register("label", sr.TypeProtobuf, `syntax="proto3"; message R { string y=1; }`) + "\x00"
		object = register("object", sr.TypeJSON, `{"type":"object"}`)
		nulls  = register("nulls", sr.TypeAvro, named("R", `{"name":"n","type":["null","int"]},{"name":"note","type":["null","string"]},
			{"name":"inner","type":["null",`+named("I", `{"name":"n","type":"int"}`)+`]}`))
		optional = register("optional", sr.TypeProtobuf, `syntax="proto3"; message R { optional int32 n=1; optional string note=2; R inner=3; }`) + "\x00"
		narrow   = register("narrow", sr.TypeProtobuf, `syntax="proto3"; message R { optional string note=2; }`) + "\x00"
		older    = register("older", sr.TypeAvro, named("R", `{"name":"n","type":"int"},{"name":"inner","type":`+named("I", "")+`}`))
		events   = register("events", sr.TypeAvro, named("R", `{"name":"n","type":"int"},{"name":"note","type":"string"},
			{"name":"inner","type":[`+named("Opened", "")+`,`+named("Paid", `{"name":"n","type":"int"}`)+`]}`))
	)
	const (
		add1, add2, remove1, remove2 = "\x00\x02", "\x00\x04", "\x02\x02", "\x02\x04"
		items, first, last           = "\x0a\x04", "\x12\x04", "\x1a\x04"
		a1, a2, b1, b2               = "\x08\x01\x10a", "\x08\x02\x10a", "\x08\x01\x10b", "\x08\x02\x10b" // with an unknown field
		nan, zero                    = "\x00\x00\xc0\x7f", "\x00\x00\x00\x00"
		decode                       = "edit,decode=true"
	)
	list := func(elements ...string) string {
		return string(byte(2*len(elements))) + strings.Join(elements, "") + "\x00"
	}
	avro := func(elements ...string) string { return list(elements...) + add1 + remove1 }
	return []schemaEdit{
		{decode, "values", unions + avro(add1, remove2), unions + avro(add2, remove1), ""},
		{decode, "reverse", unions + avro(add1, remove2), unions + avro(remove2, add1), ""},
		{decode, "reverse", unions + avro(add1, remove1), unions + avro(remove1, add1), ""},
		{decode, "both", unions + avro(add1, remove2), unions + avro(remove1, add2), ""},
		{decode, "fields", unions + avro(add1), unions + list(add1) + remove1 + add1, ""},
		{decode, "pop", unions + avro(add1, remove2), unions + list(add1) + remove2 + remove1, ""},
		{decode, "rebuild", unions + avro(remove1, remove2), unions + avro(remove2, remove1), ""},
		{decode, "rebuild", unions + avro(add1, remove2), "", "several branches"},
		{decode, "push", unions + avro(add1), "", "several branches"},
		{"edit,encode=subject:unions", "values", unions + avro(add1, remove2), unions + avro(add2, remove1), ""},
		{"edit,encode=prune:subject:unions", "values", wider + avro(add1, remove2), unions + avro(add2, remove1), ""},
		{"mirror,decode=true", "k", parts + "\x02" + list(add1, remove1), parts + "\x04" + list(remove1, add1), ""},

		{decode, "values", lists + items + a1 + items + b2, lists + items + a2 + items + b1, ""},
		{decode, "reverse", lists + items + a1 + items + b1, lists + items + b1 + items + a1, ""},
		{decode, "both", lists + items + a1 + items + b2, lists + items + b1 + items + a2, ""},
		{decode, "fields", lists + first + a1 + last + b2, lists + first + b2 + last + a1, ""},
		{decode, "pop", lists + items + a1 + items + b2, lists + items + a1 + first + b2, ""},
		{decode, "push", lists + items + a1, lists + items + a1 + "\x0a\x02\x08\x03", ""},
		{decode, "rebuild", lists + items + a1 + items + b2, "", "unknown fields"},

		{decode, "nan", floats + zero + zero, floats + zero + nan, ""},
		{decode, "nan", object + `{}`, "", "cannot hold the number NaN"},
		{"edit,encode=json", "nan", floats + zero + zero, "", "cannot hold the number NaN"},
		{"edit,encode=json", "nan", `{"y":"NaN"}`, "", "cannot hold the number NaN"},
		{"edit,encode=json", "nan", floats + nan + zero, "", "cannot hold the number NaN"},
		{"edit,encode=json", "word", floats + nan + zero, `{"x":"NaN","y":"NaN"}`, ""},
		{decode, "infinity", floats + nan + zero, floats + nan + "\x00\x00\x80\xff", ""},
		{decode, "nan", text + "\x00", "", "not a valid string"},
		{decode, "infinity", text + "\x00", "", "not a valid string"},
		{decode, "word", text + "\x00", text + "\x06NaN", ""},
		{decode, "nan", label, "", "not a valid string"},
		{"edit,encode=prune:subject:text", "nan", floats + zero + zero, "", "not a valid string"},
		{"edit,encode=subject:object", "nan", floats + zero + zero, "", "cannot hold the number NaN"},
		{"edit,encode=subject:floats", "nan", `{"x":0}`, floats + zero + nan, ""},

		{"filled,decode=true", "=", optional, optional, ""},
		{"filled,decode=true", "+", optional, optional + "\x08\x01", ""},
		{"filled,decode=true", "=", optional + "\x12\x00\x1a\x00", optional + "\x12\x00\x1a\x00", ""},
		{"filled,decode=true", "=", nulls + "\x00\x00\x00", nulls + "\x00\x00\x00", ""},
		{"filled,decode=true", "+", nulls + "\x00\x00\x00", nulls + "\x02\x02\x00\x00", ""},
		{"filled,decode=true", "=", narrow, narrow, ""},
		{"filled,decode=true", "+", narrow, "", `no field "n"`},
		{"filled,decode=true", "+", older + "\x02", older + "\x04", ""},
		{"filled,decode=true", "=", events + "\x02\x00\x00", events + "\x02\x00\x00", ""},
		{"filled,decode=true", "=", events + "\x02\x00\x02\x00", events + "\x02\x00\x02\x00", ""},
		{"filled,encode=subject:events", "=", events + "\x02\x00\x00", events + "\x02\x00\x00", ""},
		{"filled,decode=true", "=", object + `{"n":null}`, object + `{"n":0,"Note":"","inner":{"n":0}}`, ""},
		{"filled,encode=subject:optional", "=", narrow, optional + "\x08\x00\x1a\x02\x08\x00", ""}, // only note is in the input's schema
	}
}
