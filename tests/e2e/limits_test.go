package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// When uploads fill the broker's budget others are refused until later, reads go on, and the budget comes
// back with the uploads' end: memory does not grow with the number of clients.
func TestBackPressure(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Args: []string{"--max-body-bytes", "1MiB", "--max-module-bytes", "1MiB", "--max-in-flight-bytes", "4MiB"}})
	w := newWitness(t, b)
	c := b.ClientWith(t, client.Options{Retries: -1})
	topic(t, c, "orders", 1)
	const stalled = 64
	var conns []func()
	stall := func() {
		conn := dial(t, b)
		write(t, conn, produceHead+"Content-Length: 1000000\r\n\r\nx")
		conns = append(conns, func() {
			if err := conn.SetLinger(0); err != nil {
				t.Error(err)
			}
			if err := conn.Close(); err != nil {
				t.Error(err)
			}
		})
	}
	for range stalled {
		stall()
	}
	body := batch(t, record.BuilderOptions{}, strings.Repeat("x", 900_000))
	send := func() answer {
		return call(t, b, "POST", "/v1/topics/orders/records?partition=0", body, "Content-Type", typeBatches)
	}
	ctx := deadline(t)
	a := send()
	for a.Status == 200 && ctx.Err() == nil {
		stall() // one that arrives during a send can be refused, and then holds no memory
		a = send()
	}
	refusal{code: errcode.Overloaded, says: []string{"4194304 bytes", "Retry-After"}}.expect(t, a)
	for partition, want := range w.bytes {
		if got := raw(t, c, witnessTopic, partition); string(got) != string(want) {
			t.Errorf("%s/%d cannot be read under load", witnessTopic, partition)
		}
	}
	for _, end := range conns {
		end()
	}
	for a = send(); a.Status != 200 && ctx.Err() == nil; a = send() {
		refusal{code: errcode.Overloaded}.expect(t, a)
	}
	w.check(t, b)
	if _, peak := b.Memory(t); peak > 300<<20 && !harness.Raced {
		t.Errorf("the broker took %d MiB", peak>>20)
	}
	w.survive(t, b)
}

// What a fetch may ask for is the operator's to say, beyond the 16 MiB of the default.
func TestLargeFetches(t *testing.T) {
	t.Parallel()
	const batches, most = 40, 64 << 20
	b := harness.Start(t, harness.Options{Args: []string{"--max-fetch-bytes", "64MiB", "--max-in-flight-bytes", "256MiB"}})
	c := b.Client(t)
	keepAll := map[string]string{"retention.ms": "-1"}
	must(c.CreateTopic(deadline(t), client.TopicSpec{Name: "orders", Config: keepAll}))(t)
	for range batches {
		produce(t, c, "orders", 0, strings.Repeat("x", 900_000))
	}
	ask := client.FetchRequest{Partitions: []client.FetchFrom{{Topic: "orders", MaxBytes: most}}}
	res := must(c.Fetch(deadline(t), ask))(t)
	defer res.Release()
	if n := len(decode(t, res.Partitions[0].Batches)); n != batches {
		t.Errorf("a fetch of up to %d MiB brought %d of %d batches of 0.9 MB", most>>20, n, batches)
	}
	refuses(t, harness.Options{Args: []string{"--max-fetch-bytes", "64MiB", "--max-in-flight-bytes", "255MiB"}},
		"max-fetch-bytes", "65280KiB", "max-in-flight-bytes to 256MiB")
}

// A deleted topic is gone with its records, also after a kill, and a new one of its name is empty.
func TestDeletedTopicStaysDeleted(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	w := newWitness(t, b)
	c := b.Client(t)
	topic(t, c, "orders", 2)
	produce(t, c, "orders", 1, "old")
	if err := c.DeleteTopic(deadline(t), "orders"); err != nil {
		t.Fatal(err)
	}
	b = w.survive(t, b)
	c = b.Client(t)
	refusal{code: errcode.UnknownTopicOrPartition, says: []string{"orders"}}.expect(t, call(t, b, "GET", "/v1/topics/orders", nil))
	topic(t, c, "orders", 2)
	expectValues(t, "new topic", everywhere(t, c, "orders"))
	if at := produce(t, c, "orders", 1, "new"); at != 0 {
		t.Errorf("its first record has offset %d", at)
	}
	b = w.survive(t, b)
	expectValues(t, "new topic after a restart", everywhere(t, b.Client(t), "orders"), "new")
}

// Partitions can be added, also under a write pipeline, and are there after a restart; none can be taken.
func TestPartitionsGrow(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	commands(t, c, 1, 1)
	produce(t, c, "in", 0, "k a")
	grown := must(c.AlterTopic(deadline(t), "in", client.TopicChange{Partitions: 3}))(t)
	if grown.Partitions != 3 {
		t.Fatalf("%d partitions", grown.Partitions)
	}
	produce(t, c, "in", 2, "k b", "d dropped")
	refusal{code: errcode.InvalidPartitions, says: []string{"2", "3"}}.
		expect(t, call(t, b, "PATCH", "/v1/topics/in", []byte(`{"partitions":2}`), "Content-Type", typeJSON))
	b.Kill(t)
	b = b.Restart(t)
	c = b.Client(t)
	expectValues(t, "in", everywhere(t, c, "in"), "k a", "k b")
	produce(t, c, "in", 1, "k c")
	expectValues(t, "in", everywhere(t, c, "in"), "k a", "k b", "k c")
}

