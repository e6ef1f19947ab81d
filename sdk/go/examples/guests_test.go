//go:build !race

// Package examples_test builds the examples as guests and takes records through them as a broker does. What each of them does
// is tested natively beside its source; here it is shown that the guest does the same.
package examples_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// outcome is what becomes of one record: its fate, its value where it stays, its topic where
// it leaves.
type outcome struct {
	kind  pipeline.Kind
	value string
	topic string
}

func outcomes(r *pipeline.Result) []outcome {
	all := make([]outcome, len(r.Verdicts))
	for i, v := range r.Verdicts {
		all[i].kind = v.Kind
	}
	for _, e := range r.Own {
		all[e.Source].value = string(e.Value)
	}
	for _, e := range r.Routed {
		all[e.Source].topic = e.Topic
	}
	return all
}

func guest(t testing.TB, dir string) []byte {
	t.Helper()
	file := filepath.Join(t.TempDir(), "guest.wasm")
	if err := sdk.BuildGo(context.Background(), dir, file); err != nil {
		t.Fatal(err)
	}
	wasm, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return wasm
}

func TestGuests(t *testing.T) {
	region := []record.RecordHeader{{Key: []byte("region"), Value: []byte("us")}}
	for _, c := range []struct {
		dir, config string
		records     []record.Record
		want        []outcome
	}{
		{"filter", `{"prefix":"eu-"}`,
			[]record.Record{{Key: []byte("eu-1")}, {Key: []byte("us-1")}},
			[]outcome{{pipeline.Kept, "", ""}, {pipeline.Dropped, "", ""}}},
		{"redact", `{"field":"f","with":"*"}`,
			[]record.Record{{Value: []byte(`{"f":1}`)}, {Value: []byte(`{`)}},
			[]outcome{{pipeline.Changed, `{"f":"*"}`, ""}, {pipeline.Rejected, "", ""}}},
		{"router", `{"prefix":"to-"}`,
			[]record.Record{{Headers: region}, {Value: []byte("x")}},
			[]outcome{{pipeline.Routed, "", "to-us"}, {pipeline.Kept, "x", ""}}},
	} {
		t.Run(filepath.Base(c.dir), func(t *testing.T) {
			got := conformance.Run(t, guest(t, c.dir), c.config, c.records...)
			if fmt.Sprint(outcomes(got)) != fmt.Sprint(c.want) {
				t.Errorf("%+v, want %+v", outcomes(got), c.want)
			}
		})
	}
}

func TestState(t *testing.T) {
	conformance.State(t, "../../spec/state-vectors.json", guest(t, "state"), guest(t, "principal"))
}

func TestPrincipalAndTable(t *testing.T) {
	principal, table := guest(t, "principal"), guest(t, "table")
	conformance.Principal(t, principal, table)
	conformance.Table(t, table, principal)
}

// TestGuestsTakeManyLargeBatches lets the garbage collector of a Go guest run between and during calls.
func TestGuestsTakeManyLargeBatches(t *testing.T) {
	g, err := conformance.Load(t, guest(t, "redact"), `{"field":"m","with":"-"}`)
	if err != nil {
		t.Fatal(err)
	}
	value := []byte(`{"m":"joe","text":"` + strings.Repeat("lorem ipsum ", 80) + `"}`)
	want := bytes.Replace(value, []byte("joe"), []byte("-"), 1)
	for round := range 30 {
		records := make([]record.Record, 200+round*10)
		for i := range records {
			records[i].Value = value
		}
		got := g.Run(records...)
		if len(got.Own) != len(records) {
			t.Fatalf("round %d: %d of %d records", round, len(got.Own), len(records))
		}
		for _, r := range got.Own {
			if !bytes.Equal(r.Value, want) {
				t.Fatalf("round %d, record %d: %q", round, r.Source, r.Value)
			}
		}
	}
}
