package sinks_test

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// remote starts a Kafka server with the topic out, and returns the definition of a sink that writes there.
func (w *world) remote(options ...kfake.Opt) (*kfake.Cluster, api.SinkSpec) {
	cluster := must(kfake.NewCluster(append(options, kfake.NumBrokers(1), kfake.SeedTopics(4, "out"))...))(w.t)
	w.t.Cleanup(cluster.Close)
	to := &api.KafkaDestination{Topic: "out", Connection: api.KafkaConnection{Brokers: cluster.ListenAddrs()}}
	return cluster, api.SinkSpec{Topic: "in", Kafka: to, DeadLetterTopic: "dead"}
}

// consume returns all records of the topic out.
func consume(t *testing.T, cluster *kfake.Cluster) (all []*kgo.Record) {
	t.Helper()
	c := must(kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.ConsumeTopics("out")))(t)
	defer c.Close()
	total := 0
	for _, p := range cluster.PartitionInfos("out") {
		total += int(p.HighWatermark)
	}
	for len(all) < total {
		fetches := c.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		all = append(all, fetches.Records()...)
	}
	return all
}

func TestKafkaKeepsRecords(t *testing.T) {
	w := start(t)
	cluster, spec := w.remote()
	records := awkward()
	for i := range records {
		records[i].Timestamp = records[0].Timestamp - int64(i)*1000
	}
	w.write("in", records)
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 4})
	for _, got := range consume(t, cluster) {
		copied := record.Record{Key: got.Key, Value: got.Value, Timestamp: got.Timestamp.UnixMilli()}
		for _, h := range got.Headers {
			copied.Headers = append(copied.Headers, record.RecordHeader{Key: []byte(h.Key), Value: h.Value})
		}
		want := records[(records[0].Timestamp-copied.Timestamp)/1000].Record
		if !reflect.DeepEqual(copied, want) || got.ProducerID < 0 || got.Key != nil && got.Partition != record.PartitionForKey(got.Key, 4) {
			t.Errorf("got %+v, want %+v from an idempotent producer, in the partition of its key", got, want)
		}
	}
}

// failProduce makes the cluster fail the produce requests for which code returns an error.
func failProduce(cluster *kfake.Cluster, code func(batch []byte) *kerr.Error) {
	cluster.ControlKey(int16(kmsg.Produce), func(raw kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		request := raw.(*kmsg.ProduceRequest)
		response, topic := request.ResponseKind().(*kmsg.ProduceResponse), request.Topics[0]
		out := kmsg.ProduceResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
		var failure *kerr.Error
		for _, p := range topic.Partitions {
			if failure == nil {
				failure = code(p.Records)
			}
		}
		if failure == nil {
			return nil, nil, false
		}
		for _, p := range topic.Partitions {
			out.Partitions = append(out.Partitions, kmsg.ProduceResponseTopicPartition{Partition: p.Partition, ErrorCode: failure.Code})
		}
		response.Topics = append(response.Topics, out)
		return response, nil, true
	})
}

func TestKafkaOutageRepeatsNothing(t *testing.T) {
	w := start(t)
	cluster, spec := w.remote()
	var down atomic.Bool
	down.Store(true)
	failProduce(cluster, func([]byte) *kerr.Error {
		if down.Load() {
			return kerr.NotEnoughReplicas
		}
		return nil
	})
	const records = 3000
	w.produce("in", numbered(0, records, 7)...)
	spec.TimeoutMS, spec.BatchSize = 1000, 100
	w.put(spec)
	w.awaitState(api.ConnectorFailing, "")
	down.Store(false)
	w.awaitCounts(api.SinkCounts{Delivered: records})
	got, last := consume(t, cluster), map[string]string{}
	for _, r := range got {
		if key := string(r.Key); string(r.Value) <= last[key] {
			t.Fatalf("record %s of key %s follows %s", r.Value, key, last[key])
		}
		last[string(r.Key)] = string(r.Value)
	}
	if len(got) != records {
		t.Errorf("%d records arrived", len(got))
	}
}

func refuseInvalid(batch []byte) *kerr.Error {
	records, err := record.NewDecoder(record.StoredLimits()).Decode(batch, nil)
	if err != nil || slices.Contains(valuesOf(records), "invalid") {
		return kerr.InvalidRecord
	}
	return nil
}

func TestKafkaRefusesOnlyTheBadRecords(t *testing.T) {
	w := start(t)
	cluster, spec := w.remote()
	failProduce(cluster, refuseInvalid)
	texts, large := numbered(0, 40, 40), ""
	for range 200 { // too large even when compressed
		large += rand.Text()
	}
	texts[5], texts[20] = "a=invalid", "b="+large
	w.produce("in", texts...)
	spec.BatchSize, spec.Kafka.MaxMessageBytes = 4, 2000
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 38, DeadLettered: 2})
	var letters []string
	for _, r := range w.records("dead") {
		letters = append(letters, fmt.Sprintf("%s %s", r.Key, headerOf(r, "wasmill.sink.code")))
	}
	wantValues(t, slices.Sorted(slices.Values(letters)), "a 87", "b 10")
	arrived := map[string]bool{}
	for _, r := range consume(t, cluster) {
		arrived[string(r.Value)] = true
	}
	if len(arrived) != 38 {
		t.Errorf("%d different records arrived", len(arrived))
	}
}

