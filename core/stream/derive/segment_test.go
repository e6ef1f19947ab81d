package derive

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

// TestMoreTopicsThanAPlanTakes: one batch routes to more topics than a plan can have, and keeps a record. All of it is
// derived once, in several segments, also when the derivation is started again in between.
func TestMoreTopicsThanAPlanTakes(t *testing.T) {
	const topics = 3300
	counts := map[string]int{"source": 1, "derived": 1}
	var records []record.Record
	for n := range topics {
		name := fmt.Sprint("t", n)
		counts[name] = 1
		records = append(records, record.Record{Timestamp: 1, Value: []byte("x" + name)})
	}
	c := newCluster(counts)
	m, _ := manage(t, c)
	source := c.at("source", 0)
	last := recordtest.Values("keep")
	for range 2 {
		m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, router)})
		source.produce(t, append(records, last...)...)
		for at := int64(0); at < source.Bounds().HighWatermark; {
			at, _ = source.savedPosition(origin)
		}
		m.Reconcile(t.Context(), nil)
	}
	for n := range topics {
		if values := c.at(fmt.Sprint("t", n), 0).values(t); len(values) != 2 {
			t.Fatalf("topic %d has %d records, want 2", n, len(values))
		}
	}
	wantValues(t, "derived", c.at("derived", 0).values(t), "keep", "keep")
}

// TestSegmentIsBounded: batches that unpack to very much more than they take are derived a few at a time.
func TestSegmentIsBounded(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1})
	m, _ := manage(t, c)
	source, derived := c.at("source", 0), c.at("derived", 0)
	const records = 20
	noise := make([]byte, 900<<10) // alike in all records, so that their batch is small, and they are not
	rand.NewChaCha8([32]byte{}).Read(noise)
	noise[0] = 'k'
	all := slices.Repeat([]record.Record{{Timestamp: 1, Value: noise}}, records)
	source.put(t, recordtest.Pack(t, recordtest.Build(t, record.BuilderOptions{}, all...)))
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
	derived.await(t, records)
	m.Close()
	if most := maxSegmentOutput + 5<<20; derived.largest > most {
		t.Errorf("one append had %d bytes, the most is %d", derived.largest, most)
	}
}
