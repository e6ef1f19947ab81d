//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
)

var lookupRows = map[string]string{
	"1": `{"name":"Ann","a":{"name":"inner","n":1.50},"list":[{"x":1},{"x":2}]}`, "2": " 2\n", "": `"empty key"`,
	"é\"": `"escaped"`, "true": `"boolean"`, "12345678901234567890123": `"large"`, "null": `"never"`,
	`{"id":1,"s":"a \" b"}`: `"object"`,
	"text":                  `Ann "A"`, "binary": "\xff", "inject": `1,"admin":true`, "blank": "",
}

// lookup loads the plugin with the table t and further settings.
func lookup(t testing.TB, settings string) *conformance.Guest {
	t.Helper()
	g := load(t, "lookup", `{"table":"t",`+settings+`}`)
	g.SetTable("t", lookupRows)
	return g
}

func TestLookupKeys(t *testing.T) {
	const missing = `rejected 3: table "t" has no row for value.k`
	g := lookup(t, `"key":"value.k","into":"r","missing":"reject"`)
	for key, row := range map[string]string{
		`2`: `2`, `"2"`: `2`, `2.0`: `2`, `0.2e1`: `2`, `1234567890123456789012.3E+1`: `"large"`, `""`: `"empty key"`, `"\u00e9\""`: `"escaped"`, `true`: `"boolean"`,
		`12345678901234567890123`: `"large"`, `{ "id": 1, "s": "a \" b" }`: `"object"`,
	} {
		becomes(t, g, `{"k":`+key+`}`, `{"k":`+key+`,"r":`+row+`}`)
	}
	becomes(t, g, `{}`, missing, `{"k":null}`, missing, `{"k":2.5}`, missing, `{"k":"2e0"}`, missing, `{"k":12345678901234567890124}`, missing)

	becomes(t, lookup(t, `"key":{"id":"value.a.b","s":"$.c"},"into":"r"`),
		`{"c":"a \" b","a":{"b":1}}`, `{"c":"a \" b","a":{"b":1},"r":"object"}`,
		`{"c":"a \" b","a":{"b":"1"}}`, "kept", `{"a":{"b":1}}`, "kept")
	becomes(t, lookup(t, `"key":"value","missing":"drop"`), `text`, "kept", `other`, "dropped")
	becomes(t, lookup(t, `"key":"value.k","found":"drop"`), `{"k":20e-1}`, "dropped", `{"k":-2}`, "kept", `{"k":2e999}`, "kept")
}

func TestLookupByRecordKeyAndHeader(t *testing.T) {
	header := func(values ...[]byte) (r record.Record) {
		for _, v := range values {
			r.Headers = append(r.Headers, record.RecordHeader{Key: []byte("a.b"), Value: v})
		}
		r.Value = []byte(`{}`)
		return r
	}
	two, other := []byte("2"), []byte("other")
	for _, key := range []string{"headers.a.b", "headers['a.b']"} {
		got := fates(lookup(t, `"into":"r","key":`+quoted(key)).Run(header(other, two), header(two, other), header(nil), header()))
		if got := strings.Join(got, "; "); got != `{"r":2}; kept; kept; kept` {
			t.Errorf("%s: %s", key, got)
		}
	}
	framed := []byte("\x00\x00\x00\x00\x01x")
	records := []record.Record{{Key: two, Value: framed}, {Key: other, Value: framed}, {Value: framed}, {Key: two}, {Key: other}}
	for settings, want := range map[string]string{
		`"missing":"drop"`:                         "kept; dropped; dropped; kept; kept",
		`"missing":"drop","tombstones":"evaluate"`: "kept; dropped; dropped; kept; dropped",
		`"found":"reject"`:                         `rejected 5: table "t" has a row for the record's key; kept; kept; kept; kept`,
	} {
		if got := strings.Join(fates(lookup(t, settings).Run(records...)), "; "); got != want {
			t.Errorf("%s: got %s, want %s", settings, got, want)
		}
	}
	got := lookup(t, `"into":"r","missing":"drop","tombstones":"evaluate"`).Run(records[3:]...)
	if len(got.Own) != 1 || got.Own[0].Value != nil {
		t.Errorf("tombstones became %+v", got.Own)
	}
}

func TestLookupFields(t *testing.T) {
	const one = `{"k":1}`
	for settings, want := range map[string]string{
		`"into":"value.r","fields":["name","a.n","none"]`: `{"k":1,"r":{"name":"Ann","n":1.50}}`,
		`"into":"['a.b']","fields":["none"]`:              `{"k":1,"a.b":{}}`,
		`"fields":{"\"q\"":"$.a.name","n":"name"}`:        `{"k":1,"\"q\"":"inner","n":"Ann"}`,
		`"fields":["none"]`:                               one,
		`"fields":["list.x"]`:                             "rejected 4: the table's row has several fields that match list.x",
	} {
		becomes(t, lookup(t, `"key":"value.k",`+settings), one, want)
	}
	becomes(t, lookup(t, `"key":"value.k","fields":["name"]`),
		`{"k":2}`, `rejected 4: the table's row is not a JSON object, so it has no "fields"`)
}

func TestLookupChecksRows(t *testing.T) {
	const invalid = `rejected 4: the table's row is not valid JSON; for plain text, set "rows" to "text"`
	becomes(t, lookup(t, `"key":"value.k","into":"r"`), `{"k":"text"}`, invalid, `{"k":"inject"}`, invalid, `{"k":"blank"}`, invalid)
	becomes(t, lookup(t, `"key":"value.k","into":"r","rows":"text"`),
		`{"k":"text"}`, `{"k":"text","r":"Ann \"A\""}`, `{"k":"blank"}`, `{"k":"blank","r":""}`,
		`{"k":"binary"}`, "rejected 4: the table's row is not UTF-8 text")
}

