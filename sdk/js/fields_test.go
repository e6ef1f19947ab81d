//go:build !race

package js_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

const order = `{"id":1234567890123456789,"user":{"ssn":"1","mail":"é\u0040x"},"items":[{"sku":"A","n":2.50},{"sku":"B","n":1}],"any":0}`

// changedOrder returns the order with pairs of old and new text replaced.
func changedOrder(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(order) }

func anyIs(value string) string { return changedOrder(`"any":0`, `"any":`+value) }

const undeclaredSSN = `error: the field "user.ssn" is not declared; add it to paths`

var eachCalls = []call{
	{`out.keep()`, order},
	{``, "dropped"},
	{`out.keepValue({id: o.id, mail: o.user.mail})`, `{"id":1234567890123456789,"mail":"é@x"}`},
	{`o.user.mail = "***"; out.keep()`, changedOrder(`é\u0040x`, `***`)},
	{`o.user.mail = "***"; out.keepValue(o)`, changedOrder(`é\u0040x`, `***`)},
	{`out.emit({value: {...o, any: 1}}); out.emit({key: "k"})`, anyIs("1") + " " + order},
	{`for (o.any of [1, 2]) out.keep()`, anyIs("1") + " " + anyIs("2")},
	{`return Promise.resolve(7).then((n) => { o.any = n; out.keep() })`, anyIs("7")},
	{`delete o.user.mail; o.any = undefined; out.keep()`, changedOrder(`,"mail":"é\u0040x"`, ``, `,"any":0`, ``)},
	{`o.items.reverse(); out.keep()`, changedOrder(`"A","n":2.50`, `"B","n":1`, `"B","n":1`, `"A","n":2.50`)},
	{`o.items = o.items.slice(1).map((i) => ({...i, n: 3})); out.keep()`, changedOrder(`{"sku":"A","n":2.50},`, ``, `"n":1`, `"n":3`)},
	{`earlier = o.items[0]; out.keep()`, order},
	{`o.any = earlier ?? 1; out.keep()`, anyIs("1")}, // it fails without the item's other members, and is retried on a new instance
	{`o.any = [o.id, BigInt(o.id) + 1n, 2 ** 40, 0.1 + 0.2, 6 / 0.5, -0, 1e21]; out.keep()`,
		anyIs(`[1234567890123456789,1234567890123456790,1099511627776,0.30000000000000004,12,0,1e+21]`)},
	{`o.any = ["", "12345678", "1234567é", "\"\n😀", "😀"[0], "ab".repeat(400) + "c".repeat(800)]; out.keep()`,
		anyIs(`["","12345678","1234567é","\"\n😀","` + "\uFFFD" + `","` + strings.Repeat("ab", 400) + strings.Repeat("c", 800) + `"]`)},
	{`o.any = {a: new Date(0), b: [, undefined, () => 1], c() {}, [Symbol()]: 1, 5: true, d: {get e() { return null }}}; out.keep()`,
		anyIs(`{"a":"1970-01-01T00:00:00.000Z","b":[null,null,null],"5":true,"d":{"e":null}}`)},
	{`o.any = [JSON.rawJSON("19.990000000000000001"), JSON.rawJSON("1.50")]; out.keep()`, anyIs(`[19.990000000000000001,1.50]`)},
	{`const a = o.any = [{toJSON() { a.length = 0; o.any = 0; return 1 }}, {}]; out.keep()`, anyIs(`[1,null]`)},
	{`o.any = []; out.keep(); Array.prototype.toJSON = () => 1; delete o.items; delete o.user; out.keep(); delete Array.prototype.toJSON`,
		anyIs("[]") + ` {"id":1234567890123456789,"any":1}`},
	{`o.any = ["😀"[1] + "é山" + "😀😀".slice(0, 3), "\u07ff\u0800\uffff"]; out.keep()`, anyIs("[\"\uFFFDé山😀\uFFFD\",\"\u07ff\u0800\uffff\"]")},
	{`Object.defineProperty(o.user, "mail", {get: () => "got"}); out.keep()`, changedOrder(`é\u0040x`, `got`)},
	{`o.any = "a1".match(/(\d)/); out.keep()`, anyIs(`["1","1"]`)},
	{`o.items.n = "***"; out.keep()`, "error: the script set 'n' on an array"},
	{`o.user = {}; out.keep()`, "error: a new object cannot replace it"},
	{`o.items = o.items.map((i) => ({n: 2 * i.n})).reverse(); out.keep()`, "error: a new object cannot replace it"},
	{`o.any = o; out.keep()`, "error: the value is circular"},
	{`o.any = {toJSON() { throw new Error("no") }}; out.keep()`, "error: Error: no at toJSON"},
	{`o.any = 0 / 0; out.keep()`, `error: "any"`},
	{`o.user.nmae = 1; out.keep()`, `error: "user.nmae"`},
	{`delete o.user.ssn; out.keep()`, undeclaredSSN},
	{`try { delete o.user.ssn } catch {} out.keep()`, undeclaredSSN},
	{`Reflect.deleteProperty(o.user, "ssn"); out.keep()`, undeclaredSSN},
	{`o.user.ssn = undefined; out.keep()`, undeclaredSSN},
	{`o.user = {...o.user, ssn: undefined}; out.keep()`, undeclaredSSN},
	{`o.user = {...o.user, ssn: 1}; delete o.user.ssn; out.keep()`, undeclaredSSN},
	{`const {ssn, ...rest} = o.user; o.user = rest; out.keep()`, undeclaredSSN},
	{`if (!o.user?.ssn) out.keep()`, undeclaredSSN},
	{`if (!("ssn" in o.user)) out.keep()`, undeclaredSSN},
	{`if (!Object.hasOwn(o.user, "ssn")) out.keep()`, undeclaredSSN},
	{`delete o.items[1].sku; out.keep()`, `error: the field "items.sku" is not declared`},
	{`delete o.secret; out.keep()`, `error: the field "secret" is not declared`},
	{`for (const k in o.user) delete o.user[k]; out.keep()`, `error: "user" has only its declared fields`},
	{`Object.keys(o); out.keep()`, `error: the value has only its declared fields`},
	{`out.keepValue(JSON.stringify(o))`, `error: the value has only its declared fields`},
	{`out.emit({value: {items: o.items}})`, `error: "items" has only its declared fields`},
	{`o.any = {...o.user, ...o.items[0]}; out.keep()`, `error: "items" has only its declared fields`},
	{`console.log(o, [o.user]); out.keep()`, order},
	{`return Promise.resolve(o).then((v) => { if (v.hasOwnProperty("id") && String(v)) out.keep() })`, order},
	{`if (o["a.b"] === undefined && !("c" in o)) { delete o.c; o.c = {d: 1}; out.keep() }`, anyIs(`0,"c":{"d":1}`)},
	{`o.any = o.items.map((i) => ({...i, twice: 2 * i.n}))[0].twice; out.keep()`, anyIs("5")},
	{`o.any = o.items[0]; out.keep()`, anyIs(`{"sku":"A","n":2.50}`)},
	{`r.json()`, "error: each gets only the declared fields"},
	{`r.value`, "error: each gets only the declared fields"},
	{`r.valueBytes`, "error: each gets only the declared fields"},
	{`return o`, "error: returned a value, but called no method of out"},
}

