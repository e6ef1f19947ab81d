package httpapi

import (
	"net/http"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
)

// A body of several records never becomes one value: it is read, or refused.
func TestProduceTypes(t *testing.T) {
	t.Parallel()
	const lines, list, one, refused = "{\"value\":1}\n{\"value\":2}\n", `{"records":[{"value":1},{"value":2}]}`, "1", ""
	ts := serve(t, Options{})
	for contentType, body := range map[string]string{
		"application/x-ndjson":                   lines,
		"application/ndjson":                     lines,
		"Application/NDJSON; charset=utf-8":      lines,
		"application/jsonl":                      lines,
		"application/x-jsonlines":                lines,
		"application/json":                       list,
		"text/json;charset=UTF-8":                list,
		"text/plain":                             one,
		"application/octet-stream":               one,
		"application/cloudevents+json":           one,
		"application/vnd.acme.order+json; v=1":   one,
		"application/vnd.kafka.json.v2+json":     refused,
		"application/vnd.kafka.binary.v2+json":   refused,
		"application/vnd.kafka.v2+json":          refused,
		"application/vnd.kafka+json":             refused,
		"application/cloudevents-batch+json":     refused,
		"application/json-seq":                   refused,
		"application/geo+json-seq":               refused,
		"application/stream+x-json":              refused,
		"application/vnd.wasmill.fetch":          refused,
		"text/event-stream":                      refused,
		"multipart/mixed; boundary=x":            refused,
		"application/x-www-form-urlencoded":      refused,
		"json":                                   refused,
		"application/json, application/x-ndjson": refused,
		"/":                                      refused,
	} {
		before := ts.end(0)
		sent := body
		if body == refused {
			sent = list
		}
		a := ts.post("/v1/topics/t/records?partition=0", contentType, sent)
		written := ts.end(0) - before
		switch {
		case body == refused:
			if ts.wantCode(errcode.UnsupportedMediaType, a); written != 0 {
				t.Errorf("%s: refused, and %d records written", contentType, written)
			}
		case a.StatusCode != http.StatusOK:
			t.Errorf("%s: status %d: %s", contentType, a.StatusCode, a.body)
		case (written == 1) != (body == one):
			t.Errorf("%s: %q became %d records", contentType, body, written)
		}
	}
}

// What a fetch answers can be produced as it is, in each of its JSON forms.
func TestFetchedIsProduced(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	ts.want(http.StatusOK, ts.post("/v1/topics/t/records?partition=0", mediaJSON, `{"records":[
		{"key":"k","value":{"a":1},"headers":{"h":"v"},"timestamp":-62167219200001},
		{"key_b64":"/wA=","value_b64":"gA==","headers":[{"key_b64":"/w==","value":null}],"timestamp":-1000000000000000000},
		{"key":null,"value":"","timestamp":"1969-12-31T23:59:59.5Z"},
		{"value":"12345678901234567890","timestamp":0}]}`))
	for _, form := range []string{mediaJSON, mediaNDJSON} {
		first := ts.want(http.StatusOK, ts.get("/v1/topics/t/partitions/0/records", "Accept", form))
		ts.want(http.StatusCreated, ts.post("/v1/topics", mediaJSON, `{"name":"copy"}`))
		ts.want(http.StatusOK, ts.post("/v1/topics/copy/records", form, string(first.body)))
		again := ts.want(http.StatusOK, ts.get("/v1/topics/copy/partitions/0/records", "Accept", mediaNDJSON))
		if want := ts.get("/v1/topics/t/partitions/0/records", "Accept", mediaNDJSON); string(again.body) != string(want.body) {
			t.Errorf("%s: fetched\n%swhen it was produced again it became\n%s", form, want.body, again.body)
		}
		ts.want(http.StatusNoContent, ts.do("DELETE", "/v1/topics/copy", nil))
	}
}
