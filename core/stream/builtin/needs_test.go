package builtin

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/plugins"
)

// stageOf parses a text such as `filter {"keep":"true"}`.
func stageOf(t *testing.T, text string) (hash string, config []byte) {
	name, rest, _ := strings.Cut(text, " ")
	module, err := plugins.Module(name)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%x", sha256.Sum256(module)), []byte(rest)
}

func listed(names []string) string {
	if names == nil {
		return "all"
	}
	return strings.Join(names, " ")
}

func TestNeeds(t *testing.T) {
	const sum = `|aggregate {"by":"value.g","fields":["n"]}`
	for stages, want := range map[string]string{
		`aggregate {}`:                  "",
		`aggregate {"first":["a"]}`:     "all",
		`filter {"keep":"value.a > 1"}`: "all",
		`filter {"keep":"value.a.b matches 'x' or $['c d'] exists"}` + sum:  "a c d g n",
		`filter {"keep":"size(value) > 9"}` + sum:                           "all",
		`filter {"keep":{"$secret":"rule"}}` + sum:                          "all",
		`compute {"key":["value.k"],"value":{"x":"value.a * 2"}}|redact {}`: "a k",
		`compute {"value":"json(value)"}` + sum:                             "all",
		`compute {"set":{"n":"value.a"},"headers":{"h":"value.b"}}` + sum:   "a b g n",
		`compute {"set":{"n":"value.a"}}`:                                   "all",
		`compute {"timestamp":"value.t"}` + sum:                             "g n t",
		`lookup {"table":"t","key":"value.c","into":"g"}` + sum:             "c g n",
		`lookup {"table":"t","key":{"id":"value.c.d"},"into":"g"}` + sum:    "c g n",
		`lookup {"table":"t","key":["value.c","key"],"into":"g"}` + sum:     "c g n",
		`lookup {"table":"t","key":"headers.h","missing":"drop"}` + sum:     "g n",
		`lookup {"table":"t","key":"value","missing":"drop"}` + sum:         "all",
		`route {"routes":[{"when":"value.a > 1","to":"other"}]}` + sum:      "all",
		`split {"field":"l"}` + sum:                                         "all",
	} {
		var needed []string
		for _, stage := range slices.Backward(strings.Split(stages, "|")) {
			hash, config := stageOf(t, stage)
			needed = Needs(hash, config, needed)
		}
		if got := listed(needed); got != want {
			t.Errorf("%s needs %q, want %q", stages, got, want)
		}
	}
	if got := Needs(strings.Repeat("0", 64), []byte(`{}`), []string{"a"}); got != nil {
		t.Errorf("a module of the user needs %q", got)
	}
}

func TestRowNeeds(t *testing.T) {
	for config, want := range map[string]string{
		`"fields":["a","b.c"]`: "a b", `"into":"r","fields":{"x":"a"}`: "a", `"into":"r"`: "all", `"into":"r","rows":"text"`: "all",
		`"missing":"drop"`: "",
	} {
		if got := listed(RowNeeds(stageOf(t, `lookup {"table":"t",`+config+`}`))); got != want {
			t.Errorf("%s reads %q, want %q", config, got, want)
		}
	}
}
