package produce_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
)

func TestAddedRecordsKeepOrderThroughRetries(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.OpenDir(t, dir)
	pushByByte(t, b)
	brokertest.MakeTopic(t, b, "in", 1)
	brokertest.MakeTopic(t, b, other, 1)
	brokertest.SetPipeline(t, b, "in", byByte(0, "")...)
	setForAll(t, b, other, byByte(1, ""))
	send := func(sequence int32, offset int64, duplicate bool, values ...string) {
		t.Helper()
		result, err := b.ProduceBatches(t.Context(), "in", 0, sequenced(t, sequence, values...))
		if err != nil {
			t.Fatal(err)
		}
		if p := result.Partitions[0]; p.BaseOffset != offset || p.Duplicate != duplicate {
			t.Errorf("sequence %d: %+v", sequence, p)
		}
	}
	first := []string{"f1", "xF", "xk", "F2", "k3"}
	send(0, 0, false, first...)
	brokertest.CloseBroker(t, b)
	b = brokertest.OpenDir(t, dir)
	send(0, 0, true, first...)
	send(5, 6, false, "F4", "k5")
	brokertest.Await(t, b, "in", 0, "f1", "f1", "f1", "F2", "F2", "k3", "F4", "F4", "k5")
	brokertest.Await(t, b, other, 0, "xF", "xF", "xk")
}

func TestAddedRecordsKeepOrderInTransactions(t *testing.T) {
	b := startInbound(t)
	for _, commit := range []bool{false, true} {
		tx, err := b.InitTransactions(t.Context(), "shop", api.TransactionInit{})
		if err != nil {
			t.Fatal(err)
		}
		result, err := b.ProduceBatchesIn(t.Context(), tx, "in", 0, brokertest.Batch(t, "F1", "d", "f2", "d", "d", "F3", "k4"))
		if err != nil {
			t.Fatal(err)
		}
		if sent := result.Partitions[0].Sent; sent.Count != 0 {
			t.Errorf("offsets must not be derived from positions: %+v", sent)
		}
		if commit {
			_, err = b.CommitTransaction(t.Context(), "shop", tx, "", nil)
		} else {
			_, err = b.AbortTransaction(t.Context(), "shop", tx)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	brokertest.Await(t, b, "in", 0, "F1", "F1", "f2", "f2", "f2", "F3", "F3", "k4")
}
