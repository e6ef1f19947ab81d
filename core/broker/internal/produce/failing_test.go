package produce_test

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// trapping are values on which the module commands fails, enough of them to open its breaker.
var trapping = slices.Repeat([]string{"t"}, 70)

// TestFailingModuleStopsNobody: while a producer writes nothing but records on which a module fails, others write.
func TestFailingModuleStopsNobody(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 1)
	stages := brokertest.PushCommands(t, b)
	stages[0].OnError = api.OnError(abi.OnErrorDrop)
	if _, _, err := b.SetPipeline(t.Context(), "orders", api.PipelineSpec{Stages: stages}, nil); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var failing sync.WaitGroup
	defer failing.Wait()
	defer cancel()
	brokertest.Put(t, b, "orders", 0, trapping...)
	for range 3 {
		failing.Go(func() {
			for ctx.Err() == nil {
				if _, err := b.ProduceBatches(t.Context(), "orders", 0, recordtest.Batch(t, trapping...)); err != nil {
					t.Errorf("records on which the module fails: %v", err)
				}
			}
		})
	}
	var want []string
	for i := range 100 {
		want = append(want, fmt.Sprint("k", i))
		brokertest.Put(t, b, "orders", 0, want[i])
	}
	if got, err := fetchAll(t, b, "orders", 0); err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
}

// heldUp is an observer that holds up calls in which a module fails until it is closed.
type heldUp struct {
	brokertest.NoObserver
	until chan struct{}
}

func (h heldUp) Call(_ string, _ time.Duration, _, _ int, err error) {
	if err != nil {
		<-h.until
	}
}

// TestRequestsDoNotPileUpBehindAFailingModule: when a module fails on everything and many requests wait for it, others
// are refused before anything is done for them, so that they do not take the memory of those to other topics.
func TestRequestsDoNotPileUpBehindAFailingModule(t *testing.T) {
	observer := heldUp{until: make(chan struct{})}
	release := sync.OnceFunc(func() { close(observer.until) })
	defer time.AfterFunc(time.Minute, release).Stop() // for a request that should have been refused and waits
	b := brokertest.Start(t, broker.Options{Observer: observer})
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.Put(t, b, "orders", 0, trapping...)
	stages := brokertest.PushCommands(t, b)
	if _, _, err := b.SetPipeline(t.Context(), "orders", api.PipelineSpec{Stages: stages}, nil); err != nil {
		t.Fatal(err)
	}
	if _, _, err := b.PutView(t.Context(), "seen", api.ViewSpec{Topic: "orders", Stages: dropping(stages)}, nil); err != nil {
		t.Fatal(err)
	}
	write := func() error {
		_, err := b.ProduceBatches(t.Context(), "orders", 0, recordtest.Batch(t, trapping...))
		return err
	}
	read := func() error { // the memory for responses can refuse some of the 40 too
		resp, err := b.Fetch(t.Context(), broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "seen"}}})
		if err != nil {
			return err
		}
		defer resp.Release()
		if refusal := resp.Partitions[0].Err; refusal != nil {
			return refusal
		}
		return nil
	}
	tab := b.Parts.Catalog.Table()
	for _, c := range []struct {
		request  func() error
		pipeline *transform.Pipeline
	}{{write, tab.Topics.Get("orders").Write.Current()}, {read, tab.Views.Get("seen").Read}} {
		var requests sync.WaitGroup
		for range 40 {
			requests.Go(func() {
				if err := c.request(); err != nil && !errcode.Is(err, errcode.Overloaded) {
					t.Error(err)
				}
			})
		}
		for c.pipeline.Busy() == nil {
			select {
			case observer.until <- struct{}{}: // one call goes on
			default:
				runtime.Gosched()
			}
		}
		e := brokertest.WantCode(t, "behind a failing module", c.request(), errcode.Overloaded)
		if !e.Retriable() || e.HTTPStatus() != 503 || e.Fields["retry_after_ms"] != int64(500) ||
			!strings.Contains(e.Detail, "stage 0 (commands@1) keeps failing") || !strings.Contains(e.Detail, "unreachable") {
			t.Errorf("status %d, %v: %s", e.HTTPStatus(), e.Fields, e.Detail)
		}
		done := make(chan struct{})
		go func() { requests.Wait(); close(done) }()
		for waiting := true; waiting; {
			select {
			case observer.until <- struct{}{}:
			case <-done:
				waiting = false
			}
		}
	}
	release()
	if got, err := fetchAll(t, b, "orders", 0); err != nil || len(got) != len(trapping) {
		t.Errorf("%d records, %v", len(got), err)
	}
}

// fetchAll reads a whole partition.
func fetchAll(t testing.TB, b *brokertest.Broker, topicName string, number int32) ([]string, error) {
	got, err := brokertest.FetchOne(t, b, topicName, number)
	if err != nil {
		return got, err
	}
	return got, nil
}

