package sinks_test

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
)

// withSchema is the Avro string x with schema id 1.
const withSchema = "\x00\x00\x00\x00\x01\x02x"

// undecodable has schema id 1, and a payload that is no Avro string.
const undecodable = "\x00\x00\x00\x00\x01\x7fbinary"

func (w *world) registerString(subject string) {
	request := &registry.Request{Op: registry.Register, Subject: subject, Definition: schema.Definition{Text: `"string"`}}
	must(broker.NewSchemas(w.Broker.Broker).Serve(w.admin, request))(w.t)
}

// remoteRegistry makes the endpoint a registry that gives one response to every lookup.
func (w *world) remoteRegistry(response string) *api.SchemaRegistry {
	w.handle(func(out http.ResponseWriter, r request) {
		if r.Method == http.MethodGet {
			fmt.Fprint(out, "[1]")
		} else {
			fmt.Fprint(out, response)
		}
	})
	return &api.SchemaRegistry{URL: w.URL}
}

func TestKafkaHaltsAtLocalSchemaIDs(t *testing.T) {
	for part, text := range map[string]string{"key": withSchema + "=v", "value": "k=" + withSchema} {
		t.Run(part, func(t *testing.T) {
			w := start(t)
			cluster, spec := w.remote()
			w.registerString("in-value")
			w.produce("in", "\x00\x00\x00\x00\x01\x04ab=the key is a number", undecodable+"=the key is binary", "\x00\x00\x00\x00\x09\x02x")
			w.put(spec)
			w.awaitCounts(api.SinkCounts{Delivered: 3})
			w.produce("in", text)
			w.awaitState(api.ConnectorHalted, "offset 3: the "+part+" has schema id 1")
			if got := len(consume(t, cluster)); got != 3 {
				t.Errorf("%d records arrived", got)
			}
			spec.Kafka.IgnoreSchemas = true
			w.put(spec)
			w.pause(false)
			w.awaitCounts(api.SinkCounts{Delivered: 4})
		})
	}
}

func TestKafkaRefusesATopicThatRequiresSchemas(t *testing.T) {
	w := start(t)
	_, spec := w.remote()
	w.registerString("names")
	w.topic("typed", 1, map[string]string{"key.schema.subject": "names"})
	spec.Topic = "typed"
	w.wantError(w.tryPut(w.admin, spec), errcode.InvalidRequest, "set kafka.schema_registry")
	w.respond(http.StatusNotFound)
	spec.Kafka.SchemaRegistry = &api.SchemaRegistry{URL: w.URL}
	w.wantError(w.tryPut(w.admin, spec), errcode.RemoteFailed, "status 404; check the URL")
	spec.Kafka.IgnoreSchemas = true
	w.wantError(w.tryPut(w.admin, spec), errcode.InvalidRequest, "contradicts")
	spec.Kafka.SchemaRegistry = nil
	w.put(spec)
}

func TestKafkaSinkOfAnOlderFormat(t *testing.T) {
	w := start(t)
	_, spec := w.remote()
	w.put(spec)
	brokertest.CloseBroker(t, w.Broker)
	brokertest.EditStored(t, w.options.DataDir, func(image *metadata.Image) {
		stored := metadata.Connectors{Image: image}.List()[0]
		stored.Setup = bytes.Replace(stored.Setup, []byte(`,"checks_schemas":true`), nil, 1)
	})
	w.open(w.options)
	wantValues(t, w.describe().Warnings)
	w.registerString("in-value")
	w.produce("in", withSchema)
	w.awaitCounts(api.SinkCounts{Delivered: 1})
	await(t, func() string {
		return differ("a warning", strings.Contains(fmt.Sprint(w.describe().Warnings), "kafka.ignore_schemas"), true)
	})
	spec.Kafka.IgnoreSchemas = true
	w.put(spec)
	wantValues(t, w.describe().Warnings)
}

func TestKafkaDoesNotGuessWhetherAKeyIsANumber(t *testing.T) {
	const local, remote = "\x00\x00\x00\x00\x01\x04ab", "\x00\x00\x00\x00\x07\x04ab"
	for parts, want := range map[string][]string{"keys": {remote, local}, "values": {local, remote}, "both": {remote, remote}} {
		t.Run(parts, func(t *testing.T) {
			w := start(t)
			cluster, spec := w.remote()
			spec.Kafka.SchemaRegistry = w.remoteRegistry(`{"id":7}`)
			w.registerString("other-key")
			w.produce("in", local+"="+local)
			w.put(spec)
			w.awaitState(api.ConnectorHalted, "kafka.schema_ids")
			spec.Kafka.SchemaIDs = parts
			w.put(spec)
			w.pause(false)
			w.awaitCounts(api.SinkCounts{Delivered: 1})
			got := consume(t, cluster)[0]
			wantValues(t, []string{string(got.Key), string(got.Value)}, want...)
		})
	}
}

