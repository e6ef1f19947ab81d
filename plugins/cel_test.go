//go:build !race

package plugins_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

func TestCEL(t *testing.T) {
	const failed = "rejected 2: the condition failed: "
	const wrongType = failed + "an operand has the wrong type; convert it with int(), double() or string()"
	nested := func(n int, inner string) string { return strings.Repeat("[", n) + inner + strings.Repeat("]", n) }
	for condition, pairs := range map[string][]string{
		`value.id == 1234567890123456789`: {`{"id":1234567890123456789}`, "kept", `{"id":1234567890123456790}`, "dropped"},
		`value == 18446744073709551615u`:  {` 18446744073709551615 `, "kept", `18446744073709551614`, "dropped"},
		`value.n + 1 > 2.5`:               {`{"n":2}`, "kept", `{"n":1,"n":0}`, "dropped", `{}`, failed + "a field is missing; test it with has()"},
		`value.exists(i, i.sku == 'é')`:   {`[{"sku":"a"},{"\u0073ku":"\u00e9"}]`, "kept", `[]`, "dropped"},
		`has(value.a) && value.a != null`: {`{"a":0}`, "kept", `{"a":null}`, "dropped", `{}`, "dropped"},
		`value.a.matches('^x+$')`:         {`{"a":"xx"}`, "kept", `{"a":"xy"}`, "dropped"},
		`value[0] in {'a': 1}`:            {`["a"]`, "kept", `[1.5]`, "dropped", `[true]`, "dropped", `[null]`, wrongType},
		`double(value) < 1.0`:             {`"0"`, "kept", `"NaN"`, wrongType},
		`matches('a', value)`:             {`"("`, failed + "an argument of matches is invalid"},
		`int(value) > 0`:                  {`"secret"`, failed + "an argument of int is invalid"},
		`value`:                           {`"secret"`, failed + "the result is not a boolean"},
		`type(value) == list`:             {nested(64, ""), "kept", nested(65, ""), "rejected 1: the value is nested more than 64 levels deep"},
		`key == null && topic == 'test'`:  {`not JSON`, "kept"},
		strings.Repeat("(true && ", 20) + "value" + strings.Repeat(")", 20): {`true`, "kept"},
	} {
		becomes(t, load(t, "cel", `{"keep":`+quoted(condition)+`}`), pairs...)
	}
	becomes(t, load(t, "cel", `{"keep":"value.a > 1","on_invalid":"keep"}`), `{`, "kept", `{"a":"x"}`, "kept")
	expectFates(t, "cel", `{"keep":"headers.a == 'b' && timestamp == 5 && partition == 0"}`, "kept", record.Record{
		Value: []byte("v"), Timestamp: 5,
		Headers: []record.RecordHeader{{Key: []byte("a")}, {Key: []byte("a"), Value: []byte("b")}},
	})
	refusals(t, "cel", map[string]string{
		`{}`:                              `give "keep" or "routes"`,
		`{"keep":"value.a >"}`:            "is not valid CEL at line 1",
		`{"keep":"valeu.a"}`:              "unknown variable valeu",
		`{"keep":"matches(x, 'a')"}`:      "unknown variable x",
		`{"keep":".value.a"}`:             "unknown variable .value",
		`{"keep":"timestamp(value) > 0"}`: "not supported",
		`{"routes":[{"when":"true"}]}`:    `"routes[0].to" is missing`,
	})
}

func randomCELValue(rng *rand.Rand, depth int) string {
	var parts []string
	kind := rng.IntN(1 + 3*min(depth, 1))
	if kind == 0 {
		return anyText(rng, "1", "2", "1.5", `"a"`, `"1"`, "true", "null")
	}
	for range rng.IntN(4) {
		parts = append(parts, randomCELValue(rng, depth-1))
	}
	if kind == 1 {
		return "[" + strings.Join(parts, ",") + "]"
	}
	for i := range parts {
		parts[i] = anyText(rng, `"a":`, `"b":`, `"\u0061":`, `"c":`) + parts[i]
	}
	return "{" + strings.Join(parts, ",") + "}"
}

func TestCELConvertsAllThatAConditionReads(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	values := []string{`{"a":1,"z":tru}`, `{"a":1,"z":[1,]}`, `{"a":1} x`, ` {"a":1}`}
	for range 1500 {
		values = append(values, randomCELValue(rng, 3))
	}
	for _, condition := range []string{
		`value.a == 1`, `value.a.b == value['b']`, `has(value.a.b)`, `has(value.a) && !has(value.b)`, `value.a[0].b == 1`,
		`value[1] == 1`, `size(value.a) == 2`, `value.size() > 1 && value.a.a == 1`, `'a' in value.b`, `value.a[value.b] == 1`,
		`value.a.exists(i, i.b == 1)`, `value.a.exists(k, k == 'c')`, `value.all(k, value[k] != 1)`, `type(value.a) == map`,
		`value.a.exists(value, value.b == 1)`, `value.a.exists(i, i.exists(i, i == 1) && size(i) > 1)`,
		`value.a.filter(i, has(i.a)).exists(j, j.b == 1)`, `value.a.map(i, i.a) == [1]`, `[value.a][0].b == 1`,
		`{'k': value.a}.k.b == 1`, `(has(value.a) ? value.a : value.b).c == 1`, `value.a.exists_one(i, i.a == value.b)`,
		`value.a.all(key, key != 1)`, `value.a.exists(headers, has(headers.a))`,
	} {
		expectAsInterpreted(t, condition, valueRecords(values))
		expectAsInterpreted(t, "type(1) == int && ("+condition+")", valueRecords(values)) // only the interpreter knows type
	}
}

