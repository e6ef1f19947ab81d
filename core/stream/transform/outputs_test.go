package transform

import (
	"bytes"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

// Later outputs take builders from the pool while the earlier ones are not released.
func TestPooledBatchesLastUntilTheirRelease(t *testing.T) {
	topics := fakeTopics{"out": topicOf("out", 1)}
	value := func(n int) []byte { return bytes.Repeat([]byte{byte(n)}, 1+n%2*topics["out"].MaxMessageBytes/2) }
	kept := map[int][]byte{}
	for n := range 60 {
		outputs := NewOutputs(topics, func(Topic) PartitionerOptions { return PartitionerOptions{Pooled: true} })
		if err := outputs.Add("out", 0, record.Record{Value: value(n)}, 0); err != nil {
			t.Fatal(err)
		}
		finished, err := outputs.Finish()
		if err != nil {
			t.Fatal(err)
		}
		if n%3 == 0 {
			kept[n] = finished[0].Data()
		} else {
			outputs.Release()
		}
	}
	for n, data := range kept {
		if records := recordtest.Read(t, data); len(records) != 1 || !bytes.Equal(records[0].Value, value(n)) {
			t.Errorf("batch %d has changed", n)
		}
		if cap(data) > maxLentFactor*len(data) {
			t.Errorf("batch %d holds %d bytes for %d", n, cap(data), len(data))
		}
	}
}
