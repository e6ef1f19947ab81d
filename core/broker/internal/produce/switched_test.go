package produce_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// switchWithView deploys a change together with a new view of a topic.
func (p *routingProducer) switchWithView(change api.DeploymentChange, topic string) {
	p.t.Helper()
	deployments := broker.Deployments{Broker: p.b.Broker}
	d, err := deployments.Begin(p.t.Context(), api.DeploymentStart{})
	if err == nil {
		ctx, stop := context.WithCancel(p.t.Context())
		var renewals sync.WaitGroup
		defer renewals.Wait()
		defer stop()
		renewals.Go(func() { // as every client must, because the switch compiles modules
			for ctx.Err() == nil && deployments.Renew(ctx, d.ID) == nil {
				request.Rest(ctx, time.Duration(d.LeaseMS)*time.Millisecond/10)
			}
		})
		_, err = deployments.Switch(p.t.Context(), d.ID, api.DeploymentSwitch{AllowMixed: []string{"v"}, Changes: []api.DeploymentChange{
			change, {Kind: "view", Name: "v", View: &api.ViewSpec{Topic: topic, Stages: []api.Stage{{Module: "pass"}}}},
		}})
	}
	if err == nil {
		err = deployments.End(p.t.Context(), d.ID)
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

// The first attempt writes the record's copy, and the broker dies before it appends the record itself.
func TestPartlyRoutedWebhookPassesTheNewFlow(t *testing.T) {
	replace := func(p *routingProducer, stages ...api.Stage) {
		p.switchWithView(api.DeploymentChange{Kind: "pipeline", Name: "in", Pipeline: &api.PipelineSpec{Stages: stages}}, "in")
	}
	route := func(n int, copied bool) api.Stage {
		return api.Stage{Module: "route", Config: fmt.Appendf(nil, `{"routes":[{"when":"value.n == %d","to":%q}],"copy":%t}`, n, wasmtest.CommandTopic, copied)}
	}
	split := api.Stage{Module: "split", Config: []byte(`{"field":"items"}`)}
	spread := []api.Stage{split, {Module: "rekey", Config: []byte(`{"fields":["k"]}`)}, route(1, false)}
	const inFirst, inLast = `{"n":1,"k":"f"}`, `{"n":1,"k":"i"}` // by the partitions of their keys
	const one, two = `{"n":1}`, `{"n":2}`
	for name, c := range map[string]partlyRoutedWebhook{
		"no pipeline": {value: "c", own: "c", routed: []string{"c"}, change: func(p *routingProducer) {
			p.switchWithView(api.DeploymentChange{Kind: "pipeline", Name: "in", Delete: true}, "in")
		}},
		"the same route": {value: "c", own: "c", routed: []string{"c"}, change: func(p *routingProducer) {
			replace(p, brokertest.Commands(p.t, p.b))
		}},
		"the old module is deleted, so its records are unknown": {value: "c", routed: []string{"c"}, refused: true, change: func(p *routingProducer) {
			replace(p, brokertest.Commands(p.t, p.b))
			if err := p.b.DeleteModule(p.t.Context(), "first", 0); err != nil {
				p.t.Fatal(err)
			}
		}},
		"a changed record": {
			stages: []api.Stage{route(1, true)}, value: one, own: two, routed: []string{one},
			change: func(p *routingProducer) {
				replace(p, api.Stage{Module: "enrich", Config: []byte(`{"by":"value.n","table":{"1":2},"field":"n"}`)}, route(2, true))
			},
		},
		"one of two partitions": {
			stages: spread, value: `{"items":[` + inFirst + "," + inLast + `,{"n":2,"k":"a"}]}`, own: `{"n":2,"k":"a"}`, routed: []string{inFirst, inLast},
			change: func(p *routingProducer) { replace(p, append(slices.Clip(spread), api.Stage{Module: "pass"})...) },
		},
		"another part": {
			stages: []api.Stage{split, route(1, false)}, value: `{"items":[` + one + "," + two + "]}", own: two, routed: []string{one},
			change:  func(p *routingProducer) { replace(p, split, route(2, false)) },
			refused: true, restore: func(p *routingProducer) { replace(p, split, route(1, false)) },
		},
	} {
		t.Run(name, c.test)
	}
}

// partlyRoutedWebhook is a webhook whose first routed record is stored before a change. stages replace the default pipeline.
type partlyRoutedWebhook struct {
	stages     []api.Stage
	value, own string
	routed     []string
	change     func(*routingProducer)
	refused    bool                   // after the change
	restore    func(*routingProducer) // ends the refusal; may be nil
}

func (c partlyRoutedWebhook) test(t *testing.T) {
	p := newRoutingProducer(t, 1)
	defer p.close()
	if c.stages != nil {
		brokertest.SetPipeline(t, p.b, "in", c.stages...)
	}
	if _, err := p.b.AlterTopic(t.Context(), wasmtest.CommandTopic, api.TopicChange{Partitions: 3}); err != nil {
		t.Fatal(err)
	}
	send := func() error {
		result, err := p.b.Parts.Writer.ProduceWebhook(t.Context(), "in", "id", record.Record{Value: []byte(c.value), Timestamp: 1})
		if err == nil && result.Partitions[0].Error != nil {
			return result.Partitions[0].Error
		}
		return err
	}
	if !p.b.Parts.Writer.Workers.TryAcquire(produce.MaxRouteWorkers) { // the appends then follow each other
		t.Fatal("an idle broker has no workers")
	}
	var appends atomic.Int32 // after the restart, they are concurrent
	p.onPhase.Store(new(func(name string) {
		if !strings.Contains(name, "append") {
			return
		}
		if appends.Add(1) == 2 {
			p.alive.Store(0)
		}
	}))
	if send() == nil {
		t.Fatal("the broker has survived")
	}
	p.close()
	p.alive.Store(-1)
	p.open()
	brokertest.WantValues(t, brokertest.ReadAll(t, p.b, wasmtest.CommandTopic, 3), c.routed[0])
	c.change(p)
	if c.refused {
		for range 2 {
			brokertest.WantError(t, send(), errcode.RoutingChanged)
		}
		brokertest.WantValues(t, brokertest.ReadAll(t, p.b, "in", 1))
		brokertest.WantValues(t, brokertest.ReadAll(t, p.b, wasmtest.CommandTopic, 3), c.routed[0])
		if c.restore == nil {
			return
		}
		c.restore(p)
	}
	for range 2 { // the second is a duplicate
		if err := send(); err != nil {
			t.Fatal(err)
		}
	}
	brokertest.WantValues(t, brokertest.ReadAll(t, p.b, "in", 1), c.own)
	brokertest.WantValues(t, brokertest.ReadAll(t, p.b, wasmtest.CommandTopic, 3), c.routed...)
}
