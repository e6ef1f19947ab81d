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
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// expectFates runs one batch through a plugin and compares the fates, joined by "; ".
func expectFates(t *testing.T, name, config, want string, records ...record.Record) {
	t.Helper()
	if got := strings.Join(fates(load(t, name, config).Run(records...)), "; "); got != want {
		t.Errorf("%s %s: got %q, want %q", name, config, got, want)
	}
}

var deletion = record.Record{Key: []byte("eu-1")}

func TestTombstonesPass(t *testing.T) {
	for name, config := range map[string]string{
		"convert":  `{"to":"json","columns":["a"]}`,
		"dedupe":   `{"by":"value.a"}`,
		"enrich":   `{"table":{"eu-1":1},"field":"a"}`,
		"pii":      `{}`,
		"project":  `{"flatten":"."}`,
		"redact":   `{"mask":["a"]}`,
		"sample":   `{"percent":0,"by":"value.a"}`,
		"validate": `{"schema":false}`,
	} {
		expectFates(t, name, config, "kept; kept", deletion, deletion)
	}
	update := record.Record{Key: deletion.Key, Value: []byte("v")}
	expectFates(t, "dedupe", `{"keep":"first"}`, "kept; kept; kept; dropped", update, deletion, update, update)
}

func TestFilterDropsOnlyTombstonesThatItExcludes(t *testing.T) {
	for want, conditions := range map[string][]string{
		"kept": {
			`value.a > 1`, `not value.a > 1`, `value.a exists`, `value.a != null`, `value contains 'x'`,
			`value == null`, `headers.h == 'x'`, `key == 'eu-1' and value.a > 1`, `key == 'us-1' or value.a > 1`,
		},
		"dropped": {
			`value != null`, `value exists and value.a > 1`, `key == 'us-1'`, `key == 'us-1' and value.a > 1`,
		},
	} {
		for _, condition := range conditions {
			expectFates(t, "filter", `{"keep":`+quoted(condition)+`}`, want, deletion)
		}
	}
	expectFates(t, "filter", `{"keep":"value.a > 1","tombstones":"evaluate"}`, "dropped", deletion)
	expectFates(t, "filter", `{"keep":"headers.region == 'eu'"}`, "dropped; dropped",
		record.Record{Value: []byte("v")}, record.Record{Key: deletion.Key, Headers: sample.Headers})
}

func TestRouteCopiesTombstones(t *testing.T) {
	const routes = `{"otherwise":"rest","routes":[{"when":"key == 'us-1'","to":"us"},` +
		`{"when":"value.n > 5","to":"a"},{"when":"value.n < 0","to":"a"},{"when":"key == 'jp-1'","to":"jp"}]`
	expectFates(t, "route", routes+`}`, "kept, to a, to rest; to us; kept, to a, to jp; to rest",
		deletion, record.Record{Key: []byte("us-1")}, record.Record{Key: []byte("jp-1")}, record.Record{})
	expectFates(t, "route", routes+`,"tombstones":"evaluate"}`, "to rest", deletion)

	for count, want := range map[int]string{15: "to t14", 40: "to t39"} {
		many := make([]string, count)
		for i := range many {
			many[i] = fmt.Sprintf(`{"when":"value.n == %d","to":"t%[1]d"}`, i)
		}
		got := fates(load(t, "route", `{"routes":[`+strings.Join(many, ",")+`]}`).Run(deletion))[0]
		if !strings.Contains(got, want) {
			t.Errorf("%d routes: got %q, want %q", count, got, want)
		}
	}
}

func TestMissingOperands(t *testing.T) {
	becomes(t, load(t, "filter", `{"keep":"value.a != null"}`),
		`{}`, "dropped", `{"a":null}`, "dropped", `{"a":0}`, "kept")
	becomes(t, load(t, "filter", `{"keep":"value.a in [1, null]"}`),
		`{}`, "dropped", `{"a":1}`, "kept", `{"a":2}`, "dropped")
	becomes(t, load(t, "filter", `{"keep":"key == null and headers.h == null"}`), `x`, "kept")
	becomes(t, load(t, "dedupe", `{"by":"value.a"}`), `{"a":null}`, "kept", `{"a":null}`, "kept")
}

func TestSampleWithoutSamplingKey(t *testing.T) {
	for _, by := range []string{"key", "value.missing", "value.id"} {
		g := load(t, "sample", `{"percent":30,"by":"`+by+`"}`)
		kept := 0
		for range 2000 {
			kept += len(g.Run(record.Record{Value: []byte(`{"id":null}`)}).Own)
		}
		if kept < 500 || kept > 700 {
			t.Errorf("by %s: kept %d of 2000 identical records, want about 600", by, kept)
		}
	}
}

type oneModule []byte

func (m oneModule) Get(context.Context, string) ([]byte, error) { return m, nil }

func TestSampledViewDoesNotDependOnTheFetch(t *testing.T) {
	module, err := plugins.Module("sample")
	if err != nil {
		t.Fatal(err)
	}
	hash := conformance.Hash(module)
	view, err := pipeline.Compile(t.Context(), shared, oneModule(module), pipeline.Spec{
		Name: "v", Topic: "t", Place: abi.PlaceView,
		Stages: []pipeline.StageSpec{{Module: "sample", Version: 1, Hash: hash, Config: []byte(`{"percent":50}`)}},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer view.Close()
	fetch := func(from int64) []string {
		in := pipeline.Input{Topic: "t", BaseOffset: from, Records: make([]record.Record, 100-from)}
		for i := range in.Records {
			in.Records[i].OffsetDelta = int32(i)
		}
		var result pipeline.Result
		if err := view.Run(t.Context(), in, &result); err != nil {
			t.Fatal(err)
		}
		return fates(&result)
	}
	first, second := fetch(0)[40:], fetch(40)
	if !slices.Equal(first, second) || !slices.Contains(first, "kept") || !slices.Contains(first, "dropped") {
		t.Errorf("the samples are %v and %v", first, second)
	}
}

func TestDedupeKeepsRecreatedRecords(t *testing.T) {
	row, moved := record.Record{Key: deletion.Key, Value: []byte(`{"id":1}`)}, record.Record{Key: []byte("eu-2"), Value: []byte(`{"id":1}`)}
	for _, by := range []string{"value", "value.id"} {
		config := `{"keep":"first","by":"` + by + `"}`
		expectFates(t, "dedupe", config, "kept; dropped; kept; kept; dropped", row, row, deletion, row, row)
		expectFates(t, "dedupe", config, "kept; kept; kept; kept; dropped", row, deletion, moved, row, moved)
	}
}
