package coordination_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/log"
)

// worker is a consumer of a queue whose leases outlast the test.
type worker struct {
	*testing.T
	b        *brokertest.Broker
	queue    string
	receipts map[string]string // the last, by value
}

func newWorker(t *testing.T, b *brokertest.Broker, name string, spec api.QueueSpec) *worker {
	t.Helper()
	w := &worker{t, b, name, map[string]string{}}
	spec.LeaseMS = coordination.MaxLeaseMS
	w.must(third(b.PutQueue(t.Context(), name, spec, broker.OffsetSpec{})))
	return w
}

func (w *worker) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *worker) receive(wait time.Duration) []queues.Delivery {
	w.Helper()
	got, err := w.b.Receive(w.Context(), w.queue, queues.Want{MaxRecords: 2, Wait: wait})
	w.must(err)
	return got.Records
}

// expect receives all that is available: VALUE#DELIVERIES, sorted.
func (w *worker) expect(want ...string) {
	w.Helper()
	var got []string
	for more := true; more; {
		some := w.receive(long * time.Duration(min(1, max(0, len(want)-len(got)))))
		for _, d := range some {
			got, w.receipts[string(d.Record.Value)] = append(got, fmt.Sprintf("%s#%d", d.Record.Value, d.Count)), d.Receipt.String()
		}
		more = len(some) > 0
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		w.Fatalf("received %q, want %q", got, want)
	}
}

func (w *worker) settle(action queuestate.Action, values ...string) error {
	return w.b.Settle(w.Context(), w.queue, action, api.QueueSettle{Receipts: shape.Convert(values, func(v string) string { return w.receipts[v] })})
}

func (w *worker) backlog(want int64) {
	w.Helper()
	if q, err := w.b.Queue(w.Context(), w.queue); err != nil || q.Backlog.Total != want {
		w.Errorf("the queue is %+v, %v; want a backlog of %d", q, err, want)
	}
}

func TestQueueSplitsCompressedBatches(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "jobs"})
	for codec := range record.CodecZstd + 1 {
		c := strings.Repeat("c", 1000)
		w.must(second(b.ProduceBatches(t.Context(), "jobs", 0, recordtest.Build(t, record.BuilderOptions{Codec: codec}, recordtest.Values("a", "b", c)...))))
		w.backlog(3)
		w.expect("a#1", "b#1", c+"#1")
		w.must(w.settle(queuestate.Nack, "a", c))
		w.expect("a#2", c+"#2")
		w.must(w.settle(queuestate.Ack, "a", "b", c))
	}
}

func TestQueueOverAView(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	view := api.ViewSpec{Topic: "jobs", Stages: brokertest.PushCommands(t, b)}
	if _, _, err := b.PutView(t.Context(), "some", view, nil); err != nil {
		t.Fatal(err)
	}
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "some"})
	brokertest.Put(t, b, "jobs", 0, "dropped", "kept", "dropped", "edited!", "dropped")
	w.expect("edited#1", "kept#1")
	w.backlog(2)
	w.must(w.settle(queuestate.Nack, "edited"))
	w.must(b.DeleteView(t.Context(), "some", nil))
	w.expect()
	w.must(third(b.PutView(t.Context(), "some", view, nil)))
	w.expect("edited#2")
}

// TestQueueFollowsItsTopic through a purge, added partitions, and another topic of its name.
func TestQueueFollowsItsTopic(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "jobs"})
	brokertest.Put(t, b, "jobs", 0, "purged")
	w.expect("purged#1")
	w.must(w.settle(queuestate.Nack, "purged"))
	brokertest.Put(t, b, "jobs", 0, "unread", "left")
	w.must(second(b.DeleteRecords(t.Context(), "jobs", 0, 2)))
	w.must(second(b.AlterTopic(t.Context(), "jobs", api.TopicChange{Partitions: 2})))
	brokertest.Put(t, b, "jobs", 1, "added")
	w.expect("added#1", "left#1")
	w.backlog(2)

	w.must(b.DeleteTopic(t.Context(), "jobs"))
	w.expect()
	brokertest.MakeTopic(t, b, "jobs", 1)
	brokertest.Put(t, b, "jobs", 0, "x", "y", "z")
	w.expect("x#1", "y#1", "z#1")
	brokertest.WantCode(t, "a receipt of the old topic", w.settle(queuestate.Ack, "left", "x"), errcode.InvalidRecordState)
	w.backlog(2)
}

