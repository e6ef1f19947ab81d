//go:build linux

package postgres

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/twmb/avro"

	"github.com/wasmill/wasmill/tests/harness"
)

func testSchemas(f *fixture) {
	f.run(harness.Options{})
	f.checkAvro()
	f.checkProtobuf()
	f.checkJSONSchema()
}

func (f *fixture) avro(subject, fields string) func(value map[string]any) string {
	text := `{"type":"record","name":"Row","fields":[` + fields + `]}`
	prefix, schema := f.register(subject, "AVRO", text), must(avro.Parse(text))(f.t)
	return func(value map[string]any) string {
		return string(must(schema.AppendEncode([]byte(prefix), value))(f.t))
	}
}

func (f *fixture) checkAvro() {
	const day = `{"name":"day","type":{"type":"int","logicalType":"date"}}`
	const common = day + `,{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":38,"scale":2}},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}},{"name":"note","type":["null","string"],"default":null},`
	key := f.avro("avro-key", day)
	first := f.avro("avro-value", common+`{"name":"n","type":"int"}`)
	second := f.avro("avro-value", common+`{"name":"count","aliases":["n"],"type":"long"},{"name":"ratio","type":"double","default":0}`)
	price := []byte{0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff}
	f.topic("avro", compact, 1)
	f.write("avro",
		key(map[string]any{"day": 1})+" =>",
		key(map[string]any{"day": 2})+" => "+first(map[string]any{"day": 2, "price": price, "at": 1, "note": nil, "n": 5}),
		key(map[string]any{"day": 3})+" => "+second(map[string]any{"day": 3, "price": []byte{1}, "at": -1, "note": "x", "count": 1<<63 - 1, "ratio": 0.1}),
		key(map[string]any{"day": 4})+" => "+first(map[string]any{"day": 4, "price": price, "at": 1, "note": nil, "n": 5}),
		key(map[string]any{"day": 4})+" =>")
	f.sink("avro", "")
	f.drain("avro")
	f.expectColumns("avro", "day date, price numeric, at timestamp with time zone, note text, n bigint, ratio double precision")
	f.expect("SELECT * FROM avro ORDER BY 1", "1970-01-03|23611832414348226068.47|1970-01-01 00:00:00.000001+00|NULL|5|NULL",
		"1970-01-04|0.01|1969-12-31 23:59:59.999999+00|x|9223372036854775807|0.1")
}

func (f *fixture) checkProtobuf() {
	prefix := f.register("proto-value", "PROTOBUF", `syntax = "proto3"; import "google/protobuf/timestamp.proto";
		message Row { uint64 big = 1; int64 zero = 2; google.protobuf.Timestamp at = 3; bytes data = 4; repeated int32 list = 5; double d = 6; }`)
	f.topic("proto", compact, 1)
	f.write("proto", "a => "+prefix+"\x00\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x1a\x02\x08\x01\x22\x01\xff\x2a\x01\x07")
	f.sink("proto", "")
	f.drain("proto")
	f.expectColumns("proto", "key text, big numeric, zero bigint, at timestamp with time zone, data bytea, list jsonb, d double precision")
	f.expect("SELECT * FROM proto", `a|18446744073709551615|0|1970-01-01 00:00:01+00|\xff|[7]|0`)
}

func (f *fixture) checkJSONSchema() {
	prefix := f.register("typed-value", "JSON", `{"type":"object","properties":{"id":{"type":"integer"},"price":{"type":"number"},
		"at":{"type":"string","format":"date-time"},"unused":{"type":"boolean"}}}`)
	f.topic("typed", compact, 1)
	f.write("typed", `{"id":1} => {"id":1,"price":0.12345678901234567890123,"at":"2024-01-02T03:04:05Z"}`, `{"id":2} => `+prefix+`{"price":2,"extra":"x"}`)
	f.sink("typed", "--subject typed-value")
	f.drain("typed")
	f.expectColumns("typed", "id bigint, at timestamp with time zone, price numeric, unused boolean, extra text")
	f.expect("SELECT * FROM typed ORDER BY 1", "1|2024-01-02 03:04:05+00|0.12345678901234567890123|NULL|NULL", "2|NULL|2|NULL|x")
}

const flow = `
topics:
  - {name: changes}
  - {name: orders, config: {cleanup.policy: compact}}
  - {name: payments}
  - {name: revenue, partitions: 2, config: {cleanup.policy: compact}}
derivations:
  - {name: orders, topic: changes, output: orders, stages: [{module: unwrap}]}
  - {name: revenue, topic: payments, output: revenue, stages: [{module: aggregate, config: {by: value.country, fields: [amount]}}]}
sinks:
  - {name: orders, topic: orders, postgres: {url: "%s", password_secret: db, table: Shop.orders}}
  - {name: revenue, topic: revenue, postgres: {url: "%[1]s", password_secret: db, table: revenue}}
`

// The sinks of a manifest get the output of unwrap and of aggregate.
func testFlow(f *fixture) {
	f.run(harness.Options{})
	file := filepath.Join(f.t.TempDir(), "flow.yaml")
	check(f.t, os.WriteFile(file, fmt.Appendf(nil, flow, f.url()), 0o600))
	f.wasmill("apply -f " + file)
	f.write("changes", `{"id":1} => {"op":"c","after":{"id":1,"total":5}}`, `{"id":2} => {"op":"c","after":{"id":2,"total":6}}`,
		`{"id":1} => {"op":"u","after":{"id":1,"total":7}}`, `{"id":2} => {"op":"d","before":{"id":2},"after":null}`, `{"id":2} =>`)
	f.write("payments", `{"country":"NO","amount":0.1}`, `{"country":"IT","amount":5}`, `{"country":"NO","amount":0.2}`)
	f.awaitRows(`SELECT * FROM "Shop".orders`, "1|7")
	f.awaitRows(`SELECT key, count, fields['amount']['sum']::numeric FROM revenue ORDER BY 1`, "IT|1|5", "NO|2|0.3")
	f.wasmill("diff -f " + file)
}

func testView(f *fixture) {
	f.run(harness.Options{})
	f.topic("users", keep, 1)
	f.wasmill(`view create masked --topic users --stage filter,config={"keep":"value.n>1"} --stage redact,config={"mask":["mail"]}`)
	f.write("users", `{"n":1,"mail":"ann@example.com"}`, `{"n":2,"mail":"bob@example.com"}`)
	f.sink("masked", "")
	if counts := f.drain("masked"); counts.Delivered != 1 || counts.Filtered != 1 {
		f.t.Errorf("the counts are %+v", counts)
	}
	f.expect("SELECT n, mail LIKE '%bob%' FROM masked", "2|f")
}
