//go:build !race

// Package python_test runs scripts in the Python interpreter.
package python_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/python"
)

// shared has a cache, so it compiles the interpreter once for all scripts with the same imports.
var shared *engine.Engine

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "python-test-")
	if err == nil {
		shared, err = engine.New(engine.Options{CacheDir: dir})
	}
	if err == nil {
		m.Run()
		err = errors.Join(shared.Close(context.Background()), os.RemoveAll(dir))
	}
	if err != nil {
		log.Fatal(err)
	}
}

func module(t *testing.T, script string, bundled map[string][]byte) []byte {
	t.Helper()
	if testing.Short() {
		t.Skip("compiles the Python interpreter")
	}
	wasm, err := python.Module("my.py", []byte(script), bundled)
	if err != nil {
		t.Fatal(err)
	}
	return wasm
}

func example(t *testing.T, name string) []byte {
	t.Helper()
	script, err := os.ReadFile("examples/" + name + ".py")
	if err != nil {
		t.Fatal(err)
	}
	return module(t, string(script), nil)
}

func load(t *testing.T, script string, bundled map[string][]byte) *conformance.Guest {
	t.Helper()
	g, err := conformance.LoadInto(t, shared, module(t, script, bundled), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// executor runs the statements in a record's header "code", as lines of case.py, and keeps their result if they set one.
const executor = `
def transform(record, out):
    names = {"record": record, "out": out}
    exec(compile(record.header("code"), "/case.py", "exec"), names)
    if "result" in names:
        out.keep_value(names["result"])
    return names.get("returned")
`

// execute describes what becomes of a record with a value and the key k.
func execute(g *conformance.Guest, code, value string) string {
	headers := []record.RecordHeader{{Key: []byte("code"), Value: []byte(code)}}
	return outcome(g.Run(record.Record{Key: []byte("k"), Value: []byte(value), Headers: headers, Timestamp: 1_700_000_000_000}))
}

// outcome is the message of a rejection, or the values that are kept and the topics and values that are routed.
func outcome(result *pipeline.Result) string {
	if v := result.Verdicts[0]; v.Kind == pipeline.Rejected {
		return "rejected: " + v.Message
	} else if result.Unchanged() {
		return "unchanged"
	}
	var parts []string
	for _, r := range result.Own {
		parts = append(parts, string(r.Value))
	}
	for _, r := range result.Routed {
		parts = append(parts, fmt.Sprintf("%s/%d: %s", r.Topic, r.Partition, r.Value))
	}
	return strings.Join(parts, " | ")
}

func TestValues(t *testing.T) {
	g := load(t, executor, nil)
	for _, c := range []struct{ code, value, want string }{
		{`out.keep()`, "v", "unchanged"},
		{`returned = False`, "v", ""},
		{`result = record.json()`, `{"id":1234567890123456789012,"é":["\ud83d\ude00",1.5,null]}`, `{"id":1234567890123456789012,"é":["😀",1.5,null]}`},
		{`result = record.json()`, " [\"\\ud800\"]\n", `["\ud800"]`},
		{`result = record.value + "!"`, "é\xff\xc3", "é\xff\xc3!"},
		{`result = memoryview(record.value_bytes)[::-1]`, "\x00\xff", "\xff\x00"},
		{`result = [record.key, record.topic, record.place, record.offset, record.timestamp, record.header("no"), record.is_timer]`,
			"", `["k","test","write",-1,1700000000000,null,false]`},
		{`import decimal, json; result = json.loads(record.value, parse_float=decimal.Decimal)`,
			`{"a":0.12345678901234567890,"b":"1.0"}`, `{"a":0.12345678901234567890,"b":"1.0"}`},
		{`out.route("a", partition=2); out.emit(topic="b", value={1: True})`, "v", `a/2: v | b/-1: {"1":true}`},
		{`out.reject(7, ValueError("no"))`, "v", "rejected: no"},
	} {
		if got := execute(g, c.code, c.value); got != c.want {
			t.Errorf("%s: got %q, want %q", c.code, got, c.want)
		}
	}
}

func TestEmittedParts(t *testing.T) {
	g := load(t, `import datetime
def transform(record, out):
    at = datetime.datetime.fromisoformat("2026-01-01T01:00:00.005+01:00")
    out.emit(key=None, headers=[*record.headers, ("n", 1)], timestamp=at)
    out.emit(key=7, value=None, headers={"a": None}, timestamp=at.replace(tzinfo=None))
`, nil)
	headers := []record.RecordHeader{{Key: []byte("\xff"), Value: []byte("\xfe")}}
	var got []string
	for _, r := range g.Run(record.Record{Key: []byte("k"), Value: []byte("v"), Headers: headers}).Own {
		got = append(got, fmt.Sprintf("%t %q %t %q %q %d", r.Key == nil, r.Key, r.Value == nil, r.Value, r.Headers, r.Timestamp))
	}
	want := `true "" false "v" [{"\xff" "\xfe"} {"n" "1"}] 1767225600005; false "7" true "" [{"a" ""}] 1767229200005`
	if strings.Join(got, "; ") != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestMistakesFailTheRecord has mistakes that would otherwise store the original or lose it, and scripts that never end.
func TestMistakesFailTheRecord(t *testing.T) {
	g := load(t, executor, nil)
	for code, want := range map[string]string{
		"\ndef f(): 1 / 0\nf()":                 "ZeroDivisionError: division by zero at f (case.py:2) at <module> (case.py:3) at transform (my.py:4)",
		`record.json()`:                         "JSONDecodeError: Expecting value: line 1 column 1 (char 0) at raw_decode (json/decoder.py:",
		`out.keep({"masked": True})`:            "use out.keep_value(value)",
		`out.keep(value=1)`:                     "takes no keyword arguments",
		`out.keep_value(None)`:                  "out.emit(value=None)",
		`out.keep_value(record)`:                "Record is not JSON serializable",
		`out.keep_value({1, 2})`:                "set is not JSON serializable",
		`out.keep_value([float("nan")])`:        "not JSON compliant",
		`out.emit({"value": 1})`:                "takes keyword arguments",
		`out.emit(valeu=1)`:                     "invalid keyword argument",
		`out.emit(headers=["ab"])`:              "headers must be",
		`out.emit(headers=None)`:                "headers must be",
		`out.emit(timestamp="2026-01-01")`:      "Unix milliseconds or a datetime",
		`out.route("a", {"masked": True})`:      "a partition must be an int",
		`out.reject("no", 1)`:                   "the code must be an int",
		`record.value = "masked"; out.keep()`:   "not writable",
		`returned = {"masked": True}`:           "called no method of out",
		`import wasmill; wasmill.state.get(1)`:  "write wasmill.state",
		`import wasmill; wasmill.principal()`:   "write wasmill.principal",
		`import wasmill as w; w.table.get(1,1)`: "write wasmill.table",
		`open("x", "w")`:                        "Read-only file system",
		`raise SystemExit(0)`:                   "SystemExit: 0",
		`while True: pass`:                      "transform (my.py)",
		"def f(): f()\nf()":                     "RecursionError",
		"def f(x): [*map(f, [x])]\nf(1)":        "RecursionError",
		"import sys; sys.setrecursionlimit(10**8)\ndef f(x): [*map(f, [x])]\nf(1)":              "rejected: ",
		"all = []\ntry:\n while True: all.append(bytes(1 << 22))\nexcept Exception: out.keep()": "memory limit",
	} {
		if got := execute(g, code, "text"); !strings.HasPrefix(got, "rejected: ") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", code, got, want)
		}
	}
}

func TestStandardLibrary(t *testing.T) {
	g := load(t, `import asyncio, base64, csv, dataclasses, datetime, decimal, email.utils, enum, fractions, gzip, hashlib, hmac
import html, http.cookies, ipaddress, logging, pathlib, random, re, secrets, statistics, string, struct, tomllib, typing
import unicodedata, urllib.parse, urllib.request, uuid, xml.etree.ElementTree, zoneinfo
def depth(n): return n and depth(n - 1) + 1
def transform(record, out): out.keep_value(str(eval(record.value)))
`, nil)
	evaluate := func(code string, at int64) string {
		return outcome(g.Run(record.Record{Value: []byte(code), Timestamp: at}))
	}
	for code, want := range map[string]string{
		`datetime.datetime(2026, 7, 1, tzinfo=datetime.UTC).astimezone(zoneinfo.ZoneInfo("America/New_York"))`: "2026-06-30 20:00:00-04:00",
		`datetime.datetime.strptime("3 Feb 2026", "%d %b %Y").strftime("%A %j")`:                               "Tuesday 034",
		`datetime.datetime.now()`:                                                   "2023-11-14 22:13:20",
		`decimal.Decimal("2.675").quantize(decimal.Decimal("0.01"))`:                "2.68",
		`hmac.new(b"0123456789abcdef", b"a@b.c", "sha256").hexdigest()[:16]`:        "c8b9adc27ca0fc81",
		`gzip.decompress(gzip.compress(base64.b64decode("aGk=")))`:                  "b'hi'",
		`next(csv.reader(['a,"b,c"']))`:                                             "['a', 'b,c']",
		`dataclasses.make_dataclass("P", ["x"])(1)`:                                 "P(x=1)",
		`re.sub(r"\W", "", unicodedata.normalize("NFKD", "Zoë")).encode("cp1252")`:  "b'Zoe'",
		`xml.etree.ElementTree.fromstring("<a><b>1</b></a>").findtext("b")`:         "1",
		`random.seed(1) or [random.randrange(100), random.random(), random.seed()]`: "[17, 0.5692038748222122, None]",
		`email.utils.make_msgid().partition("@")[2]`:                                "localhost>",
		`depth(900)`: "900",
	} {
		if got := evaluate(code, 1_700_000_000_000); got != want {
			t.Errorf("%s: got %q, want %q", code, got, want)
		}
	}
	const chance = `random.random(), uuid.uuid4()`
	if first := evaluate(chance, 1); first != evaluate(chance, 1) || first[:9] == evaluate(chance, 2)[:9] {
		t.Errorf("%s must repeat for the same batch only", first)
	}
}

func TestBundledFiles(t *testing.T) {
	g := load(t, `import importlib.metadata, importlib.resources, os, pathlib, pkgutil, geo.cities, lib
def transform(record, out): out.keep_value(eval(record.value))
`, map[string][]byte{
		"geo/__init__.py": nil, "geo/data/a.csv": []byte("0123456789"), "geo/data/b.csv": nil,
		"geo/cities.py":                        []byte("import lib\ndef find(): lib.fail()"),
		".packages/lib.py":                     []byte("def fail(n=50): return fail(n - 1) if n else {}['x']"),
		".packages/lib-1.2.dist-info/METADATA": []byte("Name: lib\nVersion: 1.2\n"),
	})
	for code, want := range map[string]string{
		`open("geo/data/../data/a.csv").read()`:                               "0123456789",
		`(f := open("/geo/data/a.csv", "rb")).seek(-3, 2) and f.read()`:       "789",
		`(pathlib.Path(geo.__file__).parent / "data/a.csv").stat().st_size`:   "10",
		`importlib.resources.files("geo").joinpath("data/a.csv").read_text()`: "0123456789",
		`pkgutil.get_data("geo", "data/a.csv")`:                               "0123456789",
		`[sorted(os.listdir("geo")), os.path.exists("geo/dat")]`:              `[["__init__.py","cities.py","data"],false]`,
		`importlib.metadata.version("lib")`:                                   "1.2",
		`geo.cities.find()`:                                                   "rejected: KeyError: 'x' at fail (lib.py:1) at find (geo/cities.py:2) at transform (my.py:2)",
	} {
		if got := outcome(g.Run(record.Record{Value: []byte(code)})); got != want {
			t.Errorf("%s: got %q, want %q", code, got, want)
		}
	}
}

func TestRefusedScripts(t *testing.T) {
	for script, want := range map[string]string{
		"\nlet = ;":                            "SyntaxError: invalid syntax at my.py:2",
		"\nimport numpy":                       "ModuleNotFoundError: No module named 'numpy' at <module> (my.py:2)",
		"def translate(record, out): pass":     `no "def transform(record, out)"`,
		"def transform(record): return record": `write "def transform(record, out)"`,
		"def transform(record, out): yield 1":  "without async and yield, at my.py:1",
		"def init(c): raise ValueError(c['a'])\ndef transform(record, out): pass": "ValueError: 5 at init (my.py:1)",
	} {
		if _, err := conformance.LoadInto(t, shared, module(t, script, nil), `{"a":5}`); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want %q", script, err, want)
		}
	}
}

// A failure must not leave its traces in the instance that gets the other records.
func TestFailuresInABatch(t *testing.T) {
	g := load(t, `import wasmill
failed = False
@wasmill.fields("value")
def transform(record, out):
    global failed
    assert not failed
    if record.json()["bad"]:
        failed = True
        record.key
    out.keep()
`, nil)
	var records []record.Record
	for i := range 64 {
		value, _ := json.Marshal(map[string]bool{"bad": i%9 == 4})
		records = append(records, record.Record{Value: value})
	}
	for i, v := range g.Run(records...).Verdicts {
		if failed := strings.Contains(v.Message, `add "key" to wasmill.fields`); failed != (i%9 == 4) || !failed && v.Kind != pipeline.Kept {
			t.Errorf("record %d: %+v", i, v)
		}
	}
}

func TestState(t *testing.T) {
	conformance.State(t, "../spec/state-vectors.json", example(t, "state"), example(t, "principal"))
}

func TestTable(t *testing.T) { conformance.Table(t, example(t, "table"), example(t, "principal")) }

func TestPrincipal(t *testing.T) {
	conformance.Principal(t, example(t, "principal"), example(t, "table"))
}
