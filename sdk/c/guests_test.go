package c_test

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// built is where the guests and their sources are: here, or in the directory SDK where sdk/test-langs.sh has built them anew.
var built = filepath.Join(cmp.Or(os.Getenv("SDK"), ".."), "c")

func guest(t *testing.T, path string) []byte {
	t.Helper()
	wasm, err := os.ReadFile(filepath.Join(built, path))
	if err != nil {
		t.Fatal(err)
	}
	return wasm
}

var locked = []string{"build.sh", "*.h", "*/*.c", "*/*/*.c", "*/*.wasm", "*/*/*.wasm"}

func TestGuestsAreBuiltFromTheirSources(t *testing.T) {
	different, err := conformance.Stale(built, guest(t, "guests.lock"), locked...)
	if err != nil {
		t.Fatal(err)
	}
	if len(different) > 0 {
		t.Errorf("%s changed without the guests: run sdk/c/build.sh and commit the guests with guests.lock", strings.Join(different, ", "))
	}
}

func TestAStaleGuestIsNoticed(t *testing.T) {
	lock := guest(t, "guests.lock")
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(built)); err != nil {
		t.Fatal(err)
	}
	source := filepath.Join("examples", "filter", "filter.c")
	if err := os.WriteFile(filepath.Join(dir, source), append(guest(t, source), '\n'), 0o644); err != nil {
		t.Fatal(err)
	}
	different, err := conformance.Stale(dir, lock, locked...)
	if err != nil || len(different) != 1 || different[0] != "examples/filter/filter.c" {
		t.Errorf("changed files: %v, %v", different, err)
	}
}

func TestVectors(t *testing.T) {
	conformance.Mirror(t, os.DirFS("../spec/vectors"), guest(t, "conformance/mirror.wasm"))
}

func TestStack(t *testing.T) { conformance.Stack(t, guest(t, "conformance/stack.wasm")) }

func TestPanic(t *testing.T) {
	conformance.Panic(t, guest(t, "conformance/panic.wasm"), "assertion failed: wm_is_null(r->value) at conformance/panic.c:6")
}

func TestState(t *testing.T) {
	conformance.State(t, "../spec/state-vectors.json", guest(t, "examples/state/state.wasm"), guest(t, "conformance/mirror.wasm"))
}

func TestTable(t *testing.T) {
	conformance.Table(t, guest(t, "examples/table/table.wasm"), guest(t, "examples/state/state.wasm"))
}

func TestPrincipal(t *testing.T) {
	conformance.Principal(t, guest(t, "examples/principal/principal.wasm"), guest(t, "examples/router/router.wasm"))
}

func TestJSON(t *testing.T) {
	conformance.JSON(t, guest(t, "conformance/json.wasm"))
	conformance.JSONDepth(t, guest(t, "conformance/json.wasm"))
}

func TestFanout(t *testing.T) { conformance.Fanout(t, guest(t, "examples/fanout/fanout.wasm")) }

func TestFilter(t *testing.T) {
	wasm := guest(t, "examples/filter/filter.wasm")
	got := conformance.Run(t, wasm, `{"contains":"\"level\":\"error\""}`,
		record.Record{Value: []byte(`{"level":"error"}`)},
		record.Record{Value: []byte(`{"level":"info"}`)},
		record.Record{Value: []byte(`"level":"erro"level":"error"`)},
		record.Record{Value: []byte(`"level":"erro`)},
		record.Record{},
	)
	want := []pipeline.Kind{pipeline.Kept, pipeline.Dropped, pipeline.Kept, pipeline.Dropped, pipeline.Dropped}
	for i, v := range got.Verdicts {
		if v.Kind != want[i] {
			t.Errorf("record %d is %v, want %v", i, v.Kind, want[i])
		}
	}
	if !got.OnlyFiltered() {
		t.Error("a filter must leave the records as they are")
	}
	if _, err := conformance.Load(t, wasm, `{}`); err == nil || !strings.Contains(err.Error(), `needs a "contains"`) {
		t.Errorf("a filter without its configuration: %v", err)
	}
}

// TestFilterFindsTextAnywhere moves texts, whole and with one wrong byte, through values of many lengths.
func TestFilterFindsTextAnywhere(t *testing.T) {
	for _, text := range []string{"a", "abcdefgh", "abcdefghijklmnopqrs"} {
		var records []record.Record
		for before := range 140 {
			for _, after := range []int{0, 1, 7, 64} {
				value := strings.Repeat("x", before) + text + strings.Repeat("y", after)
				wrong := []byte(value)
				wrong[before+before%len(text)] = '-'
				records = append(records, record.Record{Value: []byte(value)}, record.Record{Value: wrong})
			}
		}
		for i, v := range conformance.Run(t, guest(t, "examples/filter/filter.wasm"), `{"contains":"`+text+`"}`, records...).Verdicts {
			if (v.Kind == pipeline.Kept) != (i%2 == 0) {
				t.Fatalf("looking for %q, %q is %v", text, records[i].Value, v.Kind)
			}
		}
	}
}

