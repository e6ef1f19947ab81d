package deploy_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// stages takes module names, each with an optional configuration after a space.
func stages(texts ...string) (all []api.Stage) {
	for _, text := range texts {
		module, config, configured := strings.Cut(text, " ")
		all = append(all, api.Stage{Module: module})
		if configured {
			all[len(all)-1].Config = json.RawMessage(config)
		}
	}
	return all
}

func view(name, topic string, stages []api.Stage) api.DeploymentChange {
	return api.DeploymentChange{Kind: "view", Name: name, View: &api.ViewSpec{Topic: topic, Stages: stages, HiddenRows: api.HiddenRowsOmit}}
}

func deletion(kind, name string) api.DeploymentChange {
	return api.DeploymentChange{Kind: kind, Name: name, Delete: true}
}

// Each flow has the topics in, mid and out. The records of mid are stored before the change.
func TestStoredRecordsAreNotExposed(t *testing.T) {
	t.Parallel()
	const (
		mask   = `redact {"mask":["email"]}`
		hash   = `redact {"hash":["email"],"key":"a-key-that-is-long-enough"}`
		allow  = `project {"fields":{"id":"id"}}`
		filter = `filter {"keep":"value.id > 5"}`
		remove = `compute {"remove":["email"]}`
		rename = `rename {"fields":{"mail":"email"}}`
		join   = `lookup {"table":"mid","key":"key","fields":["id"]}`
		wider  = `lookup {"table":"mid","key":"key","fields":["id","email"]}`
	)
	type flow = []api.DeploymentChange
	fill := func(texts ...string) api.DeploymentChange { return derivation("in", "mid", stages(texts...)) }
	show := func(texts ...string) api.DeploymentChange { return view("v", "mid", stages(texts...)) }
	publish := func(name, start string, texts ...string) api.DeploymentChange {
		c := derivation("mid", "out", stages(texts...))
		c.Name, c.Derivation.StartFrom = name, start
		return c
	}
	joins := func(texts ...string) api.DeploymentChange { return derivation("events", "out", stages(texts...)) }
	refill := fill("pass")
	refill.Name, refill.Derivation.StartFrom = "refill", "latest"
	sink := json.RawMessage(`{"topic":"mid","http":{"url":"http://127.0.0.1:1"}}`)
	b := single(t)
	brokertest.Push(t, b, "custom", wasmtest.Identity())
	for name, c := range map[string]struct {
		old, now flow
		refused  string // the step
	}{
		"a module leaves a view":     {flow{fill("pass"), show("custom")}, flow{fill("custom"), show("pass")}, "v"},
		"a module enters a view":     {flow{fill("custom"), show("pass")}, flow{fill("pass"), show("custom")}, "v"},
		"a hash enters a view":       {flow{fill(hash), show("pass")}, flow{fill("pass"), show(hash)}, "v"},
		"a view's module changes":    {flow{fill("pass"), show(`custom {"v":1}`)}, flow{fill(rename), show(`custom {"v":2}`)}, "v"},
		"an allow list moves":        {flow{fill("pass"), show(allow)}, flow{fill(allow), show("pass")}, "v"},
		"a removal moves":            {flow{fill("pass"), show(remove)}, flow{fill(remove), show("pass")}, "v"},
		"a filter moves":             {flow{fill("pass"), show(filter)}, flow{fill(filter), show("pass")}, "v"},
		"a mask's renaming moves":    {flow{fill("pass"), show(rename, mask)}, flow{fill(rename), show(mask)}, "v"},
		"a view is renamed":          {flow{fill("pass"), show(mask)}, flow{deletion("view", "v"), fill(rename), view("w", "mid", stages("pass"))}, "w"},
		"a new view":                 {flow{fill("pass")}, flow{fill(mask), show("pass")}, "v"},
		"a new derivation":           {flow{fill("pass")}, flow{fill("custom"), publish("d", "", "pass")}, "d"},
		"a renamed derivation":       {flow{fill("pass"), publish("c", "", mask)}, flow{deletion("derivation", "c"), fill(rename), publish("d", "", "pass")}, "d"},
		"a new sink":                 {flow{fill("pass")}, flow{fill(mask), {Kind: "sink", Name: "s", Connector: &sink, Paused: new(true)}}, "s"},
		"a module leaves a join":     {flow{fill("pass"), joins(wider, "custom")}, flow{fill("custom"), joins(wider)}, "out"},
		"a join takes a masked part": {flow{fill("pass"), joins(join)}, flow{fill(mask), joins(wider)}, "out"},

		"both steps lose a mask":      {flow{fill(`redact {"mask":["id","name"]}`), show(mask)}, flow{fill(`redact {"mask":["id"]}`), show("pass")}, ""},
		"a filter enters a view":      {flow{fill(`filter {"keep":"value.id > 0"}`), show(`custom {"v":1}`)}, flow{fill("pass"), show(`custom {"v":2}`, filter)}, ""},
		"only the view changes":       {flow{fill("pass"), show("custom")}, flow{fill("pass"), show("pass")}, ""},
		"the view keeps its module":   {flow{fill("pass"), show("custom")}, flow{fill("custom"), show("custom", mask)}, ""},
		"an allow list grows":         {flow{fill("pass"), show(allow)}, flow{fill(rename), show(`project {"fields":{"id":"id","email":"email"}}`)}, ""},
		"a new step starts at latest": {flow{fill("pass")}, flow{fill(mask), publish("d", "latest", "pass")}, ""},
		"a new step has the mask":     {flow{fill("pass")}, flow{fill(mask), publish("d", "", mask)}, ""},
		"a mask moves in a chain":     {flow{fill("pass"), publish("d", "", "custom")}, flow{fill("custom"), publish("d", "", "pass")}, ""},
		"a chain is renamed": {
			flow{fill("pass"), publish("c", "", mask), joins("pass")},
			flow{deletion("derivation", "mid"), refill, deletion("derivation", "c"), publish("d", "latest", mask), joins(join)}, "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			createFlowTopics(t, b)
			defer clearFlow(t, b, slices.Concat(c.old, c.now))
			deploy(t, b, c.old...)
			row := broker.InputRecord{Record: record.Record{Key: []byte("1"), Value: []byte(`{"id":1,"email":"ann@example.org"}`), Timestamp: 1}}
			if _, err := b.ProduceRecords(t.Context(), "in", []broker.InputRecord{row}); err != nil {
				t.Fatal(err)
			}
			brokertest.ReadN(t, b, "mid", 0, 1)
			if c.refused == "" {
				deploy(t, b, c.now...)
				return
			}
			e := brokertest.WantCode(t, "the switch", try(t, b, api.DeploymentSwitch{Changes: c.now}), errcode.DeploymentBlocked)
			if e.Fields["step"] != c.refused || !strings.Contains(e.Detail, "that the old version of derivation mid wrote") {
				t.Errorf("the refusal is %v", e)
			}
			if err := try(t, b, api.DeploymentSwitch{Changes: c.now, AllowMixed: []string{c.refused}}); err != nil {
				t.Error(err)
			}
		})
	}
}

