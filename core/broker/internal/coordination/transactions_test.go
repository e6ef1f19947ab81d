package coordination_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/consume/txn"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// transactor is a transactional producer.
type transactor struct {
	t  testing.TB
	b  *brokertest.Broker
	id string
	tx record.Transaction
}

func transactAs(t testing.TB, b *brokertest.Broker, id string) *transactor {
	t.Helper()
	x := &transactor{t: t, b: b, id: id}
	x.next(b.InitTransactions(t.Context(), id, api.TransactionInit{}))
	return x
}

func (x *transactor) next(tx record.Transaction, err error) {
	x.t.Helper()
	if x.tx = tx; err != nil {
		x.t.Fatal(err)
	}
}

func (x *transactor) put(topic string, number int32, values ...string) {
	x.t.Helper()
	if _, err := x.b.ProduceBatchesIn(x.t.Context(), x.tx, topic, number, recordtest.Batch(x.t, values...)); err != nil {
		x.t.Fatal(err)
	}
}

func (x *transactor) commit() { x.next(x.b.CommitTransaction(x.t.Context(), x.id, x.tx, "", nil)) }
func (x *transactor) abort()  { x.next(x.b.AbortTransaction(x.t.Context(), x.id, x.tx)) }

// kafkaBatch is the first batch of a transaction in a partition, as Kafka's clients send it.
func kafkaBatch(t testing.TB, tx record.Transaction, values ...string) []byte {
	o := recordtest.Sequence(tx.ProducerID, tx.Epoch, 0)
	o.Attributes = record.AttrTransactional
	return recordtest.Build(t, o, recordtest.Values(values...)...)
}

// shows demands the values of partition 0.
func shows(t testing.TB, b *brokertest.Broker, topic string, want ...string) {
	t.Helper()
	if got, err := brokertest.FetchOne(t, b, topic, 0); err != nil || !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q; %v", topic, got, want, err)
	}
}

// TestEveryReaderGetsWhatIsCommitted: fetches, views, derivations and groups, also those that begin at the end while it is open.
func TestEveryReaderGetsWhatIsCommitted(t *testing.T) {
	b, ctx := brokertest.Start(t, broker.Options{}), t.Context()
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.MakeTopic(t, b, "copies", 1)
	stages, x, y := brokertest.PushCommands(t, b), transactAs(t, b, "x"), transactAs(t, b, "y")
	for range 20 {
		x.put("orders", 0, "aborted")
	}
	y.put("orders", 0, "kept")
	brokertest.Put(t, b, "orders", 0, "plain")
	y.commit()
	if err := errors.Join(third(b.PutView(ctx, "seen", api.ViewSpec{Topic: "orders", Stages: stages}, nil)),
		third(b.PutDerivation(ctx, "d", api.DerivationSpec{Topic: "orders", Output: "copies", Stages: stages, StartFrom: "latest"}, nil))); err != nil {
		t.Fatal(err)
	}
	m := joinAs(t, b, "g", "m", "orders")
	m.expect(0)
	shows(t, b, "orders")
	shows(t, b, "seen")
	brokertest.WantCode(t, "purge", second(b.DeleteRecords(ctx, "orders", 0, 1)), errcode.OffsetOutOfRange)
	var waits sync.WaitGroup
	for _, offset := range []int64{0, 20} { // before many aborted batches, and behind the high watermark
		waits.Go(func() {
			resp, err := b.Fetch(ctx, broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "orders", Offset: offset, MaxBytes: 1}}, Wait: long})
			if err != nil {
				t.Error(err)
				return
			}
			defer resp.Release()
			if got := recordtest.ValuesOf(t, resp.Partitions[0].Batches); !slices.Equal(got, []string{"kept"}) {
				t.Errorf("the wait at %d ends with %q", offset, got)
			}
		})
	}
	x.abort()
	waits.Wait()
	m.expect(long, "kept", "plain")
	shows(t, b, "orders", "kept", "plain")
	shows(t, b, "seen", "kept", "plain")
	brokertest.Await(t, b, "copies", 0, "kept", "plain")
}

// TestQueueDeliversWhatIsCommitted, the first time and again; markers and aborted records leave no backlog.
func TestQueueDeliversWhatIsCommitted(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	w, x, y := newWorker(t, b, "q", api.QueueSpec{Topic: "jobs"}), transactAs(t, b, "x"), transactAs(t, b, "y")
	x.put("jobs", 0, "a")
	y.put("jobs", 0, "aborted")
	x.put("jobs", 0, "b")
	w.expect()
	x.commit()
	w.expect("a#1")
	y.abort()
	w.expect("b#1")
	w.must(w.settle(queuestate.Nack, "a", "b"))
	w.expect("a#2", "b#2")
	w.must(w.settle(queuestate.Ack, "a", "b"))
	y.put("jobs", 0, "aborted")
	y.abort()
	w.expect()
	w.backlog(0)
}