// TestTransformFindsNumbersAnywhere moves a card number through a value, past the bytes that are looked at together.
func TestTransformFindsNumbersAnywhere(t *testing.T) {
	var records []record.Record
	var want []string
	for before := range 140 {
		for after := range 20 {
			x, y := strings.Repeat("x/", before)[:before], strings.Repeat("y:", after)[:after]
			records = append(records, record.Record{Value: []byte(x + "4000123412341234" + y)})
			want = append(want, x+"************1234"+y)
		}
	}
	got := conformance.Run(t, guest(t, "examples/transform/transform.wasm"), ``, records...)
	if len(got.Own) != len(want) {
		t.Fatalf("%d of %d records stay", len(got.Own), len(want))
	}
	for _, r := range got.Own {
		if string(r.Value) != want[r.Source] {
			t.Fatalf("got %q, want %q", r.Value, want[r.Source])
		}
	}
}

func TestTransform(t *testing.T) {
	values := []string{"pay 4111 1111-1111 1234, thanks", "order 12345678901", "id 12345678901234567890", "none", "",
		"a 123456789012 b 9999999999999"}
	want := []string{"pay **** ****-**** 1234, thanks", "order 12345678901", "id 12345678901234567890", "none", "",
		"a ********9012 b *********9999"}
	var records []record.Record
	for _, v := range values {
		records = append(records, record.Record{
			Key: []byte("k"), Value: []byte(v), Timestamp: 5,
			Headers: []record.RecordHeader{{Key: []byte("trace"), Value: []byte("1")}},
		})
	}
	got := conformance.Run(t, guest(t, "examples/transform/transform.wasm"), ``, records...)
	if v := got.Verdicts[4]; v.Kind != pipeline.Rejected || v.Code != 1 || v.Message != "the value is empty" {
		t.Errorf("an empty value is %+v", v)
	}
	for _, r := range got.Own {
		if string(r.Value) != want[r.Source] || string(r.Key) != "k" || r.Timestamp != 5 {
			t.Errorf("record %d: key %q, value %q, timestamp %d; want value %q", r.Source, r.Key, r.Value, r.Timestamp, want[r.Source])
		}
		headers := 1
		if values[r.Source] != want[r.Source] {
			headers = 2
		}
		if len(r.Headers) != headers || string(r.Headers[0].Key) != "trace" {
			t.Errorf("record %d: headers %q", r.Source, r.Headers)
		}
	}
	if len(got.Own) != 5 {
		t.Errorf("%d records stay, want 5", len(got.Own))
	}
	last := got.Own[len(got.Own)-1].Headers
	if h := last[len(last)-1]; string(h.Key) != "masked" || string(h.Value) != "2" {
		t.Errorf("the last header is %q", h)
	}
}

func TestRouter(t *testing.T) {
	got := conformance.Run(t, guest(t, "examples/router/router.wasm"), `{"prefix":"by-kind-"}`,
		record.Record{Key: []byte("order:1"), Value: []byte("a")},
		record.Record{Key: []byte("plain"), Value: []byte("b")},
		record.Record{Key: []byte(":x"), Value: []byte("c")},
		record.Record{Value: []byte("d")},
	)
	if len(got.Routed) != 1 || got.Routed[0].Topic != "by-kind-order" || string(got.Routed[0].Value) != "a" {
		t.Errorf("routed %+v", got.Routed)
	}
	if len(got.Own) != 3 || got.Verdicts[0].Kind != pipeline.Routed {
		t.Errorf("%d records stay; the first is %v", len(got.Own), got.Verdicts[0].Kind)
	}
}

// TestLargeBatch makes the guest's memory grow and its arena turn over.
func TestLargeBatch(t *testing.T) {
	g, err := conformance.Load(t, guest(t, "examples/transform/transform.wasm"), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	value := bytes.Repeat([]byte("4111111111111111,"), 100)
	masked := bytes.Repeat([]byte("************1111,"), 100)
	for round := range 5 {
		records := make([]record.Record, 400*(round+1))
		for i := range records {
			records[i].Value = value
		}
		got := g.Run(records...)
		for _, r := range got.Own {
			if !bytes.Equal(r.Value, masked) {
				t.Fatalf("round %d, record %d: %q", round, r.Source, r.Value)
			}
		}
		if len(got.Own) != len(records) {
			t.Fatalf("round %d: %d records of %d", round, len(got.Own), len(records))
		}
	}
}
