package produce_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// request opens a request for the next batch, which sees the pipeline as it is now, and returns how to go on.
func (p *routingProducer) request() func(ctx context.Context) error {
	p.t.Helper()
	r, err := p.b.Parts.Writer.Open("in")
	if err != nil {
		p.t.Fatal(err)
	}
	r.Unfence()
	return func(ctx context.Context) error {
		defer r.Close()
		body := p.batch()
		batches, err := r.Check(ctx, 0, body)
		if err != nil {
			return err
		}
		parts, err := r.Distribute(ctx, 0, batches)
		if err != nil {
			return err
		}
		if _, err = r.Produce(ctx, parts, produce.Size{}); err == nil {
			p.sequence, p.values = p.sequence+10, p.values+10
		}
		return err
	}
}

// produceInPart produces the next batch, of which one of a topic's two partitions gets nothing.
func (p *routingProducer) produceInPart(topicName string, without int32) {
	p.t.Helper()
	back := brokertest.Move(p.t, p.b, topicName, without, catalog.Place{Others: catalog.NewOthers(catalog.Remote{ID: "2"})})
	defer back()
	brokertest.WantCode(p.t, "a batch for a partition that is elsewhere", p.produce(), errcode.NotLeaderOrFollower)
	if values, err := brokertest.FetchOne(p.t, p.b, topicName, 1-without); err != nil || len(values) == 0 {
		p.t.Fatalf("the other partition has nothing, %v", err)
	}
}

// TestOlderCopyFinishesTheNewer: of two copies of a batch the one that began with the older version of the pipeline, or
// with none, comes second, and finds a part of the batch routed by the version in force: it goes by that.
func TestOlderCopyFinishesTheNewer(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		p := newRoutingProducer(t, 1)
		if deleted {
			if err := p.b.DeletePipeline(t.Context(), "in", nil); err != nil {
				t.Fatal(err)
			}
		}
		older := p.request()
		p.setPipeline("second")
		p.produceInPart(wasmtest.CommandTopic, 1)
		if err := older(t.Context()); err != nil {
			t.Errorf("the older copy: %v", err)
		}
		p.check("in", wasmtest.CommandTopic)
		p.close()
	}
}

// TestVersionCannotBeLoadedNow: that a version which has routed a part of a batch cannot be loaded just now is not the
// end of its producer.
func TestVersionCannotBeLoadedNow(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	p.produceInPart(wasmtest.CommandTopic, 1)
	p.setPipeline("second")
	file := filepath.Join(p.dir, "modules", p.b.Parts.Meta.Image().Module("first", 1).SHA256+".wasm")
	p.close() // a module that is compiled needs no file
	if err := os.Rename(file, file+".away"); err != nil {
		t.Fatal(err)
	}
	p.open()
	if err := p.produce(); err == nil || errcode.Is(err, errcode.RoutingChanged) {
		t.Errorf("while the module cannot be read: %v", err)
	}
	if err := os.Rename(file+".away", file); err != nil {
		t.Fatal(err)
	}
	if err := p.produce(); err != nil {
		t.Fatal(err)
	}
	p.check("in", wasmtest.CommandTopic)
}

// TestRoutedTopicIsRemade: a topic that a batch is routed to is deleted, and made again, between two attempts, of which
// the first got as far as another topic. Its record goes to the dead-letter topic, although that got nothing before.
func TestRoutedTopicIsRemade(t *testing.T) {
	t.Run("alone", func(t *testing.T) { testRoutedTopicIsRemade(t) })
	t.Run("with another dead letter", func(t *testing.T) { testRoutedTopicIsRemade(t, "xmissing") })
}

