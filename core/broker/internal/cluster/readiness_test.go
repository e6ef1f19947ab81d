package cluster_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// slowRecords is a file system on which writes of the missed record wait until a context ends.
type slowRecords struct {
	vfs.FS
	until context.Context
}

type slowFile struct {
	vfs.File
	until context.Context
}

const missed = "a record that was missed"

func (s slowRecords) Open(name string) (vfs.File, error)   { return s.wrap(s.FS.Open(name)) }
func (s slowRecords) Create(name string) (vfs.File, error) { return s.wrap(s.FS.Create(name)) }

func (s slowRecords) wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return slowFile{f, s.until}, nil
}

func (f slowFile) WriteAt(b []byte, off int64) (int, error) { return f.WritevAt([][]byte{b}, off) }

func (f slowFile) WritevAt(bufs [][]byte, off int64) (int, error) {
	if slices.ContainsFunc(bufs, func(b []byte) bool { return strings.Contains(string(b), missed) }) {
		<-f.until.Done()
	}
	return f.File.WritevAt(bufs, off)
}

// TestHealthFollowsAReplica: the descriptions of the topic and the cluster show a replica that is away, and its broker is
// not ready again before it has caught up, nor without a quorum.
func TestHealthFollowsAReplica(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	c := brokertest.NewTrio(t)
	first := c.Brokers[0]
	inSync := func(n int) func() bool {
		return func() bool {
			topic, err := first.Topic(t.Context(), "orders")
			cluster, clusterErr := first.Cluster(t.Context())
			return err == nil && clusterErr == nil && len(topic.Replicas[0].Replicas) == 3 &&
				len(topic.Replicas[0].InSync) == n && slices.Contains(cluster.UnderReplicatedTopics, "orders") == (n < 3)
		}
	}
	replicatest.Await(t, "all are in sync", inSync(3))
	brokertest.CloseBroker(t, c.Brokers[2])
	replicatest.Await(t, "one is missing", inSync(2))
	replicatest.Await(t, "a write", func() bool {
		_, err := first.ProduceBatches(t.Context(), "orders", 0, brokertest.Batch(t, missed))
		return err == nil
	})

	blocked, unblock := context.WithCancel(t.Context())
	defer unblock()
	c.Options[2].FS = slowRecords{vfs.OS(), blocked}
	c.Reopen(2)
	late := c.Brokers[2]
	replicatest.Await(t, "it reports that it is catching up", func() bool {
		err := late.Ready()
		if err == nil {
			t.Fatal("a broker that lacks records is ready")
		}
		return errcode.From(err).Fields["catching_up_replicas"] == int64(1)
	})
	unblock()
	replicatest.Await(t, "it is ready", func() bool { return late.Ready() == nil })
	if f := late.ClusterFigures(); f.CatchingUp != 0 || f.DiskFreeBytes <= 0 || f.MetadataVersion == 0 {
		t.Errorf("figures: %+v", f)
	}

	brokertest.CloseBroker(t, c.Brokers[0])
	brokertest.CloseBroker(t, c.Brokers[1])
	replicatest.Await(t, "it is not ready without a quorum", func() bool {
		f := late.ClusterFigures()
		return late.Ready() != nil && f.Fenced && !f.Ready && f.MetadataLag > 0
	})
}
