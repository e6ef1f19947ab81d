//go:build unix

package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func testDays(f *fixture) {
	f.checkPartitions(24*time.Hour, "2024-02-29", "2024-03-01", "2024-03-02")
}

func testHours(f *fixture) {
	f.spec.Iceberg.PartitionBy = "hour"
	f.checkPartitions(time.Hour, "2024-02-29-23", "2024-03-01-00", "2024-03-01-01")
}

// checkPartitions writes records around both ends of the second of three partitions, out of order.
func (f *fixture) checkPartitions(length time.Duration, names ...string) {
	f.start(harness.Options{})
	start := time.Date(2024, 3, 1, 0, 0, 0, 0, time.UTC)
	end := start.Add(length)
	for i, at := range []int64{start.UnixMilli(), end.UnixMilli(), start.UnixMilli() - 1, end.UnixMilli() - 1} {
		f.produce(0, record.Record{Timestamp: at, Value: fmt.Append(nil, i)})
	}
	f.put()
	f.awaitEnd(4)
	rows := rawRows(0, "0", "1", "2", "3")
	if s := f.expect(rows...); !slices.Equal(s.Partitions, names) {
		f.t.Errorf("the partitions are %q, want %q", s.Partitions, names)
	}
	const layout = "2006-01-02T15:04:05-07:00"
	s := f.read(fmt.Sprintf(`"timestamp" >= '%s' AND "timestamp" < '%s'`, start.Format(layout), end.Format(layout)))
	check(f.t, s.compare(f.t, envelope, []string{rows[0], rows[3]}))
	if !slices.Equal(s.Partitions, names[1:2]) {
		f.t.Errorf("a filtered scan reads the partitions %q, want %q", s.Partitions, names[1:2])
	}
}

// One batch has records for more partitions than the sink writes at once.
func testManyPartitions(f *fixture) {
	f.start(harness.Options{})
	var values []string
	var records []record.Record
	for i := range int64(80) {
		values = append(values, fmt.Sprint(i))
		records = append(records, record.Record{Timestamp: noon + i%40*24*time.Hour.Milliseconds(), Value: fmt.Append(nil, i)})
	}
	f.produce(0, records...)
	f.put()
	f.awaitEnd(80)
	if s := f.expect(rawRows(0, values...)...); len(s.Partitions) != 40 {
		f.t.Errorf("the partitions are %q, want 40", s.Partitions)
	}
}

func testStartInBatch(f *fixture) {
	f.start(harness.Options{})
	f.write("a", "b", "c")
	f.spec.StartFrom = "1"
	f.put()
	f.awaitEnd(3)
	f.expect(rawRows(1, "b", "c")...)
}

const cardSchema = `{"type": "record", "name": "R", "fields": [{"name": "user", "type": "string"}, {"name": "card", "type": "string"}]}`

func testMaskedView(f *fixture) {
	const card = "4000123412341234"
	f.start(harness.Options{})
	f.createTopic("failed", 1, nil)
	prefix := f.register("AVRO", cardSchema)
	for _, module := range []string{"filter", "redact"} {
		wasmill(f.t, "module", "push", "--builtin", module, "--server", f.broker.URL)
	}
	must(f.client.PutView(deadline(f.t), "masked", topic, []client.Stage{
		{Module: "filter", Decode: true, Config: json.RawMessage(`{"keep": "value.user != 'test'"}`)},
		{Module: "redact", Decode: true, Config: json.RawMessage(`{"mask": ["card"]}`)},
	}))(f.t)
	f.write(prefix+avro("ann", card), prefix+avro("test", card), prefix+avro(100, card), prefix+avro("bob", card), prefix+avro("test", card))
	f.spec.Topic, f.spec.DeadLetterTopic, f.spec.Iceberg.Columns = "masked", "failed", api.IcebergColumnsSchema
	f.put()
	if s := f.awaitEnd(5); s.Status.SinkCounts != (api.SinkCounts{Delivered: 2, Filtered: 2, DeadLettered: 1}) {
		f.t.Errorf("the counts are %+v", s.Status.SinkCounts)
	}
	f.expect(`{"wasmill_offset": 0, "user": "ann", "card": "[redacted]"}`, `{"wasmill_offset": 3, "user": "bob", "card": "[redacted]"}`)
	var stored string
	check(f.t, f.script.Call(&stored, "contents", f.files()))
	_, metadata := send(f.t, http.MethodGet, f.tableURL(), nil)
	stored += string(metadata)
	for _, letter := range f.fetch("failed", 0) {
		stored += fmt.Sprintf("%s %s %s", letter.Key, letter.Value, letter.Headers)
	}
	if strings.Contains(stored, card) || !strings.Contains(stored, "[redacted]") {
		f.t.Errorf("the files, metadata and dead letters have the card, or lack its mask: %s", stored)
	}
}

