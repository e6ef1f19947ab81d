//go:build !race

// Package js_test runs the examples of the SDK for JavaScript, and what can go wrong in a script.
package js_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/javascript"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

func module(t testing.TB, script string) []byte {
	t.Helper()
	wasm, err := javascript.Module("my.js", []byte(script))
	if err != nil {
		t.Fatal(err)
	}
	return wasm
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func example(t *testing.T, name string) []byte {
	t.Helper()
	return module(t, string(readFile(t, filepath.Join("examples", name+".js"))))
}

func TestVectors(t *testing.T) {
	conformance.Mirror(t, os.DirFS("../spec/vectors"), example(t, "mirror"))
}

func TestJSON(t *testing.T) { conformance.JSON(t, example(t, "json")) }

func TestExamples(t *testing.T) { conformance.Examples(t, example) }

func TestMask(t *testing.T) {
	got := conformance.Run(t, example(t, "mask"), `{"fields":["email"]}`, record.Record{Value: []byte(`{"id":1,"email":"a@b.c"}`)}, record.Record{})
	if len(got.Own) != 1 || string(got.Own[0].Value) != `{"id":1,"email":"***"}` || got.Verdicts[1].Message != "the record has no value" {
		t.Errorf("%+v, verdicts %+v", got.Own, got.Verdicts)
	}
}

// TestErrorsSayWhere has a script that fails in another way on each record: the verdict has the message and the place.
func TestErrorsSayWhere(t *testing.T) {
	cases := []struct{ body, want string }{
		{"record.missing.x", "TypeError: cannot read property 'x' of undefined at <anonymous> (my.js:2:"},
		{"throw new Error('no ' + record.value)", "Error: no text at <anonymous> (my.js:3:"},
		{"throw 'words'", "words"},
		{"record.json()", "SyntaxError: Unexpected token in JSON at position 0 (line 1 column 1) at <anonymous> (my.js:5:"},
		{"(function f() { return f() + 1 })()", "RangeError: Maximum call stack size exceeded at f (my.js:6:"},
		{"const all = []; for (;;) all.push(new Uint8Array(1 << 20))", "out of memory"},
		{"for (;;);", "units of fuel"},
		{"(function a() { [1].map(function b() { null.x }) })()", ") at a (my.js:9:"},
		{"throw new Error('long'.repeat(500))", "Error at <anonymous> (my.js:10:"},
		{"(function spin() { for (;;); })()", "in spin (my.js), called from <anonymous> (my.js)"},
		{"out.reject('x', 'y')", "RangeError: reject(code, message)"},
		{"out.keepValue(() => 1)", "TypeError: a part of a record is"},
		{"out.emit({headers: ['a']})", "TypeError: headers is a list of [name, value]"},
	}
	script := "const cases = [\n"
	for _, c := range cases {
		script += "(record, out) => { " + c.body + " },\n"
	}
	g, err := conformance.Load(t, module(t, script+"];\nexport const transform = (record, out) => cases[record.key](record, out);"), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range cases {
		got := g.Run(record.Record{Key: []byte(strconv.Itoa(i)), Value: []byte("text")}).Verdicts[0]
		if got.Kind != pipeline.Rejected || !strings.Contains(got.Message, c.want) {
			t.Errorf("%s: %v %q, want %q", c.body, got.Kind, got.Message, c.want)
		}
	}
}

// TestRecursionDepth guards against compiler options that enlarge the interpreter's stack frames.
func TestRecursionDepth(t *testing.T) {
	const both = `((f, g) => [f(f, 1900), g(g, 450)])(
		(f, n) => n && f(f, n - 1) + 1,
		(g, n) => n && [n - 1].map((m) => g(g, m))[0] + 1)`
	if got := evaluate(evaluator(t, `{}`), both, "1"); got != "[1900,450]" {
		t.Error(got)
	}
}

// TestRefusedScripts has scripts that can be no transform, and configurations that they refuse.
func TestRefusedScripts(t *testing.T) {
	for name, c := range map[string]struct{ script, want string }{
		"syntax":        {"\nlet = ;", "my.js:2:"},
		"import":        {"import x from 'lodash'; export function transform() {}", "import of 'lodash': a transform is one file"},
		"no transform":  {"export const a = 1", `no "export function transform(record, out)"`},
		"fields":        {"export const fields = ['keys']; export function transform() {}", "export const fields: a list of"},
		"configuration": {"export function init(c) { throw new Error('needs ' + c.a) } export function transform() {}", "Error: needs 5 at init (my.js:1:"},
		"long message":  {"(function f() { throw new Error('x'.repeat(300)) })()", "xx at f (my.js:1:"},
		"no paths":      {"export function each() {}", "each needs a list of the fields"},
		"invalid path":  {"export const paths = ['a..b']; export function each() {}", "has an empty key"},
		"endless wait":  {"await new Promise(() => {}); export function transform() {}", "a promise never settled"},
		"top level":     {"await Promise.reject(new Error('no'))", "Error: no"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := conformance.Load(t, module(t, c.script), `{"a":5}`); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("error %v, want %q", err, c.want)
			}
		})
	}
}

// TestParts writes each kind of value that a part of a record can be made of.
func TestParts(t *testing.T) {
	wasm := module(t, `export function transform(record, out) {
		out.emit({ key: null, value: { topic: record.topic, place: record.place, n: record.index }, headers: [["a", "1"], ["b"]], timestamp: 7 });
		out.emit({ key: new Uint8Array([255, 0]), value: "é" });
		out.emit({ key: new ArrayBuffer(2), value: 1.5, topic: "other", partition: 3 });
	}`)
	got := conformance.Run(t, wasm, `{}`, record.Record{Key: []byte("k"), Value: []byte("v"), Timestamp: 5})
	if len(got.Own) != 2 || len(got.Routed) != 1 {
		t.Fatalf("own %+v, routed %+v", got.Own, got.Routed)
	}
	a, b, c := got.Own[0], got.Own[1], got.Routed[0]
	if a.Key != nil || string(a.Value) != `{"topic":"test","place":"write","n":0}` || a.Timestamp != 7 || len(a.Headers) != 2 || a.Headers[1].Value != nil {
		t.Errorf("the first is %+v", a.Record)
	}
	if string(b.Key) != "\xff\x00" || string(b.Value) != "é" || b.Timestamp != 5 {
		t.Errorf("the second is %+v", b.Record)
	}
	if string(c.Key) != "\x00\x00" || string(c.Value) != "1.5" || c.Topic != "other" || c.Partition != 3 {
		t.Errorf("the third is %+v to %s/%d", c.Record, c.Topic, c.Partition)
	}
}

// BenchmarkJSON reads a field of a JSON value of 1 KiB, in batches of 100.
func BenchmarkJSON(b *testing.B) {
	wasm := module(b, `
		export const fields = ["value"];
		export function transform(record, out) { if (record.json().status >= 400) out.keep(); }`)
	g, err := conformance.Load(b, wasm, `{}`)
	if err != nil {
		b.Fatal(err)
	}
	records := make([]record.Record, 100)
	for i := range records {
		records[i].Value = []byte(`{"status":404,"text":"` + strings.Repeat("x", 1000) + `"}`)
	}
	for b.Loop() {
		g.Run(records...)
	}
	b.ReportMetric(float64(b.N*len(records))/b.Elapsed().Seconds(), "records/s")
}
