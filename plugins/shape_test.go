//go:build !race

package plugins_test

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

func TestProject(t *testing.T) {
	becomes(t, load(t, "project", `{"fields":{"mail":"user.mail","n":"n","a \"b\"":"x\\.y","price":"items.price"}}`),
		`{"n":1.0,"user":{"mail":"a@b.c","x":1},"x.y":[1, 2]}`, `{"mail":"a@b.c","n":1.0,"a \"b\"":[1, 2]}`,
		`{"items":[{"price":3},{"price":4}]}`, `rejected 2: items.price matches several fields; split the array first`,
		`{}`, `{}`, `[1]`, `{}`, `{"n":`, `rejected 1: the value is not valid JSON at byte 5`)
	becomes(t, load(t, "project", `{"fields":{"n":"n","price":"items.price"},"first_match":true}`),
		`{"n":1,"n":2,"items":[{"price":3},{"price":4}]}`, `{"n":2,"price":3}`)
	becomes(t, load(t, "project", `{"flatten":"_"}`),
		`{"a":{"b":1,"c":{"d":"x"}},"e":[{"f":1}],"g":{}, "h" : null }`, `{"a_b":1,"a_c_d":"x","e":[{"f":1}],"h":null}`,
		`{"\u0061":{"\"":1}}`, `{"a_\"":1}`,
		`[]`, `rejected 1: the value is not valid JSON at byte 0`,
		strings.Repeat(`{"a":`, 5000)+`1`+strings.Repeat(`}`, 5000), `{"a`+strings.Repeat("_a", 32)+`":`+strings.Repeat(`{"a":`, 4967)+`1`+strings.Repeat(`}`, 4968))
	refusals(t, "project", map[string]string{
		`{}`:                                  `give either "fields"`,
		`{"fields":{"a":1}}`:                  `"fields" must hold strings, and has 1`,
		`{"fields":{"a":""}}`:                 `the field "" has an empty key`,
		`{"fields":{"a":"b"},"flatten":"."}`:  `give either "fields"`,
		`{"fields":{"a":"b"},"nonesuch":"."}`: `"nonesuch" is not known`,
	})
}

func TestEnrich(t *testing.T) {
	g := load(t, "enrich", `{"by":"value.land","table":{"fr":"Europe","jp":{"name":"Asia"},"1":[1]},"field":"region"}`)
	becomes(t, g,
		`{"land":"fr","n":1}`, `{"land":"fr","n":1,"region":"Europe"}`,
		`{"land":"jp" } `, `{"land":"jp","region":{"name":"Asia"} } `,
		`{"region":{},"land":"\u0066r"}`, `{"region":"Europe","land":"\u0066r"}`,
		`{"land":1}`, `{"land":1,"region":[1]}`,
		`{"land":"us"}`, "kept", `{}`, "kept", `[{"land":"fr"}]`, "kept", `{"land":"fr"`, "rejected 1: the value is not valid JSON at byte 12")
	becomes(t, load(t, "enrich", `{"by":"value.land","table":{"fr":1},"otherwise":0,"field":"eu"}`), `{}`, `{"eu":0}`, ` { } `, ` {"eu":0 } `)
	becomes(t, load(t, "enrich", `{"by":"value.a.b","table":{"x":1},"field":"a"}`),
		`{"a":[{"b":"x"},2]}`, `{"a":1}`, `{"a":0,"a":{"b":"x"}}`, `{"a":0,"a":1}`, `[{"a":{"b":"x"}}]`, "kept")

	old := []record.RecordHeader{{Key: []byte("region"), Value: []byte("old")}, {Key: []byte("x"), Value: []byte("1")}}
	got := load(t, "enrich", `{"table":{"k":"new"},"header":"region"}`).Run(record.Record{Key: []byte("k"), Value: []byte("v"), Headers: old})
	if h := got.Own[0].Headers; len(h) != 2 || string(h[0].Key) != "x" || string(h[1].Value) != "new" || string(got.Own[0].Value) != "v" {
		t.Errorf("headers %q", h)
	}
	refusals(t, "enrich", map[string]string{
		`{"field":"a"}`:                    `there is no "table"`,
		`{"table":{"a":1}}`:                `give either "field" or "header"`,
		`{"table":{"a":1,"a":2}}`:          `"table.a" is there twice`,
		`{"table":{"a":1},"by":"headers"}`: `"by" is "headers"; it can be "key", "value" or a field`,
	})
}

