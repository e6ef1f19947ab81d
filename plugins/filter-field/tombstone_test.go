package main

import (
	"testing"

	"github.com/wasmill/wasmill/sdk/go/wasmilltest"
)

func TestTombstoneIsKept(t *testing.T) {
	run := wasmilltest.New(t, newFilter(), wasmilltest.Config(`{"field":"a","equals":1,"on_invalid":"reject"}`))
	got := run.Run(wasmilltest.Record{Key: []byte("k")}, wasmilltest.Record{Value: []byte{}})
	if got.Verdict(0) != wasmilltest.Kept || got.Verdict(1) != wasmilltest.Rejected {
		t.Errorf("want the tombstone kept and the empty value rejected:\n%s", got)
	}
}
