package sinks_test

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

func signingKey(seed string) string {
	return "whsec_" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat(seed, 32)))
}

func verifies(t *testing.T, key string, r request) bool {
	t.Helper()
	return must(standardwebhooks.NewWebhook(key))(t).Verify([]byte(r.body), r.Header) == nil
}

// awkward returns records that a careless encoding would damage.
func awkward() []broker.InputRecord {
	records := inputs("", "", "", "")
	records[0].Key, records[0].Value = []byte("a\r\nX-Injected: 1 é+\xff"), []byte("\x00\xff\r\n")
	records[0].Headers = []record.RecordHeader{
		{Key: []byte("X-Evil:\r\n"), Value: []byte("1&2=3")}, {Key: []byte("null")}, {Key: []byte("null"), Value: []byte{}},
	}
	records[1].Key, records[1].Value = []byte("gone"), nil
	records[2].Key, records[2].Value = []byte{}, []byte{}
	records[3].Value = []byte(`{"n": 1.10}`)
	return records
}

func TestRawFormatKeepsEveryByte(t *testing.T) {
	w := start(t)
	w.secret("key", signingKey("a")+"\n")
	spec := w.spec()
	spec.Order, spec.HTTP.SigningSecrets = api.SinkOrderPartition, []string{"key"}
	w.put(spec)
	w.write("in", awkward())
	got := w.awaitRequests(4)
	wantValues(t, w.bodies(), "\x00\xff\r\n", "", "", `{"n": 1.10}`)
	for i, want := range []map[string][]string{
		{
			"Wasmill-Key": nil, "Wasmill-Key-B64": {base64.StdEncoding.EncodeToString(awkward()[0].Key)},
			"Wasmill-Headers": {"X-Evil%3A%0D%0A=1%262%3D3&null&null="},
			"Content-Type":    {"application/octet-stream"}, "X-Injected": nil, "X-Evil": nil, "Wasmill-Offset": {"0"},
		},
		{"Wasmill-Key": {"gone"}, "Wasmill-Tombstone": {"true"}, "Wasmill-Headers": nil},
		{"Wasmill-Key-B64": {""}, "Wasmill-Tombstone": nil},
		{"Wasmill-Key": nil, "Wasmill-Key-B64": nil, "Content-Type": {"application/json"}, "Wasmill-Topic": {"in"}, "Wasmill-Offset": {"3"}},
	} {
		for name, values := range want {
			wantValues(t, got[i].Header[name], values...)
		}
		if !verifies(t, signingKey("a"), got[i]) || strings.Contains(got[i].id(), ".") {
			t.Errorf("request %d has a bad signature or id: %v", i, got[i].Header)
		}
	}
}

func TestJSONFormats(t *testing.T) {
	for format, want := range map[api.SinkFormat]string{api.SinkFormatJSON: `{"n":1.10}`, api.SinkFormatText: `"{\"n\": 1.10}"`} {
		t.Run(string(format), func(t *testing.T) {
			w := start(t)
			w.write("in", awkward())
			spec := w.spec()
			spec.BatchSize, spec.HTTP.Format = 10, format
			w.put(spec)
			var body struct{ Records []map[string]json.RawMessage }
			w.check(json.Unmarshal([]byte(w.awaitRequests(1)[0].body), &body))
			if len(body.Records) != 4 {
				t.Fatalf("the batch is %s", w.bodies()[0])
			}
			member := func(i int, name string) string { return string(body.Records[i][name]) }
			wantValues(t, []string{member(0, "value_b64"), member(0, "headers"), member(1, "value"), member(2, "key"), member(3, "value")},
				`"AP8NCg=="`, `[{"key":"X-Evil:\r\n","value":"1&2=3"},{"key":"null","value":null},{"key":"null","value":""}]`, "null", `""`, want)
			if id := member(3, "id"); !strings.HasPrefix(id, `"msg_`) || !strings.Contains(id, "_0_3_") {
				t.Errorf("the id of a record is %s", id)
			}
		})
	}
}

