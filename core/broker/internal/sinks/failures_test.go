package sinks_test

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
)

func (w *world) letterSpec() api.SinkSpec {
	spec := w.spec()
	spec.DeadLetterTopic = "dead"
	return spec
}

// failBad fails the requests that contain "BAD". The status 0 closes the connection.
func (w *world) failBad(status int) {
	w.handle(func(out http.ResponseWriter, r request) {
		switch {
		case !strings.Contains(r.body, "BAD"):
		case status == 0:
			panic(http.ErrAbortHandler)
		default:
			http.Error(out, "cannot parse "+r.Header.Get("Authorization"), status)
		}
	})
}

func (w *world) skip(partition int32, offset int64) error {
	_, err := w.connectors().Alter(w.admin, api.KindSink, "s", api.ConnectorChange{Skip: &api.SinkSkip{Partition: partition, Offset: offset}}, nil)
	return err
}

func TestFailingRecordsDoNotStopOtherKeys(t *testing.T) {
	for _, c := range []struct{ status, batch int }{{500, 1}, {500, 500}, {503, 7}, {404, 1}, {0, 1}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			w := start(t)
			w.failBad(c.status)
			texts := numbered(0, 200, 100)
			for i := range 20 {
				texts[i] += "BAD"
				texts[20+4*i] += "BAD"
			}
			w.produce("in", texts...)
			spec := w.letterSpec()
			spec.BatchSize = c.batch
			w.put(spec)
			w.awaitCounts(api.SinkCounts{Delivered: 120, Lag: 80}) // one record waits behind each bad one
			w.handle(nil)
			w.awaitCounts(api.SinkCounts{Delivered: 200})
			w.awaitState(api.ConnectorRunning, "")
		})
	}
}

func TestHungRetriesLeaveSlotsForNewRecords(t *testing.T) {
	w := start(t)
	w.handle(func(out http.ResponseWriter, r request) {
		if !strings.Contains(r.body, "BAD") {
			return
		}
		if strings.Count(strings.Join(w.bodies(), " "), r.body) > 1 {
			<-r.Context().Done()
		}
		out.WriteHeader(http.StatusInternalServerError)
	})
	defer w.CloseClientConnections()
	defer w.handle(nil)
	w.produce("in", "BAD1", "BAD2", "BAD3", "BAD4")
	spec := w.spec()
	spec.Concurrency, spec.TimeoutMS = 2, 600_000
	w.put(spec)
	w.awaitRequests(5)
	w.produce("in", "good")
	w.awaitCounts(api.SinkCounts{Delivered: 1, Lag: 4})
}

func TestAttemptsCountOnlyWhileOtherRecordsSucceed(t *testing.T) {
	w := start(t)
	w.failBad(http.StatusInternalServerError)
	w.produce("in", "k=BAD", "k=behind")
	spec := w.letterSpec()
	spec.HTTP.MaxAttempts = 2
	w.put(spec)
	w.awaitRequests(3)
	w.awaitCounts(api.SinkCounts{Lag: 2})
	w.produce("in", "other")
	w.awaitCounts(api.SinkCounts{Delivered: 2, DeadLettered: 1})
	if message := headerOf(w.records("dead")[0], "wasmill.sink.message"); !strings.Contains(message, "2 attempts") || !strings.Contains(message, "cannot parse") {
		t.Errorf("the dead letter says %q", message)
	}
}

func TestARecordThatBlocksItsPartitionIsDeadLettered(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for eight attempts")
	}
	w := start(t)
	w.failBad(http.StatusInternalServerError)
	w.produce("in", append([]string{"k0=BAD"}, numbered(0, 12_000, 2)...)...)
	spec := w.letterSpec()
	spec.BatchSize, spec.Concurrency = 100, 1
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 12_000, DeadLettered: 1})
}

func TestStatusRules(t *testing.T) {
	w := start(t)
	w.handle(func(out http.ResponseWriter, r request) {
		status, _ := strconv.Atoi(r.body)
		out.WriteHeader(status)
	})
	w.produce("in", "200", "400", "409", "410", "422", "500", "503")
	spec := w.letterSpec()
	spec.HTTP.AcceptStatuses, spec.HTTP.RetryStatuses, spec.HTTP.RefuseStatuses = []string{"409"}, []string{"400", "503"}, []string{"410", "5xx"}
	w.put(spec)
	w.awaitRequests(10)
	w.awaitCounts(api.SinkCounts{Delivered: 2, DeadLettered: 3, Lag: 2})
	wantValues(t, slices.Sorted(slices.Values(valuesOf(w.records("dead")))), "410", "422", "500")
}

