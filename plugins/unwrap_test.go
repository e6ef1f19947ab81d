//go:build !race

package plugins_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

func TestUnwrapDebezium(t *testing.T) {
	const noEvent = `rejected 2: the value is not a Debezium change event: its "op" is not c, r, u or d`
	becomes(t, load(t, "unwrap", `{}`),
		`{"before":null,"after":{"id": 12345678901234567890, "op":"d"},"source":{},"op":"r"}`, `{"id": 12345678901234567890, "op":"d"}`,
		`{"payload":{"after":{"schema":1,"payload":2},"op":"u"},"schema":null}`, `{"schema":1,"payload":2}`,
		`{"op":"c","after":"{}"}`, `rejected 2: the event's "after" is not an object`,
		`{"op":"d"}`, `rejected 2: the delete has no key for a tombstone; set "deletes" to "drop"`,
		`{"ts_ms":1}`, noEvent, `{"schema":{},"payload":1}`, noEvent, `{"op":"m"}`, noEvent,
		`[1]`, "rejected 1: the value is not a valid JSON object at byte 0")
	becomes(t, load(t, "unwrap", `{"on_invalid":"drop"}`), `{"op":"t"}`, "dropped", "\x00\x00\x00\x00\x01x",
		"rejected 1: the value is binary, in Confluent's wire format, and cannot be inspected; set decode=true on the stage")
}

func TestUnwrapConnect(t *testing.T) {
	const other = `rejected 2: the value is not an object of "schema" and "payload"`
	becomes(t, load(t, "unwrap", `{"envelope":"connect"}`),
		`{"schema":{},"payload":{"op":"d"}}`, `{"op":"d"}`, `{"schema":{},"payload":"a"}`, `"a"`,
		`{"payload":1}`, other, `{"schema":{},"payload":1,"id":2}`, other)
}

func TestUnwrapDeletes(t *testing.T) {
	const wrapped = `{"schema": {}, "payload": {"id": 1}}`
	deletes := func(key string) []record.Record {
		return []record.Record{
			{Key: []byte(key), Value: []byte(`{"op":"d","before":{"id":1},"after":null}`)},
			{Key: []byte(key), Value: []byte(`{"schema":null,"payload":null}`)},
			{Key: []byte(key)},
		}
	}
	for _, c := range []struct{ config, key, want string }{
		{`{}`, wrapped, wrapped}, {`{"keys":true}`, wrapped, `{"id":1}`}, {`{"keys":true}`, "plain", "plain"},
	} {
		got := load(t, "unwrap", c.config).Run(deletes(c.key)...)
		if len(got.Own) != 3 {
			t.Fatalf("%s: %q", c.config, fates(got))
		}
		for _, e := range got.Own {
			if e.Value != nil || string(e.Key) != c.want {
				t.Errorf("%s: got key %s and value %q, want a tombstone for %s", c.config, e.Key, e.Value, c.want)
			}
		}
	}
	expectFates(t, "unwrap", `{"deletes":"drop"}`, "dropped; dropped; dropped", deletes("k")...)
}

func TestPass(t *testing.T) {
	expectFates(t, "pass", `{}`, "kept; kept", deletion, record.Record{Value: []byte("\x00\x00\x00\x00\x01x")})
	refusals(t, "pass", map[string]string{`{"encode":"json"}`: "options of the stage"})
}
