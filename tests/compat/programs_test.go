//go:build unix

package compat

import (
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

func TestDocumentedProgram(t *testing.T) {
	const want = `policy skip
dry run "trial"
consumed 0 first
fetched orders 1
`
	if got := run(t, "go", "run", "./testdata/program", harness.Start(t, harness.Options{}).URL); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