func TestAcceptedStatusDoesNotCoverAWholeBatch(t *testing.T) {
	w := start(t)
	w.handle(func(out http.ResponseWriter, r request) {
		if strings.Contains(r.body, "3") {
			http.Error(out, "duplicate", http.StatusConflict)
			return
		}
		fmt.Fprint(out, `{"ok":true}`)
	})
	w.produce("in", "1", "2", "3", "4", "5")
	spec := w.letterSpec()
	spec.BatchSize, spec.HTTP.Format = 5, api.SinkFormatNDJSON
	spec.HTTP.AcceptStatuses, spec.HTTP.AcceptIf = []string{"409"}, "value.ok == true"
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 5})
	stored := slices.DeleteFunc(w.bodies(), func(body string) bool { return strings.Contains(body, "3") })
	wantValues(t, slices.Sorted(strings.FieldsSeq(strings.Join(stored, ""))), "1", "2", "4", "5")
}

func TestStatusClassOmitsErrorsOfTheEndpoint(t *testing.T) {
	for status, rules := range map[int][2][]string{http.StatusUnauthorized: {{"4xx"}, nil}, http.StatusTooManyRequests: {nil, {"4xx"}}} {
		t.Run(strconv.Itoa(status), func(t *testing.T) {
			w := start(t)
			w.respond(status)
			w.produce("in", "a")
			spec := w.letterSpec()
			spec.HTTP.AcceptStatuses, spec.HTTP.RefuseStatuses = rules[0], rules[1]
			w.put(spec)
			w.awaitRequests(2)
			w.respond(http.StatusOK)
			w.awaitCounts(api.SinkCounts{Delivered: 1})
		})
	}
}

func TestBodyCondition(t *testing.T) {
	w := start(t)
	w.handle(func(out http.ResponseWriter, r request) { fmt.Fprint(out, r.body) })
	bad := slices.Repeat([]string{`{"ok":false}`, `{}`, `<html>`, ``}, 10)
	w.produce("in", append(bad, `{"text":"`+strings.Repeat("x", 500_000)+`","ok":true}`)...)
	spec := w.letterSpec()
	spec.HTTP.AcceptIf = "value.ok == true"
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 1, DeadLettered: 40})
	for _, letter := range w.records("dead") {
		if message := headerOf(letter, "wasmill.sink.message"); !strings.HasSuffix(message, string(letter.Value)) {
			t.Errorf("the dead letter says %q", message)
		}
	}
}

func TestConflictAfterAnUnknownOutcomeIsRetried(t *testing.T) {
	for _, cause := range []string{"disconnect", "gateway", "pause", "restart"} {
		t.Run(cause, func(t *testing.T) {
			w := start(t)
			var attempts atomic.Int32
			w.handle(func(out http.ResponseWriter, r request) {
				switch n := attempts.Add(1); {
				case n == 1 || n == 3 || n == 4: // the first is for another record
					out.WriteHeader(http.StatusConflict)
				case n > 4:
				case cause == "disconnect":
					panic(http.ErrAbortHandler)
				case cause == "gateway":
					out.WriteHeader(http.StatusGatewayTimeout)
				default:
					<-r.Context().Done()
				}
			})
			w.produce("in", "k=conflict", "k=slow")
			w.put(w.letterSpec())
			w.awaitRequests(2)
			switch cause {
			case "pause":
				w.pause(true)
				w.pause(false)
			case "restart":
				brokertest.CloseBroker(t, w.Broker)
				w.open(w.options)
			}
			w.awaitCounts(api.SinkCounts{Delivered: 1, DeadLettered: 1})
			wantValues(t, valuesOf(w.records("dead")), "conflict")
		})
	}
}

func TestConflictAfterAResumeIsARefusal(t *testing.T) {
	w := start(t)
	w.respond(http.StatusConflict)
	w.produce("in", "a")
	w.put(w.spec())
	w.awaitState(api.ConnectorHalted, "409")
	w.put(w.letterSpec())
	w.pause(false)
	w.awaitCounts(api.SinkCounts{DeadLettered: 1})
	wantValues(t, w.bodies(), "a", "a")
}

