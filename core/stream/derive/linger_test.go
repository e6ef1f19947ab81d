package derive

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
)

func TestOnlyAHeadThatKeepsUpWithABusySourceLingers(t *testing.T) {
	for name, c := range map[string]struct {
		segments, bytes  int
		records, backlog int64
		pause, want      time.Duration
	}{
		"busy":         {segments: 20, records: 100, want: maxLinger},
		"half full":    {segments: 20, records: 100, bytes: step.SegmentBytes / 2, want: maxLinger / 2},
		"full":         {segments: 20, records: 100, bytes: 2 * step.SegmentBytes},
		"backlog":      {segments: 20, records: 100, backlog: 1},
		"short burst":  {segments: lingerAfter, records: 100},
		"few records":  {segments: 20, records: lingerRecords - 1},
		"rare batches": {segments: 20, records: 100, pause: maxLinger + 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := partition.Fetched{Batches: make([]byte, c.bytes), Bounds: partition.Bounds{HighWatermark: c.records + c.backlog}}
			var l linger
			var started time.Time
			for range c.segments {
				started = <-time.After(c.pause)
				l.note(f, 0, c.records, started)
				l.wait(t.Context())
			}
			if got := time.Since(started); got != c.want {
				t.Errorf("%s: the head waits for %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestAStatelessTaskSavesItsPositionWhenItsSourceIsIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(map[string]int{"source": 1, "derived": 1})
		m, _ := manage(t, c)
		m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
		source := c.at("source", 0)
		expectSaved := func(want int64) {
			t.Helper()
			synctest.Wait()
			if got, _ := source.savedPosition(origin); got != want {
				t.Fatalf("the saved position is %d, want %d", got, want)
			}
		}
		expectSaved(0)
		for n := range 10 {
			<-time.After(idleAfter / 2)
			source.produce(t, record.Record{Value: []byte("keep")})
			c.at("derived", 0).await(t, n+1)
			expectSaved(0)
		}
		<-time.After(idleAfter)
		expectSaved(10)
	})
}