func testDeadLetters(f *fixture) {
	prefix := f.startWithSchema("AVRO", `{"type": "record", "name": "R", "fields": [{"name": "a", "type": "long"}, {"name": "n", "type": "long"}]}`)
	call(f.t, http.MethodPut, f.broker.URL+"/config/"+subject, `{"compatibility": "NONE"}`, nil)
	text := f.register("AVRO", `{"type": "record", "name": "R", "fields": [{"name": "a", "type": "long"}, {"name": "n", "type": "string"}]}`)
	// The first two fail after one of their columns.
	unfit := []string{text + avro(9, "nine"), prefix + avro(9), "\x00\x00\x00\x00\x63", "plain"}
	f.write(slices.Concat([]string{prefix + avro(1, 2)}, unfit, []string{prefix + avro(3, 4)})...)
	f.awaitHalt("offset 1")
	const before = `{"wasmill_offset": 0, "a": 1, "n": 2}`
	f.expect(before)

	f.createTopic("failed", 1, nil)
	f.spec.DeadLetterTopic = "failed"
	f.put()
	f.resume()
	if s := f.awaitEnd(6); s.Status.SinkCounts != (api.SinkCounts{Delivered: 2, DeadLettered: 4}) {
		f.t.Errorf("the counts are %+v", s.Status.SinkCounts)
	}
	f.expect(before, `{"wasmill_offset": 5, "a": 3, "n": 4}`)
	got, want := map[string]string{}, map[string]string{} // by offset, because a letter may be repeated
	for i, value := range unfit {
		want[fmt.Sprint(i+1)] = value
	}
	for _, letter := range f.fetch("failed", 0) {
		headers := map[string]string{}
		for _, h := range letter.Headers {
			headers[string(h.Key)] = string(h.Value)
		}
		if headers["wasmill.sink"] != sink || headers["wasmill.topic"] != topic || headers["wasmill.sink.message"] == "" {
			f.t.Errorf("a dead letter has the headers %q", headers)
		}
		got[headers["wasmill.offset"]] = string(letter.Value)
	}
	if !maps.Equal(got, want) {
		f.t.Errorf("the dead letters are %q, want %q", got, want)
	}
}

func testTransactions(f *fixture) {
	f.start(harness.Options{})
	f.put()
	ctx, errAbort := deadline(f.t), errors.New("abort")
	producer := must(client.NewTransactionalProducer(ctx, f.client, client.TransactionOptions{ID: "writer"}))(f.t)
	for i, outcome := range []error{errAbort, nil, errAbort} {
		f.write(fmt.Sprint("before", i))
		err := producer.Transact(ctx, func(tx *client.Transaction) error {
			check(f.t, tx.SendTo(ctx, topic, 0, client.Record{Value: fmt.Append(nil, "in", i)}))
			check(f.t, tx.Flush(ctx))
			f.awaitEnd(int64(3*i + 1)) // the sink commits while the transaction is open
			return outcome
		})
		if !errors.Is(err, outcome) {
			f.t.Fatal(err)
		}
	}
	if s := f.awaitEnd(9); s.Status.SinkCounts != (api.SinkCounts{Delivered: 4}) {
		f.t.Errorf("the counts are %+v", s.Status.SinkCounts)
	}
	f.expect(slices.Concat(rawRows(0, "before0"), rawRows(3, "before1", "in1"), rawRows(6, "before2"))...)
}

