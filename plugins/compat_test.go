//go:build !race

package plugins_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// The TestCompatible tests also pass with the modules of release 46a387c in $PLUGINS.
func TestCompatibleLiteralKeys(t *testing.T) {
	for _, path := range []string{
		"a[0]", "a[]", "a[*]", "[0]", "user[email]", "a['b']", "a['b", "*", "$", "value", "value.x", "$.a[0]", "a.*.b",
	} {
		value := `"a@x.org"`
		for _, key := range slices.Backward(strings.Split(path, ".")) {
			value = `{` + quoted(key) + `:` + value + `}`
		}
		p, by, masked := quoted(path), quoted("value."+path), strings.Replace(value, "a@x.org", "-", 1)
		becomes(t, load(t, "redact", `{"replacement":"-","mask":[`+p+`]}`), value, masked)
		becomes(t, load(t, "pii", `{"replacement":"-","fields":[`+p+`]}`), value, masked)
		becomes(t, load(t, "project", `{"fields":{"x":`+p+`}}`), value, `{"x":"a@x.org"}`)
		becomes(t, load(t, "convert", `{"to":"csv","columns":[`+p+`]}`), value, `a@x.org`)
		becomes(t, load(t, "dedupe", `{"by":`+by+`}`), value, "dropped", value, "kept")
		becomes(t, load(t, "sample", `{"percent":100,"by":`+by+`}`), value, "kept")
		becomes(t, load(t, "enrich", `{"table":{"a@x.org":1},"field":"n","by":`+by+`}`),
			value, strings.TrimSuffix(value, "}")+`,"n":1}`)
	}
	becomes(t, load(t, "redact", `{"remove":["value.a","b"],"mask":["a","value.b"]}`),
		`{"a":1,"b":2}`, `{"a":"[redacted]"}`)
}

func TestCompatibleConditions(t *testing.T) {
	becomes(t, load(t, "filter", `{"keep":"value.a == null"}`), `{}`, "dropped", `{"a":null}`, "kept")
}

func TestCompatibleCSV(t *testing.T) {
	g := load(t, "convert", `{"to":"csv","columns":["a"]}`)
	for _, cell := range []string{"+1 (555) 123-4567", "@ann", "-", "- note", "\tindented"} {
		becomes(t, g, `{"a":`+quoted(cell)+`}`, cell)
	}
	becomes(t, load(t, "convert", `{"to":"csv","columns":["a","b"],"separator":"\n"}`), `{"a":1,"b":2}`, "1\n2")
	becomes(t, load(t, "convert", `{"to":"json","columns":["a","b"],"separator":"\n"}`),
		"\"x\"\ny", `{"a":"x","b":"y"}`)
	becomes(t, load(t, "convert", `{"to":"json","columns":["id","user"]}`),
		"1,user\n2,ann", `{"id":"1","user":"user"}`+"\n"+`{"id":"2","user":"ann"}`)
}

func TestCompatibleSchemaWithManyDivisors(t *testing.T) {
	var items []string
	for n := range 40 {
		items = append(items, fmt.Sprintf(`{"multipleOf":%d.5}`, n))
	}
	zeros := "[" + strings.Repeat("0,", 39)
	becomes(t, load(t, "validate", `{"schema":{"prefixItems":[`+strings.Join(items, ",")+`]}}`),
		zeros+"79]", "kept", zeros+"80]", "rejected 2: /39: is not multipleOf 39.5")
}

func TestCompatiblePII(t *testing.T) {
	becomes(t, load(t, "pii", `{}`),
		"411111 111111 1111", "[card]", "paid with 4111-111111111111.", "paid with [card].", "4222 222 222 222", "[card]",
		"6500000000000000003", `"[card]"`, "2200000000000000004", `"[card]"`, "5018000000007", `"[card]"`,
		"+376712345", "[phone]", "555-123.4567", "[phone]")
}

func TestMetricsCapabilityIsOptional(t *testing.T) {
	for name, setting := range map[string]string{"redact": "mask", "pii": "fields"} {
		metrics := &guestMetrics{sums: map[string]int64{}}
		e, err := engine.New(engine.Options{Observer: metrics})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = e.Close(context.Background()) })
		module, err := plugins.Module(name)
		if err != nil {
			t.Fatal(err)
		}
		compile := func(granted ...string) (*pipeline.Pipeline, error) {
			return pipeline.Compile(t.Context(), e, oneModule(module), pipeline.Spec{Stages: []pipeline.StageSpec{{
				Module: name, Hash: conformance.Hash(module), Capabilities: granted,
				Config: []byte(`{"replacement":"-","` + setting + `":["m"]}`),
			}}})
		}
		// Both stages stay open, so the second counts nothing if it shares the instances of the first.
		for want, granted := range [][]string{{"log"}, {"log", "metrics"}} {
			p, err := compile(granted...)
			if err != nil {
				t.Fatal(err)
			}
			in := pipeline.Input{Topic: "t", Records: []record.Record{{Value: []byte(`{"m":"a@x.org"}`)}}}
			var out pipeline.Result
			if err := p.Run(t.Context(), in, &out); err != nil || string(out.Own[0].Value) != `{"m":"-"}` {
				t.Errorf("%s with %q: %+v, %v", name, granted, out, err)
			}
			if len(metrics.sums) != want || metrics.sums["matches_m"] != int64(want) {
				t.Errorf("%s with %q counts %v", name, granted, metrics.sums)
			}
		}
		if _, err := compile("metrics"); err == nil {
			t.Errorf("%s runs without the log capability", name)
		}
	}
}
