package serde

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

// leasingRegistry counts the requests of its cache.
type leasingRegistry struct {
	log    statelogtest.Log
	leader *registry.Registry
	cache  Cache
	asked  int
}

func newLeasingRegistry() *leasingRegistry {
	r := new(leasingRegistry)
	r.elect()
	r.cache.Ask = func(ctx context.Context, request *registry.Request) (*registry.Answer, error) {
		r.asked++
		return r.leader.Serve(ctx, request)
	}
	return r
}

func (r *leasingRegistry) elect() {
	r.leader = registry.New(r.log.Elect())
}

func (r *leasingRegistry) register(t testing.TB, field string) {
	answer, err := r.leader.Serve(t.Context(), &registry.Request{Op: registry.Register, Subject: "s",
		Definition: schema.Definition{Type: schema.Protobuf, Text: `syntax="proto3";message U{string ` + field + `=1;}`}})
	if err != nil || answer.Refusal != nil {
		t.Fatal(answer, err)
	}
}

func TestLeasedVersionsAreNeverOutdated(t *testing.T) {
	for _, failsOver := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := newLeasingRegistry()
			s := r.cache.Begin(t.Context())
			defer s.Close()
			expect := func(versions, requests int) {
				t.Helper()
				if v, err := s.versionsOf("s"); err != nil || len(v.list) != versions || r.asked != requests {
					t.Fatalf("got %v, %v after %d requests; want %d versions after %d", v.list, err, r.asked, versions, requests)
				}
			}
			expect(0, 1)
			expect(0, 1)
			if failsOver {
				r.elect()
			}
			r.register(t, "a")
			expect(1, 2)
			r.register(t, "b")
			expect(2, 3)
		})
	}
}

// BenchmarkUpstreamCheck measures what a batch costs a stage behind a step that makes plain JSON. The registry is in the
// process, so each request would also need a round trip to a majority in a cluster.
func BenchmarkUpstreamCheck(b *testing.B) {
	r, origins := newLeasingRegistry(), []Origin{{Subject: "s"}}
	mail, _ := schema.ParsePath("mail")
	codecs := r.cache.PlainCodecs(Stage{Paths: []schema.Path{mail},
		Upstream: func(context.Context, []schema.Path) ([]Origin, error) { return origins, nil }})
	for b.Loop() {
		if codecs(b.Context()) != nil {
			b.Fatal("no field is renamed")
		}
	}
	b.ReportMetric(float64(r.asked)/float64(b.N), "requests/op")
}
