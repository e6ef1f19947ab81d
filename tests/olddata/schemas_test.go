package olddata

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

// checkSchemas checks that the registry of make/schemas.go still decodes records and guards its topics.
func checkSchemas(t *testing.T, data string) {
	b := harness.Start(t, harness.Options{Data: data})
	for _, topic := range []string{"early-typed", "late-typed"} {
		if r := harness.Run(t, nil, "consume", topic+"-view", "--server", b.URL); !strings.HasPrefix(r.Stdout, "\"a\"\n") {
			t.Errorf("%s has %q: %s", topic, r.Stdout, r.Stderr)
		}
		r := harness.Run(t, nil, "produce", topic, "--file", "schemas_test.go", "--server", b.URL)
		if r.Code == 0 || !strings.Contains(r.Stderr, "requires a schema") {
			t.Errorf("%s accepts text: %s", topic, r.Stderr)
		}
	}
	b.Stop(t)
}
