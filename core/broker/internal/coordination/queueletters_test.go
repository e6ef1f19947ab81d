package coordination_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// largestRecord returns an incompressible record that just fits a topic with default settings. wasmtest.Commands
// follows command.
func largestRecord(command byte, headers int) record.Record {
	r := record.Record{Timestamp: time.Now().UnixMilli(), Key: []byte("k"), Value: make([]byte, 1<<20-70-3*headers)}
	_, _ = rand.Read(r.Value) // never fails
	r.Value[0] = command
	for range headers {
		r.Headers = append(r.Headers, record.RecordHeader{Key: []byte("h")})
	}
	return r
}

func (w *worker) next() record.Record {
	w.Helper()
	got := w.receive(long)
	if len(got) != 1 {
		w.Fatalf("queue %s delivered %d records, want 1", w.queue, len(got))
	}
	w.receipts["last"] = got[0].Receipt.String()
	return got[0].Record
}

func (w *worker) expectWhole(want record.Record) {
	w.Helper()
	got, headers := w.next(), 0
	for _, h := range got.Headers {
		if string(h.Key) == "h" {
			headers++
		}
	}
	if !bytes.Equal(got.Key, want.Key) || !bytes.Equal(got.Value, want.Value) || headers != len(want.Headers) {
		w.Errorf("the letter has %d of %d bytes and %d of %d headers",
			len(got.Value), len(want.Value), headers, len(want.Headers))
	}
	w.must(record.DefaultLimits().Check(&got))
}

func (w *worker) createTopic(name, setting, value string) {
	w.Helper()
	w.must(second(w.b.CreateTopic(w.Context(), api.TopicSpec{Name: name, Config: map[string]string{setting: value}})))
}

func TestDeadLettersAreWhole(t *testing.T) {
	for _, c := range []struct {
		writer, limit string
		headers       int
	}{
		{"queue", "1048588", 0}, {"queue", "1024", 1018}, {"queue through pipeline", "1024", 0},
		{"derivation", "1048588", 0}, {"derivation", "1024", 1024},
		{"pipeline", "1048588", 0}, {"pipeline", "1048588", 1020},
	} {
		t.Run(c.writer+"/"+c.limit, func(t *testing.T) {
			t.Parallel()
			b, ctx := brokertest.Start(t, broker.Options{}), t.Context()
			brokertest.MakeTopic(t, b, "jobs", 1)
			w := newWorker(t, b, "q", api.QueueSpec{Topic: "jobs"})
			w.createTopic("failed", "max.message.bytes", c.limit)
			newWorker(t, b, "q", api.QueueSpec{Topic: "jobs", DeadLetterTopic: "failed"})
			job, keeping := largestRecord('r', c.headers), brokertest.PushCommands(t, b)
			stages := []api.Stage{{Module: "commands", OnError: "dead_letter", DeadLetterTopic: "failed"}}
			switch c.writer {
			case "derivation":
				brokertest.MakeTopic(t, b, "out", 1)
				spec := api.DerivationSpec{Topic: "jobs", Output: "out", Stages: stages}
				w.must(third(b.PutDerivation(ctx, "d", spec, nil)))
			case "pipeline":
				w.must(third(b.SetPipeline(ctx, "jobs", api.PipelineSpec{Stages: stages}, nil)))
			case "queue through pipeline":
				job.Value[0] = 'k'
				w.must(third(b.SetPipeline(ctx, "failed", api.PipelineSpec{Stages: keeping}, nil)))
			}
			w.must(second(b.ProduceRecords(ctx, "jobs", []broker.InputRecord{{Record: job}})))
			if c.writer != "derivation" && c.writer != "pipeline" {
				w.next()
				w.must(w.settle(queuestate.Reject, "last"))
			}
			newWorker(t, b, "letters", api.QueueSpec{Topic: "failed"}).expectWhole(job)
		})
	}
}