// TestFailingModuleOnRetry: a batch of an idempotent producer is written in part, and opens the breaker. Its retry has
// the same outcome for every record as it would have had without.
func TestFailingModuleOnRetry(t *testing.T) {
	for _, policy := range []abi.OnError{abi.OnErrorReject, abi.OnErrorDrop, abi.OnErrorDeadLetter} {
		t.Run(string(policy), func(t *testing.T) {
			b := brokertest.Start(t, broker.Options{})
			brokertest.GiveOutIDs(t, b)
			stages := brokertest.PushCommands(t, b)
			stages[0].OnError = api.OnError(policy)
			brokertest.MakeTopic(t, b, "in", 1)
			brokertest.MakeTopic(t, b, "dead", 1)
			brokertest.MakeTopic(t, b, wasmtest.CommandTopic, 2)
			if policy == abi.OnErrorDeadLetter {
				stages[0].DeadLetterTopic = "dead"
			}
			if _, _, err := b.SetPipeline(t.Context(), "in", api.PipelineSpec{Stages: stages}, nil); err != nil {
				t.Fatal(err)
			}
			batch := halfRouted(t)
			back := brokertest.Move(t, b, wasmtest.CommandTopic, 1, catalog.Place{Others: catalog.NewOthers(catalog.Remote{ID: "2"})})
			if _, err := b.ProduceBatches(t.Context(), "in", 0, slices.Clone(batch)); err == nil {
				t.Fatal("no error")
			}
			back()
			if _, err := b.ProduceBatches(t.Context(), "in", 0, slices.Clone(batch)); err != nil {
				t.Fatal(err)
			}
			for where, want := range map[string][]string{"in/0": {"k own"}, wasmtest.CommandTopic + "/0": {"x to 0"}, wasmtest.CommandTopic + "/1": {"x to 1"}} {
				topicName, number, _ := strings.Cut(where, "/")
				if got, err := fetchAll(t, b, topicName, int32(number[0]-'0')); err != nil || !slices.Equal(got, want) {
					t.Errorf("%s: %q, %v, want %q", where, got, err, want)
				}
			}
			dead, err := fetchAll(t, b, "dead", 0)
			if policy != abi.OnErrorDeadLetter {
				dead = trapping
			}
			if err != nil || !slices.Equal(dead, trapping) {
				t.Errorf("dead letters %q, %v", dead, err)
			}
		})
	}
}

// halfRouted is a batch with a record for each of two partitions that it is routed to, one of its own, and many
// that make the module fail.
func halfRouted(t testing.TB) []byte {
	records := []record.Record{{Timestamp: 1, Value: []byte("k own")}}
	for number := range int32(2) {
		for i := 0; ; i++ {
			if key := fmt.Append(nil, i); record.PartitionForKey(key, 2) == number {
				records = append(records, record.Record{Timestamp: 1, Key: key, Value: fmt.Append(nil, "x to ", number)})
				break
			}
		}
	}
	records = append(records, recordtest.Values(trapping...)...)
	return recordtest.Build(t, recordtest.Sequence(77, 0, 0), records...)
}

// TestViewThroughAFailingModule: however often a module fails, a view passes over no record that it would keep.
func TestViewThroughAFailingModule(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.Put(t, b, "orders", 0, trapping...)
	brokertest.Put(t, b, "orders", 0, "keep")
	brokertest.Put(t, b, "orders", 0, trapping...)
	brokertest.Put(t, b, "orders", 0, "keep too")
	brokertest.Put(t, b, "orders", 0, trapping...)
	if _, _, err := b.PutView(t.Context(), "seen", api.ViewSpec{Topic: "orders", Stages: dropping(brokertest.PushCommands(t, b))}, nil); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if got, err := fetchAll(t, b, "seen", 0); err != nil || !slices.Equal(got, []string{"keep", "keep too"}) {
			t.Fatalf("the view shows %q, %v", got, err)
		}
	}
}

// TestFailuresAreTold: a pipeline, a view and a derivation say what their stages failed on.
func TestFailuresAreTold(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.MakeTopic(t, b, "derived", 1)
	stages := brokertest.PushCommands(t, b)
	brokertest.Put(t, b, "orders", 0, trapping...)
	if _, _, err := b.SetPipeline(t.Context(), "orders", api.PipelineSpec{Stages: stages}, nil); err != nil {
		t.Fatal(err)
	}
	if _, _, err := b.PutView(t.Context(), "seen", api.ViewSpec{Topic: "orders", Stages: dropping(stages)}, nil); err != nil {
		t.Fatal(err)
	}
	if _, _, err := b.PutDerivation(t.Context(), "derive", api.DerivationSpec{Topic: "orders", Output: "derived", Stages: dropping(stages)}, nil); err != nil {
		t.Fatal(err)
	}
	failures := map[string]func() ([]api.StageFailures, error){
		"pipeline": func() ([]api.StageFailures, error) {
			p, err := b.Pipeline(t.Context(), "orders")
			return p.Failures, err
		},
		"view": func() ([]api.StageFailures, error) { v, err := b.View(t.Context(), "seen"); return v.Failures, err },
		"derivation": func() ([]api.StageFailures, error) {
			d, err := b.Derivation(t.Context(), "derive")
			for err == nil && d.Progress[0].Lag > 0 {
				d, err = b.Derivation(t.Context(), "derive")
			}
			return d.Failures, err
		},
	}
	for _, kind := range []string{"pipeline", "view"} {
		if list, err := failures[kind](); err != nil || len(list) != 0 {
			t.Errorf("%s: %+v, %v, although nothing went through it", kind, list, err)
		}
	}
	brokertest.Put(t, b, "orders", 0, trapping...) // all are rejected
	if _, err := fetchAll(t, b, "seen", 0); err != nil {
		t.Fatal(err)
	}
	for kind, read := range failures {
		list, err := read()
		if err != nil || len(list) != 1 {
			t.Errorf("%s: %+v, %v", kind, list, err)
			continue
		}
		f := list[0]
		if f.Stage != 0 || f.Module != "commands@1" || f.Records != int64(len(trapping)) || !f.BreakerOpen ||
			time.Since(f.LastAt) > time.Hour || !strings.Contains(f.LastError, "unreachable") {
			t.Errorf("%s: %+v", kind, f)
		}
	}
}

// dropping returns stages that discard the records on which they fail.
func dropping(stages []api.Stage) []api.Stage {
	stages = slices.Clone(stages)
	for i := range stages {
		stages[i].OnError = api.OnErrorDrop
	}
	return stages
}
