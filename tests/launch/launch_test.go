//go:build unix

package launch

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStartRequiresTheReadyLine(t *testing.T) {
	for line, ready := range map[string]bool{
		"wasmill ready on http://127.0.0.1:1 data=d": true,
		"other server on http://127.0.0.1:1 data=d":  false,
	} {
		program := filepath.Join(t.TempDir(), "program")
		if err := os.WriteFile(program, []byte("#!/bin/sh\necho "+line+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		b, err := Start(t.Context(), Options{Binary: program})
		if (err == nil) != ready || err != nil && !strings.Contains(err.Error(), line) {
			t.Errorf("after %q: %v", line, err)
		}
		if b != nil {
			_ = b.Kill() // it may have ended
		}
	}
}
