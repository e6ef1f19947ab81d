//go:build !race

package plugins_test

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

func expectDecodeRemedy(t *testing.T, name, config string, r record.Record) {
	t.Helper()
	got := fates(load(t, name, config).Run(r))[0]
	if !strings.HasPrefix(got, "rejected") || !strings.Contains(got, "decode=true") {
		t.Errorf("%s %s: key %q, value %q: %s", name, config, r.Key, r.Value, got)
	}
}

func TestRedactionRejectsFramedData(t *testing.T) {
	const head = "\x00\x00\x00\x00\x01"
	for _, value := range []string{head + " 4111111111111111Hc6eaf7e2", head + `{"card":"x"}`, head + "\x00\n\x03Ann", head} {
		r := record.Record{Value: []byte(value)}
		for _, config := range []string{
			`{}`, `{"detect":["email"]}`, `{"fields":["card"]}`, `{"on_found":"drop"}`, `{"headers":true}`,
			`{"on_binary":"mask"}`, `{"on_binary":"drop"}`, `{"on_binary":"search"}`,
		} {
			expectDecodeRemedy(t, "pii", config, r)
		}
		for _, policy := range []string{"reject", "keep", "drop"} {
			expectDecodeRemedy(t, "redact", `{"mask":["card"],"on_invalid":"`+policy+`"}`, r)
		}
		expectDecodeRemedy(t, "pii", `{"keys":true,"secret":"0123456789abcdef"}`, record.Record{Key: r.Value})
		expectFates(t, "pii", `{}`, "kept", record.Record{Key: r.Value})
	}
	header := func(value string) record.Record {
		return record.Record{Headers: []record.RecordHeader{{Key: []byte("h"), Value: []byte(value)}}}
	}
	expectFates(t, "pii", `{"headers":true}`, "kept; rejected 3: a header is binary, in Confluent's wire format, and cannot be inspected",
		header(head+"\x00\x00\x07"), header(head+" 4111111111111111Hc"))
}

func TestRedactionRejectsOtherBinaryData(t *testing.T) {
	for _, value := range []string{"\x1f\x8b\x08\x00", "a\x00@\x00x\x00", "\x02 4111111111111111Hc", "\x81\xa1m\xa3Ann"} {
		r := record.Record{Value: []byte(value)}
		expectDecodeRemedy(t, "pii", `{}`, r)
		expectDecodeRemedy(t, "redact", `{"mask":["m"],"on_invalid":"keep"}`, r)
		expectFates(t, "pii", `{"on_binary":"drop"}`, "dropped", r)
		expectFates(t, "redact", `{"mask":["m"],"on_invalid":"drop"}`, "dropped", r)
	}
	for _, text := range []string{"", "Grüße\r\n", "Gr\xfc\xdfe", "\x1b[32mok\x1b[0m", "$abcdefghijklmnopqr"} {
		becomes(t, load(t, "pii", `{}`), text, "kept")
		becomes(t, load(t, "redact", `{"mask":["m"],"on_invalid":"keep"}`), text, "kept")
	}
}

func TestPIIKeepsKeysDistinct(t *testing.T) {
	becomes(t, load(t, "pii", `{}`),
		`{"a@x.org":1,"b@x.org" : 2,"c\u0040x.org":3}`, `{"[email]":1,"[email]#2" : 2,"[email]#3":3}`,
		`{"a@x.org":"[email]#2","[email]":"b@x.org"}`, `{"[email]#2":"[email]#2","[email]":"[email]"}`,
		`{"10.0.0.1":{"10.0.0.2":1},"x":{"10.0.0.2":1}}`, `{"[ip]":{"[ip]#2":1},"x":{"[ip]#2":1}}`,
		"{\"a@x.org\":1}\n{\"b@x.org\":1,\"a@x.org\":2}", "{\"[email]\":1}\n{\"[email]\":1,\"[email]#2\":2}")
	becomes(t, load(t, "pii", `{"fields":["m"],"replacement":""}`),
		`{"m":{"a@x.org":1,"10.0.0.1":2},"b@x.org":3}`, `{"m":{"":1,"#2":2},"b@x.org":3}`)
}

func TestPIIKeepsLogPositions(t *testing.T) {
	const n = "4111111111111111" // passes for a card number
	expand := strings.NewReplacer("N", n, "CARD", n, "MAIL", "ann@x.org").Replace
	masked := strings.NewReplacer("N", n, "CARD", "[card]", "MAIL", "[email]").Replace
	const event = `{"payload":{"after":{"pos":"CARD","mail":"MAIL"},"source":{"connector":"x","ts_us":N,"lsn":N,"txId":N,` +
		`"xmin":N,"pos":N,"scn":"N","commit_scn":"N","sequence":"[null,\"N\"]","gtid":"202-555-1234","change_lsn":"0:N",` +
		`"query":"insert CARD","position":"MAIL"},"transaction":{"id":"571:N"},"pos":"CARD"}}`
	for _, config := range []string{`{}`, `{"trust_labels":false}`, `{"fields":["payload"]}`} {
		becomes(t, load(t, "pii", config), expand(event), masked(event))
	}
	const flat = `{"pos":"CARD","__scn":"N","__source_pos":N,"__sequence":"[\"N\",\"N\"]"}`
	becomes(t, load(t, "pii", `{}`), expand(flat), masked(flat),
		expand(`{"scn":1,"N":2}`), `{"scn":1,"[card]":2}`,
		`{"status":"END","id":"571:`+n+`"}`, "kept",
		`{"source":{"scn":"4111-1111-1111-1111","lsn":"10.0.0.1"}}`, `{"source":{"scn":"[card]","lsn":"[ip]"}}`)
	becomes(t, load(t, "pii", `{"fields":["source.scn"]}`), expand(`{"source":{"scn":"N"}}`), `{"source":{"scn":"[card]"}}`)
	becomes(t, load(t, "pii", `{"trust_labels":false}`), expand(`{"scn":"N"}`), `{"scn":"[card]"}`)
}
