package tests

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The tests that build broken variants run only in the full suite, so an edit of their targets would go unnoticed.
func TestBrokenVariantsStillApply(t *testing.T) {
	faults, checked := variantFaults(tree(t))
	for _, fault := range faults {
		t.Error(fault)
	}
	if checked == 0 {
		t.Error("no harness.Change was found")
	}
}

func TestOutdatedVariantsAreFound(t *testing.T) {
	faults, _ := variantFaults(example(t, map[string]string{
		"a/a.go": "package a\nvar one, two, twofold int",
		"b/b_test.go": `package b
			const file = "a/a.go"
			var _ = harness.Change{File: file, Old: "var " + "one"}
			var _ = harness.Change{File: file, Old: "two"}
			var _ = harness.Change{File: file, Old: "three"}
			var _ = harness.Change{File: "a/moved.go", Old: "one"}
			var _ = harness.Change{File: file, Old: computed()}
			var _ = harness.Change{Module: "other", File: "other.go", Old: "one"}`,
	}))
	expectFaults(t, faults, `"two" occurs 2 times`, `"three" occurs 0 times`, "0 times in a/moved.go", "constant")
}

// variantFaults checks each harness.Change that names a file of this module with a constant.
func variantFaults(sources []source) (faults []string, checked int) {
	texts := map[string][]byte{}
	for _, s := range sources {
		texts[s.path] = s.text
	}
	for _, s := range sources {
		ast.Inspect(s.file, func(n ast.Node) bool {
			change, ok := n.(*ast.CompositeLit)
			if !ok || change.Type == nil || types.ExprString(change.Type) != "harness.Change" {
				return true
			}
			fields := map[string]string{}
			for _, element := range change.Elts {
				if field, ok := element.(*ast.KeyValueExpr); ok {
					fields[types.ExprString(field.Key)] = constantString(s.file, field.Value)
				}
			}
			file, old, place := fields["File"], fields["Old"], fmt.Sprintf("%s:%d", s.path, s.line(change.Pos()))
			if _, foreign := fields["Module"]; foreign || file == "" {
				return true
			}
			checked++
			if old == "" {
				faults = append(faults, place+": Old cannot be checked; make it a constant of this file")
			} else if count := strings.Count(string(texts[file]), old); count != 1 {
				faults = append(faults, fmt.Sprintf("%s: %q occurs %d times in %s; update the variant", place, old, count, file))
			}
			return true
		})
	}
	return faults, checked
}

// constantString evaluates string literals, their sums and the file's constants. It returns "" for other expressions.
func constantString(file *ast.File, e ast.Expr) (value string) {
	switch e := e.(type) {
	case *ast.BasicLit:
		value, _ = strconv.Unquote(e.Value)
	case *ast.BinaryExpr:
		if x, y := constantString(file, e.X), constantString(file, e.Y); x != "" && y != "" {
			value = x + y
		}
	case *ast.Ident:
		for n := range ast.Preorder(file) {
			if d, ok := n.(*ast.GenDecl); ok && d.Tok == token.CONST && (value == "" || d.End() < e.Pos()) { // the nearest one
				for _, spec := range d.Specs {
					spec := spec.(*ast.ValueSpec)
					i := slices.IndexFunc(spec.Names, func(name *ast.Ident) bool { return name.Name == e.Name })
					if i >= 0 && i < len(spec.Values) {
						value = constantString(file, spec.Values[i])
					}
				}
			}
		}
	}
	return value
}
