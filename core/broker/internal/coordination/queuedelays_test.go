package coordination_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

func dueIn(d time.Duration) string { return time.Now().Add(d).Format(time.RFC3339Nano) }

// schedule writes a job with a due header to the topic "jobs".
func (w *worker) schedule(value, due string) {
	w.Helper()
	r := record.Record{
		Timestamp: time.Now().UnixMilli(), Value: []byte(value),
		Headers: []record.RecordHeader{{Key: []byte("due"), Value: []byte(due)}},
	}
	w.must(second(w.b.ProduceBatches(w.Context(), "jobs", 0, recordtest.Build(w, record.BuilderOptions{}, r))))
}

func (w *worker) set(spec api.QueueSpec) error {
	return third(w.b.PutQueue(w.Context(), w.queue, spec, broker.OffsetSpec{}))
}

func (w *worker) alter(key, value string) error {
	return second(w.b.AlterTopic(w.Context(), "jobs", api.TopicChange{Config: map[string]*string{key: &value}}))
}

// await returns the queue's description as soon as it has a backlog. It receives nothing.
func (w *worker) await(want api.QueueBacklog) *api.Queue {
	w.Helper()
	ctx, cancel := context.WithTimeout(w.Context(), long)
	defer cancel()
	for {
		q, err := w.b.Queue(w.Context(), w.queue)
		if w.must(err); q.Backlog == want {
			return q
		}
		select {
		case <-ctx.Done():
			w.Fatalf("the backlog is %+v, want %+v", q.Backlog, want)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func TestDelayedJobsInAViewAndBehindTransactions(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	view := api.ViewSpec{Topic: "jobs", Stages: brokertest.PushCommands(t, b)}
	if _, _, err := b.PutView(t.Context(), "some", view, nil); err != nil {
		t.Fatal(err)
	}
	w, x := newWorker(t, b, "q", api.QueueSpec{Topic: "some", DueHeader: "due"}), transactAs(t, b, "x")
	x.put("jobs", 0, "aborted")
	due := time.Now().Add(500 * time.Millisecond)
	w.schedule("later", dueIn(time.Hour))
	w.schedule("dropped", dueIn(time.Hour))
	w.schedule("edited!", due.Format(time.RFC3339Nano))
	x.abort()
	w.expect("edited#1")
	if early := time.Until(due); early > 0 {
		t.Errorf("delivered %v early", early)
	}
	w.must(w.settle(queuestate.Ack, "edited"))
	w.await(api.QueueBacklog{Total: 1, Delayed: 1})

	w.must(b.DeleteView(t.Context(), "some", nil))
	w.must(b.DeleteTopic(t.Context(), "jobs"))
	brokertest.MakeTopic(t, b, "jobs", 1)
	w.must(third(b.PutView(t.Context(), "some", view, nil)))
	brokertest.Put(t, b, "jobs", 0, "new 0", "new 1")
	w.expect("new 0#1", "new 1#1")
	w.backlog(2)
}

func TestRetentionOutlastsDelayedJobs(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	const day = 24 * time.Hour
	spec := api.QueueSpec{Topic: "jobs", DueHeader: "due"}
	w := newWorker(t, b, "q", spec)
	w.schedule("in time", dueIn(3*day))
	w.schedule("excessive", dueIn(8*day))
	q := w.await(api.QueueBacklog{Total: 2, Delayed: 1, Dead: 1})
	if q.MaxDelayMS != (6*day).Milliseconds() || !strings.Contains(q.Problem, "excessive") {
		t.Errorf("the queue is %+v", q)
	}
	for key, value := range map[string]string{
		"retention.ms": fmt.Sprint((3 * day).Milliseconds()), "retention.bytes": "1000000", "cleanup.policy": "compact",
	} {
		brokertest.WantCode(t, key, w.alter(key, value), errcode.InvalidConfig)
	}
	w.must(w.alter("retention.ms", fmt.Sprint((5 * day).Milliseconds())))
	w.must(w.alter("retention.ms", "-1"))
	w.must(w.set(spec))
	w.expect()
	if q := w.await(api.QueueBacklog{Total: 2, Delayed: 2}); q.Problem != "" {
		t.Errorf("the problem remains: %s", q.Problem)
	}
	w.must(second(b.DeleteRecords(t.Context(), "jobs", 0, 1)))
	if q := w.await(api.QueueBacklog{Total: 1, Delayed: 1}); q.DeletedJobs != 1 {
		t.Errorf("%d deleted jobs after a purge, want 1", q.DeletedJobs)
	}
	w.must(b.DeleteQueue(t.Context(), "q"))
	w.must(w.alter("retention.bytes", "1000000"))
}

func TestRetentionOutlastsUnreadJobs(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "jobs", DueHeader: "due"})
	brokertest.Put(t, b, "jobs", 0, "ready")
	w.schedule("later", dueIn(72*time.Hour))
	brokertest.WantCode(t, "behind a ready record", w.alter("retention.ms", "86400000"), errcode.InvalidConfig)
	w.must(second(b.DeleteRecords(t.Context(), "jobs", 0, 2)))
	w.must(w.alter("retention.bytes", "1000000"))
	w.schedule("unsafe", dueIn(time.Hour))
	if q := w.await(api.QueueBacklog{Total: 1, Dead: 1}); !strings.Contains(q.Problem, "retention.bytes") {
		t.Errorf("the queue is %+v", q)
	}
}

func TestDueHeaderIsRefused(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "jobs"})
	w.createTopic("compacted", "cleanup.policy", "compact")
	w.createTopic("sized", "retention.bytes", "1000000")
	w.queue = "new"
	for _, spec := range []api.QueueSpec{
		{Topic: "compacted", DueHeader: "due"}, {Topic: "sized", DueHeader: "due"},
		{Topic: "jobs", DueHeader: "due "}, {Topic: "jobs", DueHeader: "a\nb"}, {Topic: "jobs", DueHeader: strings.Repeat("x", 256)},
	} {
		brokertest.WantCode(t, fmt.Sprintf("%+v", spec), w.set(spec), errcode.InvalidRequest)
	}
}

func TestDueHeaderOutlastsUnreadJobs(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "jobs", DueHeader: "due"})
	brokertest.Put(t, b, "jobs", 0, "ready")
	w.schedule("later", dueIn(time.Hour))
	without := api.QueueSpec{Topic: "jobs"}
	brokertest.WantCode(t, "behind a ready record", w.set(without), errcode.InvalidRequest)
	w.expect("ready#1")
	w.must(w.settle(queuestate.Ack, "ready"))
	w.await(api.QueueBacklog{Total: 1, Delayed: 1})
	brokertest.WantCode(t, "with a timer", w.set(without), errcode.InvalidRequest)
	w.must(second(b.DeleteRecords(t.Context(), "jobs", 0, 2)))
	w.await(api.QueueBacklog{})
	w.must(w.set(without))
}
