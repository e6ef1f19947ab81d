//go:build !race

package js_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

var (
	jsonSeed  = flag.Uint64("json-seed", 1, "seed of the random JSON texts")
	jsonTexts = flag.Int("json-texts", 2000, "number of random JSON texts")
)

// changeCount is the length of the list in testdata/changes.js.
const changeCount = 23

// A generator writes random JSON. With longNumbers, some numbers have digits that Node.js loses.
type generator struct {
	*rand.Rand
	longNumbers bool
}

func (g generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g generator) space() string { return g.pick("", "", "", "", "", "", " ", "\n\t", "\r\n ") }

func (g generator) text() string {
	var b strings.Builder
	for range g.IntN(4) {
		b.WriteString(strings.Repeat("abcdefg ", 10)[:g.IntN(1+g.IntN(80))])
		if g.IntN(3) == 0 {
			b.WriteString(g.pick(`\"`, `\\`, `\/`, `\b`, `\f`, `\n`, `\r`, `\t`, `\u0000`, `\u001F`, `\u0041`, `\ud83d`,
				`\ude00`, `\ud83d\ude00`, "\x7f", "\u0080", "é", "ÿ", "€", "\u2028", "😀", "!", "#", "[", "]"))
		}
	}
	return `"` + b.String() + `"`
}

func (g generator) key() string {
	switch g.IntN(10) {
	case 0:
		return g.text()
	case 1:
		return `"` + g.pick("", "0", "7", "07", "2147483648", "4294967295", "__proto__", "toJSON", "length", `\u0061`) + `"`
	case 2, 3, 4: // keys that differ only in their length or in one byte
		key := bytes.Repeat([]byte("k"), 1+g.IntN(30))
		key[g.IntN(len(key))] += byte(g.IntN(3))
		return `"` + string(key) + `"`
	}
	return `"` + g.pick("a", "b", "id", "name", "value", "items", "customer") + g.pick("", "", "1", "2", "3") + `"`
}

func (g generator) number() string {
	digits := func(most int) string { return strconv.FormatUint(g.Uint64N(uint64(math.Pow10(1+g.IntN(most)))), 10) }
	sign := g.pick("", "", "-")
	switch g.IntN(7) {
	case 0:
		return sign + g.pick("0", "0.0", "2147483647", "2147483648", "999999999999999", "1000000000000000", "0.000001",
			"0.0000009", "1e21", "1E+2", "1e999", "5e-324", "1.50", "0.00000123456789012")
	case 1:
		return strconv.FormatFloat(g.NormFloat64()*math.Pow10(g.IntN(40)-20), 'e', -1, 64)
	case 2:
		if g.longNumbers {
			return sign + digits(19) + g.pick("", "."+digits(19))
		}
	case 3, 4:
		return sign + digits(7) + "." + g.pick("", "0", "00") + digits(6)
	}
	return sign + digits(15)
}

func (g generator) value(depth int) string {
	kind := g.IntN(8)
	if depth == 0 {
		kind = g.IntN(5)
	}
	switch kind {
	case 0:
		return g.pick("true", "false", "null")
	case 1, 2:
		return g.text()
	case 3, 4:
		return g.number()
	}
	parts, wide := make([]string, g.IntN(6)), g.IntN(30) == 0
	if wide { // around the number of members that the parser collects
		parts, depth = make([]string, 62+g.IntN(6)), 1
	}
	for i := range parts {
		parts[i] = g.space() + g.value(depth-1) + g.space()
		switch {
		case kind == 5:
		case wide && i < 64:
			parts[i] = fmt.Sprintf(`"id%d":%s`, i, parts[i])
		default:
			parts[i] = g.space() + g.key() + g.space() + ":" + parts[i]
		}
	}
	if kind == 5 {
		return "[" + strings.Join(parts, ",") + g.space() + "]"
	}
	return "{" + strings.Join(parts, ",") + g.space() + "}"
}

