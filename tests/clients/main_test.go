//go:build unix

// Package clients is the conformance suite of the Go, Python and TypeScript clients. Each scenario is written once. It
// sends jobs to a driver, whose client reaches a real broker through a fault-injecting proxy.
//
// WASMILL_CLIENTS selects the drivers: a comma-separated list of go (the default), python, python-async and ts.
// The test.sh of each client installs what its drivers need and runs them.
package clients

import (
	"cmp"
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
	eachDriver(t, func(t *testing.T, driver string) { scenario(newEnv(t, driver, nil)) })
}

// conformSecured is conform with a broker that requires TLS and credentials. Jobs trust its CA by default.
func conformSecured(t *testing.T, scenario func(*env)) {
	t.Helper()
	eachDriver(t, func(t *testing.T, driver string) { scenario(newEnv(t, driver, harness.NewSecurity(t))) })
}

func eachDriver(t *testing.T, f func(t *testing.T, driver string)) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts broker processes")
	}
	t.Parallel()
	for _, name := range strings.Split(cmp.Or(os.Getenv("WASMILL_CLIENTS"), "go"), ",") {
		t.Run(name, func(t *testing.T) { f(t, name) })
	}
}
