//go:build !race

package redpanda_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestGoSDK builds the guest as Redpanda's documentation says. The SDK comes from where the other modules of Go come from.
func TestGoSDK(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	file := filepath.Join(t.TempDir(), "guest.wasm")
	cmd := exec.CommandContext(t.Context(), "go", "build", "-o", file, ".")
	cmd.Dir = "go"
	cmd.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	wasm, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	testGuest(t, wasm)
}
