package records_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

func TestDescribeProducers(t *testing.T) {
	f := start(t)
	id := kafkatest.Ask[*kmsg.InitProducerIDResponse](f.conn, kmsg.NewPtrInitProducerIDRequest()).ProducerID
	f.write(sequenced(id, 0, "a", "b", "c"), 0)
	got := kafkatest.Ask[*kmsg.DescribeProducersResponse](f.conn, &kmsg.DescribeProducersRequest{
		Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "orders", Partitions: []int32{0, 1, 0, 2}}},
	}).Topics[0].Partitions
	if len(got) != 3 || len(got[0].ActiveProducers) != 1 || len(got[1].ActiveProducers) != 0 ||
		got[2].ErrorCode != kerr.UnknownTopicOrPartition.Code {
		t.Fatalf("partitions: %+v", got)
	}
	if p := got[0].ActiveProducers[0]; p.ProducerID != id || p.LastSequence != 2 || p.CurrentTxnStartOffset != -1 {
		t.Errorf("producer: %+v", p)
	}
}
