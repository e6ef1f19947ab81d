package cluster_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// delayedDisk cannot create the partitions of the topic "fresh" until it is released.
type delayedDisk struct {
	vfs.FS
	released *atomic.Bool
}

func (d delayedDisk) MkdirAll(dir string) error {
	if strings.Contains(dir, "/fresh.") && !d.released.Load() {
		return syscall.EMFILE
	}
	return d.FS.MkdirAll(dir)
}

// TestDiskIsReplacedBeforeAPartitionIsFounded replaces broker 3 before brokers 1 and 2 have opened a new partition.
func TestDiskIsReplacedBeforeAPartitionIsFounded(t *testing.T) {
	slow(t)
	var released atomic.Bool
	delayed := func(o *broker.Options) { o.FS = delayedDisk{vfs.OS(), &released} }
	first, _ := brokertest.MemberAt(t, nil, delayed)
	brokertest.MemberAt(t, first, delayed)
	third := brokertest.StartMember(t, first)
	awaitWhole(t, first, 3)

	ctx, cancel := context.WithCancel(t.Context())
	var creating sync.WaitGroup
	creating.Go(func() { // the request waits for a leader, which the partition cannot elect yet
		_, _ = third.CreateTopic(ctx, api.TopicSpec{Name: "fresh", Partitions: 1, Replication: 3})
	})
	replicatest.Await(t, "the topic is in the metadata", func() bool { return first.Parts.Meta.Image().Topic("fresh") != nil })
	cancel()
	creating.Wait()
	brokertest.CloseBroker(t, third)
	third, _ = brokertest.MemberAt(t, first, func(o *broker.Options) { o.BrokerID = "3" })

	released.Store(true)
	write(t, first, "fresh", 0, "before")
	awaitWhole(t, first, 3)
	brokertest.CloseBroker(t, first) // the replacement is needed for the majority
	write(t, third, "fresh", 0, "after")
	if got, _ := brokertest.Read(t, third, "fresh", 0, 0); len(got) < 2 || got[0] != "before" {
		t.Errorf("the partition has %q", got)
	}
}
