package admin_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestSwitchUnderLoad: while pipelines are set, tried, promoted and rolled back, no request fails, and every record has been
// through one version.
func TestSwitchUnderLoad(t *testing.T) {
	b := brokertest.OpenWith(t, broker.Options{DataDir: t.TempDir()})
	brokertest.MakeTopic(t, b, "orders", 2)
	first := brokertest.Commands(t, b)
	second := first
	second.Config = []byte(`{"version":2}`)
	set := func(spec api.PipelineSpec) {
		t.Helper()
		if _, _, err := b.SetPipeline(t.Context(), "orders", spec, nil); err != nil {
			t.Fatal(err)
		}
	}
	set(api.PipelineSpec{Stages: []api.Stage{first}})
	var sent atomic.Int64
	var load sync.WaitGroup
	stop := make(chan struct{})
	for worker := range 4 {
		load.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				r, err := b.ProduceRecords(t.Context(), "orders", []broker.InputRecord{{
					Record: record.Record{Key: fmt.Append(nil, worker, n), Value: []byte("ek")}, Partition: broker.AnyPartition,
				}})
				if err != nil || r.Partitions[0].Error != nil || r.Partitions[0].Count != 1 {
					t.Errorf("%+v, %v", r, err)
					return
				}
				sent.Add(1)
			}
		})
	}
	for round := range 20 {
		before := sent.Load()
		set(api.PipelineSpec{Stages: []api.Stage{first}, Candidate: &api.CandidateSpec{Stages: []api.Stage{second}}})
		set(api.PipelineSpec{Stages: []api.Stage{first}, Candidate: &api.CandidateSpec{Stages: []api.Stage{second}, Percent: 50}})
		if _, err := b.PromotePipeline(t.Context(), "orders", nil); err != nil {
			t.Fatal(err)
		}
		if p, _, err := b.RollbackPipeline(t.Context(), "orders", 0, nil); err != nil || p.Candidate != nil || len(p.Stages[0].Config) > 0 {
			t.Fatalf("round %d, rolled back: %+v, %v", round, p, err)
		}
		for sent.Load() < before+10 && !t.Failed() {
		}
	}
	close(stop)
	load.Wait()
	total := int64(0)
	for number := range int32(2) {
		for offset, behind := int64(0), int64(-1); offset != behind; {
			behind = offset
			var values []string
			values, offset = brokertest.Read(t, b, "orders", number, offset)
			for _, value := range values {
				if value != "e" {
					t.Fatalf("a record became %q: each version takes one byte", value)
				}
			}
			total += int64(len(values))
		}
	}
	if total != sent.Load() {
		t.Errorf("%d records are there, %d were acknowledged", total, sent.Load())
	}
}

// TestCandidateOutlastsARestart: a broker that starts again gives a candidate its share, and goes on comparing one that has
// none; the modules of both cannot be deleted before.
func TestCandidateOutlastsARestart(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.OpenWith(t, broker.Options{DataDir: dir})
	brokertest.MakeTopic(t, b, "orders", 1)
	active := brokertest.Commands(t, b)
	if _, _, err := b.PutModule(t.Context(), "second", wasmtest.Commands(1)); err != nil {
		t.Fatal(err)
	}
	try := func(percent int) {
		t.Helper()
		candidate := &api.CandidateSpec{Stages: []api.Stage{{Module: "second"}}, Percent: percent}
		if _, _, err := b.SetPipeline(t.Context(), "orders", api.PipelineSpec{Stages: []api.Stage{active}, Candidate: candidate}, nil); err != nil {
			t.Fatal(err)
		}
		brokertest.CloseBroker(t, b)
		b = brokertest.OpenWith(t, broker.Options{DataDir: dir})
		if err := b.DeleteModule(t.Context(), "second", 0); !errcode.Is(err, errcode.ModuleInUse) {
			t.Errorf("the candidate's module is deleted: %v", err)
		}
	}
	try(100)
	brokertest.Produce(t, b, "orders", 0, "kd", "dk") // the candidate drops the first, the stages in force the second
	brokertest.WantValues(t, brokertest.ReadAll(t, b, "orders", 1), "dk")
	try(0)
	for found := new(api.Comparison); found.Compared == 0; {
		brokertest.Produce(t, b, "orders", 0, "kd")
		p, err := b.Pipeline(t.Context(), "orders")
		if err != nil {
			t.Fatal(err)
		}
		found = p.Candidate.Comparison
		if found.Differing != found.Compared {
			t.Errorf("compared: %+v", found)
		}
	}
	if p, _, err := b.RollbackPipeline(t.Context(), "orders", 0, nil); err != nil || p.Candidate != nil {
		t.Errorf("rolled back: %+v, %v", p, err)
	}
	if err := b.DeleteModule(t.Context(), "second", 0); err != nil {
		t.Error(err)
	}
}
