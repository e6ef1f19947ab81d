package broker

import (
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
)

// TestRemadeTopicIsAnotherTopic: records that were sorted for a topic do not go to one of the same name that was made
// after it was deleted.
func TestRemadeTopicIsAnotherTopic(t *testing.T) {
	b := start(t, Options{})
	makeTopic(t, b, "orders", 1)
	sorted, err := b.writer.Topic("orders")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.writer.Find(sorted, 0); err != nil {
		t.Fatal(err)
	}
	if err := b.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	makeTopic(t, b, "orders", 1)
	_, err = b.writer.Find(sorted, 0)
	wantCode(t, "a topic that is gone", err, errcode.UnknownTopicOrPartition)
}
