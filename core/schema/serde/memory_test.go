package serde

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/schema/workmem"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// smallCache has the least budgets, and a registry in which every id has the same JSON schema.
func smallCache(t *testing.T, text string) *Cache {
	t.Helper()
	memory, err := admission.New(admission.MinTotal)
	if err != nil {
		t.Fatal(err)
	}
	return &Cache{Memory: &memory.Schemas, Ask: func(_ context.Context, r *registry.Request) (*registry.Answer, error) {
		return &registry.Answer{
			Source:   &schema.Source{Definition: schema.Definition{Type: schema.JSON, Text: text}},
			Versions: []registry.Version{{Subject: "s", ID: r.ID}}, LastID: 255,
		}, nil
	}}
}

func objects(id byte, n int) []byte {
	return fmt.Appendf([]byte{0, 0, 0, 0, id}, "[%s{}]", strings.Repeat(`{"x":1},`, n))
}

func isRetriable(err error) bool {
	return pipeline.Aborts(err) && errcode.From(err).Retriable()
}

func TestARecordThatCannotFit(t *testing.T) {
	cache, large := smallCache(t, `{"type":"array"}`), objects(1, 200_000)
	s := cache.Begin(t.Context())
	defer s.Close()
	_, encoding := s.Encode(large[5:], large)
	for _, err := range []error{s.Check(&record.Record{Value: large}, Requirement{Value: "s"}), encoding} {
		if !errors.Is(err, workmem.ErrTooLarge) || !pipeline.Aborts(err) || isRetriable(err) {
			t.Errorf("got %v, want a final error that ends the run", err)
		}
	}
	if err := s.Check(&record.Record{Value: objects(1, 30_000)}, Requirement{Value: "s"}); err != nil {
		t.Error(err)
	}
}

func TestDecodedRecordsAreHeldUntilTheStageEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache, value := smallCache(t, `{}`), objects(1, 400_000)
		codec := func(stage Stage) pipeline.Codec { return cache.Codecs(stage)(t.Context(), "s") }
		first, slow, second, stateful := codec(Stage{}), codec(Stage{}), codec(Stage{}), codec(Stage{Stateful: true})
		for _, c := range []pipeline.Codec{first, slow} { // each stage may have half of the budget
			if _, err := c.Decode(nil, value); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := stateful.Decode(nil, objects(1, 10)); err != nil {
			t.Errorf("a small record without room: %v", err)
		}
		if _, err := stateful.Decode(nil, value); !isRetriable(err) {
			t.Errorf("a stateful stage without room: %v", err)
		}
		stateful.Close()
		time.AfterFunc(time.Hour, func() { slow.Close(); first.Close() })
		if text, err := second.Decode(nil, value); err != nil || len(text) != len(value)-5 {
			t.Errorf("after a wait: %d bytes, %v", len(text), err)
		}
		synctest.Wait()
		if second.Close(); cache.Memory.Decoded.InUse() != 0 {
			t.Errorf("%d bytes are still held", cache.Memory.Decoded.InUse())
		}
	})
}

func TestEvictedSchemasCountWhileTheyAreInUse(t *testing.T) {
	cache := smallCache(t, `{"title":"`+strings.Repeat("x", 10_000)+`"}`)
	cache.Memory.CacheBytes = 200_000
	check := func(s *Session, id int) error {
		return s.Check(&record.Record{Value: objects(byte(id), 0)}, Requirement{Value: "s"})
	}
	var open []*Session
	var err error
	for id := 1; id < 30 && err == nil; id++ {
		open = append(open, cache.Begin(t.Context()))
		err = check(open[id-1], id)
	}
	if !isRetriable(err) {
		t.Errorf("%d sessions with different schemas: %v", len(open), err)
	}
	for _, s := range open {
		s.Close()
	}
	s := cache.Begin(t.Context())
	for id := 1; id < 30; id++ {
		if err := check(s, id); err != nil {
			t.Fatalf("one session with many schemas: %v", err)
		}
	}
	if s.Close(); cache.live > cache.bytes || cache.bytes > cache.limit() {
		t.Errorf("%d bytes are live, and %d are cached", cache.live, cache.bytes)
	}
}

func TestOneRunMayUseMoreSchemasThanTheCacheHolds(t *testing.T) {
	cache := smallCache(t, `{"title":"`+strings.Repeat("x", 10_000)+`"}`)
	cache.Memory.CacheBytes = 200_000 // as a memory limit lowers it
	mail, err := schema.ParsePath("mail")
	if err != nil {
		t.Fatal(err)
	}
	codec := cache.Codecs(Stage{Paths: []schema.Path{mail}})(t.Context(), "")
	defer codec.Close()
	for id := byte(1); id < 30; id++ { // a redaction keeps each schema until the run ends
		if _, err := codec.Decode(nil, append([]byte{0, 0, 0, 0, id}, `{"mail":"a"}`...)); err != nil {
			t.Fatalf("schema %d: %v", id, err)
		}
	}
	if cache.live <= 2*cache.limit() {
		t.Errorf("the run uses only %d bytes of schemas", cache.live)
	}
}

func TestPanicOfAConversionEndsOnlyTheRun(t *testing.T) {
	s := new(Session)
	if err := s.metered(func() { panic("defect") }); !pipeline.Aborts(err) || !strings.Contains(err.Error(), "defect") {
		t.Errorf("got %v", err)
	}
	if err := s.metered(func() {}); err != nil {
		t.Errorf("the next conversion fails: %v", err)
	}
}
