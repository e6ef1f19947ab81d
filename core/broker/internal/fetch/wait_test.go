package fetch_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// watcher counts the reads of fetches and tells of each.
type watcher struct {
	engine.NoObserver
	reads atomic.Int64
	read  chan struct{} // one token for every read, as far as they fit
}

func newWatcher() *watcher { return &watcher{read: make(chan struct{}, 100)} }

func (w *watcher) Received(string, int, int, int)         {}
func (w *watcher) Produced(string, *broker.ProduceResult) {}
func (w *watcher) Fetched(*broker.FetchResponse)          {}
func (w *watcher) Compacted(string, log.Compacted)        {}
func (w *watcher) Log(string, int32) log.Observer         { return nil }

func (w *watcher) Phase(phase string, _ time.Duration) {
	if phase != "read" {
		return
	}
	w.reads.Add(1)
	select {
	case w.read <- struct{}{}:
	default:
	}
}

// TestDeletedTopicEndsWaits: whoever waits for a topic's records when it is deleted is told at once, and
// does not look for them again and again.
func TestDeletedTopicEndsWaits(t *testing.T) {
	w := newWatcher()
	b := brokertest.OpenWith(t, broker.Options{DataDir: t.TempDir(), Observer: w})
	brokertest.MakeTopic(t, b, "gone", 2)
	brokertest.MakeTopic(t, b, "stays", 1)
	brokertest.Produce(t, b, "gone", 0, "a")
	requests := []broker.FetchRequest{
		brokertest.FetchOf("gone", 0, 1),
		brokertest.FetchOf("gone", 1, 0),
		{Partitions: []broker.FetchPartition{{Topic: "stays"}, {Topic: "gone", Partition: 1}}},
		{Partitions: []broker.FetchPartition{{Topic: "gone"}}, MinBytes: 1 << 20}, // has something, wants more
	}
	type answer struct {
		request int
		resp    *broker.FetchResponse
		err     error
	}
	answers := make(chan answer, len(requests))
	for i, req := range requests {
		req.Wait = time.Hour
		go func() {
			resp, err := b.Fetch(context.Background(), req)
			answers <- answer{i, resp, err}
		}()
	}
	for range requests {
		<-w.read // all of them have looked once and go on to wait
	}
	if err := b.DeleteTopic(t.Context(), "gone"); err != nil {
		t.Fatal(err)
	}
	for range requests {
		a := <-answers
		if a.err != nil {
			t.Fatal(a.err)
		}
		last := a.resp.Partitions[len(a.resp.Partitions)-1]
		brokertest.WantError(t, last.Err, errcode.UnknownTopicOrPartition)
		if len(a.resp.Partitions) > 1 && a.resp.Partitions[0].Err != nil {
			t.Errorf("request %d: %v", a.request, a.resp.Partitions[0].Err)
		}
		a.resp.Release()
	}
	if n := w.reads.Load(); n > int64(2*len(requests)) {
		t.Errorf("%d fetches read %d times", len(requests), n)
	}
}

// TestFetchOfLessThanMinBytes: at the end of the wait what is there is the answer.
func TestFetchOfLessThanMinBytes(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.Produce(t, b, "orders", 0, "a", "b")
	req := brokertest.FetchOf("orders", 0, 0)
	req.MinBytes, req.Wait = 1<<20, time.Millisecond
	resp, err := b.Fetch(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Release()
	brokertest.WantValues(t, recordtest.ValuesOf(t, resp.Partitions[0].Batches), "a", "b")
}

// TestFetchKeepsToItsMemory: an answer over many partitions is no larger than all answers together may
// be, but for a batch.
func TestFetchKeepsToItsMemory(t *testing.T) {
	const room = 64 << 10
	memory, err := admission.New(4 * room)
	if err != nil || memory.Answers.Limit() != room {
		t.Fatalf("answers have %+v, %v", memory, err)
	}
	b := brokertest.OpenWith(t, broker.Options{DataDir: t.TempDir(), Admission: memory})
	brokertest.MakeTopic(t, b, "orders", 8)
	var req broker.FetchRequest
	for i := range int32(8) {
		brokertest.Produce(t, b, "orders", i, strings.Repeat("x", 30<<10))
		req.Partitions = append(req.Partitions, broker.FetchPartition{Topic: "orders", Partition: i})
	}
	got := map[int32]bool{}
	for range 8 {
		resp, err := b.Fetch(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		bytes := 0
		req.Partitions = req.Partitions[:0]
		for _, p := range resp.Partitions {
			if p.Err != nil || p.HighWatermark != 1 {
				t.Fatalf("partition %d: %+v", p.Partition, p)
			}
			bytes += len(p.Batches)
			got[p.Partition] = got[p.Partition] || len(p.Batches) > 0
			if p.NextOffset == 0 {
				req.Partitions = append(req.Partitions, broker.FetchPartition{Topic: "orders", Partition: p.Partition})
			}
		}
		resp.Release()
		if bytes > room+31<<10 {
			t.Errorf("an answer of %d bytes where %d are the most", bytes, room)
		}
		if len(req.Partitions) == 0 {
			break
		}
	}
	if len(got) != 8 || len(req.Partitions) > 0 {
		t.Errorf("partitions read: %v", got)
	}
}

// A record that comes after a view was changed is shown as the view is then, also to those who waited for it.
func TestWaitingReadersSeeTheViewThatIsInForce(t *testing.T) {
	w := newWatcher()
	b := brokertest.OpenWith(t, broker.Options{DataDir: t.TempDir(), Observer: w})
	brokertest.MakeTopic(t, b, "orders", 1)
	if _, _, err := b.PutModule(t.Context(), "identity", wasmtest.Identity()); err != nil {
		t.Fatal(err)
	}
	view := func(stage api.Stage) {
		t.Helper()
		if _, _, err := b.PutView(t.Context(), "seen", api.ViewSpec{Topic: "orders", Stages: []api.Stage{stage}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	view(brokertest.Commands(t, b))
	type answer struct {
		values []string
		err    error
	}
	fetch := func(offset int64) <-chan answer {
		answers := make(chan answer, 1)
		go func() {
			req := brokertest.FetchOf("seen", 0, offset)
			req.Wait = time.Hour
			resp, err := b.Fetch(context.Background(), req)
			if err != nil {
				answers <- answer{err: err}
				return
			}
			defer resp.Release()
			a := answer{values: recordtest.ValuesOf(t, resp.Partitions[0].Batches)}
			if resp.Partitions[0].Err != nil {
				a.err = resp.Partitions[0].Err
			}
			answers <- a
		}()
		<-w.read // it has looked once and goes on to wait
		return answers
	}
	waiting := fetch(0)
	view(api.Stage{Module: "identity"})
	brokertest.Produce(t, b, "orders", 0, "ends") // the first view shows "end"
	if a := <-waiting; a.err != nil || !slices.Equal(a.values, []string{"ends"}) {
		t.Errorf("after the view was replaced: %q, %v", a.values, a.err)
	}
	for len(w.read) > 0 {
		<-w.read
	}
	waiting = fetch(1)
	if err := b.DeleteView(t.Context(), "seen", nil); err != nil {
		t.Fatal(err)
	}
	brokertest.Produce(t, b, "orders", 0, "secret")
	if a := <-waiting; !errcode.Is(a.err, errcode.UnknownTopicOrPartition) {
		t.Errorf("after the view was deleted: %q, %v", a.values, a.err)
	}
}
