//go:build !race

package js_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
)

// repeated runs the body of a function until the engine's caches have its shapes. patched replaces a property during a call.
func repeated(body string) string {
	const patched = `(object, key, descriptor, run) => {
		const before = Object.getOwnPropertyDescriptor(object, key);
		Object.defineProperty(object, key, {...descriptor, configurable: true});
		try { return run() } finally { before ? Object.defineProperty(object, key, before) : delete object[key] }
	}`
	return `((patched) => [1, 2, 3, 4].map(() => { ` + body + ` }))(` + patched + `)`
}

// objectChanges returns a body that changes a few objects, which often have the same shape.
func (g expressionSource) objectChanges() string {
	var body strings.Builder
	for range 40 {
		change := g.pick(`O.K = N|O.K = N|O.K = {K: [N]}|O = {K: N}|O = {a: N, b: O}|O = {...O, K: N}|delete O.K|` +
			`O = JSON.parse(JSON.stringify(O))|Object.freeze(O)|Object.preventExtensions(O)|O.K = N; O.K += 1|` +
			`Reflect.defineProperty(O, "K", {value: N, enumerable: true})|Reflect.defineProperty(O, "K", {get: () => N})|` +
			`O = {__proto__: O}|for (let i = 0; i < N; i++) O["k" + i] = i`)
		body.WriteString(strings.NewReplacer("Object", "Object", "JSON", "JSON",
			"O", g.pick("x|y|z"), "K", g.pick("a|b|c|d"), "N", fmt.Sprint(g.IntN(70))).Replace(change) + ";")
	}
	return `let x = {}, y = {}, z = {};` + body.String() + `return [x, y, z].map(Object.getOwnPropertyDescriptors)`
}

// TestShortcutsAgreeWithNode tries the cases in which the engine's fast paths for objects and arrays must not apply.
func TestShortcutsAgreeWithNode(t *testing.T) {
	var expressions []string
	for body := range strings.Lines(string(readFile(t, "testdata/node/shortcuts.txt"))) {
		expressions = append(expressions, repeated(body))
	}
	g := expressionSource{rand.New(rand.NewPCG(1, 2))}
	for range 200 {
		expressions = append(expressions, repeated(g.objectChanges()))
	}
	for i, result := range newComparison(t, "builtins.js", false).check(t, expressions, 0) {
		if strings.HasPrefix(result, "throws") && result != "throws TypeError" {
			t.Errorf("%s %s in Node.js", expressions[i], result)
		}
	}
}

// TestShapesAreFreed leaves 3 of the 64 MiB of memory. Each record brings new keys, which recur often enough to be cached and
// to evict the shapes of the objects around them, and leaves a cycle. The count shows that the instance was not replaced.
func TestShapesAreFreed(t *testing.T) {
	const batches, records, keys = 30, 20, 40
	g, err := conformance.Load(t, module(t, `
		export const paths = ["id", "any", "count"];
		const ballast = new Uint8Array(60 << 20);
		let count = ballast[0];
		export function each(value, out) {
			for (const element of value.any) element.self = element;
			value.any = value.any.map((element) => Object.keys(element).length).join("").length;
			value.count = ++count;
			out.keep();
		}`), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	for first := 0; first < batches*records; first += records {
		batch := make([]record.Record, records)
		for i := range batch {
			var elements strings.Builder
			for k := range 3 * keys {
				fmt.Fprintf(&elements, `,{"a%d":1,"b%d":[2]}`, first+i, k/3)
			}
			batch[i].Value = fmt.Appendf(nil, `{"id":7,"any":[%s],"count":0}`, elements.String()[1:])
		}
		got := g.Run(batch...)
		want := fmt.Sprintf(`{"id":7,"any":%d,"count":%d}`, 3*keys, first+records)
		if len(got.Own) != records || string(got.Own[records-1].Value) != want {
			t.Fatalf("want %s at the end of %+v; faults %+v", want, got.Own, got.Faults)
		}
	}
}