func createFlowTopics(t *testing.T, b *brokertest.Broker) {
	for _, topic := range []string{"in", "mid", "out", "events"} {
		spec := api.TopicSpec{Name: topic, Partitions: 1}
		if topic == "mid" {
			spec.Config = map[string]string{"cleanup.policy": "compact"}
		}
		if _, err := b.CreateTopic(t.Context(), spec); err != nil {
			t.Fatal(err)
		}
	}
}

// clearFlow deletes all topics, after the steps that changes may have created.
func clearFlow(t *testing.T, b *brokertest.Broker, changes []api.DeploymentChange) {
	for _, c := range changes {
		_ = try(t, b, api.DeploymentSwitch{Changes: []api.DeploymentChange{deletion(c.Kind, c.Name)}}) // it may not exist
	}
	for _, topic := range []string{"in", "mid", "out", "events"} {
		if err := b.DeleteTopic(t.Context(), topic); err != nil {
			t.Error(err)
		}
	}
}

func TestRoutesThatAPipelineComputesAreDrained(t *testing.T) {
	t.Parallel()
	o := broker.Options{DataDir: t.TempDir()}
	b := prepare(t, []*brokertest.Broker{brokertest.Start(t, o)}, 1, "in", "side", "out")
	brokertest.Push(t, b, "router", wasmtest.RouteByValue())
	flow := func(version int, routes []string) []api.DeploymentChange {
		router := stages(fmt.Sprintf(`router {"v":%d}`, version))
		router[0].Routes = routes
		return []api.DeploymentChange{pipeline("in", router), derivation("side", "out", stages(fmt.Sprintf(`router {"v":%d}`, version)))}
	}
	if _, _, err := b.SetPipeline(t.Context(), "in", *flow(0, nil)[0].Pipeline, nil); err != nil {
		t.Fatal(err)
	}
	brokertest.CloseBroker(t, b)
	brokertest.EditStored(t, o.DataDir, func(image *metadata.Image) { image.Pipeline("in").RoutesNoted = false }) // as in release 0.4.0
	b = brokertest.Start(t, o)
	deploy(t, b, flow(0, nil)[1], pause("out", true))
	brokertest.Put(t, b, "side", 0, "backlog")
	e := brokertest.WantCode(t, "the switch", try(t, b, api.DeploymentSwitch{Changes: flow(1, nil)}), errcode.DeploymentBlocked)
	if !strings.Contains(e.Detail, "pipeline in may route records to it") {
		t.Errorf("the refusal names no remedy: %v", e)
	}
	brokertest.Put(t, b, "in", 0, "xside")
	brokertest.WantCode(t, "the switch", try(t, b, api.DeploymentSwitch{Changes: flow(1, nil)}), errcode.DeploymentBlocked)

	deploy(t, b, flow(0, []string{})[0])
	deploy(t, b, flow(1, []string{})...)
}

