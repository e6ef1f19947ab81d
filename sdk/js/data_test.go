//go:build !race

package js_test

import (
	"context"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// evaluator runs the expression in each record's key, so that one module serves all cases.
func evaluator(t *testing.T, config string) *conformance.Guest {
	t.Helper()
	g, err := conformance.Load(t, module(t, `
		let config;
		export const init = (c) => { config = c };
		export function transform(record, out) {
			const run = new Function("record", "out", "config", "v", "return " + record.key);
			const result = run(record, out, config, record.json());
			if (result !== undefined) out.keepValue(result);
		}`), config)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// evaluate returns the new value, or the reason why the record failed.
func evaluate(g *conformance.Guest, expression, value string) string {
	got := g.Run(record.Record{Key: []byte(expression), Value: []byte(value)})
	if len(got.Own) == 0 {
		return got.Verdicts[0].Message
	}
	return string(got.Own[0].Value)
}

func TestLargeNumbers(t *testing.T) {
	const id, next = "1234567890123456789", "1234567890123456790" // the same double
	ids := make([]string, 20_000)
	for i := range ids {
		ids[i] = strconv.Itoa(1234567890123400000 + i*7919%len(ids))
	}
	many := "[" + strings.Join(ids, ",") + "]"
	const edges = `[9007199254740993,9007199254740992,9007199254740991,-9223372036854775808,-9223372036854775807,` +
		`18446744073709551615,340282366920938463463374607431768211455,12345678901234567.89,0.123456789012345678901]`
	g := evaluator(t, `{"id":4611686018427387905}`)
	for _, c := range []struct{ expression, value, want string }{
		{`({...v, b: 1})`, `{"a":` + id + `}`, `{"a":` + id + `,"b":1}`},
		{`v`, edges, edges},
		{`v`, many, many},
		{`v.reverse()`, "[" + id + "," + next + "]", "[" + next + "," + id + "]"},
		{`JSON.stringify(JSON.parse(record.value))`, "[" + next + "]", "[" + next + "]"},
		{"[String(v), `${v}`, '' + v, v.toString()].join()", id, strings.Repeat(id+",", 3) + id},
		{`[BigInt(v) + 1n]`, id, "[" + next + "]"},
		{`[typeof v, Math.floor(v / 1e9), v === ` + id + `]`, id, `["number",1234567890,true]`},
		{`[v[0] === v[2], v[0] > v[1]]`, "[" + next + "," + id + "," + next + "]", `[true,true]`},
		{`[config.id, config.id === v]`, `4611686018427387906`, `[4611686018427387905,false]`},
		{`[config.id === v]`, `4611686018427387905`, `[true]`},
		{`v[1]`, `[1.000000000000000001,1]`, `1`},
		{`v[1]`, `[0.10000000000000001,0.1]`, `0.1`},
		{`v`, `[0.1234567890123456789,0.1234567890123456788]`, `[0.12345678901234568,0.12345678901234568]`},
		{`v`, `[0.1234567890123456788]`, `[0.1234567890123456788]`},
		{`[Object.is(v[0], -0), v]`, `[-0,1e21,1.50,5e-324,1E2]`, `[true,[0,1e+21,1.5,5e-324,100]]`},
		{id, `null`, "1234567890123456800"}, // earlier records are forgotten
	} {
		if got := evaluate(g, c.expression, c.value); got != c.want {
			t.Errorf("%s of %.80s is %.200s, want %.200s", c.expression, c.value, got, c.want)
		}
	}
}

func TestHeaders(t *testing.T) {
	header := func(name, value string) record.RecordHeader {
		return record.RecordHeader{Key: []byte(name), Value: []byte(value)}
	}
	// The first two values read as the same text.
	in := []record.RecordHeader{header("a", "\xff"), header("b", "\xfe"), {Key: []byte("null")}, header("é", "")}
	in = append(in, header("start", "\xff23456789"), header("end", "12345678\xff"))
	added := append(in[:len(in):len(in)], header("n", "1"))
	g := evaluator(t, `{}`)
	for headers, want := range map[string][]record.RecordHeader{
		`[...record.headers, ["n", 1]]`:                           added,
		`{...Object.fromEntries(record.headers), n: 1}`:           added,
		`new Map(record.headers).set("n", "1")`:                   added,
		`{length: 1, skipped: undefined}`:                         {header("length", "1")},
		`{b: record.header("b"), bytes: record.headerBytes("a")}`: {in[1], header("bytes", "\xff")},
	} {
		got := g.Run(record.Record{Key: []byte("out.emit({headers: " + headers + "})"), Headers: in})
		if len(got.Own) != 1 || !reflect.DeepEqual(got.Own[0].Headers, want) {
			t.Errorf("%s: records %+v, verdicts %+v", headers, got.Own, got.Verdicts)
		}
	}
	for headers, want := range map[string]string{`5`: "an object or a Map", `{...[["a", "b"]], n: 1}`: "is a list: use"} {
		if got := evaluate(g, "out.emit({headers: "+headers+"})", "1"); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", headers, got, want)
		}
	}
}

func TestUndeclaredHeadersAreNotLost(t *testing.T) {
	wasm := module(t, `export const fields = ["key", "value"];
		export function transform(record, out) {
			if (record.value) out.emit({ headers: [...record.headers, ["a", "b"]] });
			else out.emit({ value: record.key, headers: [] });
		}`)
	got := conformance.Run(t, wasm, `{}`, record.Record{Value: []byte("v")}, record.Record{Key: []byte("\x00\xff\x80")})
	if v := got.Verdicts[0]; v.Kind != pipeline.Rejected || !strings.Contains(v.Message, `add "headers" to fields`) {
		t.Errorf("verdict %+v", v)
	}
	if len(got.Own) != 1 || string(got.Own[0].Value) != "\x00\xff\x80" {
		t.Errorf("the binary key became %+v", got.Own)
	}
}

func TestWebGlobals(t *testing.T) {
	const stream = `((d, b) => b.map((x) => d.decode(Uint8Array.of(x), {stream: true})).join("") + d.decode())`
	g := evaluator(t, `{}`)
	for expression, want := range map[string]string{
		`new TextEncoder().encode("é😀\ud800")`:                                     "é😀\ufffd",
		`new TextEncoder().encodeInto("a😀é", new Uint8Array(6))`:                   `{"read":3,"written":5}`,
		`new TextDecoder().decode(new Uint8Array(0)) + new TextDecoder().decode()`: "",
		`new TextDecoder().decode(Uint8Array.of(239, 187, 191, 97).buffer)`:        "a",
		`new TextDecoder().decode(new DataView(Uint8Array.of(97, 98).buffer, 1))`:  "b",
		`new TextDecoder().decode(Uint8Array.of(237, 160, 128, 226, 130, 97))`:     "\ufffd\ufffd\ufffd\ufffda",
		`new TextDecoder("latin1").decode(Uint8Array.of(97, 128, 159, 233))`:       "a€Ÿé",
		stream + `(new TextDecoder(), [240, 159, 152, 128, 239, 187, 191, 226])`:   "😀\ufeff\ufffd",
		stream + `(new TextDecoder("utf-16"), [255, 254, 61, 216, 0, 222, 97])`:    "😀\ufffd",
		`new URL("../c d?q=é#f", "HTTPS://u@Bücher.example:443/a/b/").href`: "https://u@xn--bcher-kva.example/a/c%20d" +
			"?q=%C3%A9#f",
		`((u) => (u.searchParams.delete("t"), [u, u instanceof URL]))(new URL("http://a/?t=1&b=2"))`: `["http://a/?b=2",true]`,
		`[URL.canParse("no"), new URLSearchParams("a=b+c").get("a")]`:                                `[false,"b c"]`,
		`[crypto.getRandomValues(new BigUint64Array(2))[1] > 0n]`:                                    `[true]`,
	} {
		if got := evaluate(g, expression, "1"); got != want {
			t.Errorf("%s is %q, want %q", expression, got, want)
		}
	}
	for _, expression := range []string{
		`new TextDecoder("utf-8", {fatal: true}).decode(Uint8Array.of(255))`, `new TextDecoder().decode("text")`,
		`new URL("no")`, `crypto.getRandomValues(new Float64Array(1))`,
	} {
		if got := evaluate(g, expression, "1"); !strings.HasPrefix(got, "TypeError") {
			t.Errorf("%s is %q, want a TypeError", expression, got)
		}
	}
	uuid := regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)
	a, b, _ := strings.Cut(evaluate(g, `crypto.randomUUID() + " " + crypto.randomUUID()`, "1"), " ")
	if !uuid.MatchString(a) || a == b {
		t.Errorf("UUIDs %s and %s", a, b)
	}
	if got := evaluate(evaluator(t, `{}`), `(globalThis.URL = "own", new URLSearchParams("a=1") + URL)`, "1"); got != "a=1own" {
		t.Errorf("a script's own URL: %s", got)
	}
}

