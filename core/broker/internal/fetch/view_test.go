package fetch_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestViewAnswerOwnsItsBuffer: batches that a view leaves unchanged are answered in the buffer that they were read into, which no
// other fetch may get before the answer is released.
func TestViewAnswerOwnsItsBuffer(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	brokertest.MakeTopic(t, b, "orders", 1)
	if _, _, err := b.PutView(t.Context(), "seen", api.ViewSpec{Topic: "orders", Stages: []api.Stage{brokertest.Commands(t, b)}}, nil); err != nil {
		t.Fatal(err)
	}
	var answers [][]byte
	for i := range int64(10) {
		brokertest.Produce(t, b, "orders", 0, fmt.Sprint("keep", i))
		resp, err := b.Fetch(t.Context(), broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "seen", Offset: i}}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(resp.Release)
		answers = append(answers, resp.Partitions[0].Batches)
	}
	for i, batches := range answers {
		if got := recordtest.Read(t, batches); len(got) != 1 || got[0].Offset != int64(i) {
			t.Errorf("answer %d has %+v", i, got)
		}
	}
}

// TestViewShowsWhatThePipelineLeaves: offsets stay the source's, the topic keeps everything, and a name
// that is a view's takes no records.
func TestViewShowsWhatThePipelineLeaves(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.Produce(t, b, "orders", 0, "keep", "drop", "emitx", "t", "keep too")
	brokertest.Produce(t, b, "orders", 0, "d")
	stage := brokertest.Commands(t, b)
	stage.OnError = api.OnErrorDrop
	if _, _, err := b.PutView(t.Context(), "seen", api.ViewSpec{Topic: "orders", Stages: []api.Stage{stage}}, nil); err != nil {
		t.Fatal(err)
	}
	got, next := brokertest.Read(t, b, "seen", 0, 0)
	brokertest.WantValues(t, got, "keep", "emit", "keep too") // what failed is left out
	if next != 6 {
		t.Errorf("the view was scanned to %d, want 6: what it leaves out counts too", next)
	}
	got, next = brokertest.Read(t, b, "seen", 0, 5)
	brokertest.WantValues(t, got)
	if next != 6 {
		t.Errorf("a batch of which nothing is left leads to %d, want 6", next)
	}
	got, _ = brokertest.Read(t, b, "orders", 0, 0)
	brokertest.WantValues(t, got, "keep", "drop", "emitx", "t", "keep too", "d")
	_, err := b.ProduceBatches(t.Context(), "seen", 0, brokertest.Batch(t, "a"))
	brokertest.WantError(t, err, errcode.ViewReadOnly)
	if err := b.DeleteView(t.Context(), "seen", nil); err != nil {
		t.Fatal(err)
	}
	resp, err := b.Fetch(t.Context(), brokertest.FetchOf("seen", 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	brokertest.WantError(t, resp.Partitions[0].Err, errcode.UnknownTopicOrPartition)
}

// TestViewAnswersKeepTheirBytes holds many answers at once: what one of them points to must not be
// another's.
func TestViewAnswersKeepTheirBytes(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	stage := brokertest.Push(t, b, "identity", wasmtest.Identity())
	const topics = 8
	for i := range topics {
		name := fmt.Sprint("topic", i)
		brokertest.MakeTopic(t, b, name, 1)
		brokertest.Produce(t, b, name, 0, fmt.Sprint("value of ", i))
		if _, _, err := b.PutView(t.Context(), "view-of-"+name, api.ViewSpec{Topic: name, Stages: []api.Stage{stage}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	for range 20 {
		var answers []*broker.FetchResponse
		for i := range topics {
			name := fmt.Sprint("topic", i)
			if i%2 == 0 {
				name = "view-of-" + name
			}
			resp, err := b.Fetch(t.Context(), brokertest.FetchOf(name, 0, 0))
			if err != nil {
				t.Fatal(err)
			}
			answers = append(answers, resp)
		}
		for i, resp := range answers {
			brokertest.WantValues(t, recordtest.ValuesOf(t, resp.Partitions[0].Batches), fmt.Sprint("value of ", i))
		}
		for _, resp := range answers {
			resp.Release()
		}
	}
}

func TestAdHocPipeline(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.Produce(t, b, "orders", 0, "ed", "keep", "d", "ekeepx")
	stage := brokertest.Commands(t, b)
	if _, _, err := b.PutView(t.Context(), "seen", api.ViewSpec{Topic: "orders", Stages: []api.Stage{stage}}, nil); err != nil {
		t.Fatal(err)
	}
	fetch := func(topic string, stages ...api.Stage) broker.FetchedPartition {
		t.Helper()
		req := brokertest.FetchOf(topic, 0, 0)
		req.Partitions[0].Stages = stages
		resp, err := b.Fetch(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Release()
		p := resp.Partitions[0]
		p.Batches = slices.Clone(p.Batches)
		return p
	}
	p := fetch("orders", stage, stage) // "ed" becomes "e", of which the second stage leaves ""
	if p.Err != nil {
		t.Fatal(p.Err)
	}
	brokertest.WantValues(t, recordtest.ValuesOf(t, p.Batches), "", "keep", "ekee")
	if p.NextOffset != 4 {
		t.Errorf("scanned to %d, want 4", p.NextOffset)
	}
	brokertest.WantError(t, fetch("seen", stage).Err, errcode.InvalidRequest)
	brokertest.WantError(t, fetch("orders", api.Stage{Module: "nothing"}).Err, errcode.UnknownModule)
	bad := stage
	bad.Config = json.RawMessage(`[`)
	brokertest.WantError(t, fetch("orders", bad).Err, errcode.InvalidPipeline)
	many := slices.Repeat([]api.Stage{stage}, api.MaxStages+1)
	brokertest.WantError(t, fetch("orders", many...).Err, errcode.InvalidPipeline)
}

// TestScanTimeCoversAllPartitions: after the limit a fetch runs one batch, even if the view drops all of it.
func TestScanTimeCoversAllPartitions(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	brokertest.MakeTopic(t, b, "orders", 3)
	for _, partition := range []int32{1, 1, 2} {
		brokertest.Produce(t, b, "orders", partition, "drop")
	}
	if _, _, err := b.PutView(t.Context(), "seen", api.ViewSpec{Topic: "orders", Stages: []api.Stage{brokertest.Commands(t, b)}}, nil); err != nil {
		t.Fatal(err)
	}
	for limit, want := range map[time.Duration][]int64{-time.Second: {0, 1, 0}, time.Hour: {0, 2, 1}} {
		req := broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "seen"}, {Topic: "seen", Partition: 1}, {Topic: "seen", Partition: 2}}}
		sources := b.Parts.Reader.OpenSources(t.Context(), &req)
		resp, _, final, err := b.Parts.Reader.Read(t.Context(), req, sources, limit)
		if err != nil {
			t.Fatal(err)
		}
		var next []int64
		for _, p := range resp.Partitions {
			next = append(next, p.NextOffset)
		}
		if !slices.Equal(next, want) || final != (limit < 0) {
			t.Errorf("limit %v: scanned to %v, final %v; want %v", limit, next, final, want)
		}
		if left := sources[2].Until().Sub(sources[1].Until()); limit > 0 && (left < limit/3 || left > limit/2) {
			t.Errorf("the first of two partitions with records leaves %v of %v to the second", left, limit)
		}
		resp.Release()
		fetch.CloseSources(sources)
	}
}
