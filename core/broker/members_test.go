package broker_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/datadir"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// member opens a broker with a port for others. It joins the cluster of another one, unless that is nil.
func member(t *testing.T, of *broker.Broker) *broker.Broker {
	t.Helper()
	b, _ := memberAt(t, of)
	return b
}

// memberAt is member, with the options to open the broker again.
func memberAt(t *testing.T, of *broker.Broker, changes ...func(*broker.Options)) (*broker.Broker, broker.Options) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	o := broker.Options{
		DataDir: t.TempDir(), Advertise: "http://" + ln.Addr().String(), Version: "test", Logger: slog.New(slog.DiscardHandler),
		Peer: broker.PeerOptions{Listener: ln, Address: ln.Addr().String()},
	}
	for _, change := range changes {
		change(&o)
	}
	if of != nil {
		identity, err := datadir.Identify(vfs.OS(), o.DataDir, "test")
		if err != nil {
			t.Fatal(err)
		}
		joined, err := of.Admit(t.Context(), api.BrokerSpec{
			Directory: identity.Directory, HTTP: o.Advertise, Peer: o.Peer.Address, Knows: metadata.KnownVersion,
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := datadir.Join(vfs.OS(), o.DataDir, "test", joined.ID, joined.ClusterID); err != nil {
			t.Fatal(err)
		}
		o.BrokerID, o.Peer.Others = joined.ID, joined.Brokers
	}
	return openMember(t, o), o
}

func openMember(t *testing.T, o broker.Options) *broker.Broker {
	t.Helper()
	b, err := broker.Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeBroker(t, b) })
	return b
}

// listenAgain makes the options of a member that is closed fit to open it at its old address.
func listenAgain(t *testing.T, o broker.Options) broker.Options {
	t.Helper()
	var err error
	if o.Peer.Listener, err = net.Listen("tcp", o.Peer.Address); err != nil {
		t.Fatal(err)
	}
	return o
}

// brokersOf waits until the cluster has so many brokers that serve, and returns them.
func brokersOf(t *testing.T, b *broker.Broker, done func([]api.Broker) bool) []api.Broker {
	t.Helper()
	var brokers []api.Broker
	replicatest.Await(t, "the brokers are as wanted", func() bool {
		var err error
		if brokers, err = b.Brokers(t.Context()); err != nil {
			t.Fatal(err)
		}
		return done(brokers)
	})
	return brokers
}

// TestClusterGrowsAndShrinks begins with one broker and its records, adds three, moves replicas to them and takes the first
// one out: every record stays readable through every broker.
func TestClusterGrowsAndShrinks(t *testing.T) {
	first := member(t, nil)
	createTopic(t, first, "old", 2)
	produce(t, first, "old", 1, "a", "b")
	all := []*broker.Broker{first}
	for range 3 {
		all = append(all, member(t, first))
	}
	if _, err := all[2].CreateTopic(t.Context(), api.TopicSpec{Name: "new", Partitions: 3}); err != nil {
		t.Fatal(err)
	}
	for i, b := range all {
		produce(t, b, "new", 0, fmt.Sprint(i))
		produce(t, b, "old", 1, fmt.Sprint(i))
	}
	three := int16(3)
	if _, err := all[1].AlterTopic(t.Context(), "old", api.TopicChange{Replication: three}); err != nil {
		t.Fatal(err)
	}
	drain := true
	if _, err := all[3].AlterBroker(t.Context(), "1", api.BrokerChange{Draining: &drain}); err != nil {
		t.Fatal(err)
	}
	brokersOf(t, all[3], func(brokers []api.Broker) bool {
		settled := !slices.ContainsFunc(brokers, func(b api.Broker) bool { return b.Behind > 0 })
		return brokers[0].Partitions == 0 && settled
	})
	if err := all[1].RemoveBroker(t.Context(), "1"); err != nil {
		t.Fatal(err)
	}
	for _, b := range all[1:] {
		got, _ := read(t, b, "old", 1, 0)
		wantValues(t, got, "a", "b", "0", "1", "2", "3")
		got, _ = read(t, b, "new", 0, 0)
		wantValues(t, got, "0", "1", "2", "3")
	}
	if err := all[1].RemoveBroker(t.Context(), "2"); !errcode.Is(err, errcode.BrokerInUse) {
		t.Errorf("a broker with replicas: %v", err)
	}
}

