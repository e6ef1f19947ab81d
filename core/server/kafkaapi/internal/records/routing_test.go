package records_test

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// After an error that means "not written", franz-go may fail the batch, which would leave only its routed records.
func TestAPartlyRoutedBatchIsNotGivenUp(t *testing.T) {
	t.Parallel()
	var failures atomic.Int32
	disk := vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		if op.Kind == vfs.OpAllocate && strings.Contains(op.Name, "/orders.") && failures.Add(-1) >= 0 {
			return syscall.ENOSPC
		}
		return nil
	})
	c := kafkatest.Start(t, kafkatest.Options{Change: func(o *broker.Options) { o.FS = disk }})
	c.CreateTopic("orders", 1)
	c.CreateTopic(wasmtest.CommandTopic, 1)
	f := &fixture{c, t, c.Nodes[0], c.Nodes[0].Dial()}
	f.setPipeline("", "")
	client := c.Client(kgo.DefaultProduceTopic("orders"), kgo.RecordRetries(0), kgo.ManualFlushing(),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	send := func(routed, kept string) error {
		var first kgo.FirstErrPromise
		client.Produce(t.Context(), kgo.StringRecord(routed), first.Promise())
		client.Produce(t.Context(), kgo.StringRecord(kept), first.Promise())
		must(t, client.Flush(t.Context()))
		return first.Err()
	}
	must(t, send("x0", "k1"))
	failures.Store(1)
	if err := send("x2", strings.Repeat("k", 900_000)); err != nil { // needs more space
		t.Errorf("the client gave up: %v", err)
	}
	if failures.Load() > 0 {
		t.Fatal("no write failed")
	}
	must(t, send("x4", "k5"))
	f.expect(fetchRequest("other", 0), "0:x0 1:x2 2:x4")
	f.expect(fetchRequest("orders", 4), "5:k5")
}
