package e2e

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/pprof/profile"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// countTo loops on a counter in memory, which keeps its value between calls.
func countTo(c *wasmtest.Code, address, rounds int32) *wasmtest.Code {
	c.Loop().I32(address).I32(address).Load32(0).I32(1).Add().Store32(0)
	return c.I32(rounds).I32(address).Load32(0).Gt().BrIf(0).End()
}

// lazyModule uses more than 1,000,000 units of fuel in its first call, and from 10,000 to 20,000 in each other.
func lazyModule() []byte {
	return wasmtest.With(wasmtest.Parts{Process: func(c *wasmtest.Code) {
		countTo(c, 0, 100_000).I32(4).I32(0).Store32(0)
		countTo(c, 4, 1000).I64(wasmtest.NoActions)
	}})
}

func TestDryRunShowsTheFuelOfTheFirstRecord(t *testing.T) {
	t.Parallel()
	c := harness.Start(t, harness.Options{}).Client(t)
	must(c.PutModule(deadline(t), "lazy", lazyModule()))(t)
	run := client.DryRun{Records: make([]client.JSONRecord, 2)}
	v := must(c.DryRunModule(deadline(t), "lazy", 0, run))(t).Verdicts
	if v[0].Fuel < 1_000_000 || v[1].Fuel > 20_000 {
		t.Errorf("the records take %d and %d units of fuel", v[0].Fuel, v[1].Fuel)
	}
	run.BenchMS = 10_001
	if _, err := c.DryRunModule(deadline(t), "lazy", 0, run); err == nil || !strings.Contains(err.Error(), "bench_ms") {
		t.Errorf("a benchmark of more than 10 s: %v", err)
	}
}

func TestModuleBench(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	module, records, file := filepath.Join(dir, "lazy.wasm"), filepath.Join(dir, "records"), filepath.Join(dir, "profile")
	if err := errors.Join(os.WriteFile(module, lazyModule(), 0o600), os.WriteFile(records, []byte(`{"value":"v"}`), 0o600)); err != nil {
		t.Fatal(err)
	}
	bench := []string{"module", "bench", module, "--file", records, "--duration", "20ms"}
	r := harness.Run(t, nil, append(bench, "--json", "--profile", file)...)
	var got struct {
		Records   int
		Fuel      int64 `json:"fuel_per_record"`
		Functions []struct{ Own, Total float64 }
	}
	if err := json.Unmarshal([]byte(r.Stdout), &got); err != nil || got.Records != 1 || got.Fuel < 10_000 || got.Fuel > 20_000 ||
		len(got.Functions) == 0 || got.Functions[0].Own < 0.5 || got.Functions[0].Total > 1 {
		t.Errorf("%+v: %v", r, err)
	}
	if p := must(profile.ParseData(must(os.ReadFile(file))(t)))(t); len(p.Sample) == 0 {
		t.Errorf("the profile is empty: %v", p)
	}
	if r = harness.Run(t, nil, append(bench, "--fuel", "100000")...); !strings.Contains(r.Stderr, "fails on every record") {
		t.Errorf("with too little fuel: %+v", r)
	}
}

// The module fails on each call but the first of an instance, so every record passes when it is repeated.
func TestReplacedInstancesAreShown(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	must(c.PutModule(deadline(t), "once", wasmtest.With(wasmtest.Parts{Process: func(c *wasmtest.Code) {
		c.I32(0).Load8(0).If().Unreachable().End().I32(0).I32(1).Store8(0).I64(wasmtest.NoActions)
	}})))(t)
	topic(t, c, "in", 1)
	must(c.SetPipeline(deadline(t), "in", []client.Stage{{Module: "once"}}))(t)
	for range 3 {
		produce(t, c, "in", 0, "v")
	}
	r := harness.Run(t, nil, "pipeline", "get", "in", "--server", b.URL)
	if !strings.Contains(r.Stdout, "has replaced 2 instances") || !strings.Contains(r.Stdout, "All records passed") {
		t.Errorf("%+v", r)
	}
}