func TestAPausedStepIsNotReplacedWithItsBacklog(t *testing.T) {
	t.Parallel()
	b := single(t, "in", "out")
	deploy(t, b, derivation("in", "out", stages("pass")), pause("out", true))
	brokertest.Put(t, b, "in", 0, "waiting")
	next := derivation("in", "out", stages("pass"))
	next.Name, next.Derivation.StartFrom = "next", api.StartLatest
	changes := []api.DeploymentChange{deletion("derivation", "out"), next}
	brokertest.WantCode(t, "the switch", try(t, b, api.DeploymentSwitch{Changes: changes}), errcode.DeploymentBlocked)

	next.Derivation.StartFrom = "0"
	deploy(t, b, changes...)
	brokertest.WantValues(t, brokertest.ReadN(t, b, "out", 0, 1), "waiting")
}

func TestOnlyTheRoutesThatAPipelineHasTakenBlockASwitch(t *testing.T) {
	t.Parallel()
	b := single(t, "in", "side", "left", "right")
	brokertest.Push(t, b, "router", wasmtest.RouteByValue())
	router := func(version int) api.DeploymentChange {
		return pipeline("in", stages(fmt.Sprintf(`router {"v":%d}`, version)))
	}
	branches := func(version string) []api.DeploymentChange {
		return []api.DeploymentChange{derivation("in", "left", renames("a", version)), derivation("side", "right", renames("a", version))}
	}
	deploy(t, b, append(branches("b"), router(0), pause("right", true))...)
	brokertest.Put(t, b, "side", 0, `{"a":1}`)
	deploy(t, b, append(branches("c"), router(1))...)

	brokertest.Put(t, b, "in", 0, "xside") // the branches now part at the unchanged pipeline
	e := brokertest.WantCode(t, "the switch", try(t, b, api.DeploymentSwitch{Changes: branches("d")}), errcode.DeploymentBlocked)
	if e.Fields["step"] != "right" {
		t.Errorf("the refusal is %v", e)
	}
}

func TestAViewOfAnEmptyTopicMayLoseItsMask(t *testing.T) {
	t.Parallel()
	const mask = `redact {"mask":["email"]}`
	b := single(t, "in", "rare")
	deploy(t, b, derivation("in", "rare", stages(`filter {"keep":"value.id > 5"}`)), view("v", "rare", stages(mask)))
	brokertest.Put(t, b, "in", 0, `{"id":1,"email":"ann@example.org"}`)
	deploy(t, b, pipeline("in", stages(mask)), view("v", "rare", stages("pass")))
	_, err := b.AlterDerivation(t.Context(), "rare", api.DerivationChange{StartFrom: api.StartEarliest}, nil)
	brokertest.WantCode(t, "a replay", err, errcode.DeploymentBlocked)
}

func TestRecordsFromBeforeAMovedMaskAreNotDerivedAgain(t *testing.T) {
	t.Parallel()
	const mask = `redact {"mask":["email"]}`
	for name, commits := range map[string][][2]string{ // the stages of the first and of the last step
		"one commit":  {{"pass", mask}, {mask, "pass"}},
		"two commits": {{"pass", mask}, {mask, mask}, {mask, "pass"}},
		"own modules": {{`custom {"v":1}`, `custom {"v":1}`}, {`custom {"v":2}`, `custom {"v":2}`}},
	} {
		t.Run(name, func(t *testing.T) {
			b := single(t, "in", "b", "c", "out", "other")
			brokertest.Push(t, b, "custom", wasmtest.Identity())
			replay := func(name, from string, allowed bool) error {
				_, err := b.AlterDerivation(t.Context(), name, api.DerivationChange{StartFrom: from, AllowMixed: allowed}, nil)
				return err
			}
			for n, c := range commits {
				deploy(t, b, derivation("in", "b", stages(c[0])), derivation("b", "c", stages("pass")), derivation("c", "out", stages(c[1])))
				if n == 0 {
					brokertest.Put(t, b, "in", 0, `{"email":"ann@example.org"}`)
					brokertest.ReadN(t, b, "out", 0, 1)
				}
			}
			for _, step := range []string{"c", "out"} {
				for _, from := range []string{api.StartEarliest, "0", "1970-01-01T00:00:00Z"} {
					if e := brokertest.WantCode(t, "a replay", replay(step, from, false), errcode.DeploymentBlocked); !strings.Contains(e.Detail, "offset 1") {
						t.Errorf("the refusal is %v", e)
					}
				}
			}
			next := derivation("c", "out", stages("pass"))
			next.Name = "next"
			brokertest.WantCode(t, "a switch", try(t, b, api.DeploymentSwitch{Changes: []api.DeploymentChange{next}}), errcode.DeploymentBlocked)
			_, _, err := b.PutDerivation(t.Context(), next.Name, *next.Derivation, nil)
			brokertest.WantCode(t, "a new derivation", err, errcode.DeploymentBlocked)

			deploy(t, b, derivation("c", "other", stages(mask)))
			must(0, errors.Join(replay("b", api.StartEarliest, false), replay("out", "1", false), replay("out", api.StartEarliest, true)))(t)
			must(b.DeleteRecords(t.Context(), "c", 0, 1))(t)
			must(0, replay("out", api.StartEarliest, false))(t)
		})
	}
}

