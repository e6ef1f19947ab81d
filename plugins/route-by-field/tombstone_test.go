package main

import (
	"testing"

	"github.com/wasmill/wasmill/sdk/go/wasmilltest"
)

func TestTombstoneReachesEveryDestination(t *testing.T) {
	const config = `{"field":"a","routes":{"x":"t","y":"t"},"default":"rest"}`
	got := wasmilltest.New(t, newRouter(), wasmilltest.Config(config)).Run(wasmilltest.Record{Key: []byte("k")})
	if len(got.Own()) != 1 || len(got.To("t")) != 1 || len(got.To("rest")) != 1 {
		t.Errorf("want one tombstone in each topic:\n%s", got)
	}
}
