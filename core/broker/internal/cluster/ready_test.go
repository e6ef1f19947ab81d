package cluster_test

import (
	"path"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestOneFailedPartitionLeavesTheBrokerReady: requests for the others must not go elsewhere. That all have failed is
// another matter.
func TestOneFailedPartitionLeavesTheBrokerReady(t *testing.T) {
	var broken atomic.Value // the topic whose log cannot be synced
	broken.Store("none")
	b := brokertest.Start(t, broker.Options{FS: vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		topicDir := path.Base(path.Dir(path.Dir(op.Name)))
		if op.Kind == vfs.OpSyncData && strings.HasPrefix(topicDir, broken.Load().(string)+".") {
			return syscall.EIO
		}
		return nil
	})})
	topics := []string{"a", "b", "c"}
	for _, name := range topics {
		brokertest.MakeTopic(t, b, name, 1)
	}
	fail := func(name string) {
		t.Helper()
		broken.Store(name)
		result, err := b.ProduceBatches(t.Context(), name, 0, recordtest.Build(t, record.BuilderOptions{}, recordtest.Values("a")...))
		if err == nil && result.Partitions[0].Error != nil {
			err = result.Partitions[0].Error
		}
		brokertest.WantCode(t, "a write that cannot be synced", err, errcode.StorageFailed)
	}
	for n, name := range topics {
		if err := b.Ready(); err != nil {
			t.Errorf("with %d failed partitions: %v", n, err)
		}
		fail(name)
		brokers, err := b.Brokers(t.Context())
		if err != nil || brokers[0].Failing != n+1 {
			t.Errorf("%+v, %v; want %d failing partitions", brokers, err, n+1)
		}
		if info, err := b.Topic(t.Context(), name); err != nil || info.State[0].State != api.PartitionFailed {
			t.Errorf("%+v, %v", info, err)
		}
	}
	if b.Ready() == nil {
		t.Error("the broker is ready although every partition has failed")
	}
}
