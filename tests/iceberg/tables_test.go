//go:build unix

package iceberg

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func testExistingColumns(f *fixture) {
	const id = "f47ac10b-58cc-4372-a567-0e02b2c3d479"
	call(f.t, "POST", f.catalog.URL+"/v1/namespaces", `{"namespace": ["`+f.namespace+`"]}`, nil)
	call(f.t, "POST", f.catalog.URL+"/v1/namespaces/"+f.namespace+"/tables", `{"name": "events", "schema": {"type": "struct", "fields": [
		{"id": 1, "name": "id", "type": "uuid", "required": true}, {"id": 2, "name": "x", "type": "fixed[2]", "required": false},
		{"id": 3, "name": "clock", "type": "time", "required": false}]}}`, nil)
	prefix := f.startWithSchema("AVRO", `{"type": "record", "name": "R", "fields": [
		{"name": "id", "type": {"type": "string", "logicalType": "uuid"}}, {"name": "x", "type": {"type": "fixed", "name": "X", "size": 2}},
		{"name": "clock", "type": {"type": "int", "logicalType": "time-millis"}}, {"name": "_pos", "type": "int"}]}`)
	f.write(prefix + avro(id, []byte("xy"), 1000, 7))
	f.awaitEnd(1)
	f.expect(`{"wasmill_offset": 0, "id": "`+id+`", "x": "b:xy", "clock": "00:00:01", "_pos_": 7}`).
		expectColumns(f.t, "id uuid", "x fixed[2]", "clock time", "_pos_ int")
}

func testChangeEvents(f *fixture) {
	f.run(harness.Options{})
	f.storeSecret()
	prefix := f.register("AVRO", `{"type": "record", "name": "Envelope", "fields": [
		{"name": "before", "type": ["null", {"type": "record", "name": "Value", "fields": [
			{"name": "id", "type": "int"}, {"name": "op", "type": "string"},
			{"name": "due", "type": {"type": "int", "connect.name": "io.debezium.time.Date"}},
			{"name": "clock", "type": {"type": "long", "connect.name": "io.debezium.time.MicroTime"}},
			{"name": "at", "type": {"type": "long", "connect.name": "io.debezium.time.Timestamp"}},
			{"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}}]}]},
		{"name": "after", "type": ["null", "Value"]}, {"name": "op", "type": "string"}]}`)
	f.createTopic(topic, 1, map[string]string{"value.schema.subject": subject})
	wasmill(f.t, "module", "push", "--builtin", "unwrap", "--server", f.broker.URL)
	f.spec.Topic = "rows"
	var want []string
	for offset, mode := range []string{"keep", "convert"} {
		must(f.client.PutView(deadline(f.t), "rows", topic, []client.Stage{
			{Module: "unwrap", Encode: "json", Config: json.RawMessage(`{"logical_types": "` + mode + `"}`)},
		}))(f.t)
		f.put()
		f.write(prefix + avro(0, 1, 7, "sale", 19782, 1_500_000, noon, "\x04\xd2", "c"))
		f.awaitEnd(int64(offset + 1))
		want = append(want, fmt.Sprintf(`{"wasmill_offset": %d, "id": 7, "op": "sale", "due": "2024-02-29", "clock": "00:00:01.500000",
			"at": %q, "price": "12.34"}`, offset, noonText))
	}
	f.expect(want...).expectColumns(f.t, "id int", "op string", "due date", "clock string", "at timestamptz", "price decimal(9, 2)")
}

func testRegistrationInCycle(f *fixture) {
	const schema = `{"type": "object", "additionalProperties": false, "properties": {"amount": {"type": "integer"}%s}}`
	f.start(harness.Options{})
	f.register("JSON", fmt.Sprintf(schema, ""))
	f.spec.Iceberg.Subject, f.spec.Iceberg.CommitIntervalMS = subject, 3_600_000
	f.put()
	f.write(`{"amount": 1}`)
	harness.Eventually(f.t, patience, func(context.Context) error {
		_, table := send(f.t, http.MethodGet, f.tableURL(), nil)
		return unless(strings.Contains(string(table), `"amount"`), "the sink has not read the first record")
	})
	f.register("JSON", fmt.Sprintf(schema, `, "discount": {"type": "integer"}`))
	f.write(`{"amount": 2, "discount": 5}`, "a halt commits the earlier rows")
	f.awaitHalt("offset 2")
	f.expect(`{"wasmill_offset": 0, "amount": 1}`, `{"wasmill_offset": 1, "amount": 2, "discount": 5}`)
}

func testMergedManifests(f *fixture) {
	const commits, day = 18, 86_400_000
	prefix := f.startWithSchema("AVRO", `{"type": "record", "name": "R", "fields": [{"name": "s", "type": "string"}]}`)
	var rows []string
	var sequences []int64
	for i := range int64(commits) {
		r := record.Record{Timestamp: noon + (i-1)*day, Value: []byte(prefix + avro(fmt.Sprint(i, " is longer than its bounds")))}
		if i == 0 {
			r.Timestamp = record.NoTimestamp
		}
		f.produce(0, r)
		f.awaitEnd(i + 1)
		rows, sequences = append(rows, fmt.Sprintf(`{"wasmill_offset": %d, "s": "%[1]d is longer than its bounds"}`, i)), append(sequences, i+1)
	}
	var manifests [][]int64
	check(f.t, f.script.Call(&manifests, "manifests", f.table()))
	if len(manifests) != 3 || !slices.Equal(slices.Sorted(slices.Values(slices.Concat(manifests...))), sequences) {
		f.t.Errorf("the manifests have the sequence numbers %v", manifests)
	}
	check(f.t, f.script.Call(nil, "expire", f.table()))
	f.expect(rows...)
	for _, where := range []string{"s = '1 is longer than its bounds'", "wasmill_timestamp < '2024-03-01T00:00:00+00:00'"} {
		s := f.read(where)
		check(f.t, s.compare(f.t, envelope, rows[1:2]))
		if !slices.Equal(s.Partitions, []string{"2024-02-29"}) {
			f.t.Errorf("for %s, PyIceberg reads the partitions %q", where, s.Partitions)
		}
	}
}

func testReservedNames(f *fixture) {
	var fields, cells []string
	for name := range strings.FieldsSeq("_file _pos _deleted _spec_id _partition _row_id _last_updated_sequence_number _change_type") {
		fields, cells = append(fields, `{"name": "`+name+`", "type": "int"}`), append(cells, `"`+name+`_": 1`)
	}
	prefix := f.startWithSchema("AVRO", `{"type": "record", "name": "R", "fields": [`+strings.Join(fields, ",")+`]}`)
	f.write(prefix + strings.Repeat(avro(1), len(fields)))
	f.awaitEnd(1)
	f.expect(`{"wasmill_offset": 0, ` + strings.Join(cells, ",") + `}`)
}
