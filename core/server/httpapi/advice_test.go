package httpapi

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestErrorsCarryHTTPAdvice(t *testing.T) {
	t.Parallel()
	ts := serveRealWith(t, Options{Admission: admission.Default()})
	put := func(path, media, body string) answer {
		return ts.do("PUT", path, strings.NewReader(body), "Content-Type", media)
	}
	derive := func(start string) answer {
		return put("/v1/derivations/d", mediaJSON,
			`{"topic":"t","output":"out","stages":[{"module":"m"}],"start_from":"`+start+`"}`)
	}
	produce := func(query string, producer int64) answer {
		b := record.Batch(batch(t, 1))
		b.SetProducer(record.Producer{ID: producer})
		return ts.post("/v1/topics/t/records"+query, mediaBatches, string(b))
	}
	ts.want(http.StatusCreated, ts.post("/v1/topics", mediaJSON, `{"name":"t","partitions":2}`))
	ts.want(http.StatusCreated, ts.post("/v1/topics", mediaJSON, `{"name":"out"}`))
	ts.want(http.StatusCreated, put("/v1/modules/m", "application/wasm", string(wasmtest.Commands(0))))
	ts.want(http.StatusCreated, derive("earliest"))
	var known struct {
		ID int64 `json:"producer_id"`
	}
	if err := json.Unmarshal(ts.post("/v1/producers", mediaJSON, "").body, &known); err != nil {
		t.Fatal(err)
	}
	inTransaction := "?partition=0&transaction=" + record.Transaction{ProducerID: 7}.String()

	for _, c := range []struct {
		got  answer
		want string
	}{
		{ts.get("/v1/topics/x"), "; create a topic first with POST /v1/topics"},
		{ts.post("/v1/fetch", mediaJSON, `{"partitions":[{"topic":"x","partition":0,"offset":0}]}`), "POST /v1/topics"},
		{ts.get("/v1/topics/t/pipeline"), "PUT /v1/topics/{topic}/pipeline"},
		{ts.get("/v1/queues/x"), "PUT /v1/queues/{queue}"},
		{ts.get("/v1/modules/x"), "PUT /v1/modules/{module}"},
		{ts.get("/v1/modules/m?version=2"), "GET /v1/modules/{module}/versions"},
		{ts.get("/v1/views/x"), "GET /v1/views"},
		{ts.get("/v1/derivations/x"), "GET /v1/derivations"},
		{derive("latest"), "PATCH /v1/derivations/{derivation}"},
		{produce("?partition=0", known.ID+1<<20), "POST /v1/producers"},
		{produce("", known.ID), "?partition="},
		{produce(inTransaction, known.ID), "separate request"},
		{ts.post("/v1/topics/t/records"+inTransaction, mediaNDJSON, `{"value":1}`), "POST /v1/transactions/{id}/init"},
	} {
		if body := string(c.got.body); strings.Count(body, c.want) != 1 || strings.Contains(body, "remedy") {
			t.Errorf("%s: got %s, want %q once and no remedy field", c.got.Request.URL, body, c.want)
		}
	}
}
