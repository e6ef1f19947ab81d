package admin_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// sandbox is a broker with wasmtest.Probe and single-partition topics.
type sandbox struct {
	*brokertest.Broker
	t     *testing.T
	probe api.Stage
}

func newSandbox(t *testing.T, b *brokertest.Broker, topics ...string) sandbox {
	t.Helper()
	for _, name := range topics {
		brokertest.MakeTopic(t, b, name, 1)
	}
	return sandbox{b, t, brokertest.Push(t, b, "probe", wasmtest.Probe())}
}

func (s sandbox) with(config string) api.Stage {
	stage := s.probe
	stage.Config = json.RawMessage(config)
	return stage
}

func (s sandbox) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s sandbox) produce(ctx context.Context, topic string, values ...string) *broker.ProduceResult {
	s.t.Helper()
	result, err := s.ProduceBatches(ctx, topic, 0, brokertest.Batch(s.t, values...))
	s.check(err)
	return result
}

func (s sandbox) fetch(ctx context.Context, topic string, offset int64, stages ...api.Stage) []string {
	s.t.Helper()
	req := brokertest.FetchOf(topic, 0, offset)
	req.Partitions[0].Stages = stages
	resp, err := s.Fetch(ctx, req)
	s.check(err)
	defer resp.Release()
	if err := resp.Partitions[0].Err; err != nil {
		s.t.Fatal(err)
	}
	return recordtest.ValuesOf(s.t, resp.Partitions[0].Batches)
}

func (s sandbox) view(name, topic string, stages ...api.Stage) {
	s.t.Helper()
	_, _, err := s.PutView(s.t.Context(), name, api.ViewSpec{Topic: topic, Stages: stages}, nil)
	s.check(err)
}

func (s sandbox) derive(topic, output string, stages ...api.Stage) {
	s.t.Helper()
	_, _, err := s.PutDerivation(broker.AllowMixed(s.t.Context()), output, api.DerivationSpec{Topic: topic, Output: output, Stages: stages}, nil)
	s.check(err)
}

func (s sandbox) dryRun(ctx context.Context, config string, values ...string) *broker.DryRunResult {
	s.t.Helper()
	result, err := s.DryRun(ctx, "probe", 0, broker.DryRunRequest{
		Topic: "raw", Config: json.RawMessage(config), Records: recordtest.Values(values...),
	})
	s.check(err)
	return result
}

func (s sandbox) as(principal string) context.Context {
	return auth.WithPrincipal(s.t.Context(), principal)
}

func TestOnlyWritePipelinesSeeThePrincipal(t *testing.T) {
	s := newSandbox(t, brokertest.Start(t, broker.Options{}), "piped", "canary", "shadow", "raw", "derived")
	alice := s.as("User:alice")
	brokertest.SetPipeline(t, s.Broker, "piped", s.probe)
	s.produce(alice, "piped", "p")
	s.produce(t.Context(), "piped", "p")
	brokertest.WantValues(t, s.fetch(alice, "piped", 0), "User:alice", "")

	s.produce(alice, "raw", "p")
	s.view("view", "raw", s.probe)
	s.derive("raw", "derived", s.probe)
	brokertest.WantValues(t, s.fetch(alice, "view", 0), "")
	brokertest.WantValues(t, s.fetch(alice, "raw", 0, s.probe), "")
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "derived", 0, 1), "")
	if got := s.dryRun(alice, "", "p").Verdicts[0].Outputs[0].Value; string(got) != "User:alice" {
		t.Errorf("a dry run read %q", got)
	}

	candidate := &api.CandidateSpec{Stages: []api.Stage{s.probe}, Percent: 100}
	_, _, err := s.SetPipeline(t.Context(), "canary", api.PipelineSpec{Candidate: candidate}, nil)
	s.check(err)
	s.produce(alice, "canary", "p")
	brokertest.WantValues(t, s.fetch(alice, "canary", 0), "User:alice")

	candidate.Percent = 0
	_, _, err = s.SetPipeline(t.Context(), "shadow", api.PipelineSpec{Stages: candidate.Stages, Candidate: candidate}, nil)
	s.check(err)
	replicatest.Await(t, "the shadow has run", func() bool {
		s.produce(alice, "shadow", "p")
		p, err := s.Pipeline(t.Context(), "shadow")
		s.check(err)
		if p.Candidate.Comparison.Differing > 0 {
			t.Fatal("the shadow read another principal")
		}
		return p.Candidate.Comparison.Compared > 0
	})
}

