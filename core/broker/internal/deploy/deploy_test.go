package deploy_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func renames(from, to string) []api.Stage {
	return []api.Stage{{Module: "rename", Config: json.RawMessage(fmt.Sprintf(`{"fields":{%q:%q}}`, from, to))}}
}

func pipeline(topic string, stages []api.Stage) api.DeploymentChange {
	return api.DeploymentChange{Kind: "pipeline", Name: topic, Pipeline: &api.PipelineSpec{Stages: stages}}
}

// derivation has the name of its output.
func derivation(topic, output string, stages []api.Stage) api.DeploymentChange {
	return api.DeploymentChange{Kind: "derivation", Name: output, Derivation: &api.DerivationSpec{Topic: topic, Output: output, Stages: stages}}
}

func pause(name string, paused bool) api.DeploymentChange {
	return api.DeploymentChange{Kind: "derivation", Name: name, Paused: &paused}
}

// try runs one deployment. The lease is not renewed, so it is as long as any test.
func try(t *testing.T, b *brokertest.Broker, s api.DeploymentSwitch) error {
	t.Helper()
	all := broker.Deployments{Broker: b.Broker}
	d, err := all.Begin(t.Context(), api.DeploymentStart{})
	if err != nil {
		t.Fatal(err)
	}
	_, err = all.Switch(t.Context(), d.ID, s)
	if err := all.End(t.Context(), d.ID); err != nil {
		t.Fatal(err)
	}
	return err
}

func deploy(t *testing.T, b *brokertest.Broker, changes ...api.DeploymentChange) {
	t.Helper()
	if err := try(t, b, api.DeploymentSwitch{Changes: changes}); err != nil {
		t.Fatal(err)
	}
}

// prepare lifts the limits that a slow machine could exceed, and creates topics.
func prepare(t *testing.T, brokers []*brokertest.Broker, partitions int32, topics ...string) *brokertest.Broker {
	for _, b := range brokers {
		limits := &b.Parts.Deployments.Limits
		limits.Lease, limits.TopicHold, limits.Stall = time.Hour, time.Minute, time.Minute
	}
	for _, name := range topics {
		brokertest.MakeTopic(t, brokers[0], name, partitions)
	}
	return brokers[0]
}

func single(t *testing.T, topics ...string) *brokertest.Broker {
	return prepare(t, []*brokertest.Broker{brokertest.Start(t, broker.Options{AllowOutbound: []string{"127.0.0.1"}})}, 1, topics...)
}

// chain passes the field "a" through the topics in, b, c and out, under names that only the same version knows.
func chain(version int) []api.DeploymentChange {
	first, second := fmt.Sprint("first", version), fmt.Sprint("second", version)
	unique := []api.Stage{{Module: "unique", Config: json.RawMessage(`{"by":"value","within":"1d"}`)}} // it repartitions
	return []api.DeploymentChange{
		pipeline("in", renames("a", first)), derivation("in", "b", append(unique, renames(first, second)...)),
		derivation("b", "c", unique), derivation("c", "out", renames(second, "done")),
	}
}

func TestEachRecordPassesOneFlow(t *testing.T) {
	t.Parallel()
	const partitions = 3
	brokers := []*brokertest.Broker{brokertest.StartMember(t, nil)}
	brokers = append(brokers, brokertest.StartMember(t, brokers[0]), brokertest.StartMember(t, brokers[0]))
	b := prepare(t, brokers, partitions, "in", "b", "c", "out")
	deploy(t, b, chain(0)...)
	if b.Parts.Meta.Image().Derivation("b").Shuffle == nil {
		t.Fatal("no step is repartitioned")
	}

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var acknowledged sync.Map
	var sent, stored atomic.Int64
	var producers sync.WaitGroup
	for _, entry := range brokers {
		producers.Go(func() {
			for ctx.Err() == nil {
				n := sent.Add(1)
				batch := recordtest.Batch(t, fmt.Sprintf(`{"a":%d}`, n))
				if result, err := entry.ProduceBatches(t.Context(), "in", int32(n%partitions), batch); err == nil && result.Partitions[0].Error == nil {
					acknowledged.Store(fmt.Sprintf(`{"done":%d}`, n), true)
					stored.Add(1)
				}
			}
		})
	}
	for version := 1; version <= 3; version++ {
		enough := stored.Load() + 30
		replicatest.Await(t, "records flow", func() bool { return stored.Load() > enough })
		deploy(t, brokers[version%3], chain(version)...)
	}
	stop()
	producers.Wait()
	deploy(t, b, chain(4)...) // it drains the flow

	for _, value := range brokertest.ReadAll(t, b, "out", partitions) {
		if acknowledged.Delete(value); !strings.HasPrefix(value, `{"done":`) {
			t.Fatalf("a record has passed parts of two flows: %s", value)
		}
	}
	for value := range acknowledged.Range {
		t.Fatalf("%s is missing", value)
	}
}

