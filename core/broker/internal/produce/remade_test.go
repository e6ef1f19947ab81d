package produce_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
)

// TestRemadeTopicIsAnotherTopic: records that were sorted for a topic do not go to one of the same name that was made
// after it was deleted.
func TestRemadeTopicIsAnotherTopic(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 1)
	sorted, err := b.Parts.Writer.Topic("orders")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Parts.Writer.Find(sorted, 0); err != nil {
		t.Fatal(err)
	}
	if err := b.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	brokertest.MakeTopic(t, b, "orders", 1)
	_, err = b.Parts.Writer.Find(sorted, 0)
	brokertest.WantCode(t, "a topic that is gone", err, errcode.UnknownTopicOrPartition)
}
