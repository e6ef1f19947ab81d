package conformance

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// TypedProject runs the transform of the templates that declare fields. It masks a field, adds a total, and rejects
// orders without items.
func TypedProject(t *testing.T, wasm []byte) {
	t.Helper()
	const items = `"items":[{"sku":"A","price":1.250,"quantity":2}]`
	got := Run(t, wasm, `{}`,
		record.Record{Value: []byte(`{"customer":{"email":"a@b.c", "id":1},` + items + `}`)},
		record.Record{Value: []byte(`{"customer":{"email":"a@b.c"},"items":[]}`)},
	)
	if want := `{"customer":{"email":"***", "id":1},` + items + `,"total":2.5}`; len(got.Own) != 1 || string(got.Own[0].Value) != want {
		t.Errorf("records %+v, verdicts %+v, want %s", got.Own, got.Verdicts, want)
	}
	if v := got.Verdicts[1]; v.Code != 1 || v.Message != "the order has no items" {
		t.Errorf("rejected with %d %q", v.Code, v.Message)
	}
	if _, err := Load(t, wasm, `{"mask":""}`); err == nil || !strings.Contains(err.Error(), "must not be empty") {
		t.Errorf("an empty mask: %v", err)
	}
}

// Project runs the transform of the other templates: it rejects records without a value, routes by a prefix of the key, and
// keeps the rest.
func Project(t *testing.T, wasm []byte) {
	t.Helper()
	got := Run(t, wasm, `{"prefix":"eu-","topic":"orders-eu"}`,
		record.Record{Key: []byte("eu-1"), Value: []byte("a")},
		record.Record{Key: []byte("us-1"), Value: []byte("b")},
		record.Record{Key: []byte("eu-2"), Value: []byte{}},
		record.Record{Value: []byte("c")},
	)
	want := []pipeline.Kind{pipeline.Routed, pipeline.Kept, pipeline.Rejected, pipeline.Kept}
	for i, v := range got.Verdicts {
		if v.Kind != want[i] {
			t.Errorf("record %d is %v, want %v", i, v.Kind, want[i])
		}
	}
	if v := got.Verdicts[2]; v.Code != 1 || v.Message != "the record has no value" {
		t.Errorf("rejected with %d %q", v.Code, v.Message)
	}
	if len(got.Routed) != 1 || got.Routed[0].Topic != "orders-eu" || string(got.Routed[0].Value) != "a" {
		t.Errorf("routed %+v", got.Routed)
	}
	if kept := Run(t, wasm, `{}`, record.Record{Key: []byte("eu-1"), Value: []byte("a")}); !kept.Unchanged() {
		t.Errorf("without a configuration: %+v", kept.Verdicts)
	}
	if _, err := Load(t, wasm, `{"prefix":"eu-"}`); err == nil || !strings.Contains(err.Error(), `needs a "topic"`) {
		t.Errorf("a prefix without a topic: %v", err)
	}
}
