package httpapi

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// TestDocumentsNameRealCalls: what the documents tell readers to call is there.
func TestDocumentsNameRealCalls(t *testing.T) {
	all := allRoutes(t)
	files, err := filepath.Glob("../../../docs/*.md")
	if err != nil || len(files) == 0 {
		t.Fatalf("documents: %q, %v", files, err)
	}
	calls := regexp.MustCompile("(GET|POST|PUT|PATCH|DELETE) (/v1/[^ `?,;]+)")
	for _, name := range append(files, "../../../README.md", "../../../ARCHITECTURE.md", "../../../CHANGELOG.md") {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, call := range calls.FindAllStringSubmatch(string(text), -1) {
			there := func(r *wire.Route) bool { return r.Method == call[1] && fits(r.Pattern, call[2]) }
			if !slices.ContainsFunc(all, there) {
				t.Errorf("%s names %s, which the server does not answer", name, call[0])
			}
		}
	}
}

// fits reports whether a path, which may have placeholders itself, is one of a pattern.
func fits(pattern, path string) bool {
	return slices.EqualFunc(strings.Split(pattern, "/"), strings.Split(path, "/"), func(wanted, is string) bool {
		return wanted == is || strings.HasPrefix(wanted, "{")
	})
}