func TestIDsIdentifyTheContent(t *testing.T) {
	w := start(t)
	firstID := func(batchSize int) string {
		before := len(w.requests())
		spec := w.spec()
		spec.BatchSize, spec.Concurrency = batchSize, 1
		w.put(spec)
		await(t, func() string { return differ("lag", w.describe().Status.Lag, 0) })
		w.check(w.connectors().Delete(w.admin, api.KindSink, "s", nil))
		return w.requests()[before].id()
	}
	w.produce("in", "a", "b")
	single, pair := firstID(1), firstID(10)
	if firstID(1) != single || firstID(10) != pair {
		t.Error("the same records got another id from a new sink")
	}
	w.produce("in", "c")
	if firstID(10) == pair {
		t.Error("a batch with a further record has the id of the shorter one, so a receiver would drop that record")
	}
	w.check(w.DeleteTopic(w.admin, "in"))
	w.topic("in", 1, nil)
	w.produce("in", "a", "b")
	if firstID(1) == single || firstID(10) == pair {
		t.Error("the records of a re-created topic have the ids of the old ones")
	}
}

func TestSecretsRotateAndStayHidden(t *testing.T) {
	w := start(t)
	for name, value := range map[string]string{
		"old": signingKey("a"), "new": signingKey("b"), "token": "Bearer first-token-value", "query": "?code=query-token-value",
	} {
		w.secret(name, value)
	}
	spec := w.spec()
	spec.DeadLetterTopic, spec.HTTP.URLSuffixSecret = "dead", "query"
	spec.HTTP.SigningSecrets, spec.HTTP.SecretHeaders = []string{"old", "new"}, map[string]string{"Authorization": "token"}
	w.put(spec)
	w.refuse("bad")
	w.produce("in", "bad")
	w.awaitCounts(api.SinkCounts{DeadLettered: 1})
	if r := w.requests()[0]; !verifies(t, signingKey("a"), r) || !verifies(t, signingKey("b"), r) || r.URL.RawQuery != "code=query-token-value" {
		t.Errorf("the request to %s has the headers %v", r.URL, r.Header)
	}
	if message := headerOf(w.records("dead")[0], "wasmill.sink.message"); !strings.Contains(message, "cannot use bad") || strings.Contains(message, "token-value") {
		t.Errorf("the dead letter says %q", message)
	}

	w.handle(func(out http.ResponseWriter, r request) {
		if r.Header.Get("Authorization") != "Bearer second-token-value" || !verifies(t, signingKey("c"), r) {
			panic(http.ErrAbortHandler)
		}
	})
	w.produce("in", "good")
	if text := string(must(json.Marshal(w.awaitState(api.ConnectorFailing, "send to")))(t)); strings.Contains(text, "token-value") {
		t.Errorf("the description has a secret: %s", text)
	}
	w.secret("token", "Bearer second-token-value")
	w.secret("old", signingKey("c"))
	w.awaitCounts(api.SinkCounts{Delivered: 1, DeadLettered: 1})
}

