//go:build !race

package plugins_test

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

func TestCEL(t *testing.T) {
	const failed = "rejected 2: the condition failed: "
	nested := func(n int, inner string) string { return strings.Repeat("[", n) + inner + strings.Repeat("]", n) }
	for condition, pairs := range map[string][]string{
		`value.id == 1234567890123456789`: {`{"id":1234567890123456789}`, "kept", `{"id":1234567890123456790}`, "dropped"},
		`value == 18446744073709551615u`:  {` 18446744073709551615 `, "kept", `18446744073709551614`, "dropped"},
		`value.n + 1 > 2.5`:               {`{"n":2}`, "kept", `{"n":1,"n":0}`, "dropped", `{}`, failed + "a field is missing; test it with has()"},
		`value.exists(i, i.sku == 'é')`:   {`[{"sku":"a"},{"\u0073ku":"\u00e9"}]`, "kept", `[]`, "dropped"},
		`has(value.a) && value.a != null`: {`{"a":0}`, "kept", `{"a":null}`, "dropped", `{}`, "dropped"},
		`value.a.matches('^x+$')`:         {`{"a":"xx"}`, "kept", `{"a":"xy"}`, "dropped"},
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
		`{"keep":"timestamp(value) > 0"}`: "not supported",
		`{"routes":[{"when":"true"}]}`:    `"routes[0].to" is missing`,
	})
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
