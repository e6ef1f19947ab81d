package cluster_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestClusterGrowsAndShrinks begins with one broker and its records, adds three, moves replicas to them and takes the first
// one out: every record stays readable through every broker.
func TestClusterGrowsAndShrinks(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	first := brokertest.StartMember(t, nil)
	brokertest.MakeTopic(t, first, "old", 2)
	brokertest.Produce(t, first, "old", 1, "a", "b")
	all := []*brokertest.Broker{first}
	for range 3 {
		all = append(all, brokertest.StartMember(t, first))
	}
	if _, err := all[2].CreateTopic(t.Context(), api.TopicSpec{Name: "new", Partitions: 3}); err != nil {
		t.Fatal(err)
	}
	for i, b := range all {
		brokertest.Produce(t, b, "new", 0, fmt.Sprint(i))
		brokertest.Produce(t, b, "old", 1, fmt.Sprint(i))
	}
	three := int16(3)
	if _, err := all[1].AlterTopic(t.Context(), "old", api.TopicChange{Replication: three}); err != nil {
		t.Fatal(err)
	}
	drain := true
	if _, err := all[3].AlterBroker(t.Context(), "1", api.BrokerChange{Draining: &drain}); err != nil {
		t.Fatal(err)
	}
	brokertest.BrokersOf(t, all[3], func(brokers []api.Broker) bool {
		settled := !slices.ContainsFunc(brokers, func(b api.Broker) bool { return b.Behind > 0 })
		return brokers[0].Partitions == 0 && settled
	})
	if err := all[1].RemoveBroker(t.Context(), "1"); err != nil {
		t.Fatal(err)
	}
	for _, b := range all[1:] {
		got, _ := brokertest.Read(t, b, "old", 1, 0)
		brokertest.WantValues(t, got, "a", "b", "0", "1", "2", "3")
		got, _ = brokertest.Read(t, b, "new", 0, 0)
		brokertest.WantValues(t, got, "0", "1", "2", "3")
	}
	if err := all[1].RemoveBroker(t.Context(), "2"); !errcode.Is(err, errcode.BrokerInUse) {
		t.Errorf("a broker with replicas: %v", err)
	}
}

// TestLeaderFails closes a broker in the middle of writes: the others go on with all that was acknowledged.
func TestLeaderFails(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	first := brokertest.StartMember(t, nil)
	second, third := brokertest.StartMember(t, first), brokertest.StartMember(t, first)
	if _, err := first.CreateTopic(t.Context(), api.TopicSpec{Name: "orders", Partitions: 3}); err != nil {
		t.Fatal(err)
	}
	var want []string
	for i := range 30 {
		if i == 10 {
			brokertest.CloseBroker(t, first)
		}
		value := fmt.Sprint(i)
		for began := time.Now(); ; {
			_, err := second.ProduceBatches(t.Context(), "orders", int32(i%3), brokertest.Batch(t, value))
			if err == nil {
				break
			}
			if !errcode.Is(err, errcode.NotLeaderOrFollower) || time.Since(began) > time.Minute {
				t.Fatal(err)
			}
		}
		want = append(want, value)
	}
	var got []string
	for p := range int32(3) {
		values, _ := brokertest.Read(t, third, "orders", p, 0)
		got = append(got, values...)
	}
	slices.Sort(got)
	slices.Sort(want)
	brokertest.WantValues(t, got, want...)
}

// TestDamagedReplicaIsMadeAnew garbles the log of a broker that is stopped: it starts with what the others have.
func TestDamagedReplicaIsMadeAnew(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	first := brokertest.StartMember(t, nil)
	brokertest.StartMember(t, first)
	third, o := brokertest.MemberAt(t, first)
	brokertest.MakeTopic(t, first, "orders", 1)
	for i := range 20 {
		brokertest.Produce(t, first, "orders", 0, fmt.Sprint(i))
	}
	complete := func() (all bool) {
		third.EachPartition(func(_ string, p api.PartitionState) { all = p.HighWatermark == 20 })
		return all
	}
	replicatest.Await(t, "the replica has the records to damage", complete) // the other two are a majority
	brokertest.CloseBroker(t, third)
	segments, err := filepath.Glob(filepath.Join(o.DataDir, "partitions", "orders.*", "0", "*.seg"))
	if err != nil || len(segments) == 0 {
		t.Fatal(segments, err)
	}
	garble(t, segments[0])
	if o.Peer.Listener, err = net.Listen("tcp", o.Peer.Address); err != nil {
		t.Fatal(err)
	}
	third = brokertest.OpenMember(t, o)
	replicatest.Await(t, "the replica has everything", complete)
	brokertest.CloseBroker(t, first) // two are left, and both are needed
	got, _ := brokertest.Read(t, third, "orders", 0, 0)
	if len(got) != 20 {
		t.Errorf("%d records are left: %q", len(got), got)
	}
	brokertest.Produce(t, third, "orders", 0, "more")
}