func testTieredTopic(f *fixture) {
	f.run(harness.NewDirectoryStore(f.t).Configure(harness.Options{Args: []string{"--maintain-every", "100ms"}}))
	f.storeSecret()
	f.createTopic(topic, 1, map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1", "segment.bytes": "262144"})
	var values []string
	for i := range 1024 {
		values = append(values, fmt.Sprintf("%01000d", i))
	}
	for batch := range slices.Chunk(values, 32) {
		f.write(batch...)
	}
	harness.Eventually(f.t, patience, func(context.Context) error {
		p := must(f.client.Topic(f.t.Context(), topic))(f.t).State[0]
		return unless(p.Tier.LocalStartOffset == 1024, "the partition keeps local records: %+v", p)
	})
	f.write("local")
	f.put()
	f.awaitEnd(1025)
	f.expectRaw(append(values, "local")...)
}

func testRecreation(f *fixture) {
	f.start(harness.Options{})
	f.write("a", "b")
	f.put()
	f.awaitEnd(2)

	// A new sink continues at the table's position.
	check(f.t, f.sinks().Delete(deadline(f.t), sink))
	f.write("c")
	f.spec.StartFrom = "latest"
	f.put()
	f.write("d")
	f.awaitEnd(4)
	f.expectRaw("a", "b", "c", "d")

	// A new topic has its own position.
	check(f.t, f.sinks().Delete(deadline(f.t), sink))
	check(f.t, f.client.DeleteTopic(deadline(f.t), topic))
	f.createTopic(topic, 1, nil)
	f.write("e", "f")
	f.spec.StartFrom = ""
	f.put()
	f.awaitEnd(2)
	f.expect(append(rawRows(0, "a", "b", "c", "d"), rawRows(0, "e", "f")...)...)

	// A new table gets all records.
	call(f.t, http.MethodDelete, f.tableURL(), "", nil)
	f.write("g")
	f.awaitEnd(3)
	f.expectRaw("e", "f", "g")
}

func testLostPositions(f *fixture) {
	f.start(harness.Options{})
	f.write("a")
	f.put()
	f.awaitEnd(1)
	names := must(json.Marshal(slices.Collect(maps.Keys(f.metadata().Properties))))(f.t)
	f.update(`{"action": "remove-properties", "removals": ` + string(names) + `}`)
	must(f.sinks().Pause(deadline(f.t), sink))(f.t)
	f.resume()
	f.write("b")
	f.awaitHalt("position")
	f.expectRaw("a")
}

// The table is ahead of the backup's sink, and of the backup's topic.
func testRestore(f *fixture) {
	f.start(harness.Options{})
	f.write("a")
	f.put()
	f.awaitEnd(1)
	must(f.sinks().Pause(deadline(f.t), sink))(f.t)
	f.write("b")
	backup, data := f.t.TempDir(), filepath.Join(f.t.TempDir(), "data")
	wasmill(f.t, "backup", "create", backup, "--server", f.broker.URL)
	for range 3 { // the table's position gets a later leader epoch than the backup has
		f.broker.Stop(f.t)
		f.run(harness.Options{Data: f.broker.Data})
	}
	f.resume()
	f.write("lost")
	f.awaitEnd(3)
	f.broker.Kill(f.t)

	wasmill(f.t, "restore", backup, "--data", data)
	f.run(harness.Options{Data: data})
	f.write("c", "d")
	f.resume()
	f.awaitEnd(4)
	f.expect(append(rawRows(0, "a", "b", "lost"), rawRows(2, "c", "d")...)...)
}

// Two restores of one backup, and its original, have different records at the same offsets.
func testOtherCopies(f *fixture) {
	f.start(harness.Options{})
	f.write("a")
	f.put()
	f.awaitEnd(1)
	original, backup := f.broker.Data, f.t.TempDir()
	wasmill(f.t, "backup", "create", backup, "--server", f.broker.URL)
	restore := func(values ...string) {
		f.broker.Stop(f.t)
		data := filepath.Join(f.t.TempDir(), "data")
		wasmill(f.t, "restore", backup, "--data", data)
		f.run(harness.Options{Data: data})
		f.write(values...)
		f.resume()
	}
	restore("first")
	f.awaitEnd(2)
	first := f.broker.Data
	restore("second", "third")
	f.awaitHalt("another copy")
	second := f.broker.Data

	f.broker.Stop(f.t)
	f.run(harness.Options{Data: original})
	f.awaitHalt("another copy")
	f.broker.Stop(f.t)
	f.run(harness.Options{Data: first})
	f.write("more")
	f.awaitEnd(3)
	f.expectRaw("a", "first", "more")

	// The manual's remedy.
	f.broker.Stop(f.t)
	for name := range f.metadata().Properties {
		if strings.HasPrefix(name, "wasmill.position.") {
			f.update(fmt.Sprintf(`{"action":"set-properties","updates":{%q:%q}}`, name, `{"version":1,"next_offset":1,"leader_epoch":2147483647}`))
		}
	}
	f.run(harness.Options{Data: second})
	f.resume()
	f.awaitEnd(3)
	f.expect(append(rawRows(0, "a", "first", "more"), rawRows(1, "second", "third")...)...)
}

// A snapshot of the disk has the original's name and leader epochs, but other records at the same offsets.
func testSnapshot(f *fixture) {
	f.start(harness.Options{})
	f.write("a")
	f.put()
	f.awaitEnd(1)
	must(f.sinks().Pause(deadline(f.t), sink))(f.t)
	f.broker.Stop(f.t)
	original, snapshot := f.broker.Data, f.t.TempDir()
	check(f.t, os.CopyFS(snapshot, os.DirFS(original)))
	harness.PassAsSnapshot(f.t, snapshot, original)
	f.run(harness.Options{Data: snapshot})
	f.write("test 1", "test 2")
	f.resume()
	f.awaitEnd(3)
	f.broker.Stop(f.t)

	f.run(harness.Options{Data: original})
	for _, value := range []string{"shorter", "as long", "longer"} {
		f.write(value)
		f.resume()
		f.awaitHalt("another copy")
	}
	f.expectRaw("a", "test 1", "test 2")
}