func TestState(t *testing.T) {
	conformance.State(t, "../spec/state-vectors.json", example(t, "state"), example(t, "mirror"))
}

func TestStateRefusesInvalidTimes(t *testing.T) {
	e, err := engine.New(engine.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Close(context.Background()) })
	script := `export function transform(record, out) {
		try { new Function("state", record.value)(wasmill.state); out.keepValue("accepted"); } catch (e) { out.keepValue(e.name); }
	}`
	g, err := conformance.LoadStateful(t, e, module(t, script), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	for call, want := range map[string]string{
		`state.setTimer("k", NaN)`: "TypeError", `state.setTimer("k", Infinity)`: "TypeError",
		`state.put("k", "v", "1h")`: "TypeError", `state.put("k", "v", NaN)`: "TypeError",
		`state.setTimer("k", 5.5)`: "accepted", `state.put("k", "v", 5)`: "accepted", `state.put("k", "v")`: "accepted",
	} {
		if got := g.Run(record.Record{Value: []byte(call)}).Own; len(got) != 1 || string(got[0].Value) != want {
			t.Errorf("%s gives %v, want %s", call, got, want)
		}
	}
}

func TestPrincipal(t *testing.T) {
	conformance.Principal(t, example(t, "principal"), example(t, "router"))
	if got := evaluate(evaluator(t, `{}`), `wasmill.principal()`, "1"); !strings.Contains(got, "literally") {
		t.Errorf("a call that is not in the script's text: %s", got)
	}
}

