// Package langs_test runs the guests of the SDKs for Rust and AssemblyScript, which stand in git beside their sources. SDK names
// another directory like sdk/, where sdk/test-langs.sh has built them anew.
package langs_test

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/engine"
)

var languages = []struct {
	dir    string
	locked []string
	panic  string // what the guest panic fails with
}{
	{"rust", []string{"build.sh", "Cargo.toml", "src/*.rs", "src/*/*.rs", "derive/Cargo.toml", "derive/src/*.rs", "examples/*.rs", "guests/*.wasm"},
		"panic: the value is there at examples/panic.rs:11"},
	{"assemblyscript", []string{"build.sh", "package.json", "*.ts", "examples/*.ts", "guests/*.wasm"},
		"the value is there at examples/panic.ts:7"},
}

func read(t *testing.T, file ...string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(file...))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestRustStack(t *testing.T) { conformance.Stack(t, rustGuest(t, "stack")) }

func TestRustPrintsToTheLog(t *testing.T) {
	var log bytes.Buffer
	e, err := engine.New(engine.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Close(context.Background()) })
	g, err := conformance.LoadInto(t, e, rustGuest(t, "stack"), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	g.Run(record.Record{Value: []byte("ab")})
	if !strings.Contains(log.String(), `line="2 levels"`) {
		t.Errorf("the log is %q", &log)
	}
}

func rustGuest(t *testing.T, name string) []byte {
	return read(t, cmp.Or(os.Getenv("SDK"), ".."), "rust", "guests", name+".wasm")
}

func TestLanguages(t *testing.T) {
	for _, l := range languages {
		dir := filepath.Join(cmp.Or(os.Getenv("SDK"), ".."), l.dir)
		guest := func(t *testing.T, name string) []byte { return read(t, dir, "guests", name+".wasm") }
		t.Run(l.dir, func(t *testing.T) {
			different, err := conformance.Stale(dir, read(t, dir, "guests.lock"), l.locked...)
			if err != nil || len(different) > 0 {
				t.Errorf("%s changed without the guests (%v): run sdk/%s/build.sh and commit the guests with guests.lock", strings.Join(different, ", "), err, l.dir)
			}
			t.Run("vectors", func(t *testing.T) { conformance.Mirror(t, os.DirFS("../spec/vectors"), guest(t, "mirror")) })
			t.Run("json", func(t *testing.T) { conformance.JSON(t, guest(t, "json")) })
			t.Run("json depth", func(t *testing.T) { conformance.JSONDepth(t, guest(t, "json")) })
			t.Run("panic", func(t *testing.T) { conformance.Panic(t, guest(t, "panic"), l.panic) })
			t.Run("principal", func(t *testing.T) { conformance.Principal(t, guest(t, "principal"), guest(t, "router")) })
			t.Run("state", func(t *testing.T) {
				conformance.State(t, "../spec/state-vectors.json", guest(t, "state"), guest(t, "mirror"))
			})
			t.Run("table", func(t *testing.T) { conformance.Table(t, guest(t, "table"), guest(t, "state")) })
			conformance.Examples(t, guest)
		})
	}
}
