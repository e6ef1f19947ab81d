package javascript

import (
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/wasm/validate"
)

func TestOnlyCodeSelectsImports(t *testing.T) {
	accessors := map[string]string{
		"wasmill.state": "state_get", "wasmill.table": "table_get", "wasmill.principal": "principal", "Intl": "time_zone",
	}
	for script, want := range map[string]bool{
		"@":                            true,
		"// @":                         false,
		"/* it's\n@ */":                false,
		"/*/ @ */":                     false,
		`log("use @", 'or \'@')`:       false,
		"`a\n@ ${ {b: 1} } \\${@} @`":  false,
		"/[/]@/.test(s)":               false,
		"// it's\n@":                   true,
		`f("http://a", '/*', "\\"); @`: true,
		"`a ${ f({}, `//`, @) }`":      true,
		"s.split(/['`]/); @":           true,
		`return /\/*/.test(s) && @`:    true,
		"a / @ / b":                    true,
		"f(a) / @; n++ / 2; 'a' / 2":   true,
		"n++ / @":                      true,
		"} `unfinished ${ '\\":         false,
	} {
		for accessor, name := range accessors {
			script := strings.ReplaceAll(script, "@", accessor)
			wasm, err := Module("my.js", []byte(script))
			if err != nil {
				t.Fatal(err)
			}
			m, err := validate.Read(wasm, validate.DefaultLimits())
			if err != nil {
				t.Fatal(err)
			}
			if got := slices.ContainsFunc(m.Imports, func(i validate.Import) bool { return i.Name == name }); got != want {
				t.Errorf("%s imports %s: %t, want %t", script, name, got, want)
			}
		}
	}
}