// The coordinator keeps a record pending after any such error: see queues.TestDeadLetterOutlastsFailures.
func TestUnstoredDeadLetterIsAnError(t *testing.T) {
	b, ctx := brokertest.Start(t, broker.Options{}), t.Context()
	brokertest.MakeTopic(t, b, "filtered", 1)
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "filtered"})
	w.createTopic("table", "cleanup.policy", "compact")
	w.must(third(b.SetPipeline(ctx, "filtered", api.PipelineSpec{Stages: brokertest.PushCommands(t, b)}, nil)))
	write := b.Parts.Writer.WriteDeadLetter
	brokertest.WantCode(t, "dropped", write(ctx, "filtered", 0, largestRecord('d', 0)), errcode.InvalidRecord)
	brokertest.WantCode(t, "rejected", write(ctx, "filtered", 0, largestRecord('r', 0)), errcode.InvalidRecord)
	brokertest.WantCode(t, "too many headers", write(ctx, "filtered", 0, largestRecord('k', 1025)), errcode.MessageTooLarge)
	brokertest.WantCode(t, "compacted", write(ctx, "table", 0, largestRecord('k', 0)), errcode.InvalidRequest)
	brokertest.WantCode(t, "deleted", write(ctx, "missing", 0, largestRecord('k', 0)), errcode.UnknownTopicOrPartition)
	_, _, err := b.PutQueue(ctx, "q", api.QueueSpec{Topic: "filtered", DeadLetterTopic: "table"}, broker.OffsetSpec{})
	brokertest.WantCode(t, "a queue with a compacted dead-letter topic", err, errcode.InvalidRequest)
}

// TestModulesCannotResetTheHopCount sends a letter through a pipeline, a derivation and a view that remove all headers.
func TestModulesCannotResetTheHopCount(t *testing.T) {
	b, ctx := brokertest.Start(t, broker.Options{}), t.Context()
	brokertest.MakeTopic(t, b, "failed", 1)
	brokertest.MakeTopic(t, b, "jobs", 1)
	w := newWorker(t, b, "direct", api.QueueSpec{Topic: "jobs"})
	const emit, inheritKeyAndValue = 3, 12
	strip := wasmtest.Says(wasmtest.Answer(wasmtest.Action(emit, inheritKeyAndValue, 0)), 0)
	w.must(third(b.PutModule(ctx, "strip", strip)))
	stages := []api.Stage{{Module: "strip"}}
	w.must(third(b.SetPipeline(ctx, "failed", api.PipelineSpec{Stages: stages}, nil)))
	w.must(third(b.PutDerivation(ctx, "d", api.DerivationSpec{Topic: "failed", Output: "jobs", Stages: stages}, nil)))
	w.must(third(b.PutView(ctx, "view", api.ViewSpec{Topic: "jobs", Stages: stages}, nil)))
	letter := recordtest.Values("job")[0]
	letter.Headers = []record.RecordHeader{{Key: []byte("removed")}}
	hopcount.DeadLetters.Set(&letter, 7)
	w.must(b.Parts.Writer.WriteDeadLetter(ctx, "failed", 0, letter))
	got := newWorker(t, b, "q", api.QueueSpec{Topic: "view"}).next()
	if len(got.Headers) != 1 || hopcount.DeadLetters.Get(&got) != 7 {
		t.Errorf("the headers are %s, want only a hop count of 7", got.Headers)
	}
}

// TestQueueTransformsRemotePartitions has a partition of each topic on the broker that does not coordinate the queue.
func TestQueueTransformsRemotePartitions(t *testing.T) {
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "jobs", 2)
	c.MakeTopic(t, "failed", 2)
	b, ctx := c.Brokers[0], t.Context()
	c.Each(t, func(b *brokertest.Broker) error {
		stages := brokertest.PushCommands(t, b)
		return errors.Join(third(b.PutView(ctx, "view", api.ViewSpec{Topic: "jobs", Stages: stages}, nil)),
			third(b.SetPipeline(ctx, "failed", api.PipelineSpec{Stages: stages}, nil)))
	})
	letters := newWorker(t, b, "letters", api.QueueSpec{Topic: "failed"})
	c.Lead(t, "jobs", 1, 1)
	c.Lead(t, "failed", 1, 1)
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "view", DeadLetterTopic: "failed"})
	for number := range int32(2) {
		brokertest.Put(t, b, "jobs", number, "rejected")
		job := largestRecord('e', 0)
		job.Key = nil // the letters alternate between the partitions
		w.must(second(b.ProduceRecords(ctx, "jobs", []broker.InputRecord{{Record: job, Partition: number}})))
		w.next()
		w.must(w.settle(queuestate.Reject, "last"))
		job.Value = job.Value[:len(job.Value)-2] // the view and the pipeline each remove a byte
		letters.expectWhole(job)
	}
	if q, err := b.Queue(ctx, "q"); err != nil || q.Backlog.Delayed != 2 {
		t.Errorf("the queue is %+v, %v; want 2 delayed records", q, err)
	}
}
