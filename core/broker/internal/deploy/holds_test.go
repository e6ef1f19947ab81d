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

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/webhook"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func connector(kind, name, spec string, args ...any) api.DeploymentChange {
	return api.DeploymentChange{Kind: kind, Name: name, Connector: new(json.RawMessage(fmt.Sprintf(spec, args...)))}
}

// holdRequests holds a topic as a switch does at first.
func holdRequests(t *testing.T, b *brokertest.Broker, topic string) (release func()) {
	d := must(broker.Deployments{Broker: b.Broker}.Begin(t.Context(), api.DeploymentStart{}))(t)
	holds := []metadata.Hold{{Kind: metadata.HoldRequests, Name: topic}}
	must(b.Parts.Changes.Serve(t.Context(), metadata.HoldSteps{ID: d.ID, Attempt: 1, Holds: holds}, ""))(t)
	return func() { must(b.Parts.Changes.Serve(t.Context(), metadata.EndDeployment{ID: d.ID}, ""))(t) }
}

// watched is a context that reports when a wait with a timeout is derived from it.
type watched struct {
	context.Context
	waits func()
}

func (w watched) Deadline() (time.Time, bool) {
	w.waits()
	return w.Context.Deadline()
}

type noHeaders struct{}

func (noHeaders) Peek(string) []byte      { return nil }
func (noHeaders) PeekAll(string) [][]byte { return nil }

func TestAHeldWebhookPassesTheNewSource(t *testing.T) {
	t.Parallel()
	const token, spec = "a-token-that-is-long-enough-for-a-source", `{"topic":%q,"scheme":"token","secrets":["token"]}`
	b := single(t, "old", "new")
	if _, _, err := b.Security().PutSecret(t.Context(), "token", api.SecretSpec{Value: token}); err != nil {
		t.Fatal(err)
	}
	deploy(t, b, connector("source", "hooks", spec, "old"))
	release := holdRequests(t, b, "old")

	var reads atomic.Int32
	redefine := sync.OnceFunc(func() {
		_, _, err := broker.Connectors{Broker: b.Broker}.Put(t.Context(), api.KindSource, "hooks", *connector("", "", spec, "new").Connector, broker.PutOptions{})
		must(0, err)(t)
		release()
	})
	ctx := watched{t.Context(), func() {
		if reads.Load() > 0 {
			redefine()
		}
	}}
	request := webhook.Request{Headers: noHeaders{}, Token: []byte(token), Time: time.Now(), ReadBody: func(int) ([]byte, error) {
		reads.Add(1)
		return []byte("event"), nil
	}}
	must(b.Broker.ReceiveWebhook(ctx, "hooks", request))(t)
	brokertest.WantValues(t, brokertest.ReadAll(t, b, "new", 1), "event")
	if old := brokertest.ReadAll(t, b, "old", 1); len(old) > 0 || reads.Load() != 1 {
		t.Errorf("the old source has stored %q, and the body was read %d times", old, reads.Load())
	}
}

// renamingEndpoint answers a request to /FROM/TO with the body, in which the field FROM is renamed.
func renamingEndpoint(t *testing.T) string {
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		from, to, _ := strings.Cut(r.URL.Path[1:], "/")
		io.WriteString(w, strings.Replace(string(body), `"`+from+`"`, `"`+to+`"`, 1))
	}))
	t.Cleanup(endpoint.Close)
	return endpoint.URL
}

const replyingSink = `{"topic":"in","http":{"url":"%s/%s/%s","reply_topic":"replies"}}`

// keepWriting calls write with ascending numbers until stop is called, which returns how many calls there were.
func keepWriting(t *testing.T, write func(n int64) error) (written *atomic.Int64, stop func() int64) {
	ctx, cancel := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	written = new(atomic.Int64)
	writer.Go(func() {
		for ; ctx.Err() == nil; written.Add(1) {
			if err := write(written.Load()); err != nil {
				t.Error(err)
				return
			}
		}
	})
	stop = func() int64 {
		cancel()
		writer.Wait()
		return written.Load()
	}
	t.Cleanup(func() { stop() })
	return written, stop
}

// wantDone checks that the topic out has {"done":N} for each N below count, and nothing else.
func wantDone(t *testing.T, b *brokertest.Broker, count int64) {
	t.Helper()
	got := map[string]bool{}
	for _, value := range brokertest.ReadAll(t, b, "out", 1) {
		if got[value] = true; !strings.HasPrefix(value, `{"done":`) {
			t.Fatalf("a record has passed parts of two flows: %s", value)
		}
	}
	if int64(len(got)) != count {
		t.Errorf("%d of %d records have arrived", len(got), count)
	}
}

func input(n int64) []broker.InputRecord {
	return []broker.InputRecord{{Record: record.Record{Value: fmt.Appendf(nil, `{"a":%d}`, n), Timestamp: time.Now().UnixMilli()}}}
}

func TestASinkIsHeldWhileItsRepliesDrain(t *testing.T) {
	t.Parallel()
	b, url := single(t, "in", "replies", "out"), renamingEndpoint(t)
	flow := func(version int) []api.DeploymentChange {
		field := fmt.Sprint("field", version)
		return []api.DeploymentChange{connector("sink", "s", replyingSink, url, "a", field), derivation("replies", "out", renames(field, "done"))}
	}
	deploy(t, b, flow(0)...)
	written, stop := keepWriting(t, func(n int64) error {
		const backlog = 50 // without a limit, each drain would take a multiple of the time of the one before
		if n >= backlog {
			request := brokertest.FetchOf("replies", 0, n-backlog)
			request.Wait = time.Minute
			response, err := b.Fetch(t.Context(), request)
			if err != nil {
				return err
			}
			response.Release()
		}
		_, err := b.ProduceRecords(t.Context(), "in", input(n))
		return err
	})
	for version := 1; version <= 3; version++ {
		enough := written.Load() + 20
		replicatest.Await(t, "records flow", func() bool { return written.Load() > enough || t.Failed() })
		deploy(t, b, flow(version)...)
	}
	count := stop()
	deploy(t, b, append(flow(4), pipeline("in", stages("pass")))...) // it drains the flow
	wantDone(t, b, count)
}