func TestPurgedRecordsAreNotSent(t *testing.T) {
	for _, c := range []struct{ status, batch int }{{503, 1}, {401, 1}, {401, 500}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			w := start(t)
			w.failBad(c.status)
			w.produce("in", append(slices.Repeat([]string{"BAD", "k=BAD"}, 50), "k=kept")...)
			spec := w.letterSpec()
			spec.BatchSize = c.batch
			w.put(spec)
			w.awaitRequests(1)
			must(w.DeleteRecords(w.admin, "in", 0, 100))(t)
			w.awaitCounts(api.SinkCounts{Delivered: 1, Skipped: 100})
			w.awaitState(api.ConnectorRunning, "")
		})
	}
}

func TestPurgedRecordsLeaveTheKafkaProducer(t *testing.T) {
	w := start(t)
	cluster, spec := w.remote()
	failProduce(cluster, func(batch []byte) *kerr.Error {
		if refuseInvalid(batch) != nil {
			return kerr.NotEnoughReplicas
		}
		return nil
	})
	w.produce("in", "k=invalid", "k=kept")
	spec.TimeoutMS = 1000
	w.put(spec)
	w.awaitState(api.ConnectorFailing, "")
	must(w.DeleteRecords(w.admin, "in", 0, 1))(t)
	w.awaitCounts(api.SinkCounts{Delivered: 1, Skipped: 1})
	if got := consume(t, cluster); len(got) != 1 || string(got[0].Value) != "kept" {
		t.Errorf("the remote topic has %v", got)
	}
}

func TestSkip(t *testing.T) {
	w := start(t)
	w.failBad(http.StatusBadRequest)
	w.produce("in", "k=1", "k=BAD", "k=BAD too", "k=4")
	spec := w.spec()
	spec.BatchSize = 10
	w.put(spec)
	w.awaitState(api.ConnectorHalted, "offset 1")
	w.wantError(w.skip(1, 1), errcode.InvalidRequest, "no partition 1")
	w.wantError(w.skip(0, 0), errcode.InvalidRequest, "not waiting")
	w.wantError(w.skip(0, 4), errcode.InvalidRequest, "not waiting")
	w.failBad(http.StatusInternalServerError)
	w.check(w.skip(0, 1))
	w.awaitCounts(api.SinkCounts{Delivered: 1, Skipped: 1, Lag: 2})
	spec.DeadLetterTopic = "dead"
	w.put(spec)
	w.check(w.skip(0, 3)) // it does not fail, so it is delivered
	w.check(w.skip(0, 2))
	w.awaitCounts(api.SinkCounts{Delivered: 2, Skipped: 1, DeadLettered: 1})
	wantValues(t, valuesOf(w.records("dead")), "BAD too")
}

func TestSkipOfARecordThatTheViewRejects(t *testing.T) {
	w := start(t)
	w.view("masked", "in", 1)
	w.produce("in", "reject", "keep")
	spec := w.spec()
	spec.Topic = "masked"
	w.put(spec)
	w.awaitState(api.ConnectorHalted, "offset 0")
	w.check(w.skip(0, 0))
	w.awaitCounts(api.SinkCounts{Delivered: 1, Skipped: 1})
	wantValues(t, w.bodies(), "keep")
}

func TestOnlyReadersSeeTheResponse(t *testing.T) {
	for status, state := range map[int]api.ConnectorState{500: api.ConnectorFailing, 401: api.ConnectorFailing, 400: api.ConnectorHalted} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			w := start(t, func(o *broker.Options) { o.Auth = broker.AuthOptions{Mode: broker.AuthOn, AdminToken: adminToken} })
			w.failBad(status)
			w.secret("token", "Bearer the-token-value")
			w.produce("in", "BAD")
			spec := w.spec()
			spec.HTTP.SecretHeaders = map[string]string{"Authorization": "token"}
			w.put(spec)
			s := w.awaitState(state, "offset 0")
			if text := s.Status.Partitions[0].Error; !strings.HasSuffix(text, "cannot parse [redacted]") || strings.Contains(s.LastError, "parse") {
				t.Errorf("the partition's error is %q, and the logged one is %q", text, s.LastError)
			}
			must(w.Security().AddACLs(w.admin, []api.ACL{{Principal: "User:ann", Operation: "describe", ResourceType: "sink", Name: "s"}}))(t)
			w.admin = w.as(must(w.Security().CreateToken(w.admin, api.TokenSpec{Principal: "User:ann"}))(t).Token)
			if text := w.describe().Status.Partitions[0].Error; strings.Contains(text, "parse") {
				t.Errorf("a user without read sees %q", text)
			}
			w.wantError(w.skip(0, 0), errcode.AuthorizationFailed, "alter")
		})
	}
}
