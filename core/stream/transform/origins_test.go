package transform

import (
	"reflect"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// A former writer keeps only some settings, which must suffice to trace its fields.
func TestShapeOfKeepsWhatMovesFields(t *testing.T) {
	for _, c := range [][2]string{
		{"redact", `{"remove":["a"],"mask":["b"],"hash":["c"],"key":"secret"}`}, {"cast", `{"fields":{"a":"string"}}`},
		{"enrich", `{"by":"value.a","field":"b","table":{}}`}, {"rename", `{"fields":{"a.b":"c"}}`}, {"project", `{"flatten":"_"}`},
		{"split", `{"field":"a","on_missing":"keep"}`}, {"split", `{"field":"a","keep_parent":true}`},
		{"unwrap", `{"envelope":"connect","logical_types":"convert","on_invalid":"keep"}`},
		{"lookup", `{"table":"t","key":"value.k","into":"a","fields":["b"]}`},
		{"compute", `{"set":{"a":"value.b"},"remove":["c"],"key":"value.d"}`}, {"compute", `{"value":"value.a"}`},
		{"aggregate", `{"by":"value.k","first":["a"],"last":["value"]}`}, {"aggregate", `{"top_records":1,"rank_by":"value.a"}`},
	} {
		whole, kept := builtin.Describe(c[0], []byte(c[1])), builtin.Describe(c[0], metadata.ShapeOf([]byte(c[1])))
		if !reflect.DeepEqual(whole.Value, kept.Value) || !reflect.DeepEqual(whole.Row, kept.Row) {
			t.Errorf("%s %s: %+v, want %+v", c[0], c[1], kept, whole)
		}
	}
}