func TestTable(t *testing.T) {
	conformance.Table(t, example(t, "table"), example(t, "state"))
	if got := evaluate(evaluator(t, `{}`), `wasmill.table.get("users", "k")`, "1"); !strings.Contains(got, "literally") {
		t.Errorf("a call that is not in the script's text: %s", got)
	}
}

func TestTableKeys(t *testing.T) {
	g, err := conformance.Load(t, module(t, `export function transform(record, out) {
		out.keepValue([wasmill.table.get("users", record.json().id)]);
	}`), `{"table":"users"}`)
	if err != nil {
		t.Fatal(err)
	}
	g.SetTable("users", map[string]string{"1234567890123456789": "é", `{"a":1}`: "object", "": "empty", "null": "wrong"})
	for value, want := range map[string]string{
		`{"id":1234567890123456789}`: `["é"]`, `{"id":{"a": 1}}`: `["object"]`, `{"id":""}`: `["empty"]`,
		`{"id":null}`: `[null]`, `{}`: `[null]`,
	} {
		if got := g.Run(record.Record{Value: []byte(value)}); len(got.Own) != 1 || string(got.Own[0].Value) != want {
			t.Errorf("%s: got %+v, want %s", value, got.Verdicts, want)
		}
	}
}

// BenchmarkRewrite parses, changes and writes a typical event, in batches of 100.
func BenchmarkRewrite(b *testing.B) {
	g, err := conformance.Load(b, module(b, `export function transform(record, out) {
		const value = record.json();
		value.email = "***";
		out.emit({ value, headers: [...record.headers, ["masked", "true"]] });
	}`), `{}`)
	if err != nil {
		b.Fatal(err)
	}
	records := make([]record.Record, 100)
	for i := range records {
		records[i].Headers = []record.RecordHeader{{Key: []byte("traceparent"), Value: []byte(strings.Repeat("f", 55))}}
		records[i].Value = fmt.Appendf(nil, `{"id":%d,"email":"a@example.org","total":19.9,"tags":["a","b"],"n":%d}`,
			1234567890123456789+i, i)
	}
	for b.Loop() {
		g.Run(records...)
	}
	b.ReportMetric(float64(b.N*len(records))/b.Elapsed().Seconds(), "records/s")
}
