package tests

import (
	"fmt"
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/wasmill/wasmill/core/stream/builtin"
)

// homonyms are names of plugins that also stand for a flag, an operation or a label. They count in a file that deals with plugins.
var (
	homonyms     = []string{"join", "lookup", "route", "validate"}
	aboutPlugins = regexp.MustCompile(`(?i)plugin|builtin`)
)

// pluginNames lists the strings that name a built-in plugin in the broker and the command line, outside the packages builtin and flow.
func pluginNames(sources []source) (faults []string) {
	for _, s := range sources {
		if s.isTest() || !withinAny(s.dir(), []string{"core", "cmd"}) || slices.Contains([]string{"builtin", "flow"}, path.Base(s.dir())) {
			continue
		}
		var literals []*ast.BasicLit
		concerned := false
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.Ident:
				concerned = concerned || aboutPlugins.MatchString(n.Name)
			case *ast.BasicLit:
				if n.Kind == token.STRING {
					literals = append(literals, n)
				}
			}
			_, isImport := n.(*ast.ImportSpec)
			return !isImport
		})
		for _, literal := range literals {
			if name, _ := strconv.Unquote(literal.Value); slices.Contains(builtin.Names(), name) && (concerned || !slices.Contains(homonyms, name)) {
				faults = append(faults, fmt.Sprintf("%s:%d: names the plugin %s; use or add a member of builtin.Traits", s.path, s.line(literal.Pos()), name))
			}
		}
	}
	return faults
}

func TestOnlyBuiltinNamesPlugins(t *testing.T) {
	for _, fault := range pluginNames(tree(t)) {
		t.Error(fault)
	}
}

func TestPluginNamesAreFound(t *testing.T) {
	for _, c := range []struct {
		path, code string
		want       int
	}{
		{"core/x/x.go", `var masks = module == "redact" || module == "pii"`, 2},
		{"cmd/x/x.go", `var joins = traits.Plugin == "join"`, 1},
		{"cmd/x/x.go", `import "unique"; var flag = "join"`, 0},
		{"core/x/x_test.go", `var name = "redact"`, 0},
		{"core/x/builtin/x.go", `var name = "redact"`, 0},
	} {
		if got := pluginNames([]source{parse(t, c.path, []byte("package x; "+c.code))}); len(got) != c.want {
			t.Errorf("%s: %s has the faults %q, want %d", c.path, c.code, got, c.want)
		}
	}
}
