package meter

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/wasmill/wasmill/wasm/validate"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// host gives every module as much as it asks for and counts.
type host struct {
	runtime wazero.Runtime
	asked   int
}

func newHost(t testing.TB) *host {
	t.Helper()
	h := &host{runtime: wazero.NewRuntimeWithConfig(t.Context(), wazero.NewRuntimeConfigCompiler())}
	t.Cleanup(func() { _ = h.runtime.Close(context.Background()) })
	linkFuel(t, h.runtime, func(int64) int64 {
		h.asked++
		return Slice
	})
	return h
}

// linkFuel gives modules the host's side of the meter.
func linkFuel(t testing.TB, rt wazero.Runtime, more func(fuel int64) int64) {
	t.Helper()
	f := func(_ context.Context, _ api.Module, stack []uint64) { stack[0] = uint64(more(int64(stack[0]))) }
	i64 := []api.ValueType{api.ValueTypeI64}
	_, err := rt.NewHostModuleBuilder(ImportModule).NewFunctionBuilder().
		WithGoModuleFunction(api.GoModuleFunc(f), i64, i64).Export(ImportFuelOut).Instantiate(t.Context())
	if err != nil {
		t.Fatal(err)
	}
}

// script runs the commands of a specification's test and returns what each of them did.
type script struct {
	*host
	metered bool
	named   map[string]api.Module
	last    api.Module
	calls   int // since last was loaded
}

// arithmetic recognizes the scripts with thousands of calls that each compute one number: a few of them are
// enough here.
func arithmetic(name string) bool {
	return strings.HasPrefix(name, "simd_") || strings.HasPrefix(name, "f32") || strings.HasPrefix(name, "f64") ||
		strings.HasPrefix(name, "float") || name == "conversions"
}

func (s *script) load(t *testing.T, wasm []byte, name string) (api.Module, error) {
	if s.metered {
		rewritten, err := rewrite(wasm)
		if err != nil {
			t.Fatalf("rewrite: %v", err)
		}
		if _, err := validate.Read(rewritten, validate.Limits{}); err != nil {
			t.Fatalf("the rewritten module is refused: %v", err)
		}
		wasm = rewritten
	}
	compiled, err := s.runtime.CompileModule(t.Context(), wasm)
	if err != nil {
		return nil, fmt.Errorf("compile: %w", err)
	}
	return s.runtime.InstantiateModule(t.Context(), compiled, wazero.NewModuleConfig().WithName(name).WithStartFunctions(ExportStart))
}

func TestSpecificationRunsAlike(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	scripts, spectest := wasmtest.SpecTests(t)
	calls := 0
	for _, tests := range scripts {
		t.Run(tests.Name, func(t *testing.T) {
			var results [2][]string
			for i, metered := range []bool{false, true} {
				s := &script{host: newHost(t), metered: metered, named: map[string]api.Module{}}
				if _, err := s.load(t, spectest, "spectest"); err != nil {
					t.Fatal(err)
				}
				for at, c := range tests.Commands {
					if s.calls++; arithmetic(tests.Name) && s.calls > 20 && c.Type != "module" {
						continue
					}
					results[i] = append(results[i], s.run(t, c, registered(tests.Commands[at:])))
				}
			}
			for i, plain := range results[0] {
				if got := results[1][i]; got != plain {
					t.Errorf("metered %s, unmetered %s", got, plain)
				}
			}
			calls += len(results[0])
		})
	}
	t.Log(calls, "commands")
}

// registered finds out as what the module that begins commands will be known to others: here a module has
// one name, and from the start.
func registered(commands []wasmtest.SpecCommand) string {
	current := true
	for i, c := range commands {
		if c.Type == "register" && (c.Name == "" && current || c.Name != "" && c.Name == commands[0].Name) {
			return c.As
		}
		current = current && (i == 0 || c.Type != "module")
	}
	return fmt.Sprint("line ", commands[0].Line)
}

func (s *script) run(t *testing.T, c wasmtest.SpecCommand, name string) string {
	switch c.Type {
	case "module":
		m, err := s.load(t, c.Wasm, name)
		if err != nil {
			t.Fatalf("line %d: %v", c.Line, err)
		}
		s.last, s.named[c.Name], s.calls = m, m, 0
		return fmt.Sprint("line ", c.Line, ": module")
	case "action", "assert_return", "assert_trap", "assert_exhaustion":
		m := s.last
		if c.Action.Module != "" {
			m = s.named[c.Action.Module]
		}
		return s.act(t, m, c)
	}
	return ""
}

func (s *script) act(t *testing.T, m api.Module, c wasmtest.SpecCommand) string {
	if c.Action.Type == "get" {
		return fmt.Sprint("line ", c.Line, ": ", m.ExportedGlobal(c.Action.Field).Get())
	}
	var args []uint64
	for _, a := range c.Action.Args {
		lanes, _ := a.Value.([]any)
		if a.Type != "v128" {
			lanes = []any{a.Value}
		}
		args = append(args, pack(lanes, a.LaneType)...)
	}
	results, err := m.ExportedFunction(c.Action.Field).Call(t.Context(), args...)
	return fmt.Sprint("line ", c.Line, ": ", results, err != nil)
}

func pack(lanes []any, laneType string) []uint64 {
	if len(lanes) == 1 {
		v, _ := strconv.ParseUint(lanes[0].(string), 10, 64)
		return []uint64{v}
	}
	out := make([]uint64, 2)
	bits := 128 / len(lanes)
	for i, l := range lanes {
		v, _ := strconv.ParseUint(l.(string), 10, 64)
		at := i * bits
		out[at/64] |= v << (at % 64)
	}
	return out
}