// TestLeaderFails closes a broker in the middle of writes: the others go on with all that was acknowledged.
func TestLeaderFails(t *testing.T) {
	first := member(t, nil)
	second, third := member(t, first), member(t, first)
	if _, err := first.CreateTopic(t.Context(), api.TopicSpec{Name: "orders", Partitions: 3}); err != nil {
		t.Fatal(err)
	}
	var want []string
	for i := range 30 {
		if i == 10 {
			closeBroker(t, first)
		}
		value := fmt.Sprint(i)
		for began := time.Now(); ; {
			_, err := second.ProduceBatches(t.Context(), "orders", int32(i%3), batch(t, value))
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
		values, _ := read(t, third, "orders", p, 0)
		got = append(got, values...)
	}
	slices.Sort(got)
	slices.Sort(want)
	wantValues(t, got, want...)
}

// TestDamagedReplicaIsMadeAnew garbles the log of a broker that is stopped: it starts with what the others have.
func TestDamagedReplicaIsMadeAnew(t *testing.T) {
	first := member(t, nil)
	member(t, first)
	third, o := memberAt(t, first)
	createTopic(t, first, "orders", 1)
	for i := range 20 {
		produce(t, first, "orders", 0, fmt.Sprint(i))
	}
	closeBroker(t, third)
	segments, err := filepath.Glob(filepath.Join(o.DataDir, "partitions", "orders.*", "0", "*.seg"))
	if err != nil || len(segments) == 0 {
		t.Fatal(segments, err)
	}
	garble(t, segments[0])
	if o.Peer.Listener, err = net.Listen("tcp", o.Peer.Address); err != nil {
		t.Fatal(err)
	}
	third = openMember(t, o)
	replicatest.Await(t, "the replica has everything", func() (all bool) {
		third.EachPartition(func(_ string, p api.PartitionState) { all = p.HighWatermark == 20 })
		return all
	})
	closeBroker(t, first) // two are left, and both are needed
	got, _ := read(t, third, "orders", 0, 0)
	if len(got) != 20 {
		t.Errorf("%d records are left: %q", len(got), got)
	}
	produce(t, third, "orders", 0, "more")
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
	first := member(t, nil)
	closeBroker(t, member(t, first))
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
	first := member(t, nil)
	second, third := member(t, first), member(t, first)
	createTopic(t, first, "orders", 3)
	leaderless := func(want int) func() bool {
		return func() bool {
			c, err := first.Cluster(t.Context())
			return err == nil && c.Partitions == 3 && c.Leaderless == want
		}
	}
	replicatest.Await(t, "every partition has a leader", leaderless(0))
	closeBroker(t, second)
	closeBroker(t, third)
	replicatest.Await(t, "no partition has a leader", leaderless(3))
	replicatest.Await(t, "the metrics say so", func() bool {
		f := first.ClusterFigures()
		return f.Unreachable == 2 && f.Leaderless >= 3
	})
}

// TestFilesAreCountedPerBroker: two brokers with files for four partitions each take eight, and no more.
func TestFilesAreCountedPerBroker(t *testing.T) {
	t.Parallel()
	first, _ := memberAt(t, nil, func(o *broker.Options) { o.MaxFiles = 32 + 5 + 2*4 })
	member(t, first)
	replicatest.Await(t, "the second broker is reached", func() bool { return first.ClusterFigures().Unreachable == 0 })
	createTopic(t, first, "wide", 6)
	createTopic(t, first, "narrow", 2)
	_, err := first.CreateTopic(t.Context(), api.TopicSpec{Name: "more", Partitions: 2})
	wantCode(t, err, errcode.TooManyOpenFiles)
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
	first := member(t, nil)
	memberAt(t, first, func(o *broker.Options) { o.FS = slowToOpen{vfs.OS(), t.Context()} })
	replicatest.Await(t, "the second broker is reached", func() bool { return first.ClusterFigures().Unreachable == 0 })
	go func() { _, _ = first.CreateTopic(t.Context(), api.TopicSpec{Name: "orders", Partitions: 2}) }() // it waits for the second
	brokersOf(t, first, func(all []api.Broker) bool { return all[0].Partitions > 0 })
	if _, err := first.AlterBroker(t.Context(), "2", api.BrokerChange{Draining: new(true)}); err != nil {
		t.Fatal(err)
	}
	all := brokersOf(t, first, func(all []api.Broker) bool { return all[1].Draining && all[1].State == api.BrokerServing })
	if all[1].Partitions != 1 {
		t.Errorf("the broker with the only replica of a partition reports %d", all[1].Partitions)
	}
}

// TestRaisedReplicationIsMissedAtOnce: a script that raises the factor and then waits for a sound cluster must not go on before
// the copies exist.
func TestRaisedReplicationIsMissedAtOnce(t *testing.T) {
	t.Parallel()
	first := member(t, nil)
	createTopic(t, first, "orders", 1)
	closeBroker(t, member(t, first))
	if _, err := first.AlterTopic(t.Context(), "orders", api.TopicChange{Replication: 2}); err != nil {
		t.Fatal(err)
	}
	if c, err := first.Cluster(t.Context()); err != nil || c.Brokers[0].Behind+c.Leaderless != 1 {
		t.Errorf("%+v, %v", c, err)
	}
}
