package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/sdk/conformance"
	wasmill "github.com/wasmill/wasmill/sdk/go"
	"github.com/wasmill/wasmill/sdk/go/wasmilltest"
)

func TestStateVectors(t *testing.T) {
	conformance.StateRunner(t, "../../../spec/state-vectors.json", true, func(steps []string) (values []string) {
		run := wasmilltest.New(t, wasmill.Transform{Record: record})
		for _, step := range steps {
			parts := strings.SplitN(step, ",", 3)
			at, _ := strconv.ParseInt(parts[0], 10, 64)
			got, err := run.TryStateful(wasmilltest.Record{Timestamp: at, Key: []byte(parts[1]), Value: []byte(parts[2])})
			if err != nil {
				continue
			}
			for _, r := range got.Own() {
				values = append(values, string(r.Value))
			}
		}
		return values
	})
}

func TestStateNeedsAStatefulRun(t *testing.T) {
	run, put := wasmilltest.New(t, wasmill.Transform{Record: record}), wasmilltest.Record{Value: []byte("put 1")}
	if _, err := run.Try(put); err == nil || !strings.Contains(err.Error(), "RunStateful") {
		t.Errorf("a plain run: %v", err)
	}
	run.RunStateful(put)
	if value, _ := run.StateGet(nil); string(value) != "1" {
		t.Errorf("the state has %q", value)
	}
}