func TestKafkaIsCheckedAtCreation(t *testing.T) {
	w := start(t)
	_, spec := w.remote(kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-256", "ann", "the-right-password"))
	spec.Kafka.Connection.SASL = &api.KafkaSASL{Mechanism: api.SASLScramSHA256, User: "ann", PasswordSecret: "password"}
	w.secret("password", "the-wrong-password")
	w.wantError(w.tryPut(w.admin, spec), errcode.RemoteFailed, "connect to the remote cluster")
	w.secret("password", "the-right-password")
	spec.Kafka.Topic = "missing"
	w.wantError(w.tryPut(w.admin, spec), errcode.RemoteFailed, "UNKNOWN_TOPIC")
	spec.Kafka.Topic = "out"
	w.put(spec)
	w.produce("in", "a")
	w.awaitCounts(api.SinkCounts{Delivered: 1})
}

func TestKafkaSilentPeer(t *testing.T) {
	w := start(t)
	silent := must(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))(t) // the kernel accepts the connections
	defer silent.Close()
	to := &api.KafkaDestination{Topic: "out", Connection: api.KafkaConnection{Brokers: []string{silent.Addr().String()}}}
	w.wantError(w.tryPut(w.admin, api.SinkSpec{Topic: "in", Kafka: to, TimeoutMS: 200}), errcode.RemoteFailed, "no response in time")
}

// The broker transforms a topic of an unchanged cluster, and returns the result to it.
func TestKafkaSinkBehindALink(t *testing.T) {
	w := start(t)
	cluster, spec := w.remote(kfake.SeedTopics(1, "orders"))
	producer := must(kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("orders")))(t)
	defer producer.Close()
	w.check(producer.ProduceSync(t.Context(), kgo.StringRecord("edit#"), kgo.StringRecord("drop")).FirstErr())
	w.link(spec.Kafka.Connection)
	w.view("masked", "orders", 1)
	derivation := api.DerivationSpec{Topic: "orders", Output: "in", Stages: []api.Stage{{Module: "commands"}}}
	_, _, err := w.PutDerivation(w.admin, "d", derivation, nil)
	w.check(err)
	for _, source := range []string{"in", "masked"} {
		spec.Topic, spec.Kafka.Topic = source, "orders"
		w.wantError(w.tryPut(w.admin, spec), errcode.InvalidRequest, "circle")
	}
	spec.Kafka.Topic = "out"
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 1, Filtered: 1})
	if got := consume(t, cluster); len(got) != 1 || string(got[0].Value) != "edit" {
		t.Errorf("the remote topic has %v", got)
	}
	w.pause(true)
	await(t, func() string { // the position is saved although the topic is read-only
		saved, _, err := w.Parts.Catalog.Table().Topics.Get("orders").Now().Places[0].Replica.Position(w.admin, sink.Origin(w.describe().ID))
		w.check(err)
		return differ("position", saved.Next, 2)
	})
}

// link copies the topic orders, and returns when the local topic exists.
func (w *world) link(from api.KafkaConnection) {
	t := w.t
	link := must(json.Marshal(api.LinkSpec{From: from, Topics: []string{"orders"}}))(t)
	_, _, err := w.connectors().Put(w.admin, api.KindLink, "old", link, broker.PutOptions{})
	w.check(err)
	await(t, func() string {
		_, err := w.Topic(w.admin, "orders")
		return differ("error", err, nil)
	})
}

func TestLatestOfALinkedTopicIsTheEndOfItsOriginal(t *testing.T) {
	w := start(t)
	cluster, remote := w.remote(kfake.SeedTopics(1, "orders"))
	producer := must(kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("orders")))(t)
	defer producer.Close()
	w.check(producer.ProduceSync(t.Context(), kgo.StringRecord("old")).FirstErr())
	cluster.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.DropControl()
		cluster.SleepControl(func() { <-time.After(time.Second) }) // the copy is still empty when the sink is created
		return nil, nil, false
	})
	w.link(remote.Kafka.Connection)
	spec := w.spec()
	spec.Topic, spec.StartFrom = "orders", "latest"
	await(t, func() string { return differ("error", w.tryPut(w.admin, spec), nil) })
	w.check(producer.ProduceSync(t.Context(), kgo.StringRecord("new")).FirstErr())
	wantValues(t, []string{w.awaitRequests(1)[0].body}, "new")
	w.awaitCounts(api.SinkCounts{Delivered: 1})
}

func TestKafkaRefusalKeepsTheOrder(t *testing.T) {
	w := start(t)
	cluster, spec := w.remote()
	failProduce(cluster, refuseInvalid)
	texts := numbered(0, 1000, 1)
	texts[1] = "k0=invalid"
	w.produce("in", texts...)
	spec.BatchSize = 1000
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 999, DeadLettered: 1})
	got := consume(t, cluster)
	if len(got) != 999 || !slices.IsSortedFunc(got, func(a, b *kgo.Record) int { return bytes.Compare(a.Value, b.Value) }) {
		t.Errorf("%d records arrived, from %s to %s", len(got), got[0].Value, got[len(got)-1].Value)
	}
}
