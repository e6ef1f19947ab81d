package e2e

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestAddedFieldsGetTheCaseOfTheSchema has the declaration of a Go struct without tags.
func TestAddedFieldsGetTheCaseOfTheSchema(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	must(c.PutModule(deadline(t), "next", wasmtest.Declared(`{"fields":[{"name":"ID","fold":true,"type":"i64"}]}`)))(t)
	s := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message User { optional int64 id = 1; string mail = 2; }`}
	header := string([]byte{0, 0, 0, 0, byte(must(registryOf(t, b).CreateSchema(deadline(t), "users", s))(t).ID), 0})
	for name, tt := range map[string]struct{ option, value string }{
		"decoded": {"decode=true", header + "\x12\x01a"},
		"encoded": {"encode=subject:users", `{"mail":"a"}`},
		"pruned":  {"encode=prune:subject:users", `{"mail":"a","other":1}`},
	} {
		topic(t, c, name, 1)
		cliOutput(t, b, "pipeline", "set", name, "--stage", "next,"+tt.option)
		produceKeyed(t, c, name, "+", []byte(tt.value))
		if got := values(rows(t, c, name, 0)); !slices.Equal(got, []string{header + "\x08\x01\x12\x01a"}) {
			t.Errorf("%s has %q", name, got)
		}
	}
}