func TestAMoveInTwoCommitsWaitsForALaggingStep(t *testing.T) {
	t.Parallel()
	const mask = `redact {"mask":["email"]}`
	for _, lagging := range []string{"c", "out"} {
		t.Run(lagging, func(t *testing.T) {
			b := single(t, "in", "b", "c", "out")
			deploy(t, b, derivation("in", "b", stages("pass")), derivation("b", "c", stages("pass")), derivation("c", "out", stages(mask)),
				pause(lagging, true))
			brokertest.Put(t, b, "in", 0, `{"email":"ann@example.org"}`)
			brokertest.ReadN(t, b, "b", 0, 1)
			deploy(t, b, derivation("in", "b", stages(mask)))
			last := derivation("c", "out", stages("pass"))
			e := brokertest.WantCode(t, "the second commit", try(t, b, api.DeploymentSwitch{Changes: []api.DeploymentChange{last}}), errcode.DeploymentBlocked)
			if e.Fields["step"] != lagging {
				t.Errorf("the refusal is %v", e)
			}

			deploy(t, b, pause(lagging, false))
			deploy(t, b, last)
			brokertest.WantValues(t, brokertest.ReadN(t, b, "out", 0, 1), `{"email":"[redacted]"}`)
			_, err := b.AlterDerivation(t.Context(), "out", api.DerivationChange{StartFrom: api.StartEarliest}, nil)
			if e := brokertest.WantCode(t, "a replay", err, errcode.DeploymentBlocked); !strings.Contains(e.Detail, "offset 1 ") {
				t.Errorf("the refusal is %v", e)
			}
		})
	}
}

func TestALaterCommitDoesNotExposeRecordsFromBeforeAMove(t *testing.T) {
	t.Parallel()
	const mask = `redact {"mask":["email"]}`
	b := single(t, "in", "out", "recent", "masked")
	deploy(t, b, view("v", "in", stages(mask)))
	brokertest.Put(t, b, "in", 0, `{"email":"ann@example.org"}`)
	deploy(t, b, pipeline("in", stages(mask)))
	brokertest.Put(t, b, "in", 0, `{"email":"bob@example.org"}`)

	sink := connector("sink", "s", `{"topic":"in","http":{"url":%q}}`, renamingEndpoint(t)+"/a/a")
	exposing := []api.DeploymentChange{view("v", "in", stages("pass")), view("w", "in", stages("pass")), derivation("in", "out", stages("pass")), sink}
	for _, c := range exposing {
		e := brokertest.WantCode(t, c.Name, try(t, b, api.DeploymentSwitch{Changes: []api.DeploymentChange{c}}), errcode.DeploymentBlocked)
		if e.Fields["step"] != c.Name || !strings.Contains(e.Detail, "offset 1") {
			t.Errorf("the refusal is %v", e)
		}
	}
	recent := derivation("in", "recent", stages("pass"))
	recent.Derivation.StartFrom = "1"
	deploy(t, b, recent)
	deploy(t, b, derivation("in", "masked", stages(mask)))
	must(b.DeleteRecords(t.Context(), "in", 0, 1))(t)
	deploy(t, b, exposing...)
}

func TestAMaskThatAllStepsLoseBlocksNothing(t *testing.T) {
	t.Parallel()
	const mask = `redact {"mask":["email"]}`
	b := single(t, "in")
	deploy(t, b, view("v", "in", stages(mask)))
	brokertest.Put(t, b, "in", 0, `{"email":"ann@example.org"}`)
	deploy(t, b, pipeline("in", stages(mask)))
	deploy(t, b, deletion("pipeline", "in"), view("v", "in", stages("pass")))
}
