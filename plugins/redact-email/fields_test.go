package main

import (
	"testing"

	"github.com/wasmill/wasmill/sdk/go/wasmilltest"
)

func TestFieldsInArraysAreRedacted(t *testing.T) {
	for _, path := range []string{"u.m", "value.u.m", "$.u[*].m"} {
		run := wasmilltest.New(t, newRedactor(), wasmilltest.Config(`{"fields":["`+path+`"]}`))
		if got := run.Values(`{"u":[{"m":"a@x.org"}]}`); string(got.Own()[0].Value) != `{"u":[{"m":"[redacted]"}]}` {
			t.Errorf("%s: %s", path, got)
		}
	}
}