// What a pipeline did is the same in its description and in the metrics.
func TestFiguresOfStages(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	commands(t, c, 1, 1)
	topic(t, c, "dead", 1)
	stage := client.Stage{Module: "commands", OnError: client.OnErrorDeadLetter, DeadLetterTopic: "dead"}
	must(c.SetPipeline(deadline(t), "in", []client.Stage{stage}))(t)
	produce(t, c, "in", 0, "keep", "drop", "emit", "x", "trap", "keep")
	got := must(c.Pipeline(deadline(t), "in"))(t).Stats[0]
	want := client.StageStats{
		Module: "commands@1", Records: 6, Kept: 2, Emitted: 1, Routed: 2, Dropped: 1, Failed: 1, DeadLettered: 1,
		Fuel: got.Fuel, ElapsedNS: got.ElapsedNS, Replaced: got.Replaced,
	}
	if got != want || got.Replaced < 2 || // the batch, and the record alone
		got.Fuel == 0 || got.ElapsedNS == 0 {
		t.Errorf("the pipeline did %+v, want %+v", got, want)
	}
	metrics := string(call(t, b, "GET", "/metrics", nil).Body)
	for verdict, n := range map[string]int64{
		"seen": got.Records, "kept": got.Kept, "emitted": got.Emitted, "routed": got.Routed, "dropped": got.Dropped,
		"rejected": got.Rejected, "failed": got.Failed, "dead_lettered": got.DeadLettered,
	} {
		line := fmt.Sprintf(`wasmill_module_records_total{module="commands@1",verdict="%s"} %d`, verdict, n)
		if !strings.Contains(metrics, line+"\n") {
			t.Errorf("the metrics have no line %s", line)
		}
	}
	if !strings.Contains(metrics, `wasmill_module_fuel_total{module="commands@1"} `) {
		t.Error("the metrics have no fuel")
	}
}

// What a topic lets in, every reader can take out, at the largest and when the topic's limit has been lowered since.
func TestLargestRecords(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	config := map[string]string{"max.message.bytes": "16777216"}
	for _, name := range []string{"large", "derived"} {
		must(c.CreateTopic(deadline(t), client.TopicSpec{Name: name, Partitions: 1, Config: config}))(t)
	}
	must(c.PutModule(deadline(t), "identity", wasmtest.Identity()))(t)
	stages := []client.Stage{{Module: "identity"}}
	must(c.PutView(deadline(t), "seen", "large", stages))(t)
	must(c.PutDerivation(deadline(t), "copy", client.DerivationSpec{Topic: "large", Output: "derived", Stages: stages}))(t)

	long := strings.Repeat("v", 16<<20-100)
	headers := func(n int) string {
		var list []string
		for i := range n {
			list = append(list, fmt.Sprintf(`"h%d":"v"`, i))
		}
		return `{"records":[{"value":"headers","headers":{` + strings.Join(list, ",") + `}}]}`
	}
	const path = "/v1/topics/large/records"
	for _, sent := range []struct{ contentType, body string }{{"text/plain", long}, {typeJSON, headers(1024)}} {
		if a := call(t, b, "POST", path, []byte(sent.body), "Content-Type", sent.contentType); a.Status != 200 {
			t.Fatalf("a %s of %d bytes: %s", sent.contentType, len(sent.body), a.Body)
		}
	}
	refusal{code: errcode.MessageTooLarge, says: []string{"1025 headers"}}.expect(t, call(t, b, "POST", path, []byte(headers(1025)), "Content-Type", typeJSON))
	refusal{code: errcode.MessageTooLarge}.expect(t, call(t, b, "POST", path, []byte(long+strings.Repeat("v", 100)), "Content-Type", "text/plain"))
	packed := recordtest.Pack(t, batch(t, record.BuilderOptions{}, strings.Repeat("p", 9<<20), "small", strings.Repeat("q", 9<<20), strings.Repeat("r", 9<<20)))
	must(c.ProduceBatches(deadline(t), "large", 0, packed))(t)

	read := func(name string) {
		t.Helper()
		k := must(client.NewConsumer(deadline(t), c, client.ConsumerOptions{Topic: name}))(t)
		var lengths []int
		for len(lengths) < 6 {
			must(k.Poll(deadline(t), func(r *client.ConsumedRecord) error {
				lengths = append(lengths, len(r.Value)+len(r.Headers))
				return nil
			}))(t)
		}
		if want := []int{len(long), 7 + 1024, 9 << 20, 5, 9 << 20, 9 << 20}; !slices.Equal(lengths, want) {
			t.Errorf("%s has records of %v bytes, want %v", name, lengths, want)
		}
		for _, offset := range []int{0, 1, 4} {
			a := call(t, b, "GET", fmt.Sprintf("/v1/topics/%s/partitions/0/records?offset=%d&max_bytes=1", name, offset), nil, "Accept", typeJSON)
			if a.Status != 200 || !strings.Contains(string(a.Body[:200]), fmt.Sprintf(`"offset":%d`, offset)) {
				t.Errorf("%s at %d as JSON: %d: %.300s", name, offset, a.Status, a.Body)
			}
		}
		if a := call(t, b, "GET", "/v1/topics/"+name+"/partitions/0/records?offset=2001-01-01T00:00:00Z&max_bytes=1", nil, "Accept", typeJSON); a.Status != 200 {
			t.Errorf("%s by time: %.300s", name, a.Body)
		}
	}
	for _, name := range []string{"large", "seen", "derived"} {
		read(name)
	}
	least := "1024"
	must(c.AlterTopic(deadline(t), "large", client.TopicChange{Config: map[string]*string{"max.message.bytes": &least}}))(t)
	read("large")
	read("seen")
}
