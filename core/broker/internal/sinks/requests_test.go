package sinks_test

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
)

func (e *endpoint) requestLines() (lines []string) {
	for _, r := range e.requests() {
		lines = append(lines, r.Method+" "+r.RequestURI+" "+r.body)
	}
	return lines
}

func TestHTTPSinkWithOAuth(t *testing.T) {
	w, provider := start(t), newEndpoint(t)
	var valid atomic.Int32
	provider.handle(func(out http.ResponseWriter, r request) {
		out.Header().Set("Content-Type", "application/json")
		if _, secret, _ := r.BasicAuth(); secret != "the-client-secret" {
			out.WriteHeader(http.StatusUnauthorized)
			return
		}
		fmt.Fprintf(out, `{"access_token":"issued-token-%d"}`, valid.Add(1))
	})
	w.handle(func(out http.ResponseWriter, r request) {
		if r.Header.Get("Authorization") != fmt.Sprint("Bearer issued-token-", valid.Load()) {
			out.WriteHeader(http.StatusUnauthorized)
		} else if r.body == "BAD" {
			out.WriteHeader(http.StatusBadRequest)
		}
		fmt.Fprint(out, r.Header.Get("Authorization"))
	})
	w.secret("client", "a-wrong-secret")
	spec := w.replySpec()
	spec.HTTP.RefuseStatuses = []string{"401"} // applies neither to the token endpoint nor to an expired token
	spec.HTTP.OAuth = &api.OAuth2{ClientID: "id", ClientSecret: "client", TokenURL: provider.URL, Scope: "a b", Parameters: map[string]string{"audience": "c"}}
	w.check(w.connectors().ConfigureOutbound(broker.OutboundSettings{Allow: []string{w.Listener.Addr().String()}}))
	w.wantError(w.tryPut(w.admin, spec), errcode.OutboundNotAllowed, provider.Listener.Addr().String())
	w.check(w.connectors().ConfigureOutbound(broker.OutboundSettings{Allow: []string{"127.0.0.1"}}))
	w.put(spec)
	w.produce("in", "first")
	w.awaitState(api.ConnectorFailing, "401; check oauth.client_id")
	w.secret("client", "the-client-secret\n")
	w.awaitCounts(api.SinkCounts{Delivered: 1})

	valid.Add(1)
	before := len(provider.requests())
	w.produce("in", append(numbered(0, 40, 40), "BAD")...)
	w.awaitCounts(api.SinkCounts{Delivered: 41, DeadLettered: 1})
	wantValues(t, provider.bodies()[before:], "audience=c&grant_type=client_credentials&scope=a+b")
	wantValues(t, slices.Compact(valuesOf(w.records("replies"))), "Bearer [redacted]")
	if message := headerOf(w.records("dead")[0], "wasmill.sink.message"); !strings.HasSuffix(message, "Bearer [redacted]") {
		t.Errorf("the dead letter says %q", message)
	}
}

func TestABatchHasOnePath(t *testing.T) {
	w := start(t)
	w.produce("in", `k={"t":"a","n":1}`, `k={"t":"b/c","n":2}`, `k={"t":"a","n":3}`, `{}`, `{"t":"b/c","n":4}`, `{"t":".."}`, `{"t":"a","n":5}`)
	spec := w.letterSpec()
	spec.BatchSize, spec.Concurrency = 10, 1
	spec.HTTP.Method, spec.HTTP.Path, spec.HTTP.Format = http.MethodPut, "/{value.t}", api.SinkFormatArray
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 5, DeadLettered: 2})
	wantValues(t, w.requestLines(),
		`PUT /hook/a [{"t":"a","n":1},{"t":"a","n":5}]`, `PUT /hook/b%2Fc [{"t":"b/c","n":2},{"t":"b/c","n":4}]`, `PUT /hook/a [{"t":"a","n":3}]`)
	spec.HTTP.Path = "?t={value.t}"
	w.put(spec)
	wantValues(t, must(w.redeliver(w.admin, "s"))(t), "rejected", "stored")
	wantValues(t, w.requestLines()[3:], `PUT /hook?t=.. [{"t":".."}]`)
}

func TestThePathOfOneRecordStopsNoOther(t *testing.T) {
	w := start(t)
	w.handle(func(out http.ResponseWriter, r request) {
		status, _ := strconv.Atoi(strings.TrimPrefix(r.URL.Path, "/hook/"))
		out.WriteHeader(status)
	})
	w.produce("in", "301", "405", "410", "414", "200")
	spec := w.letterSpec()
	spec.Concurrency, spec.HTTP.Method, spec.HTTP.Path = 1, http.MethodDelete, "/{value}"
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 1, DeadLettered: 2, Lag: 2})
	wantValues(t, w.requestLines()[:1], "DELETE /hook/301 ")
}

