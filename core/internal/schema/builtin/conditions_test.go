package builtin

import (
	"slices"
	"testing"
)

func TestValueOperands(t *testing.T) {
	for _, c := range []struct {
		plugin, condition string
		want              []string
	}{
		{"filter", `value.a.b>=1 and not(value['x y'].z in ['value.no', "it's"])`, []string{"value.a.b", "value['x y'].z"}},
		{"filter", `value.items[*].first-name == 'a\' value.no'`, []string{"value.items[*].first-name"}},
		{"route", `headers.value == 'a' or headers['value'] exists or key contains 'value'`, nil},
		{"filter", `1-value.a*$.b/-value.c%2e-1+value . d [ 'e f' ] [ ].g>value.é`, []string{"value.a", "$.b", "value.c", "value.d['e f'][].g", "value.é"}},
		{"route", `value contains 'a'`, []string{"value"}},
		{"cel", `value.items.exists(i, i.value > value.n-1) && value.size() > 0`, []string{"value.items", "value.items.value", "value.n", "value"}},
		{"cel", `has(value.a) && key.startsWith('value.no')`, []string{"value.a"}},
		{"cel", `value['a b'].c[0].d == 1 && value.l.all(x, x.m.exists(y, y.n > x))`, []string{"value['a b'].c.d", "value.l", "value.l.m", "value.l.m.n"}},
	} {
		if got := ValueOperands(c.plugin, c.condition); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.condition, got, c.want)
		}
	}
}