func TestBadDefinitions(t *testing.T) {
	w := start(t)
	w.topic("compacted", 1, map[string]string{"cleanup.policy": "compact"})
	w.view("view", "in", 1)
	w.secret("text", "not Base64\r\nX-Injected: 1")
	for want, change := range map[string]func(*api.SinkSpec){
		"set dead_letter_topic":      func(s *api.SinkSpec) { s.HTTP.MaxAttempts = 3 },
		"codes from 300 to 599":      func(s *api.SinkSpec) { s.HTTP.RetryStatuses = []string{"200"} },
		"500 is in both":             func(s *api.SinkSpec) { s.HTTP.RetryStatuses, s.HTTP.RefuseStatuses = []string{"500"}, []string{"500"} },
		"the condition is invalid":   func(s *api.SinkSpec) { s.HTTP.AcceptIf = "value.ok ==" },
		"as the URL's suffix":        func(s *api.SinkSpec) { s.HTTP.URL += "?token=x" },
		"exactly one destination":    func(s *api.SinkSpec) { s.HTTP = nil },
		"such as 100/s":              func(s *api.SinkSpec) { s.HTTP.RateLimit = "0/s" },
		"field 1 of http.path":       func(s *api.SinkSpec) { s.HTTP.Path = "/{id}" },
		"has no body":                func(s *api.SinkSpec) { s.BatchSize, s.HTTP.Method = 2, http.MethodGet },
		"order must be":              func(s *api.SinkSpec) { s.Order = "any" },
		"concurrency must be":        func(s *api.SinkSpec) { s.Concurrency = -1 },
		"batch_size must be":         func(s *api.SinkSpec) { s.BatchSize = 10_001 },
		"start_from must be":         func(s *api.SinkSpec) { s.StartFrom = "soon" },
		"is in the future":           func(s *api.SinkSpec) { s.StartFrom = "2999-01-01T00:00:00Z" },
		"has passed offset 0":        func(s *api.SinkSpec) { s.StartFrom = "1000" },
		"one record per request":     func(s *api.SinkSpec) { s.BatchSize, s.HTTP.Format = 2, api.SinkFormatRaw },
		"needs a batch size of 1":    func(s *api.SinkSpec) { s.BatchSize, s.HTTP.ReplyTopic = 2, "replies" },
		"may hold a credential":      func(s *api.SinkSpec) { s.HTTP.Headers = map[string]string{"authorization": "x"} },
		"sets the header":            func(s *api.SinkSpec) { s.HTTP.Headers = map[string]string{"Webhook-Id": "x"} },
		"header X contains a":        func(s *api.SinkSpec) { s.HTTP.Headers = map[string]string{"X": "1\r\nY: 2"} },
		"be the value of a header":   func(s *api.SinkSpec) { s.HTTP.SecretHeaders = map[string]string{"X": "text"} },
		"is not a signing key":       func(s *api.SinkSpec) { s.HTTP.SigningSecrets = []string{"text"} },
		"own replies":                func(s *api.SinkSpec) { s.Topic, s.HTTP.ReplyTopic = "view", "in" },
		"dead letters; choose":       func(s *api.SinkSpec) { s.DeadLetterTopic = "in" },
		"only one letter per key":    func(s *api.SinkSpec) { s.DeadLetterTopic = "compacted" },
		"need different topics":      func(s *api.SinkSpec) { s.DeadLetterTopic, s.HTTP.ReplyTopic = "dead", "dead" },
		"TLS settings need an https": func(s *api.SinkSpec) { s.HTTP.TLS = new(api.ClientTLS) },
	} {
		spec := w.spec()
		change(&spec)
		w.wantError(w.tryPut(w.admin, spec), errcode.InvalidRequest, want)
	}
	spec := w.spec()
	w.put(spec)
	spec.Topic = "dead"
	w.wantError(w.tryPut(w.admin, spec), errcode.InvalidRequest, "cannot be changed")
}

func TestNothingIsAllowedByDefault(t *testing.T) {
	t.Parallel()
	w := &world{t: t, endpoint: newEndpoint(t), admin: t.Context()}
	w.open(broker.Options{DataDir: t.TempDir()})
	w.topic("in", 1, nil)
	w.wantError(w.tryPut(w.admin, w.spec()), errcode.OutboundNotAllowed, "--allow-outbound")
}

func TestValueBatches(t *testing.T) {
	for format, want := range map[api.SinkFormat][]string{
		api.SinkFormatNDJSON: {"application/x-ndjson", "{\"a\":1.10}\n\"<b>\"\n"},
		api.SinkFormatArray:  {"application/json", `[{"a":1.10},"<b>"]`},
	} {
		t.Run(string(format), func(t *testing.T) {
			w := start(t)
			records := inputs("{\n \"a\": 1.10\n}", "tombstone", "1\n2", "1,2", `"<b>"`)
			records[1].Value = nil
			w.write("in", records)
			spec := w.letterSpec()
			spec.BatchSize, spec.HTTP.Format = 10, format
			w.put(spec)
			w.awaitCounts(api.SinkCounts{Delivered: 2, DeadLettered: 3})
			wantValues(t, append([]string{w.requests()[0].Header.Get("Content-Type")}, w.bodies()...), want...)
		})
	}
}
