package disk_test

import (
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// lowDisk tells of as much free space as the test wants.
type lowDisk struct {
	vfs.FS
	free atomic.Uint64
}

func (d *lowDisk) FreeBytes(string) (uint64, error) { return d.free.Load(), nil }

// TestMetadataOnAFullDisk: what takes space is refused before anything has changed, what gives space is
// let through, and records go on where there is room for them.
func TestMetadataOnAFullDisk(t *testing.T) {
	disk := &lowDisk{FS: vfs.OS()}
	disk.free.Store(1 << 40)
	b := brokertest.OpenWith(t, broker.Options{DataDir: t.TempDir(), FS: disk})
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.MakeTopic(t, b, fmt.Sprint("unwanted", 0), 1)
	brokertest.MakeTopic(t, b, fmt.Sprint("unwanted", 100<<10), 1)
	stage := brokertest.Commands(t, b)
	if _, _, err := b.Security().PutSecret(t.Context(), "leaked", api.SecretSpec{Value: "0123456789abcdef"}); err != nil {
		t.Fatal(err)
	}
	before, err := b.Cluster(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	disk.free.Store(100 << 10)
	for name, change := range map[string]func() error{
		"create a topic": func() error {
			_, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "more"})
			return err
		},
		"add partitions": func() error {
			_, err := b.AlterTopic(t.Context(), "orders", api.TopicChange{Partitions: 2})
			return err
		},
		"push a module": func() error {
			_, _, err := b.PutModule(t.Context(), "identity", wasmtest.Identity())
			return err
		},
		"set a pipeline": func() error {
			_, _, err := b.SetPipeline(t.Context(), "orders", api.PipelineSpec{Stages: []api.Stage{stage}}, nil)
			return err
		},
		"allocate a producer id": func() error {
			_, err := b.AllocateProducerID(t.Context())
			return err
		},
	} {
		if err := change(); !errcode.Is(err, errcode.DiskFull) {
			t.Errorf("%s: %v, want DISK_FULL", name, err)
		}
	}
	after, err := b.Cluster(t.Context())
	if err != nil || after.Topics != before.Topics || after.Modules != before.Modules {
		t.Errorf("the cluster went from %+v to %+v (%v)", before, after, err)
	}
	_, err = b.Pipeline(t.Context(), "orders")
	brokertest.WantError(t, err, errcode.NotFound)
	brokertest.Produce(t, b, "orders", 0, "a")
	if err := b.Security().DeleteSecret(t.Context(), "leaked"); err != nil {
		t.Errorf("deleting a secret: %v", err)
	}
	for _, free := range []uint64{100 << 10, 0} { // without a free block the ballast gives way
		disk.free.Store(free)
		if err := b.DeleteTopic(t.Context(), fmt.Sprint("unwanted", free)); err != nil {
			t.Errorf("deleting a topic with %d bytes free: %v", free, err)
		}
		retention := fmt.Sprint(1_000_000 + free)
		if _, err := b.AlterTopic(t.Context(), "orders", api.TopicChange{Config: map[string]*string{"retention.bytes": &retention}}); err != nil {
			t.Errorf("lowering retention with %d bytes free: %v", free, err)
		}
	}

	// Every partition's first segment is allocated at once, and the change itself is given 1 MiB.
	disk.free.Store(1<<20 + 7*log.FirstSegmentBytes)
	_, err = b.CreateTopic(t.Context(), api.TopicSpec{Name: "wide", Partitions: 10})
	brokertest.WantError(t, err, errcode.DiskFull)
	brokertest.MakeTopic(t, b, "wide", 5)
	brokertest.Produce(t, b, "orders", 0, "b")
	got, _ := brokertest.Read(t, b, "orders", 0, 0)
	brokertest.WantValues(t, got, "a", "b")
}

// The answer says what is wrong, although no disk would have room for them.
func TestTooManyPartitionsAreNoFullDisk(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	brokertest.MakeTopic(t, b, "orders", 1)
	_, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "many", Partitions: math.MaxInt32})
	brokertest.WantError(t, err, errcode.InvalidPartitions)
	_, err = b.AlterTopic(t.Context(), "orders", api.TopicChange{Partitions: math.MaxInt32})
	brokertest.WantError(t, err, errcode.InvalidPartitions)
}

// TestPartitionsThatNeedTooManyFiles: they are refused while there are files left for the others, and nothing is made.
func TestPartitionsThatNeedTooManyFiles(t *testing.T) {
	b := brokertest.OpenWith(t, broker.Options{DataDir: t.TempDir(), MaxFiles: 32 + 5 + 2*4})
	brokertest.MakeTopic(t, b, "orders", 3)
	_, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "wide", Partitions: 2})
	brokertest.WantError(t, err, errcode.TooManyOpenFiles)
	_, err = b.AlterTopic(t.Context(), "orders", api.TopicChange{Partitions: 5})
	brokertest.WantError(t, err, errcode.TooManyOpenFiles)
	brokertest.MakeTopic(t, b, "wide", 1)
	if _, err := b.AlterTopic(t.Context(), "orders", api.TopicChange{Config: map[string]*string{"flush": nil}}); err != nil {
		t.Errorf("a change that makes no partition: %v", err)
	}
	if err := b.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	brokertest.MakeTopic(t, b, "orders", 3)
}

// TestTopicThatCannotBeOpened: the space that there was is gone when the partitions are made. The topic
// is there, takes nothing, says so, and is served as soon as there is space.
func TestTopicThatCannotBeOpened(t *testing.T) {
	var full atomic.Bool
	fsys := vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		if full.Load() && op.Kind == vfs.OpAllocate && strings.Contains(op.Name, "/late.") {
			return syscall.ENOSPC
		}
		return nil
	})
	b := brokertest.OpenWith(t, broker.Options{DataDir: t.TempDir(), FS: fsys, MaintainEvery: time.Millisecond})
	brokertest.MakeTopic(t, b, "orders", 1)
	full.Store(true)
	_, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "late", Partitions: 3})
	brokertest.WantError(t, err, errcode.DiskFull)
	_, err = b.ProduceBatches(t.Context(), "late", broker.AnyPartition, brokertest.Batch(t, "a", "b"))
	brokertest.WantError(t, err, errcode.NotLeaderOrFollower)
	_, err = b.ProduceRecords(t.Context(), "late", []broker.InputRecord{{Partition: broker.AnyPartition}})
	brokertest.WantError(t, err, errcode.NotLeaderOrFollower)
	resp, err := b.Fetch(t.Context(), brokertest.FetchOf("late", 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	brokertest.WantError(t, resp.Partitions[0].Err, errcode.NotLeaderOrFollower)
	brokertest.Produce(t, b, "orders", 0, "others go on")
	if info, err := b.Topic(t.Context(), "late"); err != nil || info.Partitions != 3 {
		t.Errorf("the topic is described as %+v, %v", info, err)
	}

	full.Store(false)
	replicatest.Await(t, "the topic is served", func() bool { // nobody changes anything: the broker tries by itself
		_, err := b.ProduceBatches(t.Context(), "late", 2, brokertest.Batch(t, "a"))
		if err != nil {
			brokertest.WantError(t, err, errcode.NotLeaderOrFollower)
		}
		return err == nil
	})
	got, _ := brokertest.Read(t, b, "late", 2, 0)
	brokertest.WantValues(t, got, "a")
}
