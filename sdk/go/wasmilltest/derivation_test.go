package wasmilltest_test

import (
	"strings"
	"testing"

	wasmill "github.com/wasmill/wasmill/sdk/go"
	"github.com/wasmill/wasmill/sdk/go/wasmilltest"
)

// The SDK must not turn such a route into a record of the output.
func TestADerivationCannotWriteToItsSource(t *testing.T) {
	for name, handle := range map[string]func(*wasmill.Record, *wasmill.Output){
		"route": func(_ *wasmill.Record, out *wasmill.Output) { out.Route("test") },
		"emit":  func(_ *wasmill.Record, out *wasmill.Output) { out.Emit(wasmill.Emission{Topic: "test"}) },
	} {
		run := wasmilltest.New(t, wasmill.Transform{Record: handle}, wasmilltest.Place(wasmill.PlaceDerivation))
		if _, err := run.Try(wasmilltest.Record{Value: []byte("a")}); err == nil || !strings.Contains(err.Error(), "its source") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
