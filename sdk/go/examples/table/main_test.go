package main

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/sdk/go/wasmilltest"
)

func TestRowsBecomeValues(t *testing.T) {
	rows := map[string]string{"ann": "Paris", "bob": strings.Repeat("x", 5000), "eve": ""}
	run := wasmilltest.New(t, newTransform(), wasmilltest.Config(`{"table":"users"}`), wasmilltest.Table("users", rows))
	for key, want := range rows {
		if got := run.Run(wasmilltest.Record{Key: []byte(key)}).Own(); len(got) != 1 || got[0].Value == nil || string(got[0].Value) != want {
			t.Errorf("%s: got %+v", key, got)
		}
	}
	delete(rows, "ann")
	if got := run.Run(wasmilltest.Record{Key: []byte("ann")}); got.Verdict(0) != wasmilltest.Dropped {
		t.Error(got)
	}
}

func TestAnUnknownTableFailsTheCall(t *testing.T) {
	run := wasmilltest.New(t, newTransform(), wasmilltest.Config(`{"table":"users"}`))
	if _, err := run.Try(wasmilltest.Record{Key: []byte("ann")}); err == nil || !strings.Contains(err.Error(), `no table "users"`) {
		t.Error(err)
	}
}
