//go:build langs

package langs_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wasmill/wasmill/sdk/conformance"
)

// TestProjects runs the modules of new projects, which sdk/test-langs.sh has built and put into the directory PROJECTS.
func TestProjects(t *testing.T) {
	modules, err := filepath.Glob(filepath.Join(os.Getenv("PROJECTS"), "*.wasm"))
	if err != nil || len(modules) == 0 {
		t.Fatalf("no modules in PROJECTS (%v): run sdk/test-langs.sh", err)
	}
	for _, file := range modules {
		check := conformance.Project
		if filepath.Base(file) == "rust.wasm" {
			check = conformance.TypedProject
		}
		t.Run(filepath.Base(file), func(t *testing.T) { check(t, read(t, file)) })
	}
}
