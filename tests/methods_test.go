package tests

import (
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"
)

const maxMethods = 60

// largeTypes have more than maxMethods methods. A count may only fall: give new behaviour a type of its own.
var largeTypes = map[string]int{
	"core/broker.Broker":   83,
	"core/metadata.Image":  70,
	"core/replica.Replica": 74,
	"sdk/client/go.Client": 92,
}

// countMethods counts the methods of each type. A function counts as a method if its first parameter, apart from a
// context, is a pointer to a type of its own package. Accessors do not count.
func countMethods(sources []source) map[string]int {
	counts := map[string]int{}
	for _, s := range sources {
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && !s.isTest() && !isAccessor(f) {
				if name := receiverOf(f); name != "" {
					counts[s.dir()+"."+name]++
				}
			}
		}
	}
	return counts
}

// isAccessor reports whether a method only wraps its receiver in another type, which has a group of its operations.
func isAccessor(f *ast.FuncDecl) bool {
	if f.Recv == nil || len(f.Recv.List[0].Names) == 0 || f.Type.Params.NumFields() > 0 || f.Body == nil || len(f.Body.List) != 1 {
		return false
	}
	result, ok := f.Body.List[0].(*ast.ReturnStmt)
	return ok && len(result.Results) == 1 && wraps(result.Results[0], f.Recv.List[0].Names[0].Name)
}

// wraps reports whether an expression is a literal that has a variable as one of its values, at any depth.
func wraps(e ast.Expr, variable string) bool {
	literal, ok := e.(*ast.CompositeLit)
	return ok && slices.ContainsFunc(literal.Elts, func(value ast.Expr) bool {
		if pair, ok := value.(*ast.KeyValueExpr); ok {
			value = pair.Value
		}
		return types.ExprString(value) == variable || wraps(value, variable)
	})
}

// receiverOf returns the name of the type that a function operates on, or "".
func receiverOf(f *ast.FuncDecl) string {
	name := func(field *ast.Field) string {
		text, _, _ := strings.Cut(types.ExprString(field.Type), "[")
		return text
	}
	if f.Recv != nil {
		return strings.TrimPrefix(name(f.Recv.List[0]), "*")
	}
	params := f.Type.Params.List
	if len(params) > 0 && name(params[0]) == "context.Context" {
		params = params[1:]
	}
	if len(params) > 0 {
		if local, ok := strings.CutPrefix(name(params[0]), "*"); ok && !strings.Contains(local, ".") {
			return local
		}
	}
	return ""
}

// methodFaults lists the types that exceed their limit, and the limits that leave room to grow.
func methodFaults(counts, limits map[string]int) []string {
	var faults []string
	for name, n := range counts {
		if limit := max(maxMethods, limits[name]); n > limit {
			faults = append(faults, fmt.Sprintf("%s has %d methods, the limit is %d: split the type", name, n, limit))
		}
	}
	for name, limit := range limits {
		if n := counts[name]; n < limit {
			faults = append(faults, fmt.Sprintf("%s has %d methods: lower its count in largeTypes", name, n))
		}
	}
	return faults
}

func TestLargeTypesDoNotGrow(t *testing.T) {
	for _, fault := range methodFaults(countMethods(tree(t)), largeTypes) {
		t.Error(fault)
	}
}

func TestGrowingTypesAreFound(t *testing.T) {
	methods := func(receiver string, n int) string { return strings.Repeat("func ("+receiver+") m() {}\n", n) }
	counts := countMethods(example(t, map[string]string{
		"p/a.go": "package p\n" + methods("*spread[T]", 31) + methods("fits", 60) + methods("grown", 71),
		"p/b.go": "package p\n" + methods("spread[T]", 30) + methods("shrunk", 69),
		"p/d.go": "package p\nfunc (f *fits) a() part { return part{inner{Of: f}} }\n" + methods("busy", 59) +
			"func (b busy) a() part { return part{b.field} }\nfunc (b busy) c(n int) part { return part{b} }\n",
		"p/b_test.go": "package p\n" + methods("fits", 1),
		"p/c.go": "package p\n" + methods("*hidden", 59) + "func f(h *hidden) {}\nfunc g(context.Context, *hidden) {}\n" +
			"func h(n int, f *fits) {}\nfunc i(f *other.fits) {}\n",
	}))
	expectFaults(t, methodFaults(counts, map[string]int{"p.grown": 70, "p.shrunk": 70}),
		"p.spread has 61 methods, the limit is 60", "p.grown has 71 methods, the limit is 70", "p.shrunk has 69 methods",
		"p.hidden has 61 methods", "p.busy has 61 methods")
}
