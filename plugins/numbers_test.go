//go:build !race

package plugins_test

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

func TestRekeyWritesThePlainFormOfANumber(t *testing.T) {
	data, err := os.ReadFile("testdata/numbers.json")
	var vectors map[string]string
	if err != nil || json.Unmarshal(data, &vectors) != nil {
		t.Fatal("cannot read the vectors:", err)
	}
	g := load(t, "rekey", `{"fields":["n"]}`)
	for text, plain := range vectors {
		values := map[string]string{quoted(text): text}
		if json.Valid([]byte(text)) {
			values[text] = plain
		}
		for value, want := range values {
			if got := g.Run(record.Record{Value: []byte(`{"n":` + value + `}`)}).Own[0].Key; string(got) != want {
				t.Errorf("%s gets the key %s, want %s", value, got, want)
			}
		}
	}
}

func TestStatelessPluginsCompareNumbersByValue(t *testing.T) {
	becomes(t, load(t, "dedupe", `{"by":"value.n","keep":"first"}`), `{"n":1.50}`, "kept", `{"n":15e-1}`, "dropped", `{"n":"1.50"}`, "kept")
	becomes(t, load(t, "enrich", `{"by":"value.n","table":{"1":"a","1.10":"b"},"field":"f"}`),
		`{"n":1.0}`, `{"n":1.0,"f":"a"}`, `{"n":1.10}`, `{"n":1.10,"f":"b"}`, `{"n":"1.0"}`, "kept")
}

func TestAggregateGroupsNumbersByValue(t *testing.T) {
	const totals, windows = `{"by":"value.n"}`, `{"by":"value.n","size":"60ms"}`
	newPartition(t, "aggregate").play(totals,
		`0 k {"n":"1.0"} > 1.0 {"count":1}`, `0 k {"n":1.0} > 1 {"count":1}`, `0 k {"n":"1.0"} > 1.0 {"count":2}`,
		`0 k {"n":1e0} > 1 {"count":2}`, `0 k {"n":1.0} > 1 {"count":3}`, `0 k {"n":1} > 1 {"count":4}`)
	newPartition(t, "aggregate").play(windows, `0 k {"n":"1.0"}`, `0 k {"n":1.0}`, `0 k {"n":1}`,
		`60 k {"n":2}`+window("1.0", 0, 60, 1)+window("1", 0, 60, 2))

	// Totals that an earlier release has begun continue.
	newPartition(t, "aggregate").play("0.3.0"+totals, `0 k {"n":1.0} > 1.0 {"count":1}`, totals,
		`0 k {"n":1.0} > 1.0 {"count":2}`, `0 k {"n":1.0} > 1.0 {"count":3}`, `0 k {"n":2.0} > 2 {"count":1}`)
	newPartition(t, "aggregate").play("0.3.0"+windows, `0 k {"n":1.0}`, windows, `1 k {"n":1.0}`,
		`60 k {"n":1.0}`+window("1.0", 0, 60, 2), `120 k {"n":1}`+window("1", 60, 120, 1))
}

func TestUniqueComparesNumbersByValue(t *testing.T) {
	const config = `{"by":"value.n","within":"1h"}`
	kept := func(n string) string { return `0 k {"n":` + n + `} > k {"n":` + n + `}` }
	newPartition(t, "unique").play(config, kept(`"1.50"`), kept("1.50"), `0 k {"n":1.5}`, `0 k {"n":15e-1}`, `0 k {"n":"1.50"}`)
	newPartition(t, "unique").play("0.3.0"+config, kept("1.0"), kept(`"2.0"`), config, `0 k {"n":1.0}`, `0 k {"n":"2.0"}`)
}

func TestObjectsMatchByValue(t *testing.T) {
	const plain, other = `{"n":{"a":[1],"b":"x"}}`, `{"n":{"b":"\u0078","a":[1.0]}}`
	becomes(t, load(t, "dedupe", `{"by":"value.n","keep":"first"}`), plain, "kept", `{"n": { "b": "x", "a": [ 1 ] }}`, "dropped")
	newPartition(t, "unique").play(`{"by":"value.n","within":"1h"}`, "0 k "+plain+" > k "+plain, "0 k "+other)
	const totals = `{"by":"value.n"}`
	newPartition(t, "aggregate").play(totals,
		"0 k "+other+` > {"a":[1],"b":"x"} {"count":1}`, "0 k "+plain+` > {"a":[1],"b":"x"} {"count":2}`)

	// Totals that an earlier release has begun continue.
	const unsorted = `0 k {"n":{"b":1,"a":2}} > {"b":1,"a":2} `
	newPartition(t, "aggregate").play("0.3.0"+totals, unsorted+`{"count":1}`, totals, unsorted+`{"count":2}`)
}
