package produce_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// The pipeline of "in" follows the first byte of a value (wasmtest.Commands), that of "other" the second, and that of
// "dead" the third. The command e removes the last byte, so a value shows how often it has passed a pipeline.
const other = wasmtest.CommandTopic

func byByte(at int, deadLetters string) []api.Stage {
	s := api.Stage{Module: fmt.Sprint("byte", at), DeadLetterTopic: deadLetters}
	if deadLetters != "" {
		s.OnError = api.OnErrorDeadLetter
	}
	return []api.Stage{s}
}

func pushByByte(t *testing.T, b *brokertest.Broker) {
	brokertest.GiveOutIDs(t, b)
	for at := range 3 {
		brokertest.Push(t, b, fmt.Sprint("byte", at), wasmtest.Commands(at))
	}
}

func startInbound(t *testing.T) *brokertest.Broker {
	b := brokertest.Start(t, broker.Options{})
	pushByByte(t, b)
	for _, name := range []string{"in", other, "dead", "source"} {
		brokertest.MakeTopic(t, b, name, 1)
	}
	brokertest.SetPipeline(t, b, "in", byByte(0, "")...)
	return b
}

func setForAll(t *testing.T, b *brokertest.Broker, topic string, stages []api.Stage) *api.Pipeline {
	t.Helper()
	p, _, err := b.SetPipeline(t.Context(), topic, api.PipelineSpec{Stages: stages}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func wantTopic(t *testing.T, b *brokertest.Broker, topic string, want ...string) {
	t.Helper()
	info, err := b.Topic(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(want)
	if got := brokertest.ReadAll(t, b, topic, info.Partitions); !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

// sequenced is a batch of producer 1, or of no producer if sequence is negative. Its keys count from 0.
func sequenced(t *testing.T, sequence int32, values ...string) []byte {
	batch := record.Batch(brokertest.Batch(t, values...))
	if sequence >= 0 {
		batch.SetProducer(record.Producer{ID: 1, BaseSequence: sequence})
	}
	return batch
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for until := time.Now().Add(time.Minute); !done(); <-time.After(10 * time.Millisecond) {
		if time.Now().After(until) {
			t.Fatalf("not within a minute: %s", what)
		}
	}
}

func TestRoutedRecordsPassTheDestination(t *testing.T) {
	for _, sequence := range []int32{-1, 0} {
		b := startInbound(t)
		setForAll(t, b, other, byByte(1, "dead"))
		setForAll(t, b, "dead", byByte(2, ""))
		values := []string{"k", "xe..", "xk..", "xd..", "xF..", "xre..", "xte..", "xxe..", "xrd.."}
		for range 1 + 2*(sequence+1) {
			result, err := b.ProduceBatches(t.Context(), "in", 0, sequenced(t, sequence, values...))
			if err != nil || len(result.Routed) != len(values)-1 || result.Routed[0].Offset != -1 {
				t.Fatalf("%+v, %v", result, err)
			}
		}
		wantTopic(t, b, "in", "k")
		wantTopic(t, b, other, "xe.", "xk..", "xF..", "xF..")
		wantTopic(t, b, "dead", "xre.", "xte.", "xxe.")
	}
}

func TestRoutedOffsetsAndDeadLettersOfTheSender(t *testing.T) {
	b := startInbound(t)
	brokertest.SetPipeline(t, b, "in", byByte(0, "dead")...)
	setForAll(t, b, other, byByte(1, ""))
	setForAll(t, b, "dead", byByte(2, ""))
	brokertest.Produce(t, b, "in", 0, "xk")
	want := []broker.RoutedRecord{{Index: 0, Topic: other, Offset: 1}, {Index: 1, Topic: "dead"}}
	if got := brokertest.Produce(t, b, "in", 0, "xe..", "r.e..").Routed; !slices.Equal(got, want) {
		t.Errorf("routed %+v, want %+v", got, want)
	}
	wantTopic(t, b, "dead", "r.e.")
}

func TestRejectionAtTheDestinationRefusesTheBatch(t *testing.T) {
	for _, sequence := range []int32{-1, 0} {
		b := startInbound(t)
		brokertest.SetPipeline(t, b, "in", byByte(0, "dead")...)
		setForAll(t, b, other, byByte(1, ""))
		for _, bad := range []string{"xr", "xt", "xx"} {
			_, err := b.ProduceBatches(t.Context(), "in", 0, sequenced(t, sequence, "r", "k", "xk", bad))
			if e := brokertest.WantCode(t, bad, err, errcode.InvalidRecord); !strings.Contains(e.Detail, `"other" rejected record 3`) {
				t.Error(e)
			}
		}
		if _, err := b.ProduceBatches(t.Context(), "in", 0, sequenced(t, sequence, "r2", "k2", "xk2")); err != nil {
			t.Fatal(err)
		}
		wantTopic(t, b, "in", "k2")
		wantTopic(t, b, other, "xk2")
		wantTopic(t, b, "dead", "r2")
	}
}

// TestRetryUsesTheCurrentPipeline: the pipeline is set while one of two partitions has its share of a batch.
func TestRetryUsesTheCurrentPipeline(t *testing.T) {
	b := startInbound(t)
	if _, err := b.AlterTopic(t.Context(), other, api.TopicChange{Partitions: 2}); err != nil {
		t.Fatal(err)
	}
	var values, want []string
	for key := range 10 {
		values = append(values, fmt.Sprintf("xer%d.", key))
		want = append(want, values[key][:5-record.PartitionForKey(fmt.Append(nil, key), 2)])
	}
	produce := func() error {
		_, err := b.ProduceBatches(t.Context(), "in", 0, sequenced(t, 0, values...))
		return err
	}
	back := brokertest.Move(t, b, other, 1, catalog.Place{Others: catalog.NewOthers(catalog.Remote{ID: "2"})})
	brokertest.WantCode(t, "first attempt", produce(), errcode.NotLeaderOrFollower)
	back()
	setForAll(t, b, other, byByte(2, ""))
	brokertest.WantCode(t, "a rejection must not free the sequences", produce(), errcode.RequestTimedOut)
	setForAll(t, b, other, byByte(1, ""))
	for range 2 {
		if err := produce(); err != nil {
			t.Fatal(err)
		}
	}
	wantTopic(t, b, other, want...)
}

func TestTransactionCoversTheDestination(t *testing.T) {
	b := startInbound(t)
	setForAll(t, b, other, byByte(1, "dead"))
	for _, commit := range []bool{false, true} {
		tx, err := b.InitTransactions(t.Context(), "shop", api.TransactionInit{})
		if err != nil {
			t.Fatal(err)
		}
		batch := brokertest.Batch(t, fmt.Sprint("xe", commit, "."), fmt.Sprint("xr", commit))
		if _, err := b.ProduceBatchesIn(t.Context(), tx, "in", 0, batch); err != nil {
			t.Fatal(err)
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
	eventually(t, "the commit", func() bool {
		return len(brokertest.ReadAll(t, b, other, 1)) > 0 && len(brokertest.ReadAll(t, b, "dead", 1)) > 0
	})
	wantTopic(t, b, other, "xetrue")
	wantTopic(t, b, "dead", "xrtrue")
}

func deriveCopy(t *testing.T, b *brokertest.Broker, stages []api.Stage) *api.Derivation {
	t.Helper()
	d, _, err := b.PutDerivation(t.Context(), "copy", api.DerivationSpec{Topic: "source", Output: other, Stages: stages}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func awaitProgress(t *testing.T, b *brokertest.Broker, next int64, problem string) {
	t.Helper()
	eventually(t, fmt.Sprintf("offset %d, error %q", next, problem), func() bool {
		d, err := b.Derivation(t.Context(), "copy")
		return err == nil && len(d.Progress) == 1 && d.Progress[0].NextOffset == next &&
			strings.Contains(d.Progress[0].Error, problem)
	})
}

func TestDerivationWaitsAtARejectedRecord(t *testing.T) {
	for name, remedy := range map[string]func(*brokertest.Broker){
		"destination": func(b *brokertest.Broker) { setForAll(t, b, other, byByte(1, "dead")) },
		"derivation":  func(b *brokertest.Broker) { deriveCopy(t, b, byByte(2, "dead")) },
	} {
		t.Log(name)
		b := startInbound(t)
		setForAll(t, b, other, byByte(1, ""))
		deriveCopy(t, b, byByte(0, "dead"))
		brokertest.Produce(t, b, "source", 0, "kd")
		awaitProgress(t, b, 1, "")
		brokertest.Produce(t, b, "source", 0, "ke..", "krr", "r.r")
		awaitProgress(t, b, 1, "rejected the record at source offset 2")
		wantTopic(t, b, other)
		wantTopic(t, b, "dead")
		remedy(b)
		awaitProgress(t, b, 4, "")
		wantTopic(t, b, other, "ke.")
		wantTopic(t, b, "dead", "krr", "r.r")
	}
}

func TestCyclesThroughDestinationsEnd(t *testing.T) {
	b := startInbound(t)
	setForAll(t, b, other, byByte(1, "dead"))
	setForAll(t, b, "dead", byByte(2, other))
	_, err := b.ProduceBatches(t.Context(), "in", 0, brokertest.Batch(t, "xrr"))
	if e := brokertest.WantCode(t, "dead letters", err, errcode.InvalidPipeline); !strings.Contains(e.Detail, "other -> dead -> other") {
		t.Error(e)
	}

	setForAll(t, b, other, append(byByte(0, ""), byByte(0, "")...))
	if result, _ := b.ProduceBatches(t.Context(), other, 0, brokertest.Batch(t, "x", "k")); len(result.Rejected) != 1 {
		t.Errorf("a route to the pipeline's own topic that skips a stage: %+v", result)
	}

	setForAll(t, b, other, byByte(1, "source"))
	deriveCopy(t, b, byByte(0, ""))
	brokertest.Produce(t, b, "source", 0, "kr")
	awaitProgress(t, b, 16, "break the cycle")
}

func TestQueueLetterPassesEachPipelineOnce(t *testing.T) {
	b := startInbound(t)
	setForAll(t, b, "in", byByte(0, ""))
	setForAll(t, b, other, byByte(1, ""))
	brokertest.Produce(t, b, "source", 0, "e..", "xe..")
	spec := api.QueueSpec{Topic: "source", DeadLetterTopic: "in"}
	if _, _, err := b.PutQueue(t.Context(), "jobs", spec, broker.OffsetSpec{At: broker.OffsetEarliest}); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		job, err := b.Receive(t.Context(), "jobs", queues.Want{Wait: time.Minute})
		if err == nil {
			err = b.Settle(t.Context(), "jobs", queuestate.Reject, api.QueueSettle{Receipts: []string{job.Receipts()[0].String()}})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	brokertest.WantValues(t, brokertest.ReadN(t, b, "in", 0, 1), "e.")
	brokertest.WantValues(t, brokertest.ReadN(t, b, other, 0, 1), "xe.")
}

// TestLeaderRefusesAnotherVersion: the sender has not loaded the pipeline that the destination's leader has.
func TestLeaderRefusesAnotherVersion(t *testing.T) {
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "in", 1)
	c.MakeTopic(t, other, 1)
	c.Lead(t, other, 0, 1)
	sender, leader := c.Brokers[0], c.Brokers[1]
	pushByByte(t, sender)
	pushByByte(t, leader)
	brokertest.SetPipeline(t, sender, "in", byByte(0, "")...)
	setForAll(t, leader, other, byByte(1, ""))

	topic, _ := sender.Parts.Writer.Topic(other)
	to, err := sender.Parts.Writer.Find(topic, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, to.Through = range []uint64{0, 2} {
		_, err = to.Append(t.Context(), partition.Append{Data: recordtest.Batch(t, "raw")})
		brokertest.WantCode(t, "an append past the pipeline", err, errcode.VersionConflict)
	}

	refused, done := make(chan struct{}, 1), make(chan error)
	c.Mu.Lock()
	c.Lose = func(_ raft.ServerID, answered bool) error {
		if answered && len(refused) == 0 {
			refused <- struct{}{}
		}
		return nil
	}
	c.Mu.Unlock()
	sender.Parts.Leaders.Wait = time.Minute
	go func() {
		_, err := sender.ProduceBatches(t.Context(), "in", 0, brokertest.Batch(t, "xe.."))
		done <- err
	}()
	<-refused
	setForAll(t, sender, other, byByte(1, ""))
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	wantTopic(t, leader, other, "xe.")
}

func wantWarnings(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("warnings %q, want %q", got, want)
	}
}

func TestBypassWarnings(t *testing.T) {
	b := startInbound(t)
	set := func(topic string, spec api.PipelineSpec) []string {
		spec.AllWrites = cmp.Or(spec.AllWrites, new(false))
		p, _, err := b.SetPipeline(t.Context(), topic, spec, nil)
		if err != nil {
			t.Fatal(err)
		}
		return p.Warnings
	}
	router := api.PipelineSpec{Stages: byByte(0, "dead")}
	router.Stages[0].Config = []byte(`{"routes":[{"to":"other"}]}`)
	const (
		routed  = `any records routed by the pipeline of topic "in" bypass the pipeline of topic "other"`
		letters = `dead letters from the pipeline of topic "in" bypass the pipeline of topic "dead"`
		derived = `records from derivation "copy" bypass the pipeline of topic "other"`
	)
	wantWarnings(t, set("in", router))
	wantWarnings(t, deriveCopy(t, b, byByte(0, "")).Warnings)
	wantWarnings(t, set(other, api.PipelineSpec{Stages: byByte(1, "")}), routed, derived)
	wantWarnings(t, set("dead", api.PipelineSpec{Candidate: &api.CandidateSpec{Stages: byByte(2, ""), Percent: 5}}), letters)
	wantWarnings(t, set("in", router), routed, letters)
	wantWarnings(t, set("in", api.PipelineSpec{Candidate: &api.CandidateSpec{Stages: router.Stages}}), routed, letters)
	wantWarnings(t, deriveCopy(t, b, byByte(2, "")).Warnings, derived)

	brokertest.SetPipeline(t, b, "in", byByte(0, "")...) // only its records show the route
	brokertest.Produce(t, b, "in", 0, "xe.", "xe.")
	wantTopic(t, b, other, "xe.", "xe.")
	p, err := b.Pipeline(t.Context(), other)
	if err != nil {
		t.Fatal(err)
	}
	wantWarnings(t, p.Warnings, "2 records from other topics have bypassed", routed, derived)
	wantWarnings(t, set(other, api.PipelineSpec{Stages: byByte(1, ""), AllWrites: new(true)}))
	router.AllWrites = new(true)
	wantWarnings(t, set("in", router), letters)
	if _, _, err := b.PutDerivation(t.Context(), "feed", api.DerivationSpec{Topic: "source", Output: "in", Stages: byByte(2, "")}, nil); err != nil {
		t.Fatal(err)
	}
	wantWarnings(t, set("in", router), letters, `the pipeline of topic "in" may route to "other"`)
}

func TestRolloutsKeepAllWrites(t *testing.T) {
	b := startInbound(t)
	setForAll(t, b, other, byByte(2, ""))
	canary := api.PipelineSpec{Stages: byByte(2, ""), Candidate: &api.CandidateSpec{Stages: byByte(1, ""), Percent: 100}}
	rollback := func() error { _, _, err := b.RollbackPipeline(t.Context(), other, 0, nil); return err }
	var want []string
	for i, change := range []func() error{
		func() error { _, _, err := b.SetPipeline(t.Context(), other, canary, nil); return err },
		func() error { _, err := b.PromotePipeline(t.Context(), other, nil); return err },
		rollback,
		func() error { return cmp.Or(b.DeletePipeline(t.Context(), other, nil), rollback()) },
	} {
		if err := change(); err != nil {
			t.Fatal(err)
		}
		want = append(want, fmt.Sprint("xee", i))
		brokertest.Produce(t, b, "in", 0, want[i]+".")
	}
	wantTopic(t, b, other, want...)
}
