package httpapi

import (
	"bytes"
	"compress/gzip"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

func TestRefusedBatchPreventsTheCommitOfItsTransaction(t *testing.T) {
	t.Parallel()
	ts := serveReal(t)
	const id, records = "/v1/transactions/x", "/v1/topics/t/records"
	ts.want(201, ts.post("/v1/topics", mediaJSON, `{"name":"t"}`))
	commitAfter := func(query string, edit func(string) string, headers ...string) answer {
		ref := ts.want(200, ts.post(id+"/init", mediaJSON, "{}"))
		name := ts.object(ref)["transaction"].(string)
		transaction, err := record.ParseTransaction(name)
		if err != nil {
			t.Fatal(err)
		}
		ts.want(200, ts.post(records+"?transaction="+name, "text/plain", "half"))
		batch := record.Batch(transaction.Enlist(recordtest.Batch(t, "other half")))
		batch.SetProducer(record.Producer{ID: transaction.ProducerID, Epoch: transaction.Epoch})
		ts.post(records+query, mediaBatches, edit(string(batch)), headers...)
		return ts.post(id+"/commit", mediaJSON, string(ref.body))
	}
	truncated := func(batch string) string { return batch[:len(batch)-1] }
	oversized := func(batch string) string {
		var body bytes.Buffer
		w := gzip.NewWriter(&body)
		w.Write([]byte(batch))
		w.Write(make([]byte, defaultMaxBodyBytes))
		w.Close()
		return body.String()
	}
	ts.want(200, commitAfter("?partition=0", strings.Clone))
	ts.want(200, commitAfter("?partition=first&producer=none", strings.Clone))
	ts.want(200, commitAfter("?partition=0", strings.Clone, "Origin", "https://example.com"))
	ts.wantCode(errcode.TransactionAbortable, commitAfter("?partition=first", strings.Clone))
	ts.wantCode(errcode.TransactionAbortable, commitAfter("?partition=0", truncated))
	ts.wantCode(errcode.TransactionAbortable, commitAfter("?partition=0", oversized, "Content-Encoding", "gzip"))
}
