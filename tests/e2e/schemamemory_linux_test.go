//go:build !race

package e2e

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/tests/harness"
)

// heavyValues are valid values below 1 MB, each of which takes many times its size to decode.
var heavyValues = map[string]struct {
	schema  sr.Schema
	payload string
}{
	"json": {
		sr.Schema{Type: sr.TypeJSON, Schema: `{"properties":{"list":{"items":{"type":"object"}}}}`},
		`{"mail":"a","list":[` + strings.Repeat(`{"x":1},`, 100_000) + `{}]}`,
	},
	"proto": {
		sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message M { string mail = 1; repeated M list = 2; }`},
		"\x00\x0a\x01a" + strings.Repeat("\x12\x03\x0a\x01b", 60_000),
	},
	"avro": {
		sr.Schema{Schema: `{"type":"record","name":"M","fields":[{"name":"mail","type":"string"},{"name":"list","type":{"type":"array",` +
			`"items":{"type":"record","name":"E","fields":[{"name":"` + strings.Repeat("n", 60) + `","type":"int"}]}}}]}`},
		"\x02a" + string(binary.AppendVarint(nil, 30_000)) + strings.Repeat("\x02", 30_000) + "\x00",
	},
}

func framedBatch(t *testing.T, id int, payload string) (value string, encoded []byte) {
	value = string([]byte{0, 0, 0, 0, byte(id)}) + payload
	return value, batch(t, record.BuilderOptions{Codec: record.CodecZstd}, "k="+value)
}

func TestSchemaWorkStaysWithinTheMemoryLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("overloads a broker")
	}
	const limit, compiler, clientsPerKind = 512 << 20, 128 << 20, 12
	b := harness.Start(t, harness.Options{Args: []string{"--memory-limit=512MiB"}})
	cliOutput(t, b, "module", "push", "--builtin", "redact")
	var requests []heavyRequest
	var overKafka []kgo.Record
	for name, heavy := range heavyValues {
		value, body := framedBatch(t, typedTopic(t, b, name, heavy.schema), heavy.payload)
		topic(t, b.Client(t), name+"-masked", 1)
		cliOutput(t, b, "pipeline", "set", name+"-masked", "--stage", maskMail)
		for _, to := range []string{name, name + "-masked"} {
			requests = append(requests, heavyRequest{to, "POST", "/v1/topics/" + to + "/records?partition=0", typeBatches, body})
		}
		topic(t, b.Client(t), name+"-derived", 1)
		cliOutput(t, b, "derive", "create", name, "--topic", name, "--output", name+"-derived", "-s", maskMail)
		cliOutput(t, b, "view", "create", name+"-view", "--topic", name, "-s", maskMail)
		path := "/v1/topics/" + name + "-view/partitions/0/records?offset=0&max_bytes=1"
		requests = append(requests, heavyRequest{name + "-view", "GET", path, typeBatches, nil})
		overKafka = append(overKafka, kgo.Record{Topic: name, Value: []byte(value)})
	}
	var properties []string
	for i := range 1000 {
		properties = append(properties, fmt.Sprintf(`"f%d":{"pattern":"^[a-z]{1,1000}%[1]d$"}`, i))
	}
	patterns := must(json.Marshal(map[string]string{"schemaType": "JSON", "schema": `{"properties":{` + strings.Join(properties, ",") + `}}`}))(t)
	requests = append(requests, heavyRequest{"patterns", "POST", "/compatibility/subjects/json-value/versions", typeJSON, patterns})

	var clients sync.WaitGroup
	for _, r := range requests {
		if !r.send(t, b) {
			t.Fatalf("%s: refused by an idle broker", r.name)
		}
	}
	for range clientsPerKind {
		for _, r := range requests[:len(requests)-1] {
			clients.Go(func() { r.send(t, b) })
		}
		for _, r := range overKafka {
			k := must(kgo.NewClient(kgo.SeedBrokers(b.Kafka)))(t)
			t.Cleanup(k.Close)
			clients.Go(func() {
				if err := k.ProduceSync(t.Context(), &r).FirstErr(); err != nil {
					t.Errorf("%s over Kafka: %v", r.Topic, err)
				}
			})
		}
	}
	clients.Wait()
	for name := range heavyValues {
		awaitEnd(t, b.Client(t), name+"-derived", 0, 1)
	}
	_, peak := b.Memory(t)
	if t.Logf("peak RSS %d MiB", peak>>20); peak > limit-compiler {
		t.Error("want room left for the compiler")
	}
}

func TestARecordBeyondTheSchemaMemoryIsNotLeftToOnError(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Args: []string{"--memory-limit=128MiB"}})
	c, heavy := b.Client(t), heavyValues["proto"]
	cliOutput(t, b, "module", "push", "--builtin", "route")
	_, body := framedBatch(t, typedTopic(t, b, "typed", heavy.schema), heavy.payload)
	topic(t, c, "routed", 1)
	cliOutput(t, b, "pipeline", "set", "routed", "--stage",
		`route,decode=true,on_error=drop,config={"routes":[{"when":"value.never exists","to":"typed"}]}`)
	for _, name := range []string{"typed", "routed"} {
		_, err := c.ProduceBatches(deadline(t), name, 0, body)
		wantText(t, fmt.Sprint(err), "INVALID_RECORD")
		wantText(t, fmt.Sprint(err), "--max-in-flight-bytes")
	}
}
