package coordination_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

// TestFailedWriteAbortsItsTransaction: a part of a write is neither committed alone, nor twice after a repetition.
func TestFailedWriteAbortsItsTransaction(t *testing.T) {
	b, ctx := brokertest.Start(t, broker.Options{}), t.Context()
	brokertest.MakeTopic(t, b, "orders", 2)
	brokertest.MakeTopic(t, b, "checked", 1)
	if err := third(b.SetPipeline(ctx, "checked", api.PipelineSpec{Stages: brokertest.PushCommands(t, b)}, nil)); err != nil {
		t.Fatal(err)
	}
	x := transactAs(t, b, "x")
	ahead := recordtest.Build(t, recordtest.Sequence(x.tx.ProducerID, 99, 0), recordtest.Values("v")...)
	if _, err := b.ProduceBatches(ctx, "orders", 1, ahead); err != nil { // so partition 1 refuses the transactions
		t.Fatal(err)
	}
	half := record.Record{Value: []byte("half")}
	for what, write := range map[string]func() (*broker.ProduceResult, error){
		"in one of two partitions": func() (*broker.ProduceResult, error) {
			return b.ProduceRecordsIn(ctx, x.tx, "orders", []broker.InputRecord{{Record: half}, {Record: half, Partition: 1}})
		},
		"of a batch that names the transaction": func() (*broker.ProduceResult, error) {
			return b.ProduceBatches(ctx, "orders", 1, kafkaBatch(t, x.tx, "half"))
		},
		"of one record in a pipeline": func() (*broker.ProduceResult, error) {
			return b.ProduceBatchesIn(ctx, x.tx, "checked", 0, recordtest.Batch(t, "kept", "r"))
		},
		"that the coordinator has not heard of": func() (*broker.ProduceResult, error) {
			b.Parts.Transactions.AddFailed(x.tx)
			return &broker.ProduceResult{}, nil
		},
		"as a whole": func() (*broker.ProduceResult, error) {
			return b.ProduceBatchesIn(ctx, x.tx, "orders", 1, recordtest.Batch(t, "half"))
		},
	} {
		x.put("orders", 0, "before")
		_, _ = write() // the client takes no notice
		brokertest.WantCode(t, "a commit after a failure "+what, second(b.CommitTransaction(ctx, "x", x.tx, "", nil)), errcode.TransactionAbortable)
		x.abort()
	}
	late := x.tx
	x.abort()
	x.put("orders", 0, "kept")
	brokertest.WantCode(t, "a late write", second(b.ProduceBatchesIn(ctx, late, "orders", 0, recordtest.Batch(t, "late"))), errcode.InvalidProducerEpoch)
	gap := recordtest.Sequence(x.tx.ProducerID, x.tx.Epoch, 5)
	gap.Attributes = record.AttrTransactional
	early := recordtest.Build(t, gap, recordtest.Values("v")...)
	brokertest.WantCode(t, "a retriable write", second(b.ProduceBatchesIn(ctx, x.tx, "orders", 0, early)), errcode.OutOfOrderSequence)
	x.commit()
	shows(t, b, "orders", "kept")
}

// TestRewrittenBatchesStayInTheTransaction, also when they name it themselves and a stage drops all, some or none of their records.
func TestRewrittenBatchesStayInTheTransaction(t *testing.T) {
	b, ctx := brokertest.Start(t, broker.Options{}), t.Context()
	brokertest.MakeTopic(t, b, "orders", 1)
	if err := third(b.SetPipeline(ctx, "orders", api.PipelineSpec{Stages: brokertest.PushCommands(t, b)}, nil)); err != nil {
		t.Fatal(err)
	}
	x := transactAs(t, b, "x")
	for _, end := range []func(){x.abort, x.commit} {
		for _, values := range [][]string{{"d"}, {"d", "kept"}, {"kept"}, {"f"}} {
			if _, err := b.ProduceBatches(ctx, "orders", 0, kafkaBatch(t, x.tx, values...)); err != nil {
				t.Fatal(err)
			}
			end()
		}
	}
	shows(t, b, "orders", "kept", "kept", "f", "f", "f")
}
