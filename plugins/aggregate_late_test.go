//go:build !race

package plugins_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// A derivation that has begun to repartition pauses at a late record, but not at one that is discarded for another reason.
func TestOnlyTheFaultOfALateRecordIsLate(t *testing.T) {
	const config = `{"size":"60ms","fields":["n"]}`
	p, wasm := newPartition(t, "aggregate"), moduleOf(t, "aggregate")
	p.configure(config)
	p.step(record.Record{Key: []byte("a"), Value: []byte(`{"n":1}`), Timestamp: 65})
	stage := pipeline.StageSpec{
		Module: "aggregate", Version: 1, Hash: conformance.Hash(wasm), Config: []byte(config),
		OnError: abi.OnErrorDrop, ClosesWindows: true, Counters: []string{"late"},
	}
	spec := pipeline.Spec{Name: "test", Topic: "test", Place: abi.PlaceDerivation, Stages: []pipeline.StageSpec{stage}}
	compiled, err := pipeline.Compile(t.Context(), shared, moduleSource(wasm), spec)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(compiled.Close)
	in := pipeline.Input{Topic: "test", BaseOffset: 1, Records: []record.Record{
		{Key: []byte("a"), Value: []byte(`{"n":1}`), Timestamp: 50},
		{Key: []byte("a"), Value: []byte("the record is late"), Timestamp: 66, OffsetDelta: 1},
	}}
	var result pipeline.Result
	if err := compiled.Run(pipeline.WithState(t.Context(), &p.state), in, &result); err != nil {
		t.Fatal(err)
	}
	if f := result.Faults; len(f) != 2 || !f[0].Late || !f[0].Discarded || f[1].Late || !f[1].Discarded {
		t.Errorf("the faults are %+v, want two discarded records, of which only the first is late", f)
	}
}