func TestRowsWithSchemasAndTombstonesFormOneBatch(t *testing.T) {
	w := start(t)
	framed := func(d schema.Definition, payload string) string {
		answer := must(broker.NewSchemas(w.Broker.Broker).Serve(w.admin, &registry.Request{Op: registry.Register, Subject: string(d.Type), Definition: d}))(t)
		return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(answer.Versions[0].ID))) + payload
	}
	records := inputs(`{"a":1}`, "tombstone", framed(schema.Definition{Type: schema.JSON, Text: `{"type":"object"}`}, "{\"a\":\n1}"), "\x00\x00\x00\x07\x07{}",
		framed(schema.Definition{Type: schema.Avro, Text: `{"type":"record","name":"R","fields":[{"name":"a","type":"int"}]}`}, "\x02"))
	records[1].Value = nil
	w.write("in", records)
	spec := w.letterSpec()
	spec.BatchSize, spec.HTTP.Format, spec.HTTP.Path = 10, api.SinkFormatNDJSON, "/{value.a}"
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 3, DeadLettered: 2})
	wantValues(t, w.requestLines(), "POST /hook/1 "+strings.Repeat("{\"a\":1}\n", 3))
}

func TestAHaltFollowsTheEarlierRowsAndNamesSkip(t *testing.T) {
	w := start(t)
	w.produce("in", "k=1", "k=text", "k=3")
	spec := w.spec()
	spec.BatchSize, spec.HTTP.Format = 10, api.SinkFormatArray
	w.put(spec)
	w.awaitState(api.ConnectorHalted, "'wasmill sink skip s --partition 0 --offset 1'")
	wantValues(t, w.bodies(), "[1]")
	w.check(w.skip(0, 1))
	w.awaitCounts(api.SinkCounts{Delivered: 2, Skipped: 1})
}

func TestRateLimitCoversPartitionsRetriesAndRedeliveries(t *testing.T) {
	w := start(t)
	w.topic("wide", 4, nil)
	w.produce("wide", numbered(0, 16, 16)...)
	w.respond(http.StatusBadRequest)
	spec, began := w.letterSpec(), time.Now()
	spec.Topic, spec.BatchSize, spec.HTTP.RateLimit = "wide", 4, "1200/m"
	w.put(spec)
	w.awaitCounts(api.SinkCounts{DeadLettered: 16})
	must(w.redeliver(w.admin, "s"))(t)
	for i, r := range w.awaitRequests(33) {
		if took := r.at.Sub(began); took < time.Duration(i)*50*time.Millisecond {
			t.Fatalf("request %d arrived after %s", i, took)
		}
	}
	w.respond(http.StatusGone)
	_, err := w.redeliver(w.admin, "s")
	w.wantError(err, errcode.RemoteFailed, "410")
}

func TestRecordsWithoutARequestDoNotUseTheRateLimit(t *testing.T) {
	w := start(t)
	w.produce("in", "a", "b", "c", "k=d")
	spec := w.letterSpec()
	spec.HTTP.Path, spec.HTTP.RateLimit = "/{key}", "1/h"
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 1, DeadLettered: 3})
}

func TestAFlakyEndpointExhaustsNoAttempts(t *testing.T) {
	w := start(t)
	var attempts sync.Map
	w.handle(func(out http.ResponseWriter, r request) { // the value is the number of failures
		n, _ := attempts.LoadOrStore(r.id(), new(atomic.Int64))
		if failures, _ := strconv.ParseInt(r.body, 10, 64); n.(*atomic.Int64).Add(1) <= failures {
			out.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	spec := w.letterSpec()
	spec.Concurrency, spec.HTTP.MaxAttempts = 1, 2
	w.put(spec)
	for i, failures := range []string{"1", "1", "4"} {
		w.produce("in", failures, "0", "0")
		w.awaitCounts(api.SinkCounts{Delivered: int64(3 * (i + 1))})
	}
}

func TestAStalledKafkaRequestFreesItsSlot(t *testing.T) {
	w := start(t)
	cluster, spec := w.remote()
	node, _, err := cluster.AddNode(-1, 0)
	w.check(err)
	for number, leader := range []int32{node, 0, 0, 0} {
		w.check(cluster.MoveTopicPartition("out", int32(number), leader))
	}
	var recovered atomic.Bool
	failProduce(cluster, func([]byte) *kerr.Error {
		if cluster.CurrentNode() == node && !recovered.Load() {
			return kerr.NotEnoughReplicas
		}
		return nil
	})
	records := map[int32][]broker.InputRecord{}
	for _, r := range inputs(numbered(0, 40, 40)...) {
		number := record.PartitionForKey(r.Key, 4)
		records[number] = append(records[number], r)
	}
	w.write("in", append(records[0][:3], records[1][:3]...))
	spec.Concurrency, spec.BatchSize, spec.TimeoutMS = 2, 1, 1000
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 3, Lag: 3})
	recovered.Store(true)
	w.awaitCounts(api.SinkCounts{Delivered: 6})
}