// TestPipelinesWriteInTheTransaction: what they add, route and send to a dead-letter topic shares its outcome, at whichever broker.
func TestPipelinesWriteInTheTransaction(t *testing.T) {
	values := []string{"f", "x", "t", "d"}
	for name, produce := range map[string]func(x *transactor) error{
		"batches": func(x *transactor) error { x.put("orders", 0, values...); return nil },
		"records": func(x *transactor) error {
			recs := shape.Convert(recordtest.Values(values...), func(r record.Record) broker.InputRecord { return broker.InputRecord{Record: r} })
			return second(x.b.ProduceRecordsIn(t.Context(), x.tx, "orders", recs))
		},
		"repeated with sequences": func(x *transactor) error {
			send := func() error {
				return second(x.b.ProduceBatches(t.Context(), "orders", 0, kafkaBatch(t, x.tx, values...)))
			}
			return errors.Join(send(), send())
		},
	} {
		t.Run(name, func(t *testing.T) {
			x := transactAs(t, routingCluster(t).Brokers[1], "x")
			for _, end := range []func(){x.abort, x.commit} {
				if err := produce(x); err != nil {
					t.Fatal(err)
				}
				for _, topic := range []string{"orders", "other", "dead"} {
					shows(t, x.b, topic)
				}
				end()
			}
			shows(t, x.b, "orders", "f", "f", "f")
			shows(t, x.b, "other", "x")
			shows(t, x.b, "dead", "t")
		})
	}
}

// routingCluster has a pipeline at its first broker, which coordinates too, and routes to the second.
func routingCluster(t *testing.T) *brokertest.Cluster {
	c := brokertest.StartCluster(t, 2)
	for _, topic := range []string{"orders", "other", "dead"} {
		c.MakeTopic(t, topic, 1)
	}
	c.Each(t, func(b *brokertest.Broker) error {
		stages := brokertest.PushCommands(t, b)
		stages[0].OnError, stages[0].DeadLetterTopic = api.OnErrorDeadLetter, "dead"
		transactAs(t, b, "x")
		for number, p := range b.Parts.Catalog.Table().Topics.Get(catalog.TransactionsTopic).Now().Replicas {
			c.Opened[fmt.Sprint(b.Parts.ID, catalog.TransactionsTopic, number)] = p
		}
		return third(b.SetPipeline(t.Context(), "orders", api.PipelineSpec{Stages: stages}, nil))
	})
	c.Lead(t, "other", 0, 1)
	c.Lead(t, catalog.TransactionsTopic, coordination.PartitionOf("x"), 0)
	return c
}

// TestOffsetsInTransactions: the successor of a member waits for its transaction, and the member commits nothing any more.
func TestOffsetsInTransactions(t *testing.T) {
	b, ctx := brokertest.Start(t, broker.Options{}), t.Context()
	brokertest.MakeTopic(t, b, "in", 1)
	brokertest.MakeTopic(t, b, "out", 1)
	brokertest.Put(t, b, "in", 0, "a")
	x, zombie := transactAs(t, b, "x"), joinAs(t, b, "g", "m", "in")
	zombie.expect(long, "a")
	x.put("out", 0, "A")
	_, err := b.Parts.Transactions.Coordinate(ctx, &txn.Request{Do: txn.Add, Transaction: x.tx, Participant: txn.Participant{Group: "g"}})
	if err := errors.Join(err, b.Parts.Transactions.Stage(ctx, x.tx, "g", zombie.at)); err != nil { // a commit has come so far
		t.Fatal(err)
	}
	brokertest.Put(t, b, "in", 0, "b")
	m := joinAs(t, b, "g", "m", "in")
	b.Parts.Transactions.AbortHanging(ctx) // it does not hang
	m.expect(3 * coordination.UnstableWait)
	x.commit()
	m.expect(long, "b")

	x.put("out", 0, "twice")
	brokertest.WantCode(t, "a zombie's commit", second(b.CommitTransaction(ctx, "x", x.tx, "g", &zombie.at)), errcode.TransactionAbortable)
	x.abort()
	x.put("out", 0, "B")
	x.next(b.CommitTransaction(ctx, "x", x.tx, "g", &m.at))
	shows(t, b, "out", "A", "B")
	joinAs(t, b, "g", "m", "in").expect(0)
}

