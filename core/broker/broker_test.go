package broker_test

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestProduceFetchRestart(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.OpenDir(t, dir)
	brokertest.MakeTopic(t, b, "orders", 3)
	result, err := b.ProduceBatches(t.Context(), "orders", 1, brokertest.Batch(t, "a", "b"))
	if err != nil {
		t.Fatal(err)
	}
	if p := result.Partitions[0]; p.BaseOffset != 0 || p.Count != 2 || p.Partition != 1 {
		t.Errorf("result %+v", p)
	}
	brokertest.CloseBroker(t, b)

	b = brokertest.OpenDir(t, dir)
	if got, next := brokertest.Read(t, b, "orders", 1, 0); len(got) != 2 || next != 2 {
		t.Errorf("after a restart: %q, next %d", got, next)
	}
	_, err = b.ProduceBatches(t.Context(), "nothing", 0, brokertest.Batch(t, "a"))
	brokertest.WantError(t, err, errcode.UnknownTopicOrPartition)
	_, err = b.ProduceBatches(t.Context(), "orders", 7, brokertest.Batch(t, "a"))
	brokertest.WantError(t, err, errcode.UnknownTopicOrPartition)
}

func TestSplitByKeySendsKeysWhereKafkaDoes(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	brokertest.MakeTopic(t, b, "orders", 4)
	var keys []string
	for i := range 40 {
		keys = append(keys, fmt.Sprint(i))
	}
	result, err := b.ProduceBatches(t.Context(), "orders", broker.AnyPartition, brokertest.Batch(t, keys...))
	if err != nil {
		t.Fatal(err)
	}
	total := 0
	for _, p := range result.Partitions {
		values, _ := brokertest.Read(t, b, "orders", p.Partition, 0)
		for _, v := range values { // value i has key i
			if want := record.PartitionForKey([]byte(v), 4); want != p.Partition {
				t.Errorf("key %s lies in partition %d, murmur2 says %d", v, p.Partition, want)
			}
		}
		total += len(values)
	}
	if total != len(keys) {
		t.Errorf("%d records of %d", total, len(keys))
	}
}

func TestFetchWaitsForRecords(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	brokertest.MakeTopic(t, b, "orders", 2)
	type answer struct {
		next int64
		err  error
	}
	answers := make(chan answer, 1)
	go func() {
		resp, err := b.Fetch(t.Context(), broker.FetchRequest{
			Partitions: []broker.FetchPartition{{Topic: "orders", Partition: 0}, {Topic: "orders", Partition: 1}},
			Wait:       time.Hour,
		})
		if err != nil {
			answers <- answer{err: err}
			return
		}
		defer resp.Release()
		answers <- answer{next: resp.Partitions[1].NextOffset}
	}()
	if _, err := b.ProduceBatches(t.Context(), "orders", 1, brokertest.Batch(t, "a")); err != nil {
		t.Fatal(err)
	}
	if a := <-answers; a.err != nil || a.next != 1 {
		t.Errorf("the waiting fetch got %+v", a)
	}
}

func TestDeletedTopicLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.OpenDir(t, dir)
	brokertest.MakeTopic(t, b, "orders", 2)
	if _, err := b.ProduceBatches(t.Context(), "orders", 0, brokertest.Batch(t, "old")); err != nil {
		t.Fatal(err)
	}
	if err := b.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	_, err := b.ProduceBatches(t.Context(), "orders", 0, brokertest.Batch(t, "a"))
	brokertest.WantError(t, err, errcode.UnknownTopicOrPartition)
	brokertest.MakeTopic(t, b, "orders", 1)
	if got, _ := brokertest.Read(t, b, "orders", 0, 0); len(got) != 0 {
		t.Errorf("a new topic of the same name holds %q", got)
	}
}

func TestSecondBrokerOnADirectoryIsRefused(t *testing.T) {
	dir := t.TempDir()
	brokertest.OpenDir(t, dir)
	_, err := brokertest.Open(t.Context(), broker.Options{DataDir: dir, Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		t.Fatal("a second broker opened the same directory")
	}
	t.Log(err)
}
