package backup

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
)

func TestHoldAndSessionExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &sessions{catalog: catalog.New(), captured: map[string]*session{}}
		if err := s.hold("late", time.Second); err != nil {
			t.Fatal(err)
		}
		if err := s.hold("other", time.Second); !errcode.Is(err, errcode.Overloaded) {
			t.Errorf("a second hold: %v", err)
		}
		<-time.After(2 * time.Second)
		if _, err := s.capture(t.Context(), "late"); err == nil {
			t.Error("a capture succeeded after writes had resumed")
		}
		if err := s.hold("id", time.Second); err != nil {
			t.Fatal(err)
		}
		if _, err := s.capture(t.Context(), "id"); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			if <-time.After(sessionExpiry / 2); s.renew("id") == nil {
				t.Fatal("a renewed session expired")
			}
		}
		if <-time.After(2 * sessionExpiry); s.renew("id") != nil {
			t.Error("an abandoned session did not expire")
		}
	})
}

func TestChunkBoundariesSurviveCompaction(t *testing.T) {
	const size = 16 << 10
	boundaries := func(removed func(int64) bool) (ends []int64) {
		total := 0
		for next := range int64(20_000) {
			if removed(next) {
				continue
			}
			if total += size; endsChunk(next, size, total) {
				ends, total = append(ends, next), 0
			}
		}
		return ends
	}
	before := boundaries(func(int64) bool { return false })
	after := boundaries(func(next int64) bool { return next < 1000 && next%3 == 0 })
	if moved := slices.DeleteFunc(after, func(end int64) bool { return slices.Contains(before, end) }); len(moved) > 10 {
		t.Errorf("%d of %d boundaries moved", len(moved), len(before))
	}
}
