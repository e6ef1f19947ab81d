package httpapi

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

const deadLetters = "/v1/topics/dead/partitions/0/dead-letters"

// deadLetterServer has the topics orders, dead and other. The module judge acts on a record's key; closed rejects all.
type deadLetterServer struct{ *testServer }

func serveDeadLetters(t *testing.T) deadLetterServer {
	s := deadLetterServer{serveReal(t)}
	for _, spec := range []string{`"orders","partitions":3`, `"dead"`, `"other"`} {
		s.want(201, s.post("/v1/topics", mediaJSON, `{"name":`+spec+`}`))
	}
	for name, body := range map[string]string{
		"closed": `out.reject(7, "closed")`,
		"judge": `if (r.key === "bad") out.reject(1, "still bad"); else if (r.key === "away") out.route("other");
			else if (r.key !== "drop") out.keep()`,
	} {
		script := strings.NewReader("export function transform(r, out) {" + body + "}")
		s.want(201, s.do("PUT", "/v1/modules/"+name, script, "Content-Type", "text/javascript"))
	}
	return s
}

func stagesWithDeadLetters(module string) string {
	return `"stages":[{"module":"` + module + `","on_error":"dead_letter","dead_letter_topic":"dead"}]`
}

func (s deadLetterServer) put(path, fields string) {
	s.t.Helper()
	if a := s.do("PUT", path, strings.NewReader("{"+fields+"}"), "Content-Type", mediaJSON); a.StatusCode > 201 {
		s.t.Fatalf("PUT %s: %s", path, a.body)
	}
}

func (s deadLetterServer) produce(topic, records string) {
	s.t.Helper()
	s.want(200, s.post("/v1/topics/"+topic+"/records", mediaJSON, `{"records":[`+records+`]}`))
}

func decodeAnswer[T any](s *testServer, status int, a answer) (v T) {
	s.t.Helper()
	if err := json.Unmarshal(s.want(status, a).body, &v); err != nil {
		s.t.Fatal(err)
	}
	return v
}

func (s deadLetterServer) replay(id string, offset, end int, more string) answer {
	return s.post(deadLetters+"/replay", mediaJSON,
		fmt.Sprintf(`{"id":%q,"destination":"orders","offset":%d,"end_offset":%d%s}`, id, offset, end, more))
}

func (s deadLetterServer) wantOutcomes(a answer, want string) api.ReplayResult {
	s.t.Helper()
	result := decodeAnswer[api.ReplayResult](s.testServer, 200, a)
	var got []string
	for _, r := range result.Results {
		got = append(got, string(r.Outcome))
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("want outcomes %q: %s", want, a.body)
	}
	return result
}

func TestReplayPreservesRecords(t *testing.T) {
	t.Parallel()
	s := serveDeadLetters(t)
	const records = `{"partition":2,"key_b64":"/wA=","value_b64":"gP8A","headers":[{"key":"h","value":"1"},
		{"key":"h","value":null},{"key":"wasmill.topic","value":""},{"key_b64":"/w==","value_b64":"/g=="}]},
		{"partition":2,"key":"tombstone"},{"partition":2,"key":"","value":""},{"partition":2,"value":"[ 9007199254740993 ]"}`
	stored := func(from int) (all []api.Record) {
		path := fmt.Sprint("/v1/topics/orders/partitions/2/records?text&offset=", from)
		for _, r := range decodeAnswer[api.Records](s.testServer, 200, s.get(path)).Records {
			r.Timestamp = nil
			all = append(all, r)
		}
		return all
	}
	s.produce("orders", records)
	originals := stored(0)
	s.put("/v1/topics/orders/pipeline", stagesWithDeadLetters("closed"))
	s.produce("orders", records)

	page := decodeAnswer[api.DeadLetterPage](s.testServer, 200, s.get(deadLetters+"?limit=3"))
	want := api.DeadLetterCause{Kind: "pipeline", Topic: "orders", Partition: 2, Offset: -1, Code: 7, Message: "closed", Module: "closed@1"}
	if l := page.DeadLetters; len(l) != 3 || page.NextOffset != 3 || page.HighWatermark != 4 || *l[0].Cause != want ||
		len(l[0].Headers) != 4 || string(l[0].ValueBase64) != "\x80\xff\x00" || l[1].Value != nil || *l[2].Value != "" {
		t.Fatalf("page %+v", page)
	}
	s.put("/v1/topics/orders/pipeline", stagesWithDeadLetters("judge"))
	s.wantOutcomes(s.replay("r", 0, 2, ""), "stored stored")
	result := s.wantOutcomes(s.replay("r", 1, 4, ""), "duplicate stored stored")
	if got := stored(4); !reflect.DeepEqual(got, originals) {
		t.Errorf("replayed %+v, want %+v", got, originals)
	}
	if w := result.Results[2].Written[0]; result.NextOffset != 4 || !reflect.DeepEqual(stored(int(w.Offset)), originals[3:]) {
		t.Errorf("result %+v", result)
	}
}

