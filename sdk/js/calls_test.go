//go:build !race

package js_test

import (
	"bytes"
	"context"
	"log/slog"
	"strconv"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// call is the body of a transform, and its result for the value {"id":1}: the stored values, "dropped", or "error: " and a
// part of the message.
type call struct{ body, want string }

func checkCalls(t *testing.T, prelude string, calls []call) {
	t.Helper()
	script := prelude + "\nconst calls = [\n"
	for _, c := range calls {
		script += "(r, out) => { " + c.body + " },\n"
	}
	g, err := conformance.Load(t, module(t, script+"];\nexport const transform = (r, out) => calls[r.key](r, out);"), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range calls {
		c.check(t, g.Run(record.Record{Key: []byte(strconv.Itoa(i)), Value: []byte(`{"id":1}`)}))
	}
}

func (c call) check(t *testing.T, result *pipeline.Result) {
	t.Helper()
	var values []string
	for _, r := range result.Own {
		values = append(values, string(r.Value))
	}
	got := strings.Join(values, " ")
	if len(result.Faults) > 0 {
		got = "error: " + result.Verdicts[0].Message
	} else if values == nil {
		got = "dropped"
	}
	part, fails := strings.CutPrefix(c.want, "error: ")
	if got != c.want && !(fails && len(result.Faults) > 0 && strings.Contains(got, part)) {
		t.Errorf("%s\n got %s\nwant %s", c.body, got, c.want)
	}
}

func TestPromises(t *testing.T) {
	const prelude = `
		const same = async (v) => v, fail = async () => { throw new Error("no") }, never = new Promise(() => {});
		let configured;
		export async function init() { configured = await same("configured") }`
	checkCalls(t, prelude, []call{
		{`out.keepValue(configured)`, "configured"},
		{`same(r.json()).then((v) => out.keepValue(v))`, `{"id":1}`},
		{`return (async () => { for (const n of [1, 2]) out.keepValue(await same(r.json().id + n)) })()`, "2 3"},
		{`queueMicrotask(() => out.keepValue("later")); out.keepValue("first")`, "first later"},
		{`fail().catch((e) => out.keepValue(e.message))`, "no"},
		{`Promise.allSettled([fail(), same(1), fail()]).then((all) => out.keepValue(all.length))`, "3"},
		{`Promise.race([never, same(1)]).then(out.keepValue)`, "1"},
		{`return fail().then(() => out.keep(), () => {})`, "dropped"},
		{`return (async () => { for await (const v of (async function* () { yield 1; yield 2 })()) break })()`, "dropped"},
		{`return fail()`, "error: Error: no at fail (my.js:2:"},
		{`fail().then(() => out.keep())`, "error: Error: no"},
		{`out.keep(); fail()`, "error: Error: no"},
		{`queueMicrotask(() => { throw new Error("later") })`, "error: Error: later"},
		{`out.keep(); return never`, "error: a promise never settled"},
		{`never.then(() => out.keep())`, "error: a promise never settled"},
		{`new Promise((done) => setTimeout(done)).then(() => out.keep())`, "error: setTimeout is not defined"},
		{`(function again() { queueMicrotask(again) })()`, "error: units of fuel"},
	})
}

func TestReturnedValues(t *testing.T) {
	const returned = "error: transform returned a value, but called no method of out"
	checkCalls(t, "", []call{
		{`return r.json()`, returned},
		{`return r.value`, returned},
		{`return r.json().id === 1`, returned},
		{`return Promise.resolve(r.json())`, returned},
		{`return (function* () { out.keep() })()`, returned},
		{`return r.json().id === 2 && out.keep()`, "dropped"},
		{`return "" && out.keep()`, "dropped"},
		{`return null`, "dropped"},
		{`out.keep(); return r.json()`, `{"id":1}`},
	})
}

func TestArguments(t *testing.T) {
	const tooMany, notTime = "error: TypeError: too many arguments", "error: a timestamp must be a number of milliseconds"
	checkCalls(t, "", []call{
		{`out.keep({id: "***"})`, tooMany + "; use out.keep(), or out.keepValue(value)"},
		{`out.keep(null)`, tooMany},
		{`["a"].forEach(out.keep)`, tooMany},
		{`out.keepValue("key", "value")`, tooMany},
		{`out.keepValue(Promise.resolve(1))`, "error: cannot store a promise; await it"},
		{`out.keepValue(new Map([[1, 2]]))`, "error: cannot store a Map"},
		{`out.keepValue(new Set([1]))`, "error: cannot store a Set"},
		{`out.keepValue(new Error("no"))`, "error: cannot store an Error"},
		{`out.keepValue(r)`, "error: cannot store the record"},
		{`out.emit({id: "***"})`, "error: emit got an unknown property"},
		{`out.emit({value: 1, header: []})`, "error: emit got an unknown property"},
		{`out.emit([{value: 1}])`, "error: emit takes an object"},
		{`out.emit(Promise.resolve({value: 1}))`, "error: emit takes an object"},
		{`out.emit({topic: "other"}, "value")`, tooMany},
		{`out.emit({value: r.json().masked})`, "error: the value is undefined"},
		{`out.emit({key: r.json().pseudonym})`, "error: the key is undefined"},
		{`out.emit({topic: null})`, "error: a topic must be a string"},
		{`out.emit({timestamp: "2026-07-01T00:00:00Z"})`, notTime},
		{`out.emit({timestamp: null})`, notTime},
		{`out.emit({timestamp: new Date("never")})`, notTime},
		{`out.emit({partition: NaN})`, "error: a partition must be an integer"},
		{`out.emit({headers: [[undefined, "a"]]})`, "error: the name of a header must be a string"},
		{`out.emit({get topic() { throw new Error("no") }})`, "error: Error: no"},
		{`out.route(r.json().topic)`, "error: a topic must be a string"},
		{`out.route("other", {id: "***"})`, "error: a partition must be an integer"},
		{`out.route("other", 1.5)`, "error: a partition must be an integer"},
		{`out.reject(1, {field: "id"})`, "error: the message must be a string"},
		{`out.reject(NaN, "no")`, "error: the code must be an integer from 0 to 65535"},
		{`r.json((k, v) => v)`, tooMany},
		{`r.header("name", "value")`, tooMany},
		{`wasmill.sha256("key", "data")`, tooMany},
		{`wasmill.hmacSha256("key", "data", "base64")`, tooMany},
		{`wasmill.metricAdd("seen")`, "error: the delta of a metric must be an integer"},
		{`wasmill.metricAdd("seenOrders", 1)`, "error: the name of a metric must match"},

		{`wasmill.metricAdd("seen_2", 1); out.keep(undefined)`, `{"id":1}`},
		{`[{value: 1}, {value: 2}].forEach(out.emit)`, "1 2"},
		{`out.emit({topic: undefined, partition: undefined, headers: undefined, timestamp: undefined})`, `{"id":1}`},
		{`out.emit({timestamp: new Date(5)})`, `{"id":1}`},
	})
}

func TestConsoleNeverThrows(t *testing.T) {
	var log bytes.Buffer
	e, err := engine.New(engine.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Close(context.Background()) })
	g, err := conformance.LoadInto(t, e, module(t, `export function transform(r, out) {
		const shared = {}, tree = {list: [shared, shared]};
		tree.list.push({tree});
		console.log(tree, new Map([["a", new Set([1])]]), Symbol("s"), {get a() { throw new Error("no") }});
		console.warn(new Error("logged"));
		console.assert(true, "holds");
		console.assert(false, "fails");
		out.keep();
	}`), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	if got := g.Run(record.Record{}); len(got.Faults) > 0 {
		t.Fatalf("verdicts %+v", got.Verdicts)
	}
	want := strconv.Quote(`{"list":[{},{},{"tree":"[Circular]"}]} [["a",[1]]] Symbol(s) [Object]`)
	if got := log.String(); !strings.Contains(got, want) || !strings.Contains(got, "fails") || strings.Contains(got, "holds") {
		t.Errorf("the log is %s, want %s and the failed assertion", got, want)
	}
	if !strings.Contains(log.String(), "Error: logged at transform (my.js:5:") {
		t.Errorf("the log has no stack: %s", &log)
	}
}

// A script that catches the errors of record.json() would otherwise reject valid records when its instance is full.
func TestOutOfMemoryCannotBeCaught(t *testing.T) {
	const fill = `const all = [], fill = () => { for (;;) all.push(new Uint8Array(1 << 20)) };`
	checkCalls(t, fill, []call{
		{`console.error("earlier"); try { fill() } catch { out.keep() }`, "error: out of memory"},
		{`new Promise(fill).catch(() => out.keep())`, "error: out of memory"},
	})
}
