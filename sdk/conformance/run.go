// Package conformance runs built guests in tests, whatever language they are written in:
// Run takes records through a guest as a stage of a real pipeline, and Mirror checks a
// guest SDK against the golden vectors of sdk/spec.
package conformance

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Topic is the topic that guests run in.
const Topic = "test"

// source serves one module.
type source []byte

func (s source) Get(context.Context, string) ([]byte, error) { return s, nil }

// Guest is a module that is ready to run as the only stage of a write pipeline.
type Guest struct {
	t         testing.TB
	pipeline  *pipeline.Pipeline
	principal string
	state     *pipeline.State // nil in a write pipeline
	tables    *tables
}

// Load makes a module the stage of a pipeline; the error is why the broker or the module
// refuses that, for example its configuration. Everything is freed when the test ends.
func Load(t testing.TB, wasm []byte, config string) (*Guest, error) {
	t.Helper()
	e, err := engine.New(engine.Options{})
	if err != nil {
		t.Fatalf("start the engine: %v", err)
	}
	t.Cleanup(func() {
		if err := e.Close(context.Background()); err != nil {
			t.Errorf("close the engine: %v", err)
		}
	})
	return LoadInto(t, e, wasm, config)
}

// LoadInto is Load with an engine that outlives the test: it compiles a module once for all of them.
func LoadInto(t testing.TB, e *engine.Engine, wasm []byte, config string) (*Guest, error) {
	t.Helper()
	return loadAt(t, e, abi.PlaceWrite, wasm, config)
}

func loadAt(t testing.TB, e *engine.Engine, place abi.Place, wasm []byte, config string) (*Guest, error) {
	stage := pipeline.StageSpec{Module: "guest", Version: 1, Hash: Hash(wasm), Config: json.RawMessage(config)}
	g := &Guest{t: t, tables: &tables{rows: map[string]map[string]string{}}}
	var settings struct{ Table string }
	if json.Unmarshal(stage.Config, &settings) == nil && settings.Table != "" {
		stage.Tables = []string{settings.Table}
		stage.OpenTables = func(context.Context) (pipeline.TableReader, error) { return g.tables, nil }
	}
	spec := pipeline.Spec{Name: Topic, Topic: Topic, Place: place, Stages: []pipeline.StageSpec{stage}}
	var err error
	if g.pipeline, err = pipeline.Compile(context.Background(), e, source(wasm), spec); err != nil {
		return nil, err
	}
	t.Cleanup(g.pipeline.Close)
	return g, nil
}

// Run takes records through the guest.
func (g *Guest) Run(records ...record.Record) *pipeline.Result {
	g.t.Helper()
	return g.run(records, nil)
}

// Fuel takes records through the guest and returns the fuel that it used. It fails the test if a record fails.
func (g *Guest) Fuel(records ...record.Record) int64 {
	g.t.Helper()
	var trial engine.Trial
	if faults := g.run(records, &trial).Faults; len(faults) > 0 {
		g.t.Fatalf("faults: %+v", faults)
	}
	return trial.Outcome.Fuel
}

func (g *Guest) run(records []record.Record, trial *engine.Trial) *pipeline.Result {
	g.t.Helper()
	for i := range records {
		records[i].OffsetDelta = int32(i)
	}
	result := &pipeline.Result{}
	in := pipeline.Input{Topic: Topic, BaseOffset: -1, Records: records, Principal: g.principal, Trial: trial}
	ctx := context.Background()
	if g.state != nil {
		ctx = pipeline.WithState(ctx, g.state)
	}
	err := g.pipeline.Run(ctx, in, result)
	if err != nil {
		g.t.Fatalf("run the pipeline: %v", err)
	}
	return result
}

// Run loads a guest, takes records through it, and fails the test when the guest is refused.
func Run(t testing.TB, wasm []byte, config string, records ...record.Record) *pipeline.Result {
	t.Helper()
	g, err := Load(t, wasm, config)
	if err != nil {
		t.Fatalf("load the guest: %v", err)
	}
	return g.Run(records...)
}