func TestEach(t *testing.T) {
	script := `export const paths = ["id", "user.mail", "items.n: number", "any", "any.x", "a\\.b", "c.d"]; let earlier; const calls = [`
	for _, c := range eachCalls {
		script += "(o, out, r) => { " + c.body + " },\n"
	}
	g, err := conformance.Load(t, module(t, script+"];\nexport const each = (o, out, r) => calls[r.key](o, out, r);"), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range eachCalls {
		c.check(t, g.Run(record.Record{Key: []byte(strconv.Itoa(i)), Value: []byte(order)}))
	}
}

// After an assignment to the parameter with the record, out.keep() would store the original.
func TestAssignedParameter(t *testing.T) {
	const paths, masked = "export const paths = ['email'];\n", `{"email":"***","z":0}`
	for _, script := range []string{
		paths + `export function each(o, out) { o = {...o, email: "***"}; out.keep() }`,
		paths + `export async function each(o = {}, out) { [o] = [{...o, email: "***"}]; out.emit({key: "k"}) }`,
		paths + `export const each = (o, out) => { [1].forEach(() => [2].forEach(() => { o &&= {...o} })); out.keep() }`,
		paths + `function mask(o, out) { o = {...o}; Promise.resolve().then(() => out.route("a")) } export const each = (...a) => mask(...a)`,
		paths + `export function each(o, out) { o = {...o, email: "***"}; if (o.email) out.keepValue(o); else out.route(o.email) }`,
		paths + `export function each(o, out) { o = {...o, email: "***"}; pass(out) } const pass = out => out.keep()`,
		"\n" + `export function transform(o, out) { o = o.json(); o.email = "***"; out.keep() }`,
	} {
		const want = `the function at my.js:2 assigns to its parameter "o"`
		if _, err := conformance.Load(t, module(t, script), `{}`); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v", script, err)
		}
	}
	for _, script := range []string{
		paths + `export function each(o, out) { const changed = {...o, email: "***"}; out.keepValue(changed) }`,
		paths + `export function each(o = {}, out) { o.email = ["*"].map((o, i) => o = o.repeat(3))[0]; { let o; o = 1 } out.keep() }`,
		paths + `export function each(o, out) { if (!o.email) return out.reject(1, "no"); o = {...o, email: "***"}; return out.keepValue(o) }`,
		paths + `export function each(o, out) { o.email = "***"; out.keep() } export function send(t, out) { t = t.trim(); out.route(t) }`,
		paths + `export function each(o, out) { o.email = trim(" ***", {keep: s => s}); out.keep() }
			function trim(text, options) { text = text.trim(); return options.keep(text) }`,
		`export function transform(o, out) { o = o.json(); o.email = "***"; out.keepValue(o) }`,
	} {
		call{script, masked}.check(t, conformance.Run(t, module(t, script), `{}`, record.Record{Value: []byte(`{"email":"a@b.c","z":0}`)}))
	}
}