// After a crash, the sink would send the records beyond its saved position again, and their replies would meet the new flow.
func TestADrainedSinkHasSavedItsPosition(t *testing.T) {
	t.Parallel()
	b, url := single(t, "in", "replies", "out"), renamingEndpoint(t)
	flow := func(field string) []api.DeploymentChange {
		return []api.DeploymentChange{pipeline("in", renames("a", field)), derivation("replies", "out", renames(field, "done"))}
	}
	deploy(t, b, append(flow("v0"), connector("sink", "s", replyingSink, url, "none", "none"))...)
	origin := sink.Origin(metadata.Connectors{Image: b.Parts.Meta.Image()}.Get("sink", "s").ID)
	for n := int64(1); n <= 3; n++ {
		must(b.ProduceRecords(t.Context(), "in", input(n)))(t)
		deploy(t, b, flow(fmt.Sprint("v", n))...)
		for _, p := range b.Parts.Catalog.Table().Topics.Get("in").Now().Replicas {
			if saved, _, err := p.Position(t.Context(), origin); err != nil || saved.Next != n {
				t.Fatalf("the saved position is %d, want %d (%v)", saved.Next, n, err)
			}
		}
	}
}

func TestOpenTransactionsFinishDuringASwitch(t *testing.T) {
	t.Parallel()
	b := single(t, "in", "out")
	flow := func(field string) []api.DeploymentChange {
		return []api.DeploymentChange{pipeline("in", renames("a", field)), derivation("in", "out", renames(field, "done"))}
	}
	deploy(t, b, flow("v0")...)
	const perTransaction = 20
	txn := must(b.InitTransactions(t.Context(), "writer", api.TransactionInit{}))(t)
	written, stop := keepWriting(t, func(n int64) (err error) {
		for i := int64(0); i < perTransaction && err == nil; i++ {
			_, err = b.ProduceRecordsIn(t.Context(), txn, "in", input(n*perTransaction+i))
		}
		if err == nil {
			txn, err = b.CommitTransaction(t.Context(), "writer", txn, "", nil)
		}
		return err
	})
	for version := 1; version <= 3; version++ {
		enough := written.Load()
		replicatest.Await(t, "a transaction ends", func() bool { return written.Load() > enough || t.Failed() })
		deploy(t, b, flow(fmt.Sprint("v", version))...)
	}
	count := stop()
	deploy(t, b, flow("last")...) // it drains the flow
	wantDone(t, b, count*perTransaction)
}

func TestOnlyOpenTransactionsPassAHold(t *testing.T) {
	t.Parallel()
	b := single(t, "in")
	open := must(b.InitTransactions(t.Context(), "open", api.TransactionInit{}))(t)
	next := must(b.InitTransactions(t.Context(), "next", api.TransactionInit{}))(t)
	must(b.ProduceRecordsIn(t.Context(), open, "in", input(0)))(t)
	defer holdRequests(t, b, "in")()
	must(b.ProduceRecordsIn(t.Context(), open, "in", input(1)))(t)
	impatient, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	_, err := b.ProduceRecordsIn(impatient, next, "in", input(2))
	brokertest.WantCode(t, "the first write of a transaction", err, errcode.Overloaded)
}

func TestAPlanSeesWhatTheBrokerIsStillLoading(t *testing.T) {
	t.Parallel()
	b := single(t)
	stage := brokertest.Push(t, b, "identity", wasmtest.Identity())
	must(b.Parts.Meta.Propose(t.Context(), metadata.CreateTopic{Name: "new", Partitions: 8, Replication: 1}))(t)
	must(b.Parts.Meta.Propose(t.Context(), metadata.SetPipeline{Topic: "new", Stages: shape.StoredStages([]api.Stage{stage})}))(t)
	must(0, broker.Deployments{Broker: b.Broker}.CatchUp(t.Context()))(t)
	if topics := must(b.Topics(t.Context()))(t); len(topics) != 1 || topics[0].PipelineVersion != 1 {
		t.Errorf("the topics are %+v", topics)
	}
}

// The caller has read the version before the derivation has repartitioned itself.
func TestASwitchFollowsARepartitioning(t *testing.T) {
	t.Parallel()
	b := single(t, "out")
	brokertest.MakeTopic(t, b, "in", 2)
	deploy(t, b, derivation("in", "out", stages("aggregate")))
	brokertest.Put(t, b, "in", 0, "{}") // it has no key
	brokertest.ReadN(t, b, "out", 0, 1)
	if d := b.Parts.Meta.Image().Derivation("out"); d.Shuffle == nil || d.Version != 2 {
		t.Fatalf("the derivation is %+v", d)
	}
	next := derivation("in", "out", stages("pass", "aggregate"))
	next.Version = new(uint64(1))
	deploy(t, b, pipeline("in", stages("pass")), next)
	brokertest.Put(t, b, "in", 1, "{}")
	brokertest.WantValues(t, brokertest.ReadN(t, b, "out", 0, 2), `{"count":1}`, `{"count":2}`)
}
