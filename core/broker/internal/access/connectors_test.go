package access_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/connect/webhook"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func (s *secured) putConnector(kind api.ConnectorKind, name string, spec any) {
	s.t.Helper()
	all := broker.Connectors{Broker: s.Broker.Broker}
	s.check(third(all.Put(s.admin, kind, name, ok(json.Marshal(spec))(s.t), broker.PutOptions{})))
}

// shows reports whether a description or the list of connectors contains a text.
func (s *secured) shows(ctx context.Context, kind api.ConnectorKind, name, text string) bool {
	s.t.Helper()
	all := broker.Connectors{Broker: s.Broker.Broker}
	listed := slices.DeleteFunc(ok(all.List(ctx, ""))(s.t), func(c api.AnyConnector) bool { return c.Name != name })
	return strings.Contains(string(ok(json.Marshal([]any{listed, ok(all.Describe(ctx, kind, name))(s.t)}))(s.t)), text)
}

// wantMessageGuarded checks who sees the message of the pipeline of a topic in the status of a connector.
func (s *secured) wantMessageGuarded(kind api.ConnectorKind, name, topic string, grants ...string) {
	s.t.Helper()
	replicatest.Await(s.t, "the status has the message", func() bool { return s.shows(s.admin, kind, name, wasmtest.CommandMessage) })
	grants = append(grants, "describe_configs "+string(kind)+" "+name)
	read, alter := "read topic "+topic, "alter pipeline "+topic
	for user, more := range map[string][]string{
		"support": nil, "reader": {read, "describe_configs pipeline " + topic}, "author": {alter}, "owner": {read, alter},
	} {
		ctx := s.as(name+"-"+user, slices.Concat(grants, more)...)
		if shown := s.shows(ctx, kind, name, wasmtest.CommandMessage); shown != (user == "owner") {
			s.t.Errorf("%s %s shows the message to %s: %v", kind, name, user, shown)
		}
	}
}

func TestSourceShowsPipelineMessagesOnlyWithTheirPermissions(t *testing.T) {
	t.Parallel()
	s := start(t, broker.AuthOn)
	s.check(third(s.Security().PutSecret(s.admin, "key", api.SecretSpec{Value: adminToken})))
	spec := api.SourceSpec{Topic: "out", Scheme: api.SchemeToken, Secrets: []string{"key"}}
	s.putConnector(api.KindSource, "hook", spec)
	send := func(token, body string) error {
		return second(s.Broker.Broker.ReceiveWebhook(t.Context(), "hook", webhook.Request{
			Headers: new(fasthttp.RequestHeader), Token: []byte(token), ReadBody: func(int) ([]byte, error) { return []byte(body), nil },
		}))
	}
	support := s.as("support", "describe_configs source hook")
	if send("wrong", "k") == nil || !s.shows(support, api.KindSource, "hook", "the token is missing or wrong") {
		t.Error("a refusal is hidden although the topic has no pipeline")
	}

	s.check(third(s.SetPipeline(s.admin, "out", api.PipelineSpec{Stages: commands}, nil)))
	s.want(errcode.InvalidRecord, send(adminToken, "r"))
	s.wantMessageGuarded(api.KindSource, "hook", "out")
	s.check(s.DeletePipeline(s.admin, "out", nil))
	s.wantMessageGuarded(api.KindSource, "hook", "out")

	spec.Topic = "dead"
	s.putConnector(api.KindSource, "hook", spec)
	if s.shows(s.as("support", "read topic dead", "alter pipeline dead"), api.KindSource, "hook", wasmtest.CommandMessage) {
		t.Error("the permissions on the new topic reveal a message of the former one")
	}
}

func TestSinkShowsPipelineMessagesOnlyWithTheirPermissions(t *testing.T) {
	t.Parallel()
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/refuse" {
			w.WriteHeader(http.StatusUnprocessableEntity)
		}
		_, _ = w.Write([]byte(r.URL.Path[1:]))
	}))
	t.Cleanup(endpoint.Close)
	s := start(t, broker.AuthOn, func(o *broker.Options) { o.AllowOutbound = []string{"127.0.0.1"} })
	for _, topic := range []string{"out", "dead"} {
		s.check(third(s.SetPipeline(s.admin, topic, api.PipelineSpec{Stages: commands}, nil)))
	}
	s.produce(s.admin, "raw", "r")
	to := func(path, replies string) *api.HTTPDestination {
		return &api.HTTPDestination{URL: endpoint.URL + path, ReplyTopic: replies}
	}
	s.putConnector(api.KindSink, "replies", api.SinkSpec{Topic: "raw", HTTP: to("/r", "out")})
	s.putConnector(api.KindSink, "letters", api.SinkSpec{Topic: "raw", HTTP: to("/refuse", ""), DeadLetterTopic: "dead"})
	s.putConnector(api.KindSink, "viewed", api.SinkSpec{Topic: "masked", HTTP: to("/k", "")})
	s.wantMessageGuarded(api.KindSink, "replies", "out", "read topic raw")
	s.wantMessageGuarded(api.KindSink, "letters", "dead", "read topic raw")
	s.check(s.DeletePipeline(s.admin, "dead", nil))
	s.wantMessageGuarded(api.KindSink, "letters", "dead", "read topic raw")

	analyst := s.as("analyst", "describe_configs sink viewed", "read view masked")
	replicatest.Await(t, "the view's rejection halts the sink", func() bool { return s.shows(analyst, api.KindSink, "viewed", "rejected") })
	if s.shows(analyst, api.KindSink, "viewed", wasmtest.CommandMessage) {
		t.Error("a sink shows the message of a view")
	}
}