func TestAStepThatCannotDrainBlocksTheSwitch(t *testing.T) {
	t.Parallel()
	b := single(t, "in", "b", "c", "out")
	deploy(t, b, append(chain(0), pause("c", true))...)
	brokertest.Put(t, b, "in", 0, `{"a":1}`)
	var before *metadata.Image
	replicatest.Await(t, "the stateful steps create their changelogs", func() bool {
		before = b.Parts.Meta.Image()
		hasChangelog := func(name string) bool {
			return before.Topic(fmt.Sprint(metadata.StateTopicPrefix, before.Derivation(name).StateID())) != nil
		}
		return hasChangelog("b") && hasChangelog("c")
	})
	err := try(t, b, api.DeploymentSwitch{Changes: chain(1)})
	if e := brokertest.WantCode(t, "the switch", err, errcode.DeploymentBlocked); e.Fields["step"] != "c" {
		t.Errorf("the refusal names %v", e.Fields["step"])
	}
	if diff := metadata.Diff(before, b.Parts.Meta.Image()); !diff.Empty() {
		t.Errorf("the refused switch has changed %+v", diff)
	}

	deploy(t, b, derivation("c", "out", renames("second0", "fixed"))) // one step needs no drain
	if err := try(t, b, api.DeploymentSwitch{Changes: append(chain(1), pause("c", false)), AllowMixed: []string{"c"}}); err != nil {
		t.Fatal(err)
	}
	brokertest.WantValues(t, brokertest.ReadN(t, b, "out", 0, 1), `{"second0":1}`)
}

func TestHoldsOfAFailedBrokerExpire(t *testing.T) {
	t.Parallel()
	b := single(t, "in", "b", "c", "out")
	deploy(t, b, chain(0)...)
	d, err := broker.Deployments{Broker: b.Broker}.Begin(t.Context(), api.DeploymentStart{})
	if err != nil {
		t.Fatal(err)
	}
	holds := []metadata.Hold{{Kind: metadata.HoldRequests, Name: "in"}, {Kind: metadata.HoldDerivation, Name: "b"}}
	if _, err := b.Parts.Changes.Serve(t.Context(), metadata.HoldSteps{ID: d.ID, Attempt: 1, Holds: holds}, ""); err != nil {
		t.Fatal(err)
	}
	impatient, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	_, err = b.ProduceBatches(impatient, "in", 0, recordtest.Batch(t, `{"a":0}`))
	brokertest.WantCode(t, "a write to a held topic", err, errcode.Overloaded)

	options := broker.Options{DataDir: b.Parts.Opener.Dir.Root()}
	brokertest.CloseBroker(t, b)
	b = brokertest.Start(t, options)
	replicatest.Await(t, "the topic accepts a record", func() bool {
		_, err := b.ProduceBatches(t.Context(), "in", 0, recordtest.Batch(t, `{"a":1}`))
		return err == nil
	})
	brokertest.WantValues(t, brokertest.ReadN(t, b, "out", 0, 1), `{"done":1}`)
	_, err = broker.Deployments{Broker: b.Broker}.Switch(t.Context(), d.ID, api.DeploymentSwitch{Changes: chain(1)})
	brokertest.WantCode(t, "a switch after the expiry", err, errcode.VersionConflict)
}

func TestASinkOnAChangedViewIsDrained(t *testing.T) {
	t.Parallel()
	var open atomic.Bool
	bodies := make(chan string, 10)
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); open.Load() {
			bodies <- string(body)
		} else {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(endpoint.Close)
	b := single(t, "in")
	flow := func(field string) []api.DeploymentChange {
		view := api.DeploymentChange{Kind: "view", Name: "v", View: &api.ViewSpec{Topic: "in", Stages: renames(field, "done")}}
		return []api.DeploymentChange{pipeline("in", renames("a", field)), view}
	}
	spec := json.RawMessage(fmt.Sprintf(`{"topic":"v","start_from":"latest","http":{"url":%q}}`, endpoint.URL))
	deploy(t, b, append(flow("old"), api.DeploymentChange{Kind: "sink", Name: "s", Connector: &spec})...)
	brokertest.Put(t, b, "in", 0, `{"a":1}`)
	err := try(t, b, api.DeploymentSwitch{Changes: flow("new"), DrainTimeoutMS: 1})
	brokertest.WantCode(t, "a switch during the outage", err, errcode.DeploymentBlocked)

	open.Store(true)
	deploy(t, b, flow("new")...)
	if len(bodies) == 0 || <-bodies != `{"done":1}` {
		t.Error("the record was not delivered through the old view")
	}
}

