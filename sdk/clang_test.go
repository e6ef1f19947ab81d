//go:build unix

package sdk_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/sdk"
)

func TestAProjectUsesTheBestClang(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	t.Setenv("CLANG", "")
	project := sdk.Project{Test: [][]string{{"clang"}}}
	for _, name := range []string{"clang-14", "clang", "clang-22"} { // each is better than those before it
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\necho "+name), 0o700); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if err := project.RunTests(t.Context(), &out); err != nil || out.String() != name+"\n" {
			t.Errorf("with %s installed, the project ran %q: %v", name, out.String(), err)
		}
	}
}
