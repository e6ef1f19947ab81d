package tests

import (
	"fmt"
	"go/ast"
	"path"
	"slices"
	"strings"
	"testing"
)

// formatPackages raise and report the format version. All others only ask Image.Upgraded.
var formatPackages = []string{"metadata", "controller", "cluster"}

// versionFaults lists the code that could behave differently in a format version below the floor.
func versionFaults(sources []source) (faults []string) {
	var history []string // the constants of earlier versions
	for _, s := range sources {
		if !strings.HasSuffix(s.path, "/metadata/agreed.go") {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if v, ok := n.(*ast.ValueSpec); ok && len(v.Values) == 1 {
				if _, numbered := v.Values[0].(*ast.BasicLit); numbered {
					history = append(history, v.Names[0].Name)
				}
			}
			return true
		})
	}
	for _, s := range sources {
		if s.isTest() {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			e, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			x, _ := e.X.(*ast.Ident)
			constant := x != nil && x.Name == "metadata" && slices.Contains(history, e.Sel.Name)
			number := (e.Sel.Name == "AgreedVersion" || e.Sel.Name == "AgreeVersion") && !slices.Contains(formatPackages, path.Base(s.dir()))
			if constant || number {
				faults = append(faults, fmt.Sprintf("%s:%d: %s tests the format version; use Image.Upgraded for what is new in "+
					"this release, and assume the rest", s.path, s.line(e.Pos()), e.Sel.Name))
			}
			return true
		})
	}
	return faults
}

func TestNoGatesBelowTheFloor(t *testing.T) {
	for _, fault := range versionFaults(tree(t)) {
		t.Error(fault)
	}
}

func TestGatesAreFound(t *testing.T) {
	expectFaults(t, versionFaults(example(t, map[string]string{
		"core/metadata/agreed.go":      "package metadata\nconst (\nKnownVersion = FlowVersion\nFlowVersion = 15\n)",
		"core/cluster/controller/a.go": "package controller\nvar a = image.AgreedVersion() < metadata.KnownVersion",
		"core/cluster/controller/b.go": "package controller\nvar b = broker.Knows < metadata.FlowVersion",
		"core/stream/derive/c.go":      "package derive\nvar c = image.Upgraded() || image.AgreedVersion() > 9",
	})), "b.go:2: FlowVersion", "c.go:2: AgreedVersion")
}
