package transform

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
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