func TestReplayOutcomes(t *testing.T) {
	t.Parallel()
	s := serveDeadLetters(t)
	s.put("/v1/topics/orders/pipeline", stagesWithDeadLetters("closed"))
	s.put("/v1/topics/other/pipeline", `"all_writes":false,`+stagesWithDeadLetters("closed"))
	for _, key := range []string{"ok", "bad", "away", "drop", strings.Repeat("large", 1000)} {
		s.produce("orders", `{"key":"`+key+`"}`)
	}
	s.produce("other", `{"key":"ok"}`)
	s.produce("dead", `{"key":"no diagnostic headers"}`)
	smaller := strings.NewReader(`{"config":{"max.message.bytes":2048}}`)
	s.want(200, s.do("PATCH", "/v1/topics/orders", smaller, "Content-Type", mediaJSON))
	s.put("/v1/topics/orders/pipeline", stagesWithDeadLetters("judge"))

	result := s.wantOutcomes(s.replay("a", 0, 7, ""), "stored dead_lettered routed dropped rejected skipped skipped")
	if w := result.Results[1].Written; len(w) != 1 || w[0] != (api.ReplayedCopy{Topic: "dead", Offset: 7}) {
		t.Errorf("new dead letter: %+v", w)
	}
	s.wantOutcomes(s.replay("a", 0, 4, ""), "duplicate duplicate duplicate duplicate")
	page := decodeAnswer[api.DeadLetterPage](s.testServer, 200, s.get(deadLetters+"?offset=7"))
	if l := page.DeadLetters; len(l) != 1 || l[0].Cause.Message != "still bad" || l[0].Headers != nil {
		t.Errorf("new dead letters: %+v", l)
	}
	s.wantOutcomes(s.replay("b", 5, 7, `,"source":"*"`), "stored skipped")
	s.put("/v1/topics/orders/pipeline", `"stages":[{"module":"judge"}]`)
	if r := s.wantOutcomes(s.replay("c", 7, 8, ""), "rejected"); r.Results[0].Message != "still bad" {
		t.Errorf("rejection: %+v", r)
	}

	s.wantCode(errcode.OffsetOutOfRange, s.replay("d", 0, 9, ""))
	for _, refused := range []answer{
		s.replay("", 0, 1, ""), s.replay("d", 1, 1, ""), s.replay("d", -1, 1, ""),
		s.replay("d", 0, 1, `,"from_stage":-1`), s.get(deadLetters + "?follow"),
		s.post(deadLetters+"/replay", mediaJSON, `{"id":"d","destination":"dead","end_offset":1}`),
		s.post(deadLetters+"/replay", mediaJSON, `{"id":"d","end_offset":1}`),
	} {
		s.wantCode(errcode.InvalidRequest, refused)
	}
}

func TestReplayReportsWhereItStopped(t *testing.T) {
	t.Parallel()
	s := serveDeadLetters(t)
	s.put("/v1/topics/orders/pipeline", stagesWithDeadLetters("closed"))
	s.produce("orders", `{"partition":0,"key":"ok"},{"partition":0,"key":"ok"},{"partition":0,"key":"bad","value":"v"}`)
	// A dead-letter topic that cannot take the new letter stops the replay.
	s.want(201, s.post("/v1/topics", mediaJSON, `{"name":"strict","config":{"value.schema.subject":"none"}}`))
	s.put("/v1/topics/orders/pipeline", `"stages":[{"module":"judge","on_error":"dead_letter","dead_letter_topic":"strict"}]`)
	result := decodeAnswer[api.ReplayResult](s.testServer, 207, s.replay("r", 0, 3, ""))
	if len(result.Results) != 2 || result.NextOffset != 2 || result.Error.Code != errcode.InvalidPipeline {
		t.Errorf("result %+v", result)
	}
	s.wantCode(errcode.InvalidPipeline, s.replay("r", 2, 3, ""))
	s.wantOutcomes(s.replay("another", 0, 2, ""), "duplicate duplicate")
}

func TestDeadLettersOfDerivationsAndQueues(t *testing.T) {
	t.Parallel()
	s := serveDeadLetters(t)
	await := func(offset int) api.DeadLetter {
		s.want(200, s.get(fmt.Sprint("/v1/topics/dead/partitions/0/records?wait=60s&offset=", offset)))
		return decodeAnswer[api.DeadLetterPage](s.testServer, 200, s.get(deadLetters)).DeadLetters[offset]
	}
	s.produce("orders", `{"partition":1,"value":"v"}`)
	s.put("/v1/derivations/d", `"topic":"orders","output":"other",`+stagesWithDeadLetters("closed"))
	if c := await(0).Cause; c.Kind != api.DeadLetterOfDerivation || c.Topic != "orders" || c.Partition != 1 || c.Offset != 0 {
		t.Errorf("cause %+v", c)
	}
	s.want(204, s.do("DELETE", "/v1/derivations/d", nil))
	s.put("/v1/queues/q", `"topic":"orders","dead_letter_topic":"dead"`)
	type received struct{ Records []struct{ Receipt string } }
	got := decodeAnswer[received](s.testServer, 200, s.post("/v1/queues/q/receive", mediaJSON, `{"wait_ms":60000}`))
	s.want(204, s.post("/v1/queues/q/reject", mediaJSON, `{"receipts":["`+got.Records[0].Receipt+`"]}`))
	l := await(1)
	if *l.Cause != (api.DeadLetterCause{Kind: "queue", Topic: "orders", Partition: 1, Queue: "q", Deliveries: 1}) ||
		len(l.Headers) != 1 || *l.Headers[0].Key != "wasmill.queue.hops" {
		t.Errorf("dead letter %+v with cause %+v", l, l.Cause)
	}
	s.wantOutcomes(s.replay("r", 0, 2, ""), "rejected stored") // the derivation is gone
}
