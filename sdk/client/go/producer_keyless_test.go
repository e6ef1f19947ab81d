package client

import (
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

func TestShortLivedProducersSpreadKeylessRecords(t *testing.T) {
	f, c := newFake(t)
	for range 60 { // a partition stays empty in one of 10^10 runs
		p := newProducer(t, c, ProducerOptions{})
		if err := p.Send(t.Context(), record.Record{Value: []byte("v")}, nil); err != nil {
			t.Fatal(err)
		}
		if err := p.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for partition := range fakePartitions {
		if len(f.values(t, partition)) == 0 {
			t.Errorf("partition %d got no record", partition)
		}
	}
}
