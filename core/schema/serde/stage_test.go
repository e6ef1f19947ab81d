package serde

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

func TestRenamesReflectEveryRegistration(t *testing.T) {
	log, asked := new(statelogtest.Log), 0
	leader := registry.New(log.Elect())
	cache := &Cache{Ask: func(ctx context.Context, r *registry.Request) (*registry.Answer, error) {
		asked++
		return leader.Serve(ctx, r)
	}}
	register := func(subject, messages string) (value []byte) {
		answer, err := leader.Serve(t.Context(), &registry.Request{Op: registry.Register, Subject: subject,
			Definition: schema.Definition{Type: schema.Protobuf, Text: `syntax="proto3";` + messages}})
		if err != nil || answer.Refusal != nil {
			t.Fatal(answer, err)
		}
		return []byte{0, 0, 0, 0, byte(answer.Versions[0].ID), 0, 10, 1, 'a'}
	}
	mail, _ := schema.ParsePath("mail")
	codecs := cache.Codecs(Stage{Paths: []schema.Path{mail}})
	expect := func(subject string, value []byte, want string) {
		t.Helper()
		codec := codecs(t.Context(), subject)
		defer codec.Close()
		for range 3 {
			text, err := codec.Decode(nil, value)
			if errors.As(err, new(*pipeline.AbortError)) && errcode.From(err).Retriable() {
				text = []byte("retry")
			}
			if !strings.Contains(string(text), want) {
				t.Errorf("%s: got %s, %v; want %s", subject, text, err, want)
			}
		}
	}
	old := register("own", "message U{string addr=1;}")
	register("other", "message U{string addr=1;}")
	expect("own", old, "addr")
	current := register("other", "message U{string mail=1;}")
	expect("own", old, "addr")
	expect("other", old, "mail")
	expect("without versions", old, "mail")
	register("own", "message U{string mail=1;}")
	expect("own", old, "mail")

	asked = 0
	expect("own", old, "mail")
	if asked == 0 || asked >= 3 { // the cache may also refresh the schema
		t.Errorf("a run of three records asked the registry %d times", asked)
	}
	log.Elect()
	expect("own", old, "retry")
	expect("own", current, "mail")
}
