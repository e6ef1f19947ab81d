package deploy_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

// keep returns when the state of a derivation has a record.
func keep(t *testing.T, b *brokertest.Broker, topic, name string) {
	t.Helper()
	r := record.Record{Key: []byte("1"), Value: []byte(`{"id":1,"email":"ann@example.org"}`), Timestamp: 1}
	must(b.ProduceRecords(t.Context(), topic, []broker.InputRecord{{Record: r}}))(t)
	replicatest.Await(t, "a checkpoint", func() bool {
		state, err := broker.StateOf(b.Broker).Read(t.Context(), name, api.StateQuery{})
		return err == nil && slices.ContainsFunc(state.Partitions, func(p api.StatePartition) bool { return len(p.Entries) > 0 })
	})
}

// direct makes a change by its own request.
func direct(t *testing.T, b *brokertest.Broker, c api.DeploymentChange, mixed bool) (err error) {
	ctx := t.Context()
	if mixed {
		ctx = broker.AllowMixed(ctx)
	}
	switch {
	case c.Delete:
		err = b.DeletePipeline(ctx, c.Name, nil)
	case c.Pipeline != nil:
		_, _, err = b.SetPipeline(ctx, c.Name, *c.Pipeline, nil)
	case c.View != nil:
		_, _, err = b.PutView(ctx, c.Name, *c.View, nil)
	default:
		_, _, err = b.PutDerivation(ctx, c.Name, *c.Derivation, nil)
	}
	return err
}

// In each flow, the derivation mid keeps a record of the topic in.
func TestStateMustBeEmptyOrReset(t *testing.T) {
	t.Parallel()
	const (
		window = `aggregate {"size":"1h","emit":"final","last":["email"]}`
		total  = `aggregate {"last":["email"]}`
		early  = `redact {"mask":["email"]}`
		late   = `redact {"mask":["last.email"]}`
		filter = `filter {"keep":"value.id > 0"}`
		allow  = `project {"fields":{"count":"count"}}`
		waits  = "has records that wait in a join or window"
		totals = "has running totals"
	)
	type flow = []api.DeploymentChange
	fill := func(texts ...string) api.DeploymentChange { return derivation("in", "mid", stages(texts...)) }
	publish := func(texts ...string) api.DeploymentChange { return derivation("mid", "out", stages(texts...)) }
	reset := func(c api.DeploymentChange) api.DeploymentChange {
		c.Derivation.Stages[len(c.Derivation.Stages)-1].ID = "again"
		return c
	}
	shadow := api.DeploymentChange{Kind: "pipeline", Name: "in", Pipeline: &api.PipelineSpec{Candidate: &api.CandidateSpec{Stages: stages(early)}}}
	b := single(t)
	for name, c := range map[string]struct {
		old, now flow
		refusal  string
	}{
		"a mask moves before a window":     {flow{fill(window, late)}, flow{fill(early, window)}, waits},
		"a window changes":                 {flow{fill(window)}, flow{fill(`aggregate {"size":"1d","emit":"final","last":["email"]}`)}, waits},
		"a pipeline precedes a window":     {flow{fill(window)}, flow{pipeline("in", stages(filter))}, waits},
		"a pipeline leaves a window":       {flow{pipeline("in", stages(filter)), fill(window)}, flow{deletion("pipeline", "in")}, waits},
		"a step after a window changes":    {flow{fill(window), publish(late)}, flow{publish("pass")}, waits},
		"a window is reset":                {flow{fill(window, late)}, flow{reset(fill(early, window))}, ""},
		"a window gets more grace":         {flow{fill(window)}, flow{fill(`aggregate {"size":"1h","emit":"final","last":["email"],"grace":"2h"}`)}, ""},
		"a window gets a reader":           {flow{fill(window)}, flow{publish("pass")}, ""},
		"a view of a window changes":       {flow{fill(window), view("v", "mid", stages(late))}, flow{view("v", "mid", stages("pass"))}, ""},
		"a shadow precedes a window":       {flow{fill(window)}, flow{shadow}, ""},
		"a total changes":                  {flow{fill(total)}, flow{fill(`aggregate {"last":["email","id"]}`)}, totals},
		"a mask precedes a total":          {flow{fill(total)}, flow{pipeline("in", stages(early))}, totals},
		"a mask leaves a total":            {flow{fill(total), publish(late)}, flow{publish("pass")}, totals},
		"an allow list moves past a total": {flow{fill(total), publish(allow)}, flow{fill(`project {"fields":{"id":"id"}}`, total), publish("pass")}, totals},
		"a total is reset":                 {flow{fill(total, late)}, flow{reset(fill(early, total))}, ""},
		"a total continues":                {flow{fill(total), publish("pass")}, flow{fill(filter, total), publish(allow)}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			createFlowTopics(t, b)
			defer clearFlow(t, b, slices.Concat(flow{fill()}, c.old, c.now))
			deploy(t, b, c.old...)
			keep(t, b, "in", "mid")
			if c.refusal == "" {
				deploy(t, b, c.now...)
				return
			}
			refusals := []error{try(t, b, api.DeploymentSwitch{Changes: c.now})}
			if len(c.now) == 1 {
				refusals = append(refusals, direct(t, b, c.now[0], false))
			}
			for _, err := range refusals {
				if e := brokertest.WantCode(t, "the change", err, errcode.DeploymentBlocked); !strings.Contains(e.Detail, "derivation mid "+c.refusal) {
					t.Errorf("the refusal is %v", e)
				}
			}
			if len(c.now) == 1 {
				must(0, direct(t, b, c.now[0], true))(t)
			} else {
				must(0, try(t, b, api.DeploymentSwitch{Changes: c.now, AllowMixed: []string{"mid"}}))(t)
			}
		})
	}
}

func TestAJoinChangesOnlyWhileNoRecordWaits(t *testing.T) {
	t.Parallel()
	b := prepare(t, []*brokertest.Broker{brokertest.Start(t, broker.Options{})}, 3, "orders", "payments", "matched")
	match := func(texts ...string) api.DeploymentChange {
		c := derivation("", "matched", stages(texts...))
		c.Derivation.Inputs = []api.DerivationInput{{Topic: "orders", Key: "value.id"}, {Topic: "payments", Key: "value.id"}}
		return c
	}
	const join = `join {"within":"1h"}`
	before, after := match(`redact {"mask":["email"]}`, join), match(join, `redact {"mask":["orders.email"]}`)
	for _, c := range []api.DeploymentChange{before, after, before} {
		must(0, direct(t, b, c, false))(t)
	}
	deploy(t, b, after)
	keep(t, b, "orders", "matched")
	brokertest.WantCode(t, "an update", direct(t, b, before, false), errcode.DeploymentBlocked)
	deploy(t, b, pause("matched", true))
	brokertest.WantCode(t, "an update of the paused join", direct(t, b, before, false), errcode.DeploymentBlocked)
	before.Derivation.Stages[1].ID = "again"
	must(0, direct(t, b, before, false))(t)
}