func TestRequestsAreChargedOnAnyBroker(t *testing.T) {
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "piped", 1)
	c.MakeTopic(t, "raw", 1)
	var nodes []sandbox
	for _, b := range c.Brokers {
		s := newSandbox(t, b)
		brokertest.SetPipeline(t, b, "piped", s.probe)
		s.view("view", "raw", s.probe)
		nodes = append(nodes, s)
	}
	nodes[0].produce(t.Context(), "raw", "a")
	for i, s := range nodes { // the first broker leads
		meter := new(auth.FuelMeter)
		ctx := auth.WithMeter(s.as(fmt.Sprint("User:", i)), meter)
		for name, request := range map[string]func(){
			"pipeline": func() { s.produce(ctx, "piped", "p") },
			"trap":     func() { s.produce(ctx, "piped", "t") },
			"view":     func() { s.fetch(ctx, "view", 0) },
			"ad hoc":   func() { s.fetch(ctx, "raw", 0, s.probe) },
			"dry run":  func() { s.dryRun(ctx, "", "a") },
			"failed start": func() {
				req := brokertest.FetchOf("raw", 0, 0)
				req.Partitions[0].Stages = []api.Stage{s.with(`{"refuse":1}`)}
				resp, err := s.Fetch(ctx, req)
				s.check(err)
				defer resp.Release()
				brokertest.WantError(t, resp.Partitions[0].Err, errcode.InvalidPipeline)
			},
		} {
			if request(); meter.Take() <= 0 {
				t.Errorf("broker %d, %s: no fuel was charged", i, name)
			}
		}
		s.produce(ctx, "raw", "a")
		if s.fetch(ctx, "raw", 0); meter.Take() != 0 {
			t.Errorf("broker %d charged fuel without a module", i)
		}
		_, err := s.ProduceBatches(ctx, "piped", 0, []byte("not a batch"))
		brokertest.WantError(t, err, errcode.CorruptMessage)
	}
	brokertest.WantValues(t, nodes[1].fetch(t.Context(), "piped", 0), "User:0", "User:1")
}

// "s..." makes the probe store the value, and "g" makes it emit the stored value.
func TestModuleMemoryStaysWithItsStage(t *testing.T) {
	s := newSandbox(t, brokertest.Start(t, broker.Options{}), "private", "raw", "piped", "open", "copy", "derived")
	ctx := t.Context()
	s.produce(ctx, "raw", "s-raw")
	s.produce(ctx, "open", "g")
	brokertest.SetPipeline(t, s.Broker, "private", s.probe)
	s.produce(ctx, "private", "s-private")
	s.produce(ctx, "private", "g")
	brokertest.WantValues(t, s.fetch(ctx, "private", 1), "s-private") // the probe does remember
	s.view("view", "raw", s.probe)
	s.fetch(ctx, "view", 0)
	s.fetch(ctx, "raw", 0, s.probe)
	s.derive("raw", "copy", s.probe)
	brokertest.ReadN(t, s.Broker, "copy", 0, 1)
	s.dryRun(ctx, "", "s-dry")

	brokertest.SetPipeline(t, s.Broker, "piped", s.probe)
	s.produce(ctx, "piped", "g")
	s.check(s.DeleteView(ctx, "view", nil))
	s.view("view", "open", s.probe)
	s.derive("open", "derived", s.probe)
	for name, got := range map[string][]string{
		"pipeline": s.fetch(ctx, "piped", 0), "view": s.fetch(ctx, "view", 0), "ad hoc": s.fetch(ctx, "open", 0, s.probe),
		"derivation": brokertest.ReadN(t, s.Broker, "derived", 0, 1),
		"dry run":    {string(s.dryRun(ctx, "", "g").Verdicts[0].Outputs[0].Value)},
	} {
		if len(got) != 1 || got[0] != "" {
			t.Errorf("%s: the module remembers %q", name, got)
		}
	}

	s.produce(ctx, "raw", "g")
	brokertest.WantValues(t, s.fetch(ctx, "raw", 1, s.probe), "s-raw") // one reader's fetches reuse an instance
	brokertest.WantValues(t, s.fetch(s.as("User:bob"), "raw", 1, s.probe), "")
	s.view("first", "raw", s.probe)
	s.view("second", "raw", s.probe)
	brokertest.WantValues(t, s.fetch(ctx, "first", 0), "s-raw", "s-raw")
	brokertest.WantValues(t, s.fetch(ctx, "second", 1), "")
	s.check(s.DeleteView(ctx, "first", nil))
	s.check(s.DeleteView(ctx, "second", nil))
	s.check(s.DeleteDerivation(ctx, "copy", nil))
	s.check(s.DeleteTopic(ctx, "raw"))
	brokertest.MakeTopic(t, s.Broker, "raw", 1)
	s.produce(ctx, "raw", "g")
	brokertest.WantValues(t, s.fetch(ctx, "raw", 0, s.probe), "")
}

