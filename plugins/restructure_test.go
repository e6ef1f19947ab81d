//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

func TestSplit(t *testing.T) {
	becomes(t, load(t, "split", `{}`),
		` [9007199254740993, "a", null, [1.10]] `, `9007199254740993, "a", null, [1.10]`,
		`[]`, "dropped",
		`{"a":[1]}`, "rejected 2: the value is not an array",
		`null`, "rejected 3: the value is missing or null")
	becomes(t, load(t, "split", `{"field":"$.orders[*].lines","on_missing":"keep","on_invalid":"drop"}`),
		`{"orders":[{"lines":[1,2]},{"lines":null},{"lines":[3]}]}`, "1, 2, 3",
		`{"orders":[{"lines":[1]},{"lines":2}]}`, "dropped",
		`{"orders":{"lines":[1,2]},`, "dropped",
		`{}`, "kept")
	becomes(t, load(t, "split", `{"field":"a.b","keep_parent":true}`),
		`{"a":[{"b":[1]},{"b":[2]}]}`, "rejected 2: a.b matches several fields; split the outer array first")
	becomes(t, load(t, "split", `{"lines":true}`), "a\r\n\n b\n", "a,  b")
	refusals(t, "split", map[string]string{
		`{"field":"a","lines":true}`: "either", `{"keep_parent":true}`: `needs a "field"`, `{"field":"a..b"}`: "empty key",
	})
}

func TestSplitRecordsInheritKeyAndHeaders(t *testing.T) {
	const count = 1000
	got := load(t, "split", `{}`).Run(record.Record{
		Key: []byte("k"), Value: []byte("[" + strings.Repeat("1,", count-1) + "1]"), Timestamp: 5,
		Headers: []record.RecordHeader{{Key: []byte("h")}},
	})
	if len(got.Own) != count {
		t.Fatalf("%d records, verdicts %+v", len(got.Own), got.Verdicts)
	}
	if r := got.Own[count-1]; string(r.Key) != "k" || len(r.Headers) != 1 || r.Timestamp != 5 {
		t.Errorf("the last record is %+v", r)
	}
}

