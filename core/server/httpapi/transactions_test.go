package httpapi

import (
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

// TestTransactions: a client sends back what it was answered, and every form of a fetch has the committed records alone.
func TestTransactions(t *testing.T) {
	t.Parallel()
	ts := serveReal(t)
	const id, records = "/v1/transactions/x", "/v1/topics/t/records"
	ts.want(201, ts.post("/v1/topics", mediaJSON, `{"name":"t"}`))
	ts.wantCode(errcode.TransactionalIDNotFound, ts.get(id))
	ts.wantCode(errcode.InvalidProducerIDMapping, ts.post(records+"?transaction=7.0", "text/plain", "hidden"))
	ts.wantCode(errcode.InvalidTransactionTimeout, ts.post(id+"/init", mediaJSON, `{"timeout_ms":-1}`))
	for _, bad := range []string{"", "null", "7", "-1.0", "7.32767"} {
		ts.wantCode(errcode.InvalidRequest, ts.post(records+"?transaction="+bad, "text/plain", "hidden"))
		ts.wantCode(errcode.InvalidRequest, ts.post(id+"/commit", mediaJSON, `{"transaction":"`+bad+`"}`))
	}
	ts.wantCode(errcode.InvalidRequest, ts.post(id+"/commit", mediaJSON, `{"transaction":"7.0","group":"g"}`))
	ref := "{}"
	for _, step := range [][2]string{{"/init", "hidden"}, {"/abort", "shown"}, {"/commit", "hidden"}} {
		next := ts.want(200, ts.post(id+step[0], mediaJSON, ref))
		ref = string(next.body)
		in := records + "?transaction=" + ts.object(next)["transaction"].(string)
		ts.want(200, ts.post(in, "text/plain", step[1]))
	}
	ts.want(200, ts.get("/v1/transactions"))
	if s := ts.object(ts.get(id)); s["state"] != "ongoing" {
		t.Errorf("the transaction is %v", s)
	}
	answers := []answer{ts.post("/v1/fetch", mediaJSON, `{"partitions":[{"topic":"t","partition":0,"offset":0}]}`, "Accept", mediaFetch)}
	for _, form := range []string{mediaJSON, mediaNDJSON, mediaSSE} {
		answers = append(answers, ts.get(records+"?follow=false", "Accept", form))
	}
	for _, a := range answers {
		if text := string(a.body); !strings.Contains(text, "shown") || strings.Contains(text, "hidden") {
			t.Errorf("%s: %q", a.Header.Get("Content-Type"), text)
		}
	}
	if got := recordtest.ValuesOf(t, ts.get("/v1/topics/t/partitions/0/records", "Accept", mediaBatches).body); !slices.Equal(got, []string{"shown"}) {
		t.Errorf("the batches have %q", got)
	}
}

func TestRefusedWritePreventsTheCommit(t *testing.T) {
	t.Parallel()
	ts := serveReal(t)
	const id, records = "/v1/transactions/x", "/v1/topics/t/records"
	ts.want(201, ts.post("/v1/topics", mediaJSON, `{"name":"t"}`))
	commitAfter := func(query, body string, headers ...string) answer {
		ref := ts.want(200, ts.post(id+"/init", mediaJSON, "{}"))
		in := records + "?transaction=" + ts.object(ref)["transaction"].(string)
		ts.want(200, ts.post(in, "text/plain", "half"))
		ts.post(in+query, mediaJSON, body, headers...)
		return ts.post(id+"/commit", mediaJSON, string(ref.body))
	}
	const valid = `{"records":[{"value":1}]}`
	ts.want(200, commitAfter("", valid))
	ts.want(200, commitAfter("", valid, "Origin", "https://example.com"))
	ts.wantCode(errcode.TransactionAbortable, commitAfter("", `{"records":[{"value":1,"timestamp":"yesterday"}]}`))
	ts.wantCode(errcode.TransactionAbortable, commitAfter("&partition=first", valid))
	ts.wantCode(errcode.TransactionAbortable, commitAfter("", valid, headerIdempotencyKey, "k"))
	ts.wantCode(errcode.TransactionAbortable, commitAfter("", valid, "Content-Encoding", "gzip"))
	ts.wantCode(errcode.TransactionAbortable, commitAfter("", valid, "X-Large", strings.Repeat("x", 70<<10)))
}