// garble changes bytes in the middle of a file's records.
func garble(t *testing.T, name string) {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(data, []byte("10"))
	for i := range 20 {
		data[at+i] ^= 0xff
	}
	if err := os.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestNewTopicsAvoidLostBrokers: new partitions are placed on brokers that can be reached.
func TestNewTopicsAvoidLostBrokers(t *testing.T) {
	first := brokertest.StartMember(t, nil)
	brokertest.CloseBroker(t, brokertest.StartMember(t, first))
	made := 0
	replicatest.Await(t, "a topic avoids the broker that is gone", func() bool {
		made++
		topic, err := first.CreateTopic(t.Context(), api.TopicSpec{Name: fmt.Sprint("t", made), Partitions: 2, Replication: 1})
		if err != nil {
			t.Fatal(err)
		}
		return topic.State[0].Leader == "1" && topic.State[1].Leader == "1"
	})
}

// TestPartitionsWithoutALeader: what is left of a cluster says that its partitions take no writes.
func TestPartitionsWithoutALeader(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	first := brokertest.StartMember(t, nil)
	second, third := brokertest.StartMember(t, first), brokertest.StartMember(t, first)
	brokertest.MakeTopic(t, first, "orders", 3)
	leaderless := func(want int) func() bool {
		return func() bool {
			c, err := first.Cluster(t.Context())
			return err == nil && c.Partitions == 3 && c.Leaderless == want
		}
	}
	replicatest.Await(t, "every partition has a leader", leaderless(0))
	brokertest.CloseBroker(t, second)
	brokertest.CloseBroker(t, third)
	replicatest.Await(t, "no partition has a leader", leaderless(3))
	replicatest.Await(t, "the metrics say so", func() bool {
		f := first.ClusterFigures()
		return f.Unreachable == 2 && f.Leaderless >= 3
	})
}

// TestFilesAreCountedPerBroker: two brokers with files for four partitions each take eight, and no more.
func TestFilesAreCountedPerBroker(t *testing.T) {
	t.Parallel()
	first, _ := brokertest.MemberAt(t, nil, func(o *broker.Options) { o.MaxFiles = 32 + 5 + 2*4 })
	brokertest.StartMember(t, first)
	replicatest.Await(t, "the second broker is reached", func() bool { return first.ClusterFigures().Unreachable == 0 })
	brokertest.MakeTopic(t, first, "wide", 6)
	brokertest.MakeTopic(t, first, "narrow", 2)
	_, err := first.CreateTopic(t.Context(), api.TopicSpec{Name: "more", Partitions: 2})
	brokertest.WantError(t, err, errcode.TooManyOpenFiles)
}

// slowToOpen is a file system on which no partition opens before a context ends.
type slowToOpen struct {
	vfs.FS
	until context.Context
}

func (s slowToOpen) Create(name string) (vfs.File, error) {
	if strings.Contains(name, "/partitions/") {
		<-s.until.Done()
	}
	return s.FS.Create(name)
}

// TestUnopenedReplicasAreNotDrained: a draining broker counts the replicas that it has not opened yet, as just after a start.
func TestUnopenedReplicasAreNotDrained(t *testing.T) {
	t.Parallel()
	first := brokertest.StartMember(t, nil)
	brokertest.MemberAt(t, first, func(o *broker.Options) { o.FS = slowToOpen{vfs.OS(), t.Context()} })
	spec := api.TopicSpec{Name: "orders", Partitions: 2, Replication: 1}
	go func() { _ = brokertest.Spread(t.Context(), first, spec) }() // it waits for the second
	brokertest.BrokersOf(t, first, func(all []api.Broker) bool { return all[0].Partitions > 0 })
	if _, err := first.AlterBroker(t.Context(), "2", api.BrokerChange{Draining: new(true)}); err != nil {
		t.Fatal(err)
	}
	all := brokertest.BrokersOf(t, first, func(all []api.Broker) bool { return all[1].Draining && all[1].State == api.BrokerServing })
	if all[1].Partitions != 1 {
		t.Errorf("the broker with the only replica of a partition reports %d", all[1].Partitions)
	}
}

// TestRaisedReplicationIsMissedAtOnce: a script that raises the factor and then waits for a sound cluster must not go on before
// the copies exist.
func TestRaisedReplicationIsMissedAtOnce(t *testing.T) {
	t.Parallel()
	first := brokertest.StartMember(t, nil)
	brokertest.MakeTopic(t, first, "orders", 1)
	brokertest.CloseBroker(t, brokertest.StartMember(t, first))
	if _, err := first.AlterTopic(t.Context(), "orders", api.TopicChange{Replication: 2}); err != nil {
		t.Fatal(err)
	}
	if c, err := first.Cluster(t.Context()); err != nil || c.Brokers[0].Behind+c.Leaderless != 1 {
		t.Errorf("%+v, %v", c, err)
	}
}
