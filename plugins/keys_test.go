//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// keyVectors returns the value of each key in the file that the broker is tested against too.
func keyVectors(t *testing.T) (values map[string]string) {
	t.Helper()
	data, err := os.ReadFile("testdata/keys.json")
	if err != nil || json.Unmarshal(data, &values) != nil || len(values) == 0 {
		t.Fatal("cannot read the vectors:", err)
	}
	return values
}

func TestExpressionsReadTheValueOfAKey(t *testing.T) {
	compute := load(t, "compute", `{"key":"key"}`)
	conditions := map[string]*conformance.Guest{
		"filter": load(t, "filter", `{"keep":"key == value.k"}`), "cel": load(t, "cel", `{"keep":"key == value.k"}`),
	}
	for key, want := range keyVectors(t) {
		r := record.Record{Key: []byte(key), Value: []byte(`{"k":` + quoted(want) + `}`)}
		if got := compute.Run(r).Own[0].Key; string(got) != want {
			t.Errorf("compute: %s has the value %s, want %s", key, got, want)
		}
		for name, g := range conditions {
			if got := fates(g.Run(r))[0]; got != "kept" {
				t.Errorf("%s: %s is compared with %s and %s", name, key, want, got)
			}
		}
	}
}

func TestStatelessPluginsMatchAnySpellingOfAKey(t *testing.T) {
	var records []record.Record
	for _, key := range []string{`42`, `"42"`, `{"id": 42}`, `{"schema":{},"payload":{"id":42}}`, `{"id":43}`} {
		records = append(records, record.Record{Key: []byte(key), Value: []byte(`{}`)})
	}
	const first = "[kept kept kept kept dropped]"
	for _, c := range []struct{ plugin, config, want string }{
		{"filter", `{"keep":"key == 42"}`, first},
		{"filter", `{"keep":"key in ['42', 'x']"}`, first},
		{"filter", `{"keep":"key == '{\"id\":42}'"}`, first},
		{"filter", `{"keep":"key exists and key != '42'"}`, "[dropped dropped dropped dropped kept]"},
		{"dedupe", `{"keep":"first"}`, "[kept dropped dropped dropped kept]"},
		{"enrich", `{"table":{"42":1},"field":"n"}`, `[{"n":1} {"n":1} {"n":1} {"n":1} kept]`},
	} {
		if got := fmt.Sprint(fates(load(t, c.plugin, c.config).Run(records...))); got != c.want {
			t.Errorf("%s %s: got %s, want %s", c.plugin, c.config, got, c.want)
		}
	}
}

// keyJoin returns a function that gives a join one record of each input, and returns the keys of the results.
func keyJoin(t *testing.T, inputs string) func(a, b record.Record) (keys []string) {
	wasm := moduleOf(t, "join")
	config := json.RawMessage(`{"within":"1s","inputs":` + inputs + `}`)
	stage := pipeline.StageSpec{Module: "join", Version: 1, Hash: conformance.Hash(wasm), Config: config}
	spec := pipeline.Spec{Name: "test", Topic: "a", Place: abi.PlaceDerivation, Stages: []pipeline.StageSpec{stage}}
	p, err := pipeline.Compile(t.Context(), shared, moduleSource(wasm), spec)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return func(a, b record.Record) (keys []string) {
		state := &newPartition(t, "join").state
		for side, r := range []record.Record{a, b} {
			r.Timestamp = 5000
			in, result := pipeline.Input{Topic: "ab"[side : side+1], BaseOffset: int64(1 + side), Records: []record.Record{r}}, &pipeline.Result{}
			if err := p.Run(pipeline.WithState(t.Context(), state), in, result); err != nil || result.Verdicts[0].Message != "" {
				t.Fatal(err, result.Verdicts)
			}
			state.Table.Commit()
			for _, e := range result.Own {
				keys = append(keys, string(e.Key))
			}
		}
		return keys
	}
}

func TestJoinMatchesKeysByValue(t *testing.T) {
	join := keyJoin(t, `[{"topic":"a"},{"topic":"b","by":"value.k"}]`)
	for key, want := range keyVectors(t) {
		for _, field := range []string{key, want} {
			got := join(record.Record{Key: []byte(key), Value: []byte(`{}`)}, record.Record{Value: []byte(`{"k":` + quoted(field) + `}`)})
			if len(got) != 1 || got[0] != want {
				t.Errorf("the key %s and the field %s are joined as %q, want %s", key, field, got, want)
			}
		}
	}
}

func TestJoinContinuesStateBySpelling(t *testing.T) {
	join := keyJoin(t, `[{"topic":"a","keys":"spellings"},{"topic":"b","keys":"spellings"}]`)
	keyed := func(key string) record.Record { return record.Record{Key: []byte(key), Value: []byte(`{}`)} }
	if got := fmt.Sprint(join(keyed(`{"id": 7}`), keyed(`{"id":7}`)), join(keyed(`{"id":7}`), keyed(`7`))); got != `[{"id":7}] []` {
		t.Errorf("got %s", got)
	}
}

func TestLookupByTheListOfCompute(t *testing.T) {
	const list, flight = `["value.airport","formatTime(value.time, '%H:00')","key"]`, `{"airport":"AAA","time":3600000`
	r := record.Record{Key: []byte(`{"id":7}`), Value: []byte(flight + `}`)}
	key := string(load(t, "compute", `{"key":`+list+`}`).Run(r).Own[0].Key)
	if key != `AAA:01\:00:7` {
		t.Errorf("compute makes the key %s", key)
	}
	g := load(t, "lookup", `{"table":"t","key":`+list+`,"into":"temp"}`)
	g.SetTable("t", map[string]string{key: "4"})
	for value, want := range map[string]string{
		flight + `}`: flight + `,"temp":4}`, `{"airport":"BBB","time":0}`: "kept", `{"airport":"AAA"}`: "kept",
		`{"airport":["AAA"],"time":0}`: "rejected 2: value.airport is an array; split it first",
	} {
		if r.Value = []byte(value); fates(g.Run(r))[0] != want {
			t.Errorf("%s becomes %s, want %s", value, fates(g.Run(r))[0], want)
		}
	}
}
