package tests

import (
	"fmt"
	"go/ast"
	"regexp"
	"testing"
)

// httpAdvice matches a route, a query parameter, a method or a request header.
var httpAdvice = regexp.MustCompile(`/v1/|\?\w+=|\b(GET|POST|PUT|PATCH|DELETE|If-Match|Idempotency-Key)\b`)

// httpAware may name HTTP: the listener, its telemetry, the table that documents each error with its status,
// webhooks in both directions, and the clients of a remote schema registry and of Iceberg catalogs. The PostgreSQL sink
// has DELETE in its SQL.
var httpAware = []string{
	"core/server/httpapi", "core/server/telemetry", "core/errcode/codes.go", "core/api/sink.go", "core/api/source.go", "core/connect/webhook",
	"core/connect/link/registry.go", "core/connect/sink/httpsink", "core/connect/sink/iceberg", "core/connect/sink/postgres",
}

// adviceFaults lists the string literals below the listeners that would mislead the clients of another protocol.
func adviceFaults(sources []source) (faults []string) {
	for _, s := range sources {
		if s.isTest() || !withinAny(s.path, []string{"core", "raftstore", "wasm"}) || withinAny(s.path, httpAware) {
			continue
		}
		for n := range ast.Preorder(s.file) {
			if text, ok := n.(*ast.BasicLit); ok && httpAdvice.MatchString(text.Value) {
				faults = append(faults, fmt.Sprintf("%s:%d: HTTP advice: use package remedy", s.path, s.line(n.Pos())))
			}
		}
	}
	return faults
}

func TestCoreErrorsHaveNoHTTPAdvice(t *testing.T) {
	for _, fault := range adviceFaults(tree(t)) {
		t.Error(fault)
	}
}

func TestHTTPAdviceIsFound(t *testing.T) {
	expectFaults(t, adviceFaults(example(t, map[string]string{
		"core/consume/txn/route.go":   `package p; const a = "see /v1/topics"`,
		"core/consume/txn/query.go":   `package p; const a = "add ?producer=none"`,
		"wasm/method.go":              `package p; const a = "use PATCH"`,
		"core/consume/txn/comment.go": `package p // POST /v1/topics`,
		"core/server/httpapi/good.go": `package p; const a = "POST /v1/topics"`,
	})), "core/consume/txn/route.go:1: HTTP advice", "core/consume/txn/query.go:1: HTTP advice", "wasm/method.go:1: HTTP advice")
}
