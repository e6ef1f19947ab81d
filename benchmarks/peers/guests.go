package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/sdk"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/wasm/javascript"
	"github.com/wasmill/wasmill/wasm/python"
)

const guestDirectory = "benchmarks/peers/guests/"

// guests are the sources of the modules that a user would write, by module name. Paths are relative to the repository.
var guests = map[string]string{
	"total-rust":          "sdk/rust/guests/total.wasm",
	"total-go":            "sdk/go/examples/total",
	"total-javascript":    "sdk/js/examples/total.js",
	"total-python":        "sdk/python/examples/total.py",
	"total-go-untyped":    guestDirectory + "total-go-untyped",
	"requests-rust":       guestDirectory + "requests-rust/src/lib.rs",
	"requests-go":         guestDirectory + "requests-go",
	"requests-javascript": guestDirectory + "requests.js",
	"requests-python":     guestDirectory + "requests.py",
	"requests-go-untyped": guestDirectory + "requests-go-untyped",
}

// guestJobs run a user's own transform in each language.
func guestJobs() (all []job) {
	for _, kind := range []struct {
		name, suffix, what string
		logic              logic
	}{
		{"total", "", "mask and sum JSON orders", totalling(nil)},
		{"total", "-avro", "mask and sum Avro orders", totalling(avroPurchases)},
		{"requests", "", "clean JSON request logs", requesting},
	} {
		for _, language := range []string{"rust", "go", "javascript", "python", "go-untyped"} {
			l, module := kind.logic, kind.name+"-"+language
			l.guest, l.python = module, language == "python"
			l.stages = func([]string) []client.Stage { return []client.Stage{{Module: module, Decode: l.schema != nil}} }
			what := fmt.Sprintf("%s with a user's own transform in %s, 4 partitions", kind.what, language)
			all = append(all, job{name: module + kind.suffix, what: what, partitions: 4, logic: l})
		}
	}
	return all
}

// moduleOf returns a built-in plugin, or builds one of guests from this tree.
func moduleOf(ctx context.Context, name string) ([]byte, error) {
	source, isGuest := guests[name]
	if !isGuest {
		return plugins.Module(name)
	}
	goMod, err := exec.CommandContext(ctx, "go", "env", "GOMOD").Output()
	if err != nil {
		return nil, fmt.Errorf("find the source of %s: %w", name, err)
	}
	source = filepath.Join(filepath.Dir(string(goMod)), source)
	if filepath.Ext(source) == "" {
		return built(func(dir string) (string, error) {
			file := filepath.Join(dir, "guest.wasm")
			return file, sdk.BuildGo(ctx, source, file)
		})
	}
	content, err := os.ReadFile(source)
	if err != nil {
		return nil, err
	}
	switch filepath.Ext(source) {
	case ".rs":
		return built(func(dir string) (string, error) { return buildRust(ctx, dir, content) })
	case ".js":
		return javascript.Module(filepath.Base(source), content)
	case ".py":
		return python.Module(filepath.Base(source), content, nil)
	}
	return content, nil
}

// built runs a build in a temporary directory, and returns the content of the file that the build names.
func built(build func(dir string) (file string, err error)) (_ []byte, err error) {
	dir, err := os.MkdirTemp("", "wasmill-guest-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	file, err := build(dir)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(file)
}

// buildRust builds a source file in a new project, so that it gets the compiler settings of users.
func buildRust(ctx context.Context, dir string, source []byte) (file string, _ error) {
	if err := sdk.NewProject(dir, "guest", "rust"); err != nil {
		return "", err
	}
	project, err := sdk.OpenProject(dir)
	if err != nil {
		return "", err
	}
	if err := os.WriteFile(project.Path("src/lib.rs"), source, 0o600); err != nil {
		return "", err
	}
	var log strings.Builder
	if err := project.RunBuild(ctx, &log); err != nil {
		return "", fmt.Errorf("%w\n%s", err, &log)
	}
	return project.Output(), nil
}