// The calculated values are those of Node.js.
func TestEachWithLongFractions(t *testing.T) {
	g, err := conformance.Load(t, module(t, `export const paths = ["a", "b"];
		export function each(o, out) { o.b = [o.a, o.a * 3, String(o.a), JSON.rawJSON(o.a.toFixed(2))]; out.keep() }`), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	for a, b := range map[string]string{
		"0.12345678901234567890123": `[0.12345678901234567890123,0.370370367037037,"0.12345678901234568",0.12]`,
		"12345678901234.567891":     `[12345678901234.567891,37037036703703.7,"12345678901234.568",12345678901234.57]`,
		"19.990000000000000001":     `[19.99,59.97,"19.99",19.99]`, // the script could have calculated 19.99
	} {
		call{a, `{"a":` + a + `,"b":` + b + `}`}.check(t, g.Run(record.Record{Value: []byte(`{"a":` + a + `}`)}))
	}
}

// TestEachReadsWhatJSONParseReads covers objects beyond the engine's fast path, and names that are special in JavaScript.
func TestEachReadsWhatJSONParseReads(t *testing.T) {
	wide := make([]string, 100)
	for i := range wide {
		wide[i] = fmt.Sprintf(`"k%d":%d`, i, i)
	}
	g, err := conformance.Load(t, module(t, `export const paths = ["v"];
		export function each(o, out, r) {
			if (JSON.stringify(o.v) !== JSON.stringify(JSON.parse(r.key))) throw new Error(JSON.stringify(o.v));
			out.keep();
		}`), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	for _, value := range []string{
		"{" + strings.Join(wide, ",") + "}", `{"__proto__":{"a":1},"7":[],"":{},"é":"山","3":null}`,
		`[true,false,1e300,-2147483649,9007199254740993,123456789012345678901234567890,1.0,"\u0000"]`,
		strings.Repeat("[", 60) + strings.Repeat("]", 60),
	} {
		got := g.Run(record.Record{Key: []byte(value), Value: []byte(`{"v":` + value + `}`)})
		if got.Verdicts[0].Kind != pipeline.Kept {
			t.Errorf("%s: %+v, records %+v", value, got.Verdicts, got.Own)
		}
	}
}

// TestEachConvertsText puts characters of each size at each position of the words and blocks in which the engine copies text.
func TestEachConvertsText(t *testing.T) {
	g, err := conformance.Load(t, module(t, `export const paths = ["in", "out"];
		export function each(o, out, r) { o.out = o.in === r.key && o.in; out.keep() }`), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	for _, characters := range []string{"", "\u0080", "ÿé", "Ā", "\u07ff", "\u0800", "\uffff", "😀", "é山\U0010ffff", strings.Repeat("é", 3000)} {
		for i := range 35 * 18 {
			text := strings.Repeat("a", i/18) + characters + strings.Repeat("z", i%18)
			got := g.Run(record.Record{Key: []byte(text), Value: []byte(`{"in":"` + text + `"}`)})
			call{text, `{"in":"` + text + `","out":"` + text + `"}`}.check(t, got)
		}
	}
}

func TestEachRoutesAndPassesTombstones(t *testing.T) {
	const script = `export const paths = ["n: integer"]; export function each(o, out) { o.n++; out.route("other", 2) }`
	got := conformance.Run(t, module(t, script), `{}`,
		record.Record{Value: []byte(`{"n":1,"m":1}`)}, record.Record{}, record.Record{Value: []byte(`{"n":"1"}`)})
	if r := got.Routed; len(r) != 1 || string(r[0].Value) != `{"n":2,"m":1}` || r[0].Topic != "other" || r[0].Partition != 2 {
		t.Errorf("routed %+v", r)
	}
	if v := got.Verdicts; v[1].Kind != pipeline.Kept || !strings.Contains(v[2].Message, `"n"`) {
		t.Errorf("verdicts %+v", v)
	}
	got = conformance.Run(t, module(t, script+`export const tombstone = (r, out) => out.reject(1, "gone " + r.value)`), `{}`, record.Record{})
	if got.Verdicts[0].Message != "gone null" {
		t.Errorf("with a function for tombstones: %+v", got.Verdicts)
	}
}

// vectorScript requires the content in the key's first element, and replaces it with the second. It cannot list the members of
// an object that is not declared whole.
const vectorScript = `
	const has = (value, want) => typeof want !== "object" || want === null ? JSON.stringify(value) === JSON.stringify(want) :
		(!Array.isArray(want) || value.length === want.length) && Object.keys(want).every((name) => has(value[name], want[name]));
	function assign(old, was, now, copies) {
		if (typeof now !== "object" || now === null || old?.constructor !== now.constructor) return now;
		if (Array.isArray(now)) return now.map((element, i) => assign(old[i], was[i], element));
		for (const name in was) if (!(name in now)) delete old[name];
		for (const name in now) old[name] = copies ? now[name] : assign(old[name], was[name], now[name]);
		return old;
	}
	export function each(o, out, r) {
		const [decoded, changed, copies] = JSON.parse(r.key);
		if (!has(o, decoded)) throw new Error("another value was decoded");
		assign(o, decoded, changed, copies);
		out.keep();
	}`

func TestFieldVectors(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the JavaScript engine for each declaration")
	}
	var vectors []struct {
		Name, Value, Result, Error string
		Declaration                struct{ Paths json.RawMessage }
		Decoded, Changed, Copies   json.RawMessage
	}
	if err := json.Unmarshal(readFile(t, "../spec/field-vectors.json"), &vectors); err != nil {
		t.Fatal(err)
	}
	guests := map[string]*conformance.Guest{}
	for _, v := range vectors {
		paths := string(v.Declaration.Paths)
		if paths == "" {
			continue
		}
		if guests[paths] == nil {
			g, err := conformance.Load(t, module(t, "export const paths = "+paths+";"+vectorScript), `{}`)
			if err != nil {
				t.Fatalf("%s: %v", v.Name, err)
			}
			guests[paths] = g
		}
		want := call{v.Name, v.Result}
		if v.Error != "" {
			want.want = "error: " + v.Error
		}
		key, _ := json.Marshal([]json.RawMessage{v.Decoded, v.Changed, v.Copies})
		want.check(t, guests[paths].Run(record.Record{Key: key, Value: []byte(v.Value)}))
	}
	if len(guests) == 0 {
		t.Error("no vector has paths")
	}
}
