package main

import (
	"strings"
	"testing"

	wasmill "github.com/wasmill/wasmill/sdk/go"
	"github.com/wasmill/wasmill/sdk/go/wasmilltest"
)

func TestPrincipalBecomesTheKey(t *testing.T) {
	for _, name := range []string{"User:alice", "User:CN=" + strings.Repeat("x", 300)} {
		got := wasmilltest.New(t, newTransform(), wasmilltest.Principal(name)).Values("v").To("test")
		if len(got) != 1 || string(got[0].Key) != name || string(got[0].Value) != "v" {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestViewsHaveNoPrincipal(t *testing.T) {
	run := wasmilltest.New(t, newTransform(), wasmilltest.Principal("User:alice"), wasmilltest.Place(wasmill.PlaceView))
	if got := run.Values("v"); got.Verdict(0) != wasmilltest.Rejected {
		t.Error(got)
	}
}
