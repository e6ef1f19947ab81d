package pipeline

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// Each import is refused without its capability, in every place, also while a stage that grants it has the module running.
func TestEveryImportNeedsItsCapability(t *testing.T) {
	needs := map[string]string{
		"now": "clock", "clock_time_get": "clock", "log": "log", "fd_write": "log", "metric_add": "metrics", "random": "random", "random_get": "random",
		"principal": "principal", "table_get": "tables",
	}
	f := newFixture(t, nil)
	for from, functions := range map[string][]abi.Function{abi.ImportModule: abi.HostFunctions, abi.WASIModule: abi.WASIFunctions} {
		for _, function := range functions {
			wasm := wasmtest.With(wasmtest.Parts{Imports: [][4]string{{from, function.Name, function.Params, function.Results}}})
			need := needs[function.Name]
			if abi.IsStateful([]string{from + "." + function.Name}) {
				need = "state"
			}
			stage := StageSpec{Module: "m", Version: 1, Hash: f.shelf.put(wasm), Capabilities: append([]string{}, strings.Fields(need)...)}
			f.compile(t, abi.PlaceDerivation, stage)
			stage.Capabilities = slices.DeleteFunc([]string{"clock", "log", "metrics", "principal", "random", "state", "tables"}, func(c string) bool { return c == need })
			for _, place := range []abi.Place{abi.PlaceWrite, abi.PlaceView, abi.PlaceDerivation} {
				if _, err := Compile(t.Context(), f.engine, f.shelf, Spec{Place: place, Stages: []StageSpec{stage}}); (err == nil) != (need == "") {
					t.Errorf("%s with %q in a %v: %v", function.Name, stage.Capabilities, place, err)
				}
			}
		}
	}
}

func TestAllMissingCapabilitiesAreNamed(t *testing.T) {
	f := newFixture(t, nil)
	_, err := Compile(t.Context(), f.engine, f.shelf, Spec{Stages: []StageSpec{{Hash: f.shelf.put(chatty()), Capabilities: []string{}}}})
	if err == nil || !strings.Contains(err.Error(), `"log"`) || !strings.Contains(err.Error(), `"metrics"`) {
		t.Error(err)
	}
}

// A module needs no import to fail with a message, which may quote the record.
func TestReasonsAreLoggedOnlyWithTheCapability(t *testing.T) {
	var log strings.Builder
	f := newFixture(t, nil)
	f.logger = slog.New(slog.NewTextHandler(&log, nil))
	noWait, cancel := context.WithCancel(t.Context())
	cancel()
	for _, granted := range []string{"clock", "log"} {
		stage := f.commands(1, abi.OnErrorReject)[0]
		stage.Capabilities = []string{granted}
		if v := mustRun(t, f.compile(t, abi.PlaceWrite, stage), input("b")).Verdicts[0]; v.Message != wasmtest.FailureMessage {
			t.Errorf("with %s the producer gets %+v", granted, v)
		}
		lines, want := f.engine.Logs(noWait, stage.Module, 0), granted == "log"
		if log.Len() == 0 || strings.Contains(log.String(), wasmtest.FailureMessage) != want || (len(lines) > 0) != want {
			t.Errorf("with %s the module's log has %+v and the broker's %s", granted, lines, &log)
		}
	}
}