func testRoutedTopicIsRemade(t *testing.T, letters ...string) {
	letters = append(letters, "xremade")
	b := brokertest.Start(t, broker.Options{})
	brokertest.GiveOutIDs(t, b)
	if _, _, err := b.PutModule(t.Context(), "router", wasmtest.RouteByValue()); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"in", "sound", "remade", "dead"} {
		brokertest.MakeTopic(t, b, name, 1)
	}
	stage := api.Stage{Module: "router", OnError: api.OnErrorDeadLetter, DeadLetterTopic: "dead"}
	if _, _, err := b.SetPipeline(t.Context(), "in", api.PipelineSpec{Stages: []api.Stage{stage}}, nil); err != nil {
		t.Fatal(err)
	}
	produce := func() error {
		batch := recordtest.Build(t, recordtest.Sequence(77, 0, 0), recordtest.Values(append([]string{"xsound"}, letters...)...)...)
		_, err := b.ProduceBatches(t.Context(), "in", 0, batch)
		return err
	}
	back := brokertest.Move(t, b, "remade", 0, catalog.Place{Others: catalog.NewOthers(catalog.Remote{ID: "2"})})
	brokertest.WantCode(t, "the first attempt", produce(), errcode.NotLeaderOrFollower)
	back()
	if err := b.DeleteTopic(t.Context(), "remade"); err != nil {
		t.Fatal(err)
	}
	brokertest.MakeTopic(t, b, "remade", 1)
	if err := produce(); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string][]string{"sound": {"xsound"}, "remade": nil, "dead": letters} {
		if got, err := brokertest.FetchOne(t, b, name, 0); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s has %q, %v; want %q", name, got, err, want)
		}
	}
}