// document returns a text that is sometimes deeply nested and sometimes damaged. It is always UTF-8.
func (g generator) document() string {
	text := g.space() + g.value(g.IntN(4)) + g.space()
	if g.IntN(40) == 0 {
		depth := 21 + g.IntN(6)
		text = strings.Repeat(`[{"a":`, depth) + text + strings.Repeat("}]", depth)
	}
	if g.IntN(4) == 0 {
		at := g.IntN(len(text) + 1)
		rest := g.pick(text[at:], text[min(at+1, len(text)):], "")
		text = text[:at] + g.pick("", ",", ":", `"`, `\`, "{", "}", "[", "]", "0", "-", "+", ".", "e", "\x00", "\n", "\f", "é") + rest
	}
	return strings.ToValidUTF8(text, "?")
}

// differential runs texts through testdata/changes.js. It fails unless JSON.parse with JSON.stringify, and record.json
// with out.emit, give the same results and error messages as QuickJS's own code. It returns those results.
func differential(t *testing.T, g *conformance.Guest, texts []string) []string {
	results := make([]string, len(texts))
	for i, text := range texts {
		got := g.Run(record.Record{Key: []byte(strconv.Itoa(i % changeCount)), Value: []byte(text)})
		if len(got.Own) != 3 {
			t.Fatalf("change %d of %q: %+v", i%changeCount, text, got.Verdicts)
		}
		results[i] = string(got.Own[0].Value)
		if b, c := string(got.Own[1].Value), string(got.Own[2].Value); b != results[i] || c != "["+results[i]+"]" {
			t.Fatalf("change %d of %q:\ngeneral: %s\nJSON:    %s\nrecord:  %s", i%changeCount, text, results[i], b, c)
		}
	}
	return results
}

const nodeDriver = `
import { readFileSync } from "node:fs";
const { changes, outcome } = await import("data:text/javascript," + encodeURIComponent(readFileSync("testdata/changes.js")));
const run = (text, i) => outcome(changes[i % changes.length], () => JSON.parse(text), JSON.stringify);
console.log(JSON.stringify(JSON.parse(readFileSync(0)).map(run)));`

func inNode(t *testing.T, texts []string) (results []string) {
	if _, err := exec.LookPath("node"); err != nil || testing.Short() {
		t.Skip("needs Node.js")
	}
	input, err := json.Marshal(texts)
	if err != nil {
		t.Fatal(err)
	}
	node := exec.CommandContext(t.Context(), "node", "--input-type=module", "-e", nodeDriver)
	node.Stdin = bytes.NewReader(input)
	output, err := node.Output()
	if err == nil {
		err = json.Unmarshal(output, &results)
	}
	if err != nil {
		t.Fatal(err)
	}
	return results
}

func TestRandomJSON(t *testing.T) {
	t.Logf("-json-seed=%d", *jsonSeed)
	g, err := conformance.Load(t, module(t, string(readFile(t, "testdata/changes.js"))), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	documents := func(longNumbers bool) []string {
		source, texts := generator{rand.New(rand.NewPCG(*jsonSeed, 0)), longNumbers}, make([]string, *jsonTexts/2)
		for i := range texts {
			texts[i] = source.document()
		}
		return texts
	}
	differential(t, g, documents(true))
	texts := documents(false)
	got := differential(t, g, texts)
	t.Run("Node.js", func(t *testing.T) {
		for i, want := range inNode(t, texts) {
			// The engines word their errors differently.
			if name, _, failed := strings.Cut(want, "Error: "); failed && strings.HasPrefix(got[i], name+"Error: ") {
				continue
			}
			if got[i] != want {
				t.Fatalf("change %d of %q:\nengine:  %s\nNode.js: %s", i%changeCount, texts[i], got[i], want)
			}
		}
	})
}

func TestJSONEdgeCases(t *testing.T) {
	nested := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	with := func(class string) string {
		return `(` + class + `.prototype.toJSON = () => 7, out.keepValue([{}, 1n]), void delete ` + class + `.prototype.toJSON)`
	}
	long := `["` + strings.Repeat(`\u0001é`, 100_000) + `","` + strings.Repeat("x", 1<<20) + `"]`
	g := evaluator(t, `{}`)
	for _, c := range []struct{ expression, value, want string }{
		{`v`, `{"a":1,"b":2,"a":3}`, `{"a":3,"b":2}`},
		{`v`, `{"b":1,"4000000000":2,"a":3}`, `{"4000000000":2,"b":1,"a":3}`},
		{`[v[0].c = 1, delete v[1].a, v]`, `[{"a":1},{"a":2},{"a":3}]`, `[1,true,[{"a":1,"c":1},{},{"a":3}]]`},
		{`[v.a = 2, record.json()]`, `{"a":1}`, `[2,{"a":1}]`},
		{`v`, long, long},
		{`v`, nested(1000), nested(1000)},
		{`v`, nested(100_000), "RangeError: Maximum call stack size exceeded"},
		{`v`, "[\"a\xff\"]", "SyntaxError: Bad UTF-8 sequence"},
		{`v`, "{\"\xe2\x82\":1}", "SyntaxError: Bad UTF-8 sequence"},
		{`v`, "[1]\x00", "SyntaxError: unexpected data at the end"},
		{with("Object"), `1`, `7`},
		{with("Array"), `1`, `7`},
		{with("BigInt"), `1`, `[{},7]`},
	} {
		got := evaluate(g, c.expression, c.value)
		if got != c.want && (!strings.Contains(c.want, "Error") || !strings.HasPrefix(got, c.want)) {
			t.Errorf("%s of %.80s is %.200s, want %.200s", c.expression, c.value, got, c.want)
		}
	}
}

// TestJSONFastPaths uses fuel to show that plain data does not reach QuickJS's own parser and serializer.
func TestJSONFastPaths(t *testing.T) {
	const value = `{"id":1234567890123456789,"name":"José","tags":["a\n",true,null],"geo":{"x":-1.5,"y":2e3},"no":{}}`
	g := evaluator(t, `{}`)
	fuel := func(expression string) int64 {
		repeated := `((duplicate) => { for (let i = 0; i < 200; i++) ` + expression + ` })` +
			`('{"a":{"b":1,"b":1},' + record.value.slice(1))`
		return g.Fuel(record.Record{Key: []byte(repeated), Value: []byte(value)})
	}
	for fast, general := range map[string]string{
		`record.json()`:                           `JSON.parse(duplicate)`,
		`JSON.parse(record.value)`:                `JSON.parse(duplicate)`,
		`JSON.stringify([v, v, 1n, new Date(0)])`: `JSON.stringify([v, v, 1n, new Date(0)], null, 0)`,
		`out.emit({value: v})`:                    `out.emit({value: JSON.stringify(v, null, 0)})`,
	} {
		if a, b := fuel(fast), fuel(general); 2*a > b {
			t.Errorf("%s takes %d units of fuel, and %s takes %d", fast, a, general, b)
		}
	}
}

// TestJSONIsFreed leaves 3 of the 64 MiB of memory, and takes 6 MiB through each way in which the fast paths finish or give up.
// The count shows that the instance was not replaced.
func TestJSONIsFreed(t *testing.T) {
	const rounds = 96
	g, err := conformance.Load(t, module(t, `
		const ballast = new Uint8Array(60 << 20);
		let count = 0;
		export function transform(record, out) {
			const wide = Array.from({length: 70}, (_, i) => '"' + i + '":1').join();
			for (const form of ['[$]', '[$,]', '$ 1', '{"a":$}', '{"a":$,}', '{"a":$,"a":1}', '{"a":$,' + wide + ',}']) {
				try {
					JSON.parse(form.split("$").join(record.value));
				} catch (error) {
					if (!(error instanceof SyntaxError)) throw error;
				}
			}
			JSON.stringify([record.value]);
			JSON.stringify([record.value, { toJSON: () => ballast.length }]);
			out.keepValue([++count]);
		}`), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	var got *pipeline.Result
	for range rounds {
		got = g.Run(record.Record{Value: []byte(`"` + strings.Repeat("x", 64<<10) + `"`)})
	}
	if len(got.Own) != 1 || string(got.Own[0].Value) != fmt.Sprintf("[%d]", rounds) {
		t.Errorf("records %+v, verdicts %+v", got.Own, got.Verdicts)
	}
}