func TestLogLinesNameTheSourceTopic(t *testing.T) {
	s := newSandbox(t, brokertest.Start(t, broker.Options{}), "piped", "viewed", "fetched", "source", "derived", "raw")
	named := func(topic string) api.Stage { return s.with(`{"key":"` + topic + `"}`) }
	brokertest.SetPipeline(t, s.Broker, "piped", named("piped"))
	s.view("view", "viewed", named("viewed"))
	s.derive("source", "derived", named("source"))
	for _, topic := range []string{"piped", "viewed", "fetched", "source"} {
		s.produce(t.Context(), topic, "l")
	}
	s.fetch(t.Context(), "view", 0)
	s.fetch(t.Context(), "fetched", 0, named("fetched"))
	brokertest.ReadN(t, s.Broker, "derived", 0, 1)
	s.dryRun(t.Context(), `{"key":""}`, "l")
	lines, err := s.ModuleLogs(t.Context(), "probe", 0, 0)
	s.check(err)
	seen := map[string]bool{}
	for _, l := range lines {
		if seen[l.Line] = true; l.Line != l.Topic && l.Line != `{"key":"`+l.Topic+`"}` {
			t.Errorf("line %q has topic %q", l.Line, l.Topic)
		}
	}
	if !seen["piped"] || !seen["viewed"] || !seen["fetched"] || !seen["source"] || !seen[`{"key":""}`] {
		t.Errorf("lines are missing: %v", seen)
	}
}

func TestRoutesRestrictDestinations(t *testing.T) {
	s := newSandbox(t, brokertest.Start(t, broker.Options{}), "in", "eu-1", "vault", "bad", "source", "derived")
	to := func(topic string, routes ...string) api.Stage {
		stage := s.with(`{"key":"` + topic + `"}`)
		stage.Routes = append([]string{}, routes...)
		return stage
	}
	refusal := func(spec api.PipelineSpec) string {
		_, _, err := s.SetPipeline(t.Context(), "in", spec, nil)
		s.check(err)
		result := s.produce(t.Context(), "in", "x", "kept")
		if len(result.Rejected)+len(result.Routed) != 1 || result.Partitions[0].Count != 1 {
			t.Fatalf("result %+v", result)
		}
		if len(result.Routed) == 1 {
			return ""
		}
		return result.Rejected[0].Message
	}
	active := func(stage api.Stage) string { return refusal(api.PipelineSpec{Stages: []api.Stage{stage}}) }
	if why := active(to("eu-1", "eu-1")) + active(to("eu-1", "a", "eu-*")) + active(to("eu-1", "*")); why != "" {
		t.Errorf("a listed topic: %s", why)
	}
	denied := active(to("vault", "vaul", "eu-*"))
	if !strings.Contains(denied, "add the topic to the stage's routes") {
		t.Errorf("an unlisted topic: %q", denied)
	}
	if missing := active(to("nowhere")); missing != strings.Replace(denied, "vault", "nowhere", 1) {
		t.Errorf("the error reveals that a topic is missing: %q", missing)
	}
	canary := &api.CandidateSpec{Stages: []api.Stage{to("vault")}, Percent: 100}
	if why := refusal(api.PipelineSpec{Candidate: canary}); why != denied {
		t.Errorf("a canary: %q", why)
	}

	wasm, err := os.ReadFile("../../../../sdk/redpanda/rust/guest.wasm")
	s.check(err)
	redpanda := brokertest.Push(t, s.Broker, "redpanda", wasm)
	redpanda.Config, redpanda.Routes = json.RawMessage(`{"MARK":"!","REDPANDA_OUTPUT_TOPIC_1":"vault"}`), []string{}
	brokertest.SetPipeline(t, s.Broker, "in", redpanda)
	if result := s.produce(t.Context(), "in", "route"); len(result.Rejected) != 1 || result.Rejected[0].Message != denied {
		t.Errorf("a Redpanda module: %+v", result)
	}

	stage := to("vault")
	stage.OnError, stage.DeadLetterTopic = api.OnErrorDeadLetter, "bad"
	s.produce(t.Context(), "source", "x")
	s.derive("source", "derived", stage)
	brokertest.Await(t, s.Broker, "bad", 0, "x")
	s.derive("source", "derived", to("derived"))
	s.produce(t.Context(), "source", "x2")
	brokertest.Await(t, s.Broker, "derived", 0, "x2")
	brokertest.WantValues(t, s.fetch(t.Context(), "vault", 0))
}