// A Kafka batch that was routed in part cannot be refused. It waits for a deleted destination, and is finished if a
// topic soon has that name again.
func TestDirectBatchReachesARemadeTopic(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.GiveOutIDs(t, b)
	if _, _, err := b.PutModule(t.Context(), "router", wasmtest.RouteByValue()); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"in", "sound", "remade"} {
		brokertest.MakeTopic(t, b, name, 1)
	}
	set := func(config string) {
		stage := api.Stage{Module: "router", Config: []byte(config)}
		if _, _, err := b.SetPipeline(t.Context(), "in", api.PipelineSpec{Stages: []api.Stage{stage}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	produce := func() error {
		batch := recordtest.Build(t, recordtest.Sequence(77, 0, 0), recordtest.Values("xsound", "own", "xremade")...)
		_, err := broker.NewPartitions(b.Broker).Append(t.Context(), broker.DirectAppend{Topic: "in", Batch: batch})
		return err
	}
	unreachable := catalog.Place{Others: catalog.NewOthers(catalog.Remote{ID: "2"})}
	set(`{"version":1}`)
	back := brokertest.Move(t, b, "remade", 0, unreachable)
	brokertest.WantCode(t, "the first attempt", produce(), errcode.RequestTimedOut)
	back()
	if err := b.DeleteTopic(t.Context(), "remade"); err != nil {
		t.Fatal(err)
	}
	brokertest.WantCode(t, "without the topic", produce(), errcode.RequestTimedOut)
	brokertest.MakeTopic(t, b, "remade", 1)
	back = brokertest.Move(t, b, "remade", 0, unreachable)
	brokertest.WantCode(t, "while the new topic is unreachable", produce(), errcode.RequestTimedOut)
	back()
	set(`{"version":2}`)
	for range 2 {
		if err := produce(); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string][]string{"in": {"own"}, "sound": {"xsound"}, "remade": {"xremade"}} {
		if got, err := brokertest.FetchOne(t, b, name, 0); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s has %q, %v; want %q", name, got, err, want)
		}
	}
}

// TestTopicMadeBetweenAttempts: records go where the first attempt sent them, although the topic that their module names
// exists by now.
func TestTopicMadeBetweenAttempts(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	if err := p.b.DeleteTopic(t.Context(), wasmtest.CommandTopic); err != nil {
		t.Fatal(err)
	}
	p.produceInPart("dead", 1)
	brokertest.MakeTopic(t, p.b, wasmtest.CommandTopic, 1)
	if err := p.produce(); err != nil {
		t.Fatal(err)
	}
	p.check("in", "dead", wasmtest.CommandTopic)
}

// TestNewEpochLeavesAnUnavailablePlan: a producer that has given up a batch continues with its next epoch, although a
// destination of the replaced pipeline is unavailable.
func TestNewEpochLeavesAnUnavailablePlan(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	if err := p.produce(); err != nil {
		t.Fatal(err)
	}
	if err := p.b.DeletePipeline(t.Context(), "in", nil); err != nil {
		t.Fatal(err)
	}
	back := brokertest.Move(t, p.b, wasmtest.CommandTopic, 1, catalog.Place{Others: catalog.NewOthers(catalog.Remote{ID: "2"})})
	defer back()
	brokertest.WantCode(t, "the same epoch", p.produce(), errcode.NotLeaderOrFollower)
	p.epoch, p.sequence = 1, 0
	if err := p.produce(); err != nil {
		t.Errorf("the next epoch: %v", err)
	}
}

// TestRetryAfterDeletion: a retry applies on_error to the records of a deleted topic only if it may not have stored them,
// and never routes them to a topic that would omit them.
func TestRetryAfterDeletion(t *testing.T) {
	const other = wasmtest.CommandTopic
	for name, test := range map[string]struct {
		onError     string
		unavailable string // in the first attempt
		values      []string
		want        map[string][]string
	}{
		"stored before": {api.OnErrorDeadLetter, "late", []string{"xgone", "xnever", "r"}, map[string][]string{"dead": {"xnever"}, "late": {"r"}}},
		"not stored":    {api.OnErrorSkip, "gone", []string{"x" + other, "xgone"}, map[string][]string{other: {"x" + other}, "late": {"xgone"}}},
	} {
		t.Run(name, func(t *testing.T) {
			b := brokertest.Start(t, broker.Options{})
			brokertest.GiveOutIDs(t, b)
			for name, wasm := range map[string][]byte{"router": wasmtest.RouteByValue(), "commands": wasmtest.Commands(0)} {
				if _, _, err := b.PutModule(t.Context(), name, wasm); err != nil {
					t.Fatal(err)
				}
			}
			for _, name := range []string{"in", "gone", other, "dead", "late"} {
				brokertest.MakeTopic(t, b, name, 1)
			}
			stages := []api.Stage{{Module: "router", OnError: test.onError}, {Module: "commands", OnError: api.OnErrorDeadLetter, DeadLetterTopic: "late"}}
			if test.onError == api.OnErrorDeadLetter {
				stages[0].DeadLetterTopic = "dead"
			}
			if _, _, err := b.SetPipeline(t.Context(), "in", api.PipelineSpec{Stages: stages}, nil); err != nil {
				t.Fatal(err)
			}
			batch := func() []byte {
				return recordtest.Build(t, recordtest.Sequence(77, 0, 0), recordtest.Values(test.values...)...)
			}
			back := brokertest.Move(t, b, test.unavailable, 0, catalog.Place{Others: catalog.NewOthers(catalog.Remote{ID: "2"})})
			_, err := b.ProduceBatches(t.Context(), "in", 0, batch())
			brokertest.WantCode(t, "the first attempt", err, errcode.NotLeaderOrFollower)
			back()
			if err := b.DeleteTopic(t.Context(), "gone"); err != nil {
				t.Fatal(err)
			}
			retry, err := b.ProduceBatches(t.Context(), "in", 0, batch())
			if err != nil {
				t.Fatal(err)
			}
			if test.unavailable != "gone" && !slices.ContainsFunc(retry.Routed, func(r broker.RoutedRecord) bool { return r.Topic == "gone" }) {
				t.Errorf("the response does not list the route that was written: %+v", retry)
			}
			for _, name := range []string{"in", other, "dead", "late"} {
				if got, err := brokertest.FetchOne(t, b, name, 0); err != nil || !slices.Equal(got, test.want[name]) {
					t.Errorf("%s has %q, %v; want %q", name, got, err, test.want[name])
				}
			}
		})
	}
}

// The rest of a batch must not pass the old pipeline and then a view that expects the new one.
func TestBatchIsNotFinishedAcrossASwitch(t *testing.T) {
	stages := []api.Stage{{Module: "pass"}}
	replaced := api.DeploymentChange{Kind: "pipeline", Name: "in", Pipeline: &api.PipelineSpec{Stages: stages}}
	for _, c := range []struct {
		topic    string
		pipeline api.DeploymentChange
		refused  bool
	}{
		{wasmtest.CommandTopic, replaced, true}, {"unrelated", replaced, false},
		{wasmtest.CommandTopic, api.DeploymentChange{Kind: "pipeline", Name: "in", Delete: true}, true},
	} {
		p := newRoutingProducer(t, 1)
		brokertest.MakeTopic(t, p.b, "unrelated", 1)
		p.produceInPart(wasmtest.CommandTopic, 1)
		p.switchWithView(c.pipeline, c.topic)
		if err := p.produce(); c.refused {
			brokertest.WantCode(t, "the retry", err, errcode.RoutingChanged)
		} else if err != nil {
			t.Errorf("the retry after an unrelated change: %v", err)
		}
		p.close()
	}
}