func TestAViewKeepsItsRedactionOfStoredRecords(t *testing.T) {
	t.Parallel()
	b := single(t, "in")
	flow := func(removed, masked string) []api.DeploymentChange {
		redact := func(config string) []api.Stage {
			return []api.Stage{{Module: "redact", Config: json.RawMessage(config)}}
		}
		return []api.DeploymentChange{
			pipeline("in", redact(`{"remove":[`+removed+`]}`)),
			{Kind: "view", Name: "v", View: &api.ViewSpec{Topic: "in", Stages: redact(`{"mask":[` + masked + `]}`)}},
		}
	}
	with, without := flow(`"pin"`, `"card","email"`), flow(`"pin","email"`, `"card"`)
	deploy(t, b, with...)
	deploy(t, b, without...) // the topic is empty
	deploy(t, b, with...)
	brokertest.Put(t, b, "in", 0, `{"email":"ann@example.org"}`)
	brokertest.WantCode(t, "the switch", try(t, b, api.DeploymentSwitch{Changes: without}), errcode.DeploymentBlocked)
	brokertest.WantValues(t, brokertest.ReadN(t, b, "v", 0, 1), `{"email":"[redacted]"}`)
}

func TestAReplacementBeginsWhereTheDeletedStepEnds(t *testing.T) {
	t.Parallel()
	b := single(t, "in", "out")
	deploy(t, b, derivation("in", "out", renames("a", "old")), pause("out", true))
	brokertest.Put(t, b, "in", 0, `{"a":1}`)
	deploy(t, b, pause("out", false))
	next := derivation("in", "out", renames("a", "new"))
	next.Name, next.Derivation.StartFrom = "next", api.StartLatest
	deploy(t, b, api.DeploymentChange{Kind: "derivation", Name: "out", Delete: true}, next)
	brokertest.Put(t, b, "in", 0, `{"a":2}`)
	brokertest.WantValues(t, brokertest.ReadN(t, b, "out", 0, 2), `{"old":1}`, `{"new":2}`)
}

func TestBranchesSwitchAtTheSameRecord(t *testing.T) {
	t.Parallel()
	b := single(t, "in", "left", "right")
	divide := func(limit int) []api.DeploymentChange {
		keep := func(comparison string) []api.Stage {
			return []api.Stage{{Module: "filter", Config: json.RawMessage(fmt.Sprintf(`{"keep":"value.n %s %d"}`, comparison, limit))}}
		}
		return []api.DeploymentChange{derivation("in", "left", keep("<")), derivation("in", "right", keep(">="))}
	}
	deploy(t, b, append(divide(10), pause("left", true))...)
	brokertest.Put(t, b, "in", 0, `{"n":7}`, `{"n":20}`)
	brokertest.ReadN(t, b, "right", 0, 1)
	// The old right branch has dropped 7, and so would the new left one.
	brokertest.WantCode(t, "the switch", try(t, b, api.DeploymentSwitch{Changes: divide(5)}), errcode.DeploymentBlocked)

	deploy(t, b, pause("left", false))
	deploy(t, b, divide(5)...)
	brokertest.WantValues(t, brokertest.ReadN(t, b, "left", 0, 1), `{"n":7}`)
}

func TestInvalidChangesAreRefused(t *testing.T) {
	t.Parallel()
	b := single(t, "in")
	for _, c := range []api.DeploymentChange{
		{}, {Kind: "topic", Name: "in", Delete: true}, {Kind: "link", Name: "l", Delete: true}, {Kind: "view", Name: "v", Paused: new(true)},
		{Kind: "pipeline", Name: "in", Delete: true, Pipeline: &api.PipelineSpec{}}, {Kind: "view", Name: "v", Pipeline: &api.PipelineSpec{}},
	} {
		brokertest.WantCode(t, fmt.Sprint(c), try(t, b, api.DeploymentSwitch{Changes: []api.DeploymentChange{c}}), errcode.InvalidRequest)
	}
}
