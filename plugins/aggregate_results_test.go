//go:build !race

package plugins_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// No dead letter can hold the result if its topic refuses the letter, or if the timer fails before it has a result.
func TestAggregatePausesWithoutADeadLetterOfTheResult(t *testing.T) {
	for want, damaged := range map[string]bool{"correct the dead-letter topic": false, "correct the stage": true} {
		p, wasm := newPartition(t, "aggregate"), moduleOf(t, "aggregate")
		p.play(noGrace, "0 a x")
		if damaged {
			p.state.Table.Stage("aggregate").Put([]byte("a@0/60"), []byte("damaged"), 0)
		}
		stage := pipeline.StageSpec{
			Module: "aggregate", Version: 1, Hash: conformance.Hash(wasm), Config: []byte(noGrace),
			OnError: abi.OnErrorDeadLetter, DeadLetterTopic: "letters", ClosesWindows: true,
		}
		spec := pipeline.Spec{Name: "test", Topic: "test", Place: abi.PlaceDerivation, Stages: []pipeline.StageSpec{stage}}
		compiled, err := pipeline.Compile(t.Context(), shared, moduleSource(wasm), spec)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(compiled.Close)
		in := pipeline.Input{Topic: "test", Records: []record.Record{{Key: []byte("b"), Value: []byte("x"), Timestamp: 60}}}
		if !damaged {
			in.Leave = func(*pipeline.Leaving) error { return errors.New("refused") }
		}
		var result pipeline.Result
		if err := compiled.Run(pipeline.WithState(t.Context(), &p.state), in, &result); err != nil {
			t.Fatal(err)
		}
		if f := result.Faults; len(f) != 1 || !f[0].Paused || !strings.Contains(f[0].Message, want) {
			t.Errorf("the faults are %+v, want a pause with %q", f, want)
		}
	}
}
