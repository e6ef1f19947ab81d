package httpapi

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
)

// TestQueueCalls makes every call, and each with bad input; the client holds them against the API document.
func TestQueueCalls(t *testing.T) {
	t.Parallel()
	ts := serveReal(t)
	const q = "/v1/queues/q"
	put := func(body string) answer { return ts.do("PUT", q, strings.NewReader(body), "Content-Type", mediaJSON) }
	post := func(action, body string) answer { return ts.post(q+"/"+action, mediaJSON, body) }
	ts.want(200, ts.get("/v1/queues"))
	ts.wantCode(errcode.UnknownQueue, post("receive", `{}`))
	ts.want(201, ts.post("/v1/topics", mediaJSON, `{"name":"jobs"}`))
	ts.want(201, ts.post("/v1/topics", mediaJSON, `{"name":"failed"}`))
	ts.want(200, ts.post("/v1/topics/jobs/records", mediaNDJSON, `{"value":"before"}`))
	ts.want(201, put(`{"topic":"jobs","start":"latest"}`))
	ts.want(200, put(`{"topic":"jobs","dead_letter_topic":"failed"}`))
	ts.want(200, ts.post("/v1/topics/jobs/records", mediaNDJSON, `{"value":"after"}`))
	for i, action := range []string{"release", "nack", "reject"} {
		r := ts.object(ts.want(200, post("receive", `{}`)))["records"].([]any)[0].(map[string]any)
		if r["value"] != "after" || fmt.Sprint(r["deliveries"]) != fmt.Sprint(max(i, 1)) {
			t.Errorf("received %v", r)
		}
		receipts := fmt.Sprintf(`{"receipts":[%q]}`, r["receipt"])
		ts.want(204, post("extend", receipts))
		ts.want(204, post(action, receipts))
		ts.want(204, post(action, receipts))
		ts.wantCode(errcode.InvalidRecordState, post("extend", receipts))
	}
	ts.want(200, post("receive", `{"wait_ms":0}`))
	ts.want(204, post("ack", `{"receipts":[]}`))
	ts.wantCode(errcode.InvalidRecordState, post("ack", `{"receipts":["9-9223372036854775807-1"]}`))
	ts.wantCode(errcode.InvalidRequest, put(`{"lease_ms":1000}`))
	ts.wantCode(errcode.AlreadyExists, put(`{"topic":"failed"}`))
	ts.wantCode(errcode.InvalidTopic, put(`{"topic":"__work_queues"}`))
	ts.wantCode(errcode.InvalidTopic, put(`{"topic":"jobs","dead_letter_topic":"no/name"}`))
	for _, more := range []string{`"dead_letter_topic":"jobs"`, `"lease_ms":1`, `"max_deliveries":-1`, `"max_pending":100001`, `"start":"5"`} {
		ts.wantCode(errcode.InvalidRequest, put(`{"topic":"jobs",`+more+`}`))
	}
	for body, action := range map[string]string{
		`{"max_records":1001}`: "receive", `{"wait_ms":-9223372036854775807}`: "receive", `{}`: "ack", `{"receipts":["x"]}`: "ack",
		`{"receipts":[],"delay_ms":1}`: "ack", `{"receipts":[],"delay_ms":-1}`: "nack", `{"receipts":[],"lease_ms":9223372036854775807}`: "extend",
	} {
		ts.wantCode(errcode.InvalidRequest, post(action, body))
	}
	ts.want(200, ts.get("/v1/queues"))
	ts.want(200, ts.get(q))
	ts.want(204, ts.do("DELETE", q, nil))
	ts.wantCode(errcode.UnknownQueue, ts.get(q))
}

// TestRefusedReceiveUsesUpNoDelivery leaves memory for a record, and not for its JSON.
func TestRefusedReceiveUsesUpNoDelivery(t *testing.T) {
	t.Parallel()
	ts := serveReal(t)
	ts.want(201, ts.post("/v1/topics", mediaJSON, `{"name":"jobs"}`))
	ts.want(201, ts.do("PUT", "/v1/queues/q", strings.NewReader(`{"topic":"jobs","max_deliveries":1}`), "Content-Type", mediaJSON))
	ts.want(200, ts.post("/v1/topics/jobs/records", mediaNDJSON, `{"value":"`+strings.Repeat(`\u0001`, 100_000)+`"}`))
	answers := ts.memory.Answers
	taken := answers.Limit() - 300_000
	if err := answers.Acquire(t.Context(), taken); err != nil {
		t.Fatal(err)
	}
	ts.wantCode(errcode.Overloaded, ts.post("/v1/queues/q/receive", mediaJSON, `{}`))
	answers.Release(taken)
	if got := ts.object(ts.want(200, ts.post("/v1/queues/q/receive", mediaJSON, `{"wait_ms":0}`)))["records"].([]any); len(got) != 1 {
		t.Error("the record has used up its only delivery")
	}
}

func TestDisconnectedReceiverUsesUpNoDelivery(t *testing.T) {
	t.Parallel()
	ts := serveReal(t)
	ts.want(201, ts.post("/v1/topics", mediaJSON, `{"name":"jobs"}`))
	spec := strings.NewReader(`{"topic":"jobs","max_deliveries":1}`)
	ts.want(201, ts.do("PUT", "/v1/queues/q", spec, "Content-Type", mediaJSON))
	stopped, err := new(net.Dialer).DialContext(t.Context(), "tcp", ts.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer stopped.Close()
	fmt.Fprintf(stopped, "POST /v1/queues/q/receive HTTP/1.1\r\nHost: %s\r\nContent-Type: %s\r\n"+
		"Content-Length: 2\r\n\r\n{}", ts.addr, mediaJSON)
	if err := stopped.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	ts.want(200, ts.post("/v1/topics/jobs/records", mediaNDJSON, `{"value":"job"}`))
	_, _ = io.Copy(io.Discard, stopped) // until the server has finished the request
	got := ts.object(ts.want(200, ts.post("/v1/queues/q/receive", mediaJSON, `{}`)))
	if len(got["records"].([]any)) != 1 {
		t.Error("the record was leased to a closed connection")
	}
}
