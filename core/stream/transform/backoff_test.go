package transform

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// slowModule takes a second to be read, whatever the hash.
type slowModule []byte

func (m slowModule) Get(context.Context, string) ([]byte, error) {
	<-time.After(time.Second)
	return m, nil
}

func TestFailedStartsBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLoader(t)
		expect := func(what string, version uint64, attempt bool) {
			t.Helper()
			begin := time.Now()
			p := l.Load(t.Context(), Spec{Name: "orders", Version: version, Stages: []metadata.Stage{{Module: "lost", Version: 1}}})
			if took := time.Since(begin); p.Err() == nil || (took > 0) != attempt {
				t.Errorf("%s: %v after %v", what, p.Err(), took)
			}
		}
		l.Modules = slowModule("damaged")
		expect("a damaged file", 1, true)
		l.Modules = slowModule(wasmtest.With(wasmtest.Parts{Initialize: func(c *wasmtest.Code) { c.Unreachable() }}))
		expect("the first start", 1, true)
		expect("another version", 2, true)
		expect("soon after", 1, false)
		<-time.After(backoffFactor * time.Second)
		expect("after the backoff", 1, true)
	})
}

func TestEachStepOfADerivationBacksOffAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLoader(t)
		l.Modules = slowModule(wasmtest.With(wasmtest.Parts{Initialize: func(c *wasmtest.Code) { c.Unreachable() }}))
		attempts := func(topic string, tail bool) bool {
			begin := time.Now()
			p := l.Load(t.Context(), Spec{
				Name: "match", Version: 1, Place: abi.PlaceDerivation, Topic: topic, Tail: tail, Output: "out",
				Inputs: []metadata.Input{{Topic: "a"}, {Topic: "b"}}, Stages: []metadata.Stage{{Module: "lost", Version: 1}},
			})
			if p.Err() == nil {
				t.Error("the module has started")
			}
			return time.Since(begin) > 0
		}
		for _, first := range []bool{true, false} {
			if a, b, tail := attempts("a", false), attempts("b", false), attempts("a", true); a != first || b != first || tail != first {
				t.Errorf("first round: %v; attempts for a: %v, b: %v, the tail: %v", first, a, b, tail)
			}
		}
	})
}
