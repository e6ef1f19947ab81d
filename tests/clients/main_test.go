//go:build unix

// Package clients is the conformance suite of the Go, Python and TypeScript clients. Each scenario is written once. It
// sends jobs to a driver, whose client reaches a real broker through a fault-injecting proxy.
//
// The Go driver always runs. WASMILL_CLIENTS adds others: a comma-separated list of python, python-async and ts.
// The test.sh of each client installs what its drivers need and runs them.
package clients

import (
	"os"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

func TestMain(m *testing.M) {
	os.Exit(harness.Main(m, os.Stderr))
}

// conform runs a scenario with each driver and a new broker.
func conform(t *testing.T, scenario func(*env)) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts broker processes")
	}
	t.Parallel()
	for _, name := range strings.Fields("go " + strings.ReplaceAll(os.Getenv("WASMILL_CLIENTS"), ",", " ")) {
		t.Run(name, func(t *testing.T) { scenario(newEnv(t, name)) })
	}
}