// interpreted returns a condition that needs the interpreter, and the whole value.
func interpreted(condition string) string { return "type(value) != type ? (" + condition + ") : false" }

func expectAsInterpreted(t *testing.T, condition string, records []record.Record) (kept int) {
	t.Helper()
	want := fates(load(t, "cel", `{"keep":`+quoted(interpreted(condition))+`}`).Run(records...))
	for i, got := range fates(load(t, "cel", `{"keep":`+quoted(condition)+`}`).Run(records...)) {
		if got != want[i] {
			t.Fatalf("%s with %q, key %q: got %q, want %q", condition, records[i].Value, records[i].Key, got, want[i])
		}
		if got == "kept" {
			kept++
		}
	}
	return kept
}

func TestCELOperatorsAgreeWithTheInterpreter(t *testing.T) {
	operands := strings.Fields(`0 -0 1 -7 2 1.0 2.5 -0.0 1e0 1e308 1e999 9007199254740993 9007199254740992.0 9223372036854775807
		-9223372036854775808 -1 18446744073709551615 "" "a" "ab" "\u0061" "é" "1" "(" true false null [] [1,"a"] [2.5,null] {} {"a":1}`)
	operands = append(operands, "\"\xff\"", "\"\ufffd\"")
	var records []record.Record
	for i, a := range operands {
		for _, b := range operands {
			r := record.Record{Key: []byte(b), Value: []byte(`{"a":` + a + `,"b":` + b + `}`), Timestamp: int64(i)}
			r.Headers = []record.RecordHeader{{Key: []byte("h"), Value: []byte(b)}, {Key: []byte("h")}, {Key: []byte("h"), Value: r.Key}}[:i%4]
			records = append(records, r)
		}
	}
	for _, condition := range []string{
		"A == B", "A != B", "A < B", "A <= B", "A > B", "A >= B", "A in B", "A in [B, 1, 'a']", "A + B > 1", "A - B < 0", "A * B == B",
		"A / B >= 1", "A % B == 0", "A && B", "A || B", "!A", "A ? B == 1 : B == 2", "size(A) == B", "A.size() == 1", "int(A) == B",
		"double(A) == B", "A.startsWith(B)", "A.endsWith(B)", "A.contains(B)", "A.matches(B)", "matches(A, B)", "A[1] == B",
		"A['a'] == B", "has(A.a)", "A.exists(x, x == B)", "A.all(x, x > B)", "A.exists(x, B.all(y, x != y))", "A != 'a'", "A == null",
		"key == A", "headers.h == A", "has(headers.h) && A == 1", "timestamp + partition == A && topic == 'test'",
	} {
		if expectAsInterpreted(t, strings.NewReplacer("A", "value.a", "B", "value.b").Replace(condition), records) == 0 {
			t.Errorf("%s never holds", condition)
		}
	}
}

func TestCELSkipsWhatNoConditionReads(t *testing.T) {
	const item = `{"sku":"A-1","price":9.5,"quantity":2,"name":"shirt","tags":["a","b"]}`
	values := slices.Repeat([]string{`{"id":1,"status":"new","user":{"name":"Ann"},"items":[` + item + "," + item + `]}`}, 20)
	for condition, saving := range map[string]int64{
		`value.status == 'paid' || value.user.name.matches('^B')`: 5, `value.items.exists(i, double(i.quantity) * i.price > 100.0)`: 3,
		`type(value.status) == int`: 2,
	} {
		own := fuel(t, "cel", `{"keep":`+quoted(condition)+`}`, values)
		if whole := fuel(t, "cel", `{"keep":`+quoted(interpreted(condition))+`}`, values); own == 0 || saving*own > whole {
			t.Errorf("%s takes %d units of fuel, and %d with the whole value in the interpreter", condition, own, whole)
		}
	}
	// Reading the order again for each item would exhaust the fuel.
	becomes(t, load(t, "cel", `{"keep":"value.order.items.all(i, i.price < value.order.limit)"}`),
		`{"order":{"limit":10,"items":[`+strings.Repeat(item+",", 10_000)+item+`]}}`, "kept")
}

func TestCELTombstones(t *testing.T) {
	eu, us := record.Record{Key: []byte("eu-1")}, record.Record{Key: []byte("us-1")}
	const keep = `{"keep":"value != null && key.startsWith('eu-')"`
	expectFates(t, "cel", keep+`}`, "kept; dropped", eu, us)
	expectFates(t, "cel", keep+`,"tombstones":"evaluate"}`, "dropped", eu)
	const routes = `{"otherwise":"rest","routes":[{"when":"key == 'us-1'","to":"us"},` +
		`{"when":"value.n > 5","to":"a"},{"when":"value.n < 0","to":"a"},{"when":"value.n == 1","to":"test"}]}`
	expectFates(t, "cel", routes, "kept, to a, to rest; to us", eu, us)
	becomes(t, load(t, "cel", routes), `{"n":6}`, "to a", `{"n":1}`, "kept", `{"n":2}`, "to rest")
}