func TestQueueBehindTheEndOfItsLog(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "jobs"})
	w.queue = "ahead"
	w.must(second(b.Parts.Queues.AskQueue(t.Context(), &queues.Request{
		Do: queues.Put, Queue: w.queue, Source: coordination.QueueTopics{Host: b.Parts.Queues.Host}.Source("jobs"), Start: []int64{7}, Config: queuestate.Config{Topic: "jobs", LeaseMS: coordination.MaxLeaseMS, MaxPending: 9},
	})))
	w.expect()
	brokertest.Put(t, b, "jobs", 0, "new")
	w.expect("new#1")
}

func TestQueueOverACompactedTopic(t *testing.T) {
	told := brokertest.Compactions{Done: make(chan log.Compacted, 1)}
	b := brokertest.Start(t, broker.Options{MaintainEvery: 10 * time.Millisecond, Observer: told})
	config := map[string]string{ // only a deadline lets compaction pass the queue
		"cleanup.policy": "compact", "segment.bytes": "65536", "min.compaction.lag.ms": "0", "max.compaction.lag.ms": "100",
	}
	if _, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "table", Config: config}); err != nil {
		t.Fatal(err)
	}
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "table"})
	write := func(pairs ...string) {
		w.must(second(b.ProduceBatches(t.Context(), "table", 0, recordtest.Build(t, record.BuilderOptions{}, recordtest.At(time.Now().UnixMilli(), recordtest.Pairs(pairs...))...))))
	}
	write("k=superseded", "other=stays")
	w.expect("stays#1", "superseded#1")
	w.must(w.settle(queuestate.Nack, "stays", "superseded"))
	for values := []string{"superseded"}; slices.Contains(values, "superseded"); values, _ = brokertest.FetchOne(t, b, "table", 0) {
		write("k=" + strings.Repeat("x", 8<<10))
	}
	var again []string
	for got := w.receive(0); len(got) > 0; got = w.receive(0) {
		for _, d := range got {
			if d.Count > 1 {
				again = append(again, string(d.Record.Value))
			}
			w.must(b.Settle(t.Context(), "q", queuestate.Ack, api.QueueSettle{Receipts: []string{d.Receipt.String()}}))
		}
	}
	if w.backlog(0); !slices.Equal(again, []string{"stays"}) {
		t.Errorf("delivered again: %q", again)
	}
}

// TestQueueDeadLetters: a letter that the dead-letter topic rejects stays in the backlog, and holds up no other.
func TestQueueDeadLetters(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	brokertest.MakeTopic(t, b, "failed", 1)
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "jobs", MaxDeliveries: 2, DeadLetterTopic: "failed"})
	w.must(third(b.SetPipeline(t.Context(), "failed", api.PipelineSpec{Stages: brokertest.PushCommands(t, b)}, nil)))
	brokertest.Put(t, b, "jobs", 0, "refused", "poison")
	w.expect("poison#1", "refused#1")
	w.must(w.settle(queuestate.Reject, "refused"))
	w.must(w.settle(queuestate.Nack, "poison"))
	w.expect("poison#2")
	w.must(w.settle(queuestate.Nack, "poison"))
	w.expect()
	letter := newWorker(t, b, "letters", api.QueueSpec{Topic: "failed"}).receive(long)[0].Record
	const want = "poison [{wasmill.queue q} {wasmill.deliveries 2} {wasmill.topic jobs} {wasmill.partition 0} " +
		"{wasmill.offset 1} {wasmill.queue.hops 1}]"
	if got := fmt.Sprintf("%s %s", letter.Value, letter.Headers); got != want {
		t.Errorf("the dead letter is %s", got)
	}
	for w.settle(queuestate.Ack, "poison") != nil { // until it is archived
		w.receive(10 * time.Millisecond)
	}
	w.backlog(1)
}

func TestQueueDeliversARecordLargerThanTheBudget(t *testing.T) {
	memory := admission.Default()
	memory.Answers = memory.Answers.Sub(1000)
	b := brokertest.Start(t, broker.Options{Admission: memory})
	brokertest.MakeTopic(t, b, "jobs", 1)
	large := strings.Repeat("x", 2000)
	brokertest.Put(t, b, "jobs", 0, large)
	newWorker(t, b, "q", api.QueueSpec{Topic: "jobs"}).expect(large + "#1")
}