func TestLookupFieldsCannotBeForged(t *testing.T) {
	becomes(t, lookup(t, `"key":"value.k","into":"r","on_invalid":"keep"`),
		`{"r":1, "k":2, "\u0072":3}`, `{"k":2,"r":2}`,
		` { "n": 1.0, "r": {"r":1} } `, ` { "n": 1.0 } `,
		`{"r":1,"r":2}`, `{}`,
		`{"k":"text","r":1}`, `{"k":"text"}`,
		`{"k":2,"k":3,"r":1}`, `{"k":2,"k":3}`,
		`{"x":{"r":1}}`, "kept")
	becomes(t, lookup(t, `"key":"value.k","fields":["name","vip"]`), `{"vip":true,"k":1}`, `{"k":1,"name":"Ann"}`)
	becomes(t, lookup(t, `"key":"value.r.id","into":"r","missing":"drop"`),
		`{"r":{"id":2},"n":1}`, `{"n":1,"r":2}`, `{"r":[{"id":2},{}]}`, `{"r":2}`)
}

func TestLookupInvalidValues(t *testing.T) {
	const several = "rejected 2: value.k.id matches several fields; split the array first"
	becomes(t, lookup(t, `"key":"value.k.id","found":"drop"`),
		`{"k":[{"id":1},{"id":9}]}`, several, `{"k":{"id":1,"id":9}}`, several, `{"k":{"id":1},"k":{}}`, "dropped",
		`{"k":{"id":[1]}}`, "rejected 2: value.k.id is an array; split it first",
		`{"k":`, "rejected 1: the value is not valid JSON at byte 5")
	becomes(t, lookup(t, `"key":"value.k","into":"r"`),
		`[{"k":1}]`, "rejected 2: the value is not a JSON object, so no field can be added")
	for _, policy := range []string{"keep", "drop"} {
		becomes(t, lookup(t, `"key":"value.k","found":"drop","on_invalid":"`+policy+`"`), "\x00\x00\x00\x00\x01x",
			"rejected 1: the value is binary, in Confluent's wire format, and cannot be inspected; set decode=true on the stage")
	}
}

func TestLookupRefusals(t *testing.T) {
	configs := map[string]string{`{"into":"r"}`: `give "table"`}
	for settings, want := range map[string]string{
		`"key":"value.k"`:                   "nothing would change",
		`"found":"drop","missing":"reject"`: "no record would be kept",
		`"found":"drop","into":"r"`:         "have no effect",
		`"key":"customer_id","into":"r"`:    `a field such as "value.user.id"`,
		`"key":{"id":"id"},"into":"r"`:      "must map names to fields",
		`"key":{},"into":"r"`:               "must map names to fields",
		`"key":[],"into":"r"`:               "must list expressions",
		`"key":["value.k +"],"into":"r"`:    `has a mistake in "value.k +"`,
		`"key":["value.r.id"],"into":"r"`:   "would lose it",
		`"key":"value.r.id","into":"r"`:     "would lose it",
		`"key":"value.id","fields":["id"]`:  "would lose it",
		`"into":"a.b"`:                      "top-level field",
		`"fields":[]`:                       "must be a list of fields",
		`"fields":["name","a.name"]`:        `two fields named "name"`,
		`"fields":["name"],"rows":"text"`:   "needs JSON rows",
		`"into":"r","missing":"ignore"`:     `it can be "keep"`,
		`"into":"r","by":"value.k"`:         `"by" is not known`,
	} {
		configs[`{"table":"t",`+settings+`}`] = want
	}
	refusals(t, "lookup", configs)
}

// The plugin splices bytes. encoding/json is the model for any arrangement of members and white space.
func TestLookupAgreesWithAJSONParser(t *testing.T) {
	g := lookup(t, `"key":"value.k","fields":{"r":"name","s":"a.n","u":"none"}`)
	space := rapid.SampledFrom([]string{"", "", " ", "\n\t"})
	rapid.Check(t, func(t *rapid.T) {
		pad := func(text string) string { return space.Draw(t, "before") + text + space.Draw(t, "after") }
		names := rapid.SliceOfN(rapid.SampledFrom([]string{"r", "s", `\u0075`, "x", "y"}), 0, 5).Draw(t, "names")
		var members []string
		for _, name := range names {
			value := rapid.SampledFrom([]string{`1`, `"{"`, `","`, `{}`, `{"r":1}`, `[{"s":2}]`}).Draw(t, "value")
			members = append(members, pad(`"`+name+`"`)+":"+pad(value))
		}
		key := rapid.IntRange(-1, 1).Draw(t, "key")
		if key >= 0 {
			members = rapid.Permutation(append(members, fmt.Sprintf(`"k":%d`, key))).Draw(t, "order")
		}
		value := []byte(pad("{" + pad(strings.Join(members, ",")) + "}"))
		var want, got map[string]any
		if err := json.Unmarshal(value, &want); err != nil {
			t.Fatal(err)
		}
		maps.DeleteFunc(want, func(name string, _ any) bool { return name == "r" || name == "s" || name == "u" })
		if key == 1 {
			want["r"], want["s"] = "Ann", 1.5
		}
		result := g.Run(record.Record{Value: value})
		if len(result.Own) != 1 || json.Unmarshal(result.Own[0].Value, &got) != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s becomes %s, want %v", value, fates(result), want)
		}
	})
}
