package preflight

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
		{"route", `value contains 'a'`, []string{"value"}},
		{"cel", `value.items.exists(i, i.value > value.n-1) && value.size() > 0`, []string{"value.items", "value.n", "value"}},
		{"cel", `has(value.a) && key.startsWith('value.no')`, []string{"value.a"}},
	} {
		if got := valueOperands(c.plugin, c.condition); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.condition, got, c.want)
		}
	}
}

func TestDoubtfulPathsCauseAFinding(t *testing.T) {
	for doubtful, paths := range map[bool][]string{
		true: {
			"key", "headers.token", "headers['a']", "value", "users.0.mail", "/users/mail", "a,b", " a", "pass*",
			"a[0]", "$['a'][0].b", "$.a[?(@.b)]", "$.*.a", "$", "$['a",
		},
		false: {"keys", "$.headers.token", "value.mail", "users[*].mail", "['a/b']", "first name", "['a[0]']"},
	} {
		for _, path := range paths {
			var s stage
			if s.checkSpelling(path); len(s.findings) > 0 != doubtful {
				t.Errorf("%q: %q", path, s.findings)
			}
		}
	}
}
