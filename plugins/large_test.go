//go:build !race

package plugins_test

import (
	"bytes"
	"cmp"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// largeValue fills the field data until the value has nearly the default size limit of a topic.
func largeValue(opening, part, closing string) []byte {
	const head = `{"id":1,"amount":2,"user":{"id":7},"lines":[1,2],"op":"c","after":{},"data":`
	return []byte(head + opening + strings.Repeat(part, (1<<20-1024)/len(part)) + closing + "}")
}

var (
	largeTexts = map[string][]byte{
		"log":     largeValue(`"`, `2026-01-01 12:00:00 INFO at com.shop.Service.call(Service.java:120) from 10.0.0.1 in 12 ms\n`, `"`),
		"Unicode": largeValue(`"`, "Grüße an ann@example.org, 東京 +49 171 1234567. ", `"`),
		"Base64":  largeValue(`"`, "YW5uQHgub3JnIDEy", `"`),
		"digits":  largeValue(`"`, "1 ", `"`),
	}
	largeLists = map[string][]byte{
		"numbers":       largeValue("[", "17,", "1]"),
		"objects":       largeValue("[", `{"sku":"a-1","qty":2},`, `{"sku":"z","qty":1}]`),
		"small objects": largeValue("[", `{"qty":1},`, `{"qty":1}]`),
	}
)

func expectNoFailure(t *testing.T, name, config string, values map[string][]byte) {
	t.Helper()
	for shape, value := range values {
		g := load(t, name, config)
		g.SetTable("customers", map[string]string{"1": `{}`})
		if v := g.Run(record.Record{Key: []byte("k"), Value: value}).Verdicts[0]; v.Message != "" {
			t.Errorf("%s %s with %s: %s", name, config, shape, v.Message)
		}
	}
}

func TestEveryPluginTakesTheLargestRecord(t *testing.T) {
	configs := map[string]string{
		"redact": `{"hash":["data"],"key":"0123456789abcdef"}`, "pii": `{}`, "filter": `{"keep":"value.data.qty > 5"}`,
		"cel": `{"keep":"size(value.data) > 5"}`, "compute": `{"set":{"copy":"string(value.data)"}}`, "project": `{"flatten":"."}`,
		"rename": `{"fields":{"data.qty":"quantity"}}`, "cast": `{"fields":{"data.qty":"string"}}`,
		"split": `{"field":"lines","keep_parent":true}`, "lookup": `{"table":"customers","key":"value.id","into":"c"}`,
		"sample": `{"percent":50,"by":"value.data"}`, "dedupe": `{"by":"value.data"}`, "unique": `{"by":"value.data","within":"1h"}`,
		"aggregate": `{"fields":["amount"],"distinct":["data"]}`, "convert": `{"to":"csv","columns":["id","data"]}`,
		"validate": `{"schema":{"properties":{"data":{"anyOf":[{"type":"string"},{"items":{"not":{"type":"null"}}}]}}}}`,
	}
	for _, p := range builtin.All() {
		if p.Name == "join" { // it needs two inputs
			continue
		}
		config := cmp.Or(configs[p.Name], p.Example)
		expectNoFailure(t, p.Name, config, largeTexts)
		expectNoFailure(t, p.Name, config, largeLists)
	}
	objects := map[string][]byte{"objects": largeLists["objects"], "small objects": largeLists["small objects"]}
	expectNoFailure(t, "split", `{"field":"data"}`, objects)
	expectNoFailure(t, "cel", `{"keep":"value.data.filter(i, i.qty > 0).map(i, i.qty).exists(n, n > 5)"}`, objects)
	expectNoFailure(t, "cel", `{"keep":"value.data.exists(n, n > 99)"}`, map[string][]byte{"numbers": largeLists["numbers"]})
	expectNoFailure(t, "convert", `{"to":"json","columns":["a","b"],"numbers":true}`,
		map[string][]byte{"CSV": []byte(strings.Repeat("1,x\n", 1<<18))})
}

func TestJoinTakesTheLargestRecord(t *testing.T) {
	p := newPartition(t, "join")
	p.configure(`{"within":"1m","inputs":[{"topic":"a"},{"topic":"b"}]}`)
	var result pipeline.Result
	for i, value := range [][]byte{largeLists["small objects"], []byte(`{}`)} {
		in := pipeline.Input{Topic: "ab"[i : i+1], BaseOffset: int64(i), Records: []record.Record{{Key: []byte("k"), Value: value}}}
		if err := p.pipeline.Run(pipeline.WithState(t.Context(), &p.state), in, &result); err != nil || len(result.Faults) > 0 {
			t.Fatal(err, result.Faults)
		}
	}
	if len(result.Own) != 1 || !bytes.Contains(result.Own[0].Value, largeLists["small objects"]) {
		t.Errorf("%d results, want one with the whole record", len(result.Own))
	}
}

func TestOrdinaryPatternsTakeTheLargestRecord(t *testing.T) {
	for _, pattern := range []string{
		`timeout|refused|unreachable`, `\w+@\w+\.com`, `.*fatal.*\d{5}`,
		`(?i)\b(timeout|refused|error|fatal|panic|denied|failed|abort|killed|corrupt)\b`,
	} {
		literal := patternLiteral(pattern)
		expectNoFailure(t, "filter", `{"keep":`+quoted("value.data matches "+literal)+`}`, largeTexts)
		expectNoFailure(t, "cel", `{"keep":`+quoted("value.data.matches("+literal+")")+`}`, largeTexts)
		expectNoFailure(t, "compute", `{"value":`+quoted("replaceRegex(value.data, "+literal+", '')")+`}`, largeTexts)
	}
	expectNoFailure(t, "compute", `{"value":"replaceRegex(value.data, '\\d+', '#')"}`, largeTexts)
	expectNoFailure(t, "validate", `{"schema":{"properties":{"data":{"pattern":"^[^<>]*$"}}}}`, largeTexts)
}

func TestSplitNamesTheLimitThatItExceeds(t *testing.T) {
	g := load(t, "split", `{"field":"lines","keep_parent":true}`)
	for size, want := range map[int]string{10_000: "over the limit", 20_000: "memory limit"} {
		value := `{"terms":"` + strings.Repeat("x", size) + `","lines":[` + strings.Repeat("1,", 5000) + `1]}`
		if got := g.Run(record.Record{Value: []byte(value)}).Verdicts[0].Message; !strings.Contains(got, want) {
			t.Errorf("%d bytes: %q, want %q", size, got, want)
		}
	}
}
