package serde

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

func TestAnUnavailableRegistryIsNoVerdict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := new(statelogtest.Log)
		leader := registry.New(log.Elect())
		cache := &Cache{Ask: func(ctx context.Context, r *registry.Request) (*registry.Answer, error) {
			return leader.Serve(ctx, r)
		}}
		change := func(op registry.Op) {
			r := &registry.Request{Op: op, Subject: "s", Definition: schema.Definition{Text: `"null"`}}
			if answer, err := leader.Serve(t.Context(), r); err != nil || answer.Refusal != nil {
				t.Fatal(answer, err)
			}
		}
		expect := func(id byte, want string) {
			t.Helper()
			s := cache.Begin(t.Context())
			defer s.Close()
			got, err := "accepted", s.Check(&record.Record{Value: []byte{0, 0, 0, 0, id}}, Requirement{Value: "s"})
			if errors.As(err, new(*pipeline.AbortError)) && errcode.From(err).Retriable() {
				got = "retry"
			} else if err != nil {
				got = "refused"
			}
			if got != want {
				t.Errorf("id %d is %s, want %s: %v", id, got, want, err)
			}
		}
		expect(1, "refused")
		change(registry.Register)
		expect(1, "accepted")

		successor := log.Elect()
		time.Sleep(2 * maxAge)
		expect(1, "accepted")
		expect(2, "retry")

		leader = registry.New(successor)
		change(registry.DeleteSubject)
		time.Sleep(2 * maxAge)
		expect(1, "refused")
		expect(2, "refused")
	})
}