// TestNoTransactionHangs: not one that its coordinator does not know, nor one that is left open, nor one whose topic is deleted.
func TestNoTransactionHangs(t *testing.T) {
	b, ctx := brokertest.Start(t, broker.Options{}), t.Context()
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.MakeTopic(t, b, "gone", 1)
	x, m, lost := transactAs(t, b, "x"), joinAs(t, b, "g", "m", "orders"), record.Transaction{ProducerID: 7}
	m.expect(0)
	p := b.Parts.Catalog.Table().Topics.Get("orders").Now().Places[0].Replica
	_, err := p.Append(ctx, partition.Append{Data: kafkaBatch(t, lost, "hanging"), Registered: true})
	if err := errors.Join(err, b.Parts.Transactions.Stage(ctx, lost, "g", m.at)); err != nil {
		t.Fatal(err)
	}
	x.put("orders", 0, "kept")
	x.put("gone", 0, "deleted")
	if err := b.DeleteTopic(ctx, "gone"); err != nil {
		t.Fatal(err)
	}
	brokertest.MakeTopic(t, b, "gone", 1)
	x.put("gone", 0, "anew")
	x.commit()
	shows(t, b, "gone", "anew")
	b.Parts.Transactions.AbortHanging(ctx)
	m = joinAs(t, b, "g", "m", "orders")
	m.expect(0, "kept")

	x.next(b.InitTransactions(ctx, "x", api.TransactionInit{TimeoutMS: 1000}))
	x.put("orders", 0, "left open")
	brokertest.Put(t, b, "orders", 0, "behind")
	m.expect(long, "behind")
	if f := b.TransactionFigures(); f.TimedOut != 1 || f.Committed != 1 {
		t.Errorf("figures %+v", f)
	}
}

func TestForgedTransactions(t *testing.T) {
	b, ctx := brokertest.Start(t, broker.Options{}), t.Context()
	brokertest.MakeTopic(t, b, "orders", 1)
	view := api.ViewSpec{Topic: "orders", Stages: brokertest.PushCommands(t, b)}
	brokertest.WantCode(t, "a view as the coordinator's log", third(b.PutView(ctx, catalog.TransactionsTopic, view, nil)), errcode.InvalidTopic)
	x := transactAs(t, b, "x")
	id, plain := x.tx.ProducerID, recordtest.Batch(t, "forged")
	for what, c := range map[string]struct {
		body []byte
		want errcode.Code
	}{
		"a marker":           {x.tx.Marker(true, 1), errcode.CorruptMessage},
		"no sequence":        {x.tx.Enlist(plain), errcode.CorruptMessage},
		"a later epoch":      {kafkaBatch(t, record.Transaction{ProducerID: id, Epoch: 9}, "v"), errcode.InvalidProducerEpoch},
		"the markers' epoch": {kafkaBatch(t, record.Transaction{ProducerID: id, Epoch: math.MaxInt16}, "v"), errcode.InvalidRequest},
		"another producer":   {kafkaBatch(t, record.Transaction{ProducerID: id + 1}, "v"), errcode.InvalidProducerIDMapping},
		"a made-up producer": {kafkaBatch(t, record.Transaction{ProducerID: 1}, "v"), errcode.InvalidProducerIDMapping},
		"behind a plain one": {slices.Concat(plain, kafkaBatch(t, x.tx, "v")), errcode.InvalidRequest},
	} {
		brokertest.WantCode(t, what, second(b.ProduceBatches(ctx, "orders", 0, c.body)), c.want)
	}
	brokertest.WantCode(t, "the coordinator's log", second(b.ProduceBatches(ctx, catalog.TransactionsTopic, 0, plain)), errcode.InvalidTopic)
	ahead := recordtest.Build(t, recordtest.Sequence(id, 99, 0), recordtest.Values("plain")...)
	brokertest.WantCode(t, "an idempotent batch", second(b.ProduceBatchesIn(ctx, x.tx, "orders", 0, ahead)), errcode.InvalidRequest)
	x.abort() // the refused writes have aborted it
	x.put("orders", 0, "kept")
	if _, err := b.ProduceBatches(ctx, "orders", 0, ahead); err != nil {
		t.Fatal(err)
	}
	x.commit() // its marker is not taken for a late one
	shows(t, b, "orders", "kept", "plain")
}

// TestAbortedRecordsDoNotHoldUpAFetch: when they take so much of a read that less than MinBytes is left, no wait brings more.
func TestAbortedRecordsDoNotHoldUpAFetch(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 1)
	x, large := transactAs(t, b, "x"), string(make([]byte, 900))
	brokertest.Put(t, b, "orders", 0, "kept")
	x.put("orders", 0, large)
	x.abort()
	brokertest.Put(t, b, "orders", 0, large)
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	resp, err := b.Fetch(ctx, broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "orders", MaxBytes: 1500}}, MinBytes: 500, Wait: 2 * long})
	if err := errors.Join(err, ctx.Err()); err != nil {
		t.Fatal(err)
	}
	resp.Release()
}
