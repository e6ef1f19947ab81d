package broker_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// ruleFields are the fields through which facade types authorize.
var ruleFields = []string{"guard", "rules", "readers", "producers", "admitWrite"}

// needNoRule take a context but are no client's request, or establish who the caller is.
var needNoRule = []string{
	"Broker.Close", "figures.AllDerivations", "figures.CoordinatedGroups", "figures.CoordinatedQueues",
	"Partitions.StopFollowerFetching", "Security.Authenticate", "Security.Connect",
	"ShareService.Close", "ShareService.Undo", // they return the records of a consumer that is gone or has lost its permission
}

// methodsWithoutRule lists the exported methods that take a context and neither use a rule nor call a method of the
// same receiver that does. access.TestEveryFacadeMethodHasARule and the tests of each listener check the rules' effect.
func methodsWithoutRule(t *testing.T, sources map[string]any) (found []string) {
	methods := map[string]*ast.FuncDecl{}
	for name, source := range sources {
		file, err := parser.ParseFile(token.NewFileSet(), name, source, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil {
				methods[strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*")+"."+f.Name.Name] = f
			}
		}
	}
	var ruled func(name string, depth int) bool
	ruled = func(name string, depth int) bool {
		f, receiver := methods[name], name[:strings.Index(name, ".")+1]
		if f == nil || len(f.Recv.List[0].Names) == 0 || depth > 4 {
			return false
		}
		for node := range ast.Preorder(f.Body) {
			if s, ok := node.(*ast.SelectorExpr); ok && (slices.Contains(ruleFields, s.Sel.Name) ||
				types.ExprString(s.X) == f.Recv.List[0].Names[0].Name && ruled(receiver+s.Sel.Name, depth+1)) {
				return true
			}
		}
		return false
	}
	for name, f := range methods {
		params := f.Type.Params.List
		called := len(params) > 0 && types.ExprString(params[0].Type) == "context.Context"
		if f.Name.IsExported() && called && !slices.Contains(needNoRule, name) && !ruled(name, 0) {
			found = append(found, name)
		}
	}
	return found
}

func TestEveryFacadeTypeAuthorizes(t *testing.T) {
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	sources := map[string]any{"careless.go": `package broker
		func (c *Careless) Purge(ctx context.Context) error { return c.b.topics.DeleteTopic(ctx, "t") }`}
	for _, name := range names {
		if !strings.HasSuffix(name, "_test.go") {
			sources[name] = nil
		}
	}
	if found := methodsWithoutRule(t, sources); !slices.Equal(found, []string{"Careless.Purge"}) {
		t.Errorf("methods without a rule: %q; want only the planted one", found)
	}
}
