package records_test

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// pipelined sends batches to orders without waiting, and checks the code of each response.
func (f *fixture) pipelined(want *kerr.Error, batches ...[]byte) {
	f.t.Helper()
	for _, b := range batches {
		f.conn.Send(produceRequest("orders", 0, b))
	}
	for i := range batches {
		resp, err := f.conn.Receive(produceRequest("orders", 0, nil))
		must(f.t, err)
		if got := kerr.TypedErrorForCode(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode); got != want {
			f.t.Fatalf("batch %d got %v, want %v", i, got, want)
		}
	}
}

func TestBatchesBehindAFailedOneAreRetriable(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	disk := vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		if op.Kind == vfs.OpAllocate && strings.Contains(op.Name, "/orders.") && full.Load() {
			return syscall.ENOSPC
		}
		return nil
	})
	c := kafkatest.Start(t, kafkatest.Options{Change: func(o *broker.Options) { o.FS = disk }})
	c.CreateTopic("orders", 1)
	c.CreateTopic(wasmtest.CommandTopic, 1)
	f := &fixture{c, t, c.Nodes[0], c.Nodes[0].Dial()}
	f.setPipeline("", "")
	id, err := f.node.AllocateProducerID(f.Admin())
	must(t, err)
	f.write(sequenced(id, 0, "x0", "k1"), 0)
	routed := func() []byte { return sequenced(id, 2, "x2", strings.Repeat("k", 900_000)) } // needs more space

	full.Store(true)
	f.pipelined(kerr.RequestTimedOut, routed(), sequenced(id, 4, "k4"), sequenced(id, 5, "k5"))
	f.pipelined(kerr.RequestTimedOut, sequenced(id, 6, "k6")) // sent before the client has read the responses
	// A client that abandons the failed batch learns of the gap.
	f.pipelined(kerr.NotEnoughReplicas, sequenced(id, 4, "k4"))
	f.pipelined(kerr.OutOfOrderSequenceNumber, sequenced(id, 4, "k4"))
	// A batch overtakes the failed one on another connection, as after a change of leader.
	f.conn = f.node.Dial()
	f.pipelined(kerr.NotEnoughReplicas, sequenced(id, 4, "k4"), sequenced(id, 5, "k5"))
	full.Store(false)
	f.pipelined(nil, routed(), sequenced(id, 4, "k4"), sequenced(id, 5, "k5"))
	f.expect(fetchRequest("other", 0), "0:x0 1:x2")
	f.expect(fetchRequest("orders", 4), "4:k4 5:k5")
}

// dialAs replaces the connection by one of a client that names its software.
func (f *fixture) dialAs(software string) {
	f.conn = f.node.Dial()
	kafkatest.Ask[*kmsg.ApiVersionsResponse](f.conn, &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: software, ClientSoftwareVersion: "2.16"})
}

// While leaders change, a batch of librdkafka can overtake its predecessor more than once.
func TestLibrdkafkaLearnsOnlyOfAPermanentGap(t *testing.T) {
	for _, piped := range []bool{false, true} {
		t.Run(map[bool]string{false: "plain", true: "pipeline"}[piped], func(t *testing.T) {
			f := start(t)
			if piped {
				f.setPipeline("", "")
			}
			id, err := f.node.AllocateProducerID(f.Admin())
			must(t, err)
			f.dialAs("confluent-kafka-python")
			for range 2 { // it must not be taken for the producer's first batch either
				f.pipelined(kerr.NotEnoughReplicas, sequenced(id, 2, "k2"))
			}
			f.pipelined(nil, sequenced(id, 0, "k0", "x1"), sequenced(id, 2, "k2"))
			for range 2 {
				f.pipelined(kerr.NotEnoughReplicas, sequenced(id, 4, "k4"), sequenced(id, 5, "k5"))
			}
			f.pipelined(nil, sequenced(id, 3, "k3"), sequenced(id, 4, "k4"), sequenced(id, 5, "k5"))
			f.expect(fetchRequest("orders", 3), "3:k3 4:k4 5:k5")

			for range 3 {
				f.pipelined(kerr.NotEnoughReplicas, sequenced(id, 9, "k9"))
			}
			f.pipelined(kerr.OutOfOrderSequenceNumber, sequenced(id, 9, "k9"))
		})
	}
}

func (f *fixture) recreateOrders() {
	must(f.t, f.node.DeleteTopic(f.Admin(), "orders"))
	f.CreateTopic("orders", 1)
}

func TestAnUnknownProducerStartsAnywhereOnlyOnARetry(t *testing.T) {
	for _, piped := range []bool{false, true} {
		t.Run(map[bool]string{false: "plain", true: "pipeline"}[piped], func(t *testing.T) {
			f := start(t)
			id, err := f.node.AllocateProducerID(f.Admin())
			must(t, err)
			// The second batch overtakes the first, and must not be stored before it.
			f.pipelined(kerr.NotEnoughReplicas, sequenced(id, 1, "k1"))
			f.pipelined(nil, sequenced(id, 0, "k0"), sequenced(id, 1, "k1"))

			if f.recreateOrders(); piped {
				f.setPipeline("", "")
			}
			f.pipelined(kerr.NotEnoughReplicas, sequenced(id, 2, "k2", "x3"), sequenced(id, 4, "k4"))
			for range 2 {
				f.pipelined(nil, sequenced(id, 2, "k2", "x3"), sequenced(id, 4, "k4"))
			}
			if piped {
				f.pipelined(kerr.NotEnoughReplicas, sequenced(id, 9, "k9"))
			}
			f.pipelined(kerr.OutOfOrderSequenceNumber, sequenced(id, 9, "k9"))
			if piped {
				f.expect(fetchRequest("other", 0), "0:x3")
			} else {
				f.expect(fetchRequest("orders", 0), "0:k2 1:x3 2:k4")
			}
		})
	}
}

// An older client does not notice that the topic has another id, and continues its sequences.
func TestATransactionalProducerOutlivesItsTopic(t *testing.T) {
	f := start(t)
	client := f.Client(kgo.TransactionalID("app"), kgo.DefaultProduceTopic("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MaxVersions(kversion.V2_7_0()))
	commit := func(value string) {
		t.Helper()
		must(t, client.BeginTransaction())
		must(t, client.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr())
		must(t, client.EndTransaction(t.Context(), kgo.TryCommit))
	}
	commit("before")
	f.recreateOrders()
	commit("after")
	reader := f.Client(kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if got := consume(t, reader, "after"); len(got) != 1 {
		t.Errorf("read %q", got)
	}
}