func TestKafkaDoesNotGuessWhetherAValueIsEncrypted(t *testing.T) {
	for parts, want := range map[string]string{"keys": undecodable, "values": "\x00\x00\x00\x00\x07\x7fbinary"} {
		t.Run(parts, func(t *testing.T) {
			w := start(t)
			cluster, spec := w.remote()
			w.registerString("other-value")
			w.produce("in", undecodable)
			w.put(spec)
			w.awaitState(api.ConnectorHalted, "set kafka.schema_registry")
			spec.Kafka.SchemaRegistry = w.remoteRegistry(`{"id":7}`)
			w.put(spec)
			w.pause(false)
			w.awaitState(api.ConnectorHalted, "kafka.schema_ids")
			spec.Kafka.SchemaIDs = parts
			w.put(spec)
			w.pause(false)
			w.awaitCounts(api.SinkCounts{Delivered: 1})
			wantValues(t, []string{string(consume(t, cluster)[0].Value)}, want)
		})
	}
}

func TestKafkaDeadLetterKeepsItsLocalSchemaID(t *testing.T) {
	w := start(t)
	cluster, spec := w.remote()
	failProduce(cluster, func([]byte) *kerr.Error { return kerr.InvalidRecord })
	spec.Kafka.SchemaRegistry = w.remoteRegistry(`{"id":7}`)
	w.registerString("in-value")
	w.produce("in", withSchema)
	w.put(spec)
	w.awaitCounts(api.SinkCounts{DeadLettered: 1})
	wantValues(t, valuesOf(w.records("dead")), withSchema)
}

func TestKafkaSendsNoPlaintextToAnEncryptedSubject(t *testing.T) {
	w := start(t)
	_, spec := w.remote()
	spec.Kafka.SchemaRegistry = w.remoteRegistry(`{"id":7,"ruleSet":{"domainRules":[{"type":"ENCRYPT"}]}}`)
	w.registerString("in-value")
	w.produce("in", "a="+withSchema, "b=another key continues")
	w.put(spec)
	w.awaitState(api.ConnectorFailing, "encryption rule")
	w.awaitCounts(api.SinkCounts{Delivered: 1, Lag: 1})
}

func TestKafkaExportsOnlySchemasThatItsCreatorMayRead(t *testing.T) {
	w := start(t, func(o *broker.Options) { o.Auth = broker.AuthOptions{Mode: broker.AuthOn, AdminToken: adminToken} })
	_, spec := w.remote()
	spec.DeadLetterTopic, spec.Kafka.SchemaRegistry = "", w.remoteRegistry(`{"id":7}`)
	grant := func(operation, kind, name string) {
		must(w.Security().AddACLs(w.admin, []api.ACL{{Principal: "User:ann", Operation: operation, ResourceType: kind, Name: name}}))(t)
	}
	grant("all", "sink", "s")
	grant("read", "topic", "in")
	w.registerString("private-value")
	w.produce("in", withSchema)
	w.check(w.tryPut(w.as(must(w.Security().CreateToken(w.admin, api.TokenSpec{Principal: "User:ann"}))(t).Token), spec))
	w.awaitState(api.ConnectorFailing, "may not read schema 1")
	wantValues(t, w.bodies(), "")
	grant("describe", "topic", "private")
	w.awaitCounts(api.SinkCounts{Delivered: 1})
}

func TestKafkaUsesTheChosenCodec(t *testing.T) {
	w := start(t)
	cluster, spec := w.remote()
	var accepted atomic.Int32
	failProduce(cluster, func(batch []byte) *kerr.Error {
		if int32(codecOf(batch)) != accepted.Load() {
			return kerr.UnsupportedCompressionType
		}
		return nil
	})
	for number, name := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		accepted.Store(int32(number))
		spec.Kafka.Compression = name
		w.put(spec)
		w.produce("in", strings.Repeat("x", 1000))
		w.awaitCounts(api.SinkCounts{Delivered: int64(number) + 1})
	}
	accepted.Store(0)
	w.produce("in", strings.Repeat("x", 1000))
	w.awaitState(api.ConnectorFailing, "refused zstd with UNSUPPORTED_COMPRESSION_TYPE; change or remove kafka.compression")
}

func TestKafkaKeepsPartitionNumbers(t *testing.T) {
	w := start(t)
	cluster, spec := w.remote()
	w.topic("wide", 5, nil)
	spec.Topic, spec.Kafka.KeepPartitions = "wide", true
	const tooFew = "has 4 partitions, but the sink needs 5"
	w.wantError(w.tryPut(w.admin, spec), errcode.InvalidRequest, tooFew)
	spec.Topic = "in"
	w.put(spec)
	must(w.AlterTopic(w.admin, "in", api.TopicChange{Partitions: 5}))(t)
	records := inputs("k=0", "k=1", "2", "k=3", "k=4")
	for i := range records {
		records[i].Partition = int32(i)
	}
	w.write("in", records)
	w.awaitState(api.ConnectorFailing, tooFew)
	w.awaitCounts(api.SinkCounts{Delivered: 4, Lag: 1})

	c := must(kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...)))(t)
	defer c.Close()
	grow := kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "out", Count: 5}}}
	must(grow.RequestWith(t.Context(), c))(t)
	w.awaitCounts(api.SinkCounts{Delivered: 5})
	got := make([]string, 5)
	for _, r := range consume(t, cluster) {
		got[r.Partition] += string(r.Value)
	}
	wantValues(t, got, "0", "1", "2", "3", "4")
}