func TestSample(t *testing.T) {
	records := make([]record.Record, 10_000)
	for i := range records {
		records[i].Key = fmt.Appendf(nil, "user-%d", i/2)
		records[i].Value = fmt.Appendf(nil, `{"id":%d}`, i)
	}
	for config, want := range map[string]int{
		`{"percent":0}`: 0, `{"percent":100}`: 10_000, `{"percent":10}`: 1000, `{"percent":2.5,"by":"value.id"}`: 250, `{"percent":50,"by":"value"}`: 5000,
	} {
		got := load(t, "sample", config).Run(records...).Own
		if off := len(got) - want; off < -want/5 || off > want/5 {
			t.Errorf("%s keeps %d of 10,000", config, len(got))
		}
	}
	for i, e := range load(t, "sample", `{"percent":10}`).Run(records...).Own {
		if e.Source%2 != i%2 {
			t.Fatalf("one of the records with the key %s is missing", e.Key)
		}
	}
	refusals(t, "sample", map[string]string{`{}`: `"percent" must be a number from 0 to 100`, `{"percent":101}`: `"percent" must be`, `{"percent":"1"}`: `"percent" must be a number, and is "1"`})
}

func TestDedupe(t *testing.T) {
	var records []record.Record
	for _, r := range []string{"a1", "b1", "a2", "-1", "a3", "b2", "-2"} {
		rec := record.Record{Value: []byte(`{"v":"` + r[1:] + `"}`)}
		if r[0] != '-' {
			rec.Key = []byte(r[:1])
		}
		records = append(records, rec)
	}
	for config, want := range map[string][]int{
		`{}`:                              {3, 4, 5, 6}, // the last of each key, and those without one
		`{"keep":"first"}`:                {0, 1, 3, 6},
		`{"by":"value.v"}`:                {3, 4, 6},
		`{"by":"value.v","keep":"first"}`: {0, 2, 4},
	} {
		var got []int
		for _, e := range load(t, "dedupe", config).Run(records...).Own {
			got = append(got, e.Source)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s keeps %v, want %v", config, got, want)
		}
	}
	becomes(t, load(t, "dedupe", `{"by":"value.v"}`), `{"v":1}`, "dropped", `{"v":`, "rejected 1: the value is not valid JSON at byte 5", `{"v":1}`, "kept", `{}`, "kept", `{}`, "kept")
}

func TestConvert(t *testing.T) {
	becomes(t, load(t, "convert", `{"to":"csv","columns":["id","user.name","tags"]}`),
		`{"user":{"name":"Ann, \"A\""},"id":1.50,"x":0}`, `1.50,"Ann, ""A""",`,
		`{"id":null,"tags":["a","b"]}`, `,,"[""a"",""b""]"`,
		"{\"id\":1}\n\n{\"id\":2}\n", "1,,\n2,,",
		`{"id":"a\nb"}`, "\"a\nb\",,",
		`{"id":`, `rejected 1: the value is not valid JSON at byte 6`)
	becomes(t, load(t, "convert", `{"to":"json","columns":["id","name"],"separator":";","numbers":true}`),
		`1;Ann`, `{"id":1,"name":"Ann"}`,
		"01;\"a;\"\"b\"\"\n\"\r\n-1e3;\r\n", `{"id":"01","name":"a;\"b\"\n"}`+"\n"+`{"id":-1e3,"name":""}`,
		`1`, `rejected 2: line 1: there are 1 cells for 2 columns`,
		"1;2\n1;\"2", `rejected 2: line 2: a quote is not closed`,
		`1;"2"3`, `rejected 2: line 1: cell 2 goes on behind its closing quote`)
	refusals(t, "convert", map[string]string{
		`{}`:           `there is no "to"`,
		`{"to":"xml"}`: `"to" is "xml"; it can be "csv", "json"`,
		`{"to":"csv"}`: `there are no "columns"`,
		`{"to":"csv","columns":["a"],"separator":"::"}`: `"separator" must be one character`,
	})
}

// FuzzConvertReadsWhatItWrites has Go's reader of CSV say what a line means.
func FuzzConvertReadsWhatItWrites(f *testing.F) {
	to := load(fuzzing{f}, "convert", `{"to":"csv","columns":["a","b"],"escape_formulas":false}`)
	from := load(fuzzing{f}, "convert", `{"to":"json","columns":["a","b"],"header":"none"}`)
	f.Add("x", "y")
	f.Add("a\"b,c\r\n", " ")
	f.Add("", "\r")
	f.Fuzz(func(t *testing.T, a, b string) {
		a, b = strings.ToValidUTF8(a, "?"), strings.ToValidUTF8(b, "?")
		if strings.ContainsAny(a+b, "\ufeff\x00\x1a") {
			t.Skip("these characters mark the encoding or the end of a file")
		}
		want := map[string]string{"a": a, "b": b}
		line := fates(to.Run(record.Record{Value: []byte(`{"a":` + quoted(a) + `,"b":` + quoted(b) + `}`)}))[0]
		r := csv.NewReader(strings.NewReader(line))
		cells, err := r.Read()
		if plain := !strings.Contains(a+b, "\r"); plain && (err != nil || !slices.Equal(cells, []string{a, b})) && line != "," {
			t.Fatalf("%q is read as %q, %v", line, cells, err)
		}
		var got map[string]string
		back := fates(from.Run(record.Record{Value: []byte(line)}))[0]
		if err := json.Unmarshal([]byte(back), &got); err != nil || !maps.Equal(got, want) {
			t.Fatalf("%q became %q and then %q, %v", want, line, back, err)
		}
	})
}
