package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

// TestLogModeReportsRequestsWithoutCredentials covers the routes that need credentials, but no permission.
func TestLogModeReportsRequestsWithoutCredentials(t *testing.T) {
	t.Parallel()
	s := harness.NewSecurity(t)
	b := harness.Start(t, harness.Options{Security: s, Args: []string{"--auth=log"}})
	paths := []string{"/v1/topics", "/subjects", "/schemas/types"}
	for _, path := range paths {
		for range 2 {
			if got, _, err := getAs(t, s.TLS(t), "", b.URL+path); got.Status != http.StatusOK {
				t.Fatalf("%s: status %d, %v", path, got.Status, err)
			}
		}
		b.WaitLog(t, `request="GET `+path+`" enforced=false`)
	}
	if lines := strings.Count(b.Log(), `request="GET `+paths[0]+`"`); lines != 1 {
		t.Errorf("%d lines for a repeated request", lines)
	}
}
