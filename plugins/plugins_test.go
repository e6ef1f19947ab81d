//go:build !race

package plugins_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

var shared *engine.Engine // by all tests, so that each module is compiled once

func TestMain(m *testing.M) {
	e, err := engine.New(engine.Options{})
	if err != nil {
		fmt.Fprintln(os.Stderr, "start the engine:", err)
		os.Exit(1)
	}
	shared = e
	code := m.Run()
	if err := e.Close(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "close the engine:", err)
		code = 1
	}
	os.Exit(code)
}

func TestModulesAreBuiltFromTheirSources(t *testing.T) {
	lock, err := os.ReadFile("plugins.lock")
	if err != nil {
		t.Fatal(err)
	}
	different, err := conformance.Stale(".", lock,
		"build.sh", "Cargo.toml", "Cargo.lock", "../sdk/rust/src/*.rs", "../sdk/rust/src/*/*.rs", "../sdk/rust/Cargo.toml",
		"*/Cargo.toml", "*/build.rs", "*/src/*.rs", "*/*.wasm", "LICENSES")
	if err != nil || len(different) > 0 {
		t.Errorf("%s changed without the modules (%v): run make plugins and commit the modules with plugins.lock", strings.Join(different, ", "), err)
	}
}

func TestEveryPluginIsCarried(t *testing.T) {
	files, err := filepath.Glob("*/*.wasm")
	if err != nil || len(files) != len(builtin.All()) {
		t.Errorf("%d modules, but %d rows in core/stream/builtin/plugins.go (%v)", len(files), len(builtin.All()), err)
	}
	for _, p := range builtin.All() {
		load(t, p.Name, p.Example)
	}
	if _, err := builtin.Module("nonesuch"); !errors.Is(err, plugins.ErrUnknown) || !strings.Contains(err.Error(), "redact") {
		t.Errorf("an unknown plugin: %v", err)
	}
}

// load makes a plugin the stage of a pipeline.
func load(t testing.TB, name, config string) *conformance.Guest {
	t.Helper()
	g, err := start(t, name, config)
	if err != nil {
		t.Fatalf("%s refuses %s: %v", name, config, err)
	}
	return g
}

var modules sync.Map // the results of moduleOf, by name

// moduleOf returns bytes that all tests share.
func moduleOf(t testing.TB, name string) []byte {
	t.Helper()
	if wasm, ok := modules.Load(name); ok {
		return wasm.([]byte)
	}
	wasm, err := plugins.Module(name)
	if dir := os.Getenv("PLUGINS"); dir != "" { // those that build.sh has just made
		wasm, err = os.ReadFile(filepath.Join(dir, name+".wasm"))
	}
	if err != nil {
		t.Fatal(err)
	}
	modules.Store(name, wasm)
	return wasm
}

func start(t testing.TB, name, config string) (*conformance.Guest, error) {
	t.Helper()
	wasm := moduleOf(t, name)
	if name == "join" { // the broker adds the inputs
		config = strings.Replace(config, "{", `{"inputs":[{"topic":"a"},{"topic":"b"}],`, 1)
	}
	if builtin.Describe(name, nil).Is(builtin.KeepsState) {
		return conformance.LoadStateful(t, shared, wasm, config)
	}
	return conformance.LoadInto(t, shared, wasm, config)
}

// fuzzing lets a guest run in the target of a fuzz test, which must not call Helper of the test around it.
type fuzzing struct{ *testing.F }

func (fuzzing) Helper() {}

// refusals checks that configurations are refused, and that the error names the mistake.
func refusals(t *testing.T, name string, configs map[string]string) {
	t.Helper()
	for config, want := range configs {
		if _, err := start(t, name, config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", config, err, want)
		}
	}
}

// fates says what became of each record: kept, dropped, its new value, the topic it went to, or why it was rejected.
func fates(r *pipeline.Result) []string {
	all := make([]string, len(r.Verdicts))
	say := func(i int, text string) {
		if all[i] != "" {
			text = all[i] + ", " + text
		}
		all[i] = text
	}
	for _, e := range r.Own {
		if r.Verdicts[e.Source].Kind == pipeline.Changed || e.Extra {
			say(e.Source, string(e.Value))
		} else {
			say(e.Source, "kept")
		}
	}
	for _, e := range r.Routed {
		say(e.Source, "to "+e.Topic)
	}
	for i, v := range r.Verdicts {
		if v.Kind == pipeline.Rejected {
			say(i, fmt.Sprintf("rejected %d: %s", v.Code, v.Message))
		}
		if all[i] == "" {
			all[i] = "dropped"
		}
	}
	return all
}

// becomes checks what becomes of values.
func becomes(t *testing.T, g *conformance.Guest, pairs ...string) {
	t.Helper()
	becomesAt(t, g, 0, pairs...)
}

// becomesAt is becomes for records with a timestamp.
func becomesAt(t *testing.T, g *conformance.Guest, timestamp int64, pairs ...string) {
	t.Helper()
	records := make([]record.Record, len(pairs)/2)
	for i := range records {
		records[i].Value, records[i].Timestamp = []byte(pairs[2*i]), timestamp
	}
	for i, got := range fates(g.Run(records...)) {
		if want := pairs[2*i+1]; got != want {
			t.Errorf("%s\n\tbecomes %s\n\twant    %s", pairs[2*i], got, want)
		}
	}
}

// quoted is a text as JSON.
func quoted(text string) string {
	b, err := json.Marshal(text)
	if err != nil {
		panic(err) // strings can be encoded
	}
	return string(b)
}
