package serde

import (
	"context"
	"testing"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

// A value that passed although a field has another name upstream would hide that field from the module.
func TestOnlyPlainValuesWithoutAliasesPass(t *testing.T) {
	leader := registry.New(new(statelogtest.Log).Elect())
	mail, _ := schema.ParsePath("mail")
	origins := []Origin{{Subject: "users"}}
	stage := Stage{Paths: []schema.Path{mail}, Target: Target{JSON: true}, Stores: true}
	stage.Upstream = func(context.Context, []schema.Path) ([]Origin, error) { return origins, nil }
	cache, plain, framed := &Cache{Ask: leader.Serve}, []byte(`{"addr":"a"}`), []byte{0, 0, 0, 0, 1, 0}
	for _, c := range []struct {
		field                 string
		stores, input, output bool
	}{{"addr", true, true, true}, {"addr", false, true, false}, {"mail", true, false, false}} {
		answer, err := leader.Serve(t.Context(), &registry.Request{Op: registry.Register, Subject: "users",
			Definition: schema.Definition{Type: schema.Protobuf, Text: `syntax="proto3";message U{string ` + c.field + `=1;}`}})
		if err != nil || answer.Refusal != nil {
			t.Fatal(answer, err)
		}
		stage.Stores = c.stores
		codec := cache.Codecs(stage)(t.Context(), "").(convertingCodec)
		if codec.PassesInput(plain) {
			t.Errorf("%+v: a value passes before the aliases are known", c)
		}
		text, err := codec.Decode(nil, plain)
		if err != nil || (string(text) == string(plain)) != c.input {
			t.Errorf("%+v: the module gets %q, %v", c, text, err)
		}
		if codec.PassesInput(plain) != c.input || codec.PassesOutput(plain) != c.output || codec.PassesInput(framed) || codec.PassesOutput(framed) {
			t.Errorf("%+v: a plain input passes: %t; its output: %t", c, codec.PassesInput(plain), codec.PassesOutput(plain))
		}
		codec.Close()
	}
}