func TestRekey(t *testing.T) {
	const one, two = `{"fields":["value.user.id"]}`, `{"fields":["a","b"]}`
	for _, c := range []struct{ config, value, want string }{
		{one, `{"user":{"id":1234567890123456789}}`, "1234567890123456789"},
		{one, `{"user":{"id":"\u00e9:\\"}}`, `é:\`},
		{one, `{"user":{"id":1,"id":""}}`, ""},
		{one, `{"user":{"id":null}}`, "rejected 3: value.user.id is missing or null"},
		{one, `{"user":{"id":{}}}`, "rejected 2: value.user.id is not a string, number or boolean"},
		{one, `{"user":[{"id":1},{"id":2}]}`, "rejected 2: value.user.id matches several fields; split the array first"},
		{two, `{"b":"z","a":"x:y"}`, `x\:y:z`},
		{two, `{"a":"x\\","b":"y:z"}`, `x\\:y\:z`},
		{`{"fields":["a","b"],"separator":"/"}`, `{"a":true,"b":1.50}`, "true/1.5"},
		{`{"fields":["a","b"],"separator":"/","numbers":"verbatim"}`, `{"a":true,"b":1.50}`, "true/1.50"},
		{`{"fields":["a"],"on_missing":"keep"}`, `{}`, "old"},
	} {
		result := load(t, "rekey", c.config).Run(record.Record{Key: []byte("old"), Value: []byte(c.value)})
		got := fates(result)[0]
		if len(result.Own) == 1 && string(result.Own[0].Value) == c.value && result.Own[0].Key != nil {
			got = string(result.Own[0].Key)
		}
		if got != c.want {
			t.Errorf("%s of %s: %s, want %s", c.config, c.value, got, c.want)
		}
	}
	if got := fates(load(t, "rekey", `{"fields":["a"],"tombstones":"drop"}`).Run(record.Record{})); got[0] != "dropped" {
		t.Errorf("a tombstone is %s", got[0])
	}
	for _, c := range []struct{ old, want string }{
		{`{"b":2,"a":"x"}`, "x:2"},
		{`{"schema":{},"payload":{"a":"x","b":2}}`, "x:2"},
		{`{"a":"x"}`, `{"a":"x"}`},
		{"old", "old"},
	} {
		own := load(t, "rekey", two).Run(record.Record{Key: []byte(c.old)}).Own
		if len(own) != 1 || string(own[0].Key) != c.want || own[0].Value != nil {
			t.Errorf("the tombstone of %s becomes %+v, want the key %s", c.old, own, c.want)
		}
	}
	kept := load(t, "rekey", `{"fields":["a"],"tombstones":"keep"}`).Run(record.Record{Key: []byte(`{"a":1}`)}).Own
	if len(kept) != 1 || string(kept[0].Key) != `{"a":1}` {
		t.Errorf("a kept tombstone becomes %+v", kept)
	}
	refusals(t, "rekey", map[string]string{`{}`: `give "fields"`, `{"fields":["a"],"separator":""}`: "one ASCII"})
}

func TestRename(t *testing.T) {
	const taken = `rejected 2: an object would have the field "b" twice`
	becomes(t, load(t, "rename", `{"fields":{"items[*].a":"b","$.items":"q\""}}`),
		`{ "items" : [{"\u0061" : 1.10}, {"b":"}{"}, {"a":null}] }`, `{ "q\"" : [{"b" : 1.10}, {"b":"}{"}, {"b":null}] }`,
		`{"items":{"b":"}","x":{"y":{}},"a":1}}`, taken,
		`{"items":{"a":1,"a":2}}`, `{"q\"":{"b":1,"b":2}}`,
		`{"a":1}`, "kept")
	becomes(t, load(t, "rename", `{"fields":{"a":"b","b":"a"}}`), `{"a":1,"b":2}`, `{"b":1,"a":2}`)
	becomes(t, load(t, "rename", `{"fields":{"a":"b","c":"b"}}`),
		`[{"a":1},{"c":2}]`, `[{"b":1},{"b":2}]`, `{"a":1,"c":2}`, taken, `{"b":1}`, "kept")
	refusals(t, "rename", map[string]string{
		`{}`: `give "fields"`, `{"fields":{"a":"x","$.a":"y"}}`: "twice", `{"fields":{"a":1}}`: "must hold strings",
		`{"fields":{"user.mail":"user.email"}}`: "looks like a path",
	})
}

func TestCast(t *testing.T) {
	const refused = ""
	for to, pairs := range map[string][][2]string{
		"string": {{`12345678901234567890.10`, `"12345678901234567890.10"`}, {`[true, [1], null]`, `["true", ["1"], null]`},
			{`{}`, refused}, {strings.Repeat("[", 100) + strings.Repeat("]", 100), refused}},
		"integer": {{`" +007 "`, `7`}, {`-1.200e2`, `-120`}, {`"-0.0"`, `0`}, {`false`, `0`}, {`""`, `null`},
			{`1.5`, refused}, {`1e999999999`, refused}, {`"0x10"`, refused}, {`["1","x"]`, refused}},
		"number": {{`"-.50"`, `-0.50`}, {`"5."`, `5`}, {`"1E+3"`, `1E+3`}, {`"1,5"`, refused}, {`"NaN"`, refused},
			{`"."`, refused}, {`"1e"`, refused}},
		"boolean": {{`"TRUE"`, `true`}, {`0`, `false`}, {`2`, refused}, {`"no"`, refused}},
	} {
		g := load(t, "cast", `{"fields":{"value.a":"`+to+`"}}`)
		for _, p := range pairs {
			want := `{"a": ` + p[1] + `,"b":"1"}`
			if p[1] == refused {
				want = "rejected 2: value.a cannot be converted to " + to + " exactly"
			}
			becomes(t, g, `{"a": `+p[0]+`,"b":"1"}`, want)
		}
		becomes(t, g, `{"a":null}`, "kept", `{}`, "kept")
	}
	refusals(t, "cast", map[string]string{`{}`: `give "fields"`, `{"fields":{"a":"int"}}`: `unknown type "int"`})
}

func TestCastAgreesWithExactArithmetic(t *testing.T) {
	g := load(t, "cast", `{"fields":{"a":"integer"}}`)
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`[-+]?[0019]{1,25}(\.[0005]{1,4})?(e[-+]?[0-9])?`).Draw(t, "number")
		exact, _ := new(big.Rat).SetString(text)
		want := "rejected 2: a cannot be converted to integer exactly"
		if exact.IsInt() {
			want = fmt.Sprintf(`{"a":%s}`, exact.Num())
		}
		if got := fates(g.Run(record.Record{Value: []byte(`{"a":` + strconv.Quote(text) + `}`)}))[0]; got != want {
			t.Fatalf("%s, want %s", got, want)
		}
	})
}

// Tombstones pass, invalid JSON is rejected with code 1, and valid JSON stays valid.
func FuzzRestructure(f *testing.F) {
	var guests []func(...record.Record) *pipeline.Result
	for name, config := range map[string]string{
		"split": `{"field":"a.b","keep_parent":true}`, "rekey": `{"fields":["a.b","c"]}`,
		"rename": `{"fields":{"a":"c","value.a.b":"c"}}`, "cast": `{"fields":{"a.b":"number","c":"integer"}}`,
	} {
		g := load(fuzzing{f}, name, config)
		if got := fates(g.Run(record.Record{Key: []byte("k")})); !slices.Equal(got, []string{"kept"}) {
			f.Errorf("%s: a tombstone is %v", name, got)
		}
		guests = append(guests, g.Run)
	}
	for _, seed := range []string{`{"a":{"b":["1",2]},"c":"1e2"}`, `{"value":{"a":[{"b":1,"c":2}]},"a":{"b":3}}`, `{"a"`, ``} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		for _, run := range guests {
			got := run(record.Record{Value: append([]byte{}, value...)})
			v := got.Verdicts[0]
			if valid := json.Valid(value); valid == (v.Code == 1) || v.Kind == pipeline.Rejected && v.Code == 0 {
				t.Errorf("%q: %+v", value, v)
			}
			for _, r := range got.Own {
				if !json.Valid(r.Value) {
					t.Errorf("%q became %q", value, r.Value)
				}
			}
		}
	})
}