// transcript collects the broker's log and the names of module metrics.
type transcript struct {
	brokertest.NoObserver
	mu   sync.Mutex
	text strings.Builder
}

func (c *transcript) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.text.Write(b)
}

func (c *transcript) GuestMetric(_, name string, _ int64) { fmt.Fprintln(c, "metric", name) }

func (c *transcript) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.text.String()
}

func startTranscribed(t *testing.T, topics ...string) (sandbox, *transcript) {
	t.Helper()
	c := new(transcript)
	o := broker.Options{DataDir: t.TempDir(), Logger: slog.New(slog.NewTextHandler(c, nil)), Observer: c, Version: "test"}
	return newSandbox(t, brokertest.OpenMember(t, o), topics...), c
}

func TestReadersCannotPublishMetrics(t *testing.T) {
	s, seen := startTranscribed(t, "raw")
	s.produce(t.Context(), "raw", "m")
	s.fetch(t.Context(), "raw", 0, s.with(`{"key":"anonymous"}`))
	s.fetch(s.as("User:bob"), "raw", 0, s.with(`{"key":"by_bob"}`))
	if text := seen.String(); !strings.Contains(text, "metric anonymous") || strings.Contains(text, "metric by_bob") {
		t.Error(text)
	}
}

func TestSecretsReachOnlyTheModule(t *testing.T) {
	const value, config = "hunter2_hunter2_hunter2", `{"key":{"$secret":"hmac"}}`
	s, seen := startTranscribed(t, "in", "bad", "raw")
	set := func(stage api.Stage) error {
		_, _, err := s.SetPipeline(t.Context(), "in", api.PipelineSpec{Stages: []api.Stage{stage}}, nil)
		return err
	}
	propose := func(c metadata.Command) {
		_, err := s.Parts.Changes.Propose(t.Context(), c)
		s.check(err)
	}
	brokertest.WantError(t, set(s.with(config)), errcode.InvalidPipeline)
	s.produce(t.Context(), "raw", "k")
	for _, v := range []string{"an earlier value", value} { // no cache keeps the earlier one
		propose(metadata.PutSecret{Name: "hmac", Value: v})
		brokertest.WantValues(t, s.fetch(t.Context(), "raw", 0, s.with(config)), v)
	}
	brokertest.WantError(t, set(s.with(`{"key":{"$secret":"hmac","x":1}}`)), errcode.InvalidPipeline)

	outputs := map[string]any{"start error": fmt.Sprint(set(s.with(`{"refuse":1,"key":{"$secret":"hmac"}}`)))}
	s.check(set(s.with(config)))
	outputs["verdicts"] = s.produce(t.Context(), "in", "r", "b", "x", "l", "m")
	p, err := s.Pipeline(t.Context(), "in")
	s.check(err)
	outputs["pipeline"], outputs["dry run"] = p, s.dryRun(t.Context(), config, "r", "b", "l", "m")
	outputs["module log"], err = s.ModuleLogs(t.Context(), "probe", 0, 0)
	s.check(err)
	stage := s.with(config)
	stage.OnError, stage.DeadLetterTopic = api.OnErrorDeadLetter, "bad"
	s.check(set(stage))
	s.produce(t.Context(), "in", "r", "b", "x")
	resp, err := s.Fetch(t.Context(), brokertest.FetchOf("bad", 0, 0))
	s.check(err)
	defer resp.Release()
	outputs["dead letters"], outputs["broker log"] = string(resp.Partitions[0].Batches), seen.String()
	for name, output := range outputs {
		text, err := json.Marshal(output)
		s.check(err)
		if strings.Contains(string(text), "hunter2") || !strings.Contains(string(text), "[secret]") {
			t.Errorf("%s: %s", name, text)
		}
	}
}
