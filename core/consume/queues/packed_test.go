package queues

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/record"
)

func TestPackedRecordsArriveUnchanged(t *testing.T) {
	at := func(partition int32, offset int64) queuestate.Receipt {
		return queuestate.Receipt{Place: queuestate.Place{Partition: partition, Offset: offset}, Lease: 1<<63 + 1}
	}
	want := []Delivery{
		{at(1, 7), 1, record.Record{Timestamp: 9, Key: []byte{}, Headers: []record.RecordHeader{{Key: []byte("h")}}}},
		{at(1, 8), 1, record.Record{Timestamp: -1, Value: []byte("v")}},
		{at(1, 9), 2, record.Record{Value: []byte{}}},
		{at(0, 10), 2, record.Record{Key: []byte("k")}},
		{at(0, 3), 2, record.Record{}},
	}
	sent, got := Answer{Received: Received{Records: slices.Clone(want)}}, Answer{}
	sent.Pack()
	text, err := json.Marshal(sent)
	if err != nil || json.Unmarshal(text, &got) != nil || len(got.Packed.Runs) != 4 || got.Received.Records != nil {
		t.Fatalf("%s, %v", text, err)
	}
	if err := got.Unpack(); err != nil || !reflect.DeepEqual(got.Received.Records, want) {
		t.Errorf("got %+v, %v", got.Received.Records, err)
	}
	sent.Packed.Runs[0].Records++
	if sent.Unpack() == nil {
		t.Error("a receipt without a record is accepted")
	}
}
