package tests

import (
	"fmt"
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

const maxMethods = 60

// largeTypes have more than maxMethods methods. A count may only fall: give new behaviour a type of its own.
var largeTypes = map[string]int{
	"cmd/wasmill/internal/cli.app": 126,
	"core/broker.Broker":           87,
	"core/httpapi.call":            124,
	"core/httpapi/apitest.Fake":    68,
	"core/partition.Partition":     95,
	"core/replica.Replica":         71,
	"raftstore/log.Log":            109,
	"sdk/client/go.Client":         81,
}

func countMethods(sources []source) map[string]int {
	counts := map[string]int{}
	for _, s := range sources {
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil && !s.isTest() {
				receiver, _, _ := strings.Cut(types.ExprString(f.Recv.List[0].Type), "[")
				counts[s.dir()+"."+strings.TrimPrefix(receiver, "*")]++
			}
		}
	}
	return counts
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
		"p/a.go":      "package p\n" + methods("*spread[T]", 31) + methods("fits", 60) + methods("grown", 71),
		"p/b.go":      "package p\n" + methods("spread[T]", 30) + methods("shrunk", 69),
		"p/b_test.go": "package p\n" + methods("fits", 1),
	}))
	expectFaults(t, methodFaults(counts, map[string]int{"p.grown": 70, "p.shrunk": 70}),
		"p.spread has 61 methods, the limit is 60", "p.grown has 71 methods, the limit is 70", "p.shrunk has 69 methods")
}
