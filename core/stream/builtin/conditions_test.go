package builtin

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

var lexers = map[string]func(string) []string{"filter": tokens, "route": tokens, "cel": celOperands}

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
		got := slices.DeleteFunc(lexers[c.plugin](c.condition), func(token string) bool { return !isValueOperand(token) })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.condition, got, c.want)
		}
	}
}

func TestConditionsCompareFieldsUnlessTheyTestOnlyTheirPresence(t *testing.T) {
	for _, c := range []struct {
		plugin, condition string
		want              []string
	}{
		{"filter", `value.a exists and value.b != null and value['c d']==null and value.e > 1`, []string{"value.e"}},
		{"filter", `value.a exists and value.a > 1`, []string{"value.a", "value.a"}},
		{"filter", `value.a exists and value.ab == 'value.ab exists' and value.c == nullable`, []string{"value.ab", "value.c"}},
		{"cel", `has(value.a) && value.b != null && value.l.exists(x, x.t > 1)`, []string{"value.l", "value.l.t"}},
	} {
		var got []string
		for _, path := range Describe(c.plugin, fmt.Appendf(nil, `{"keep":%q}`, c.condition)).Paths {
			if path.Compares {
				got = append(got, path.Text)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.condition, got, c.want)
		}
	}
}

func TestDescriptionGrowsWithTheCondition(t *testing.T) {
	allocated := func(clauses int) uint64 {
		var keep []string
		for i := range clauses {
			keep = append(keep, fmt.Sprintf("(value.shop%d exists and value.total > %d)", i, i))
		}
		config := fmt.Appendf(nil, `{"keep":%q}`, strings.Join(keep, " or "))
		return uint64(testing.AllocsPerRun(1, func() { describe("filter", config) }))
	}
	if few, many := allocated(100), allocated(1000); many > 11*few || many > 1000*100 {
		t.Errorf("100 clauses take %d allocations, and 1000 take %d", few, many)
	}
}
