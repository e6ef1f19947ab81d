package cluster_test

import (
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

func slow(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
}

// awaitWhole waits until the first n brokers serve with all their copies, and three of them vote.
func awaitWhole(t *testing.T, b *brokertest.Broker, n int) {
	t.Helper()
	replicatest.Await(t, "the cluster is whole", func() bool {
		c, err := b.Cluster(t.Context())
		serving, voters := 0, 0
		for _, m := range must(t, c, err).Brokers {
			if m.State == api.BrokerServing && m.Behind+m.Failing == 0 {
				serving++
				if m.Metadata != api.MetadataLearner {
					voters++
				}
			}
		}
		return serving == n && voters == 3 && len(c.Moves)+c.Leaderless == 0
	})
}

func must[T any](t *testing.T, v T, err error) T {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func create(t *testing.T, b *brokertest.Broker, name string, partitions int32, replication int16) {
	t.Helper()
	topic, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: name, Partitions: partitions, Replication: replication})
	must(t, topic, err)
}

// spread is create for a test that needs each of the brokers to have its share; see brokertest.Spread.
func spread(t *testing.T, b *brokertest.Broker, name string, brokers int32, replication int16) {
	t.Helper()
	must(t, 0, brokertest.Spread(t.Context(), b, api.TopicSpec{Name: name, Partitions: brokers, Replication: replication}))
}

// write retries until a partition has a leader.
func write(t *testing.T, b *brokertest.Broker, topic string, partition int32, value string) {
	t.Helper()
	replicatest.Await(t, "a write is acknowledged", func() bool {
		_, err := b.ProduceBatches(t.Context(), topic, partition, brokertest.Batch(t, value))
		return err == nil
	})
}

// TestDiskIsReplacedUnderItsID covers partitions with three, two and one copies, and the return of the old disk.
func TestDiskIsReplacedUnderItsID(t *testing.T) {
	slow(t)
	c := brokertest.NewTrio(t)
	first := c.Brokers[0]
	spread(t, first, "pairs", 3, 2)
	spread(t, first, "single", 3, 1)
	for p := range int32(3) {
		write(t, first, "pairs", p, "before")
	}
	admit := func() (err error) {
		replicatest.Await(t, "the cluster decides", func() bool {
			_, err = first.Admit(t.Context(), api.BrokerSpec{
				ID: "3", Directory: "other", HTTP: "a:1", Peer: "a:2", Knows: metadata.KnownVersion,
			})
			return !errcode.Is(err, errcode.RequestTimedOut)
		})
		return err
	}
	brokertest.WantError(t, admit(), errcode.DuplicateBrokerRegistration)
	brokertest.CloseBroker(t, c.Brokers[2])
	if err := admit(); !errcode.Is(err, errcode.BrokerInUse) || !strings.Contains(err.Error(), "single") {
		t.Fatalf("the broker with the only copy of a partition: %v", err)
	}
	if err := first.DeleteTopic(t.Context(), "single"); err != nil {
		t.Fatal(err)
	}

	old := c.Options[2]
	c.Brokers[2], c.Options[2] = brokertest.MemberAt(t, first, func(o *broker.Options) { o.BrokerID = "3" })
	awaitWhole(t, first, 3)
	if name, _ := c.Find(2, brokertest.Late); name == "" {
		t.Error("the cluster reports all copies while the replacement is still empty")
	}
	var err error
	old.Peer.Listener, err = net.Listen("tcp", "127.0.0.1:0")
	<-brokertest.OpenMember(t, must(t, old, err)).Removed()
	for p := range int32(3) {
		write(t, first, "pairs", p, "after")
		if got, _ := brokertest.Read(t, c.Brokers[2], "pairs", p, 0); len(got) < 2 || got[0] != "before" {
			t.Errorf("pairs/%d has %q", p, got)
		}
	}
	awaitWhole(t, first, 3)
	brokertest.CloseBroker(t, first) // the replacement is needed for every majority
	write(t, c.Brokers[2], "orders", 0, "last")
	create(t, c.Brokers[2], "later", 1, 1)
}

func TestLostBrokerIsReplacedAfterTheDelay(t *testing.T) {
	slow(t)
	soon := func(o *broker.Options) { o.ReplaceAfter = 2 * time.Second }
	first, _ := brokertest.MemberAt(t, nil, soon)
	brokertest.MemberAt(t, first, soon)
	third, o := brokertest.MemberAt(t, first, soon)
	awaitWhole(t, first, 3)
	brokertest.MemberAt(t, first, soon)
	spread(t, first, "orders", 4, 3)
	spread(t, first, "single", 4, 1)
	for p := range int32(4) {
		write(t, first, "orders", p, "a")
		write(t, first, "single", p, "a")
	}
	brokertest.CloseBroker(t, third)
	brokertest.BrokersOf(t, first, func(all []api.Broker) bool {
		return all[2].Partitions == 1 && all[2].Metadata == api.MetadataLearner && all[3].Metadata != api.MetadataLearner
	})
	brokertest.OpenMember(t, brokertest.ListenAgain(t, o))
	awaitWhole(t, first, 4)
	for p := range int32(4) {
		for _, topic := range []string{"orders", "single"} {
			if got, _ := brokertest.Read(t, first, topic, p, 0); !slices.Contains(got, "a") {
				t.Errorf("%s/%d has %q", topic, p, got)
			}
		}
	}
}

// troubled is a disk whose problem shows only in the health probe, so that nothing else can move its leaders.
type troubled struct {
	vfs.FS
	problem *atomic.Value
}

func (d troubled) FreeBytes(dir string) (uint64, error) {
	if d.problem.Load() == "full" {
		return 512 << 10, nil
	}
	return d.FS.FreeBytes(dir)
}

func (d troubled) Open(name string) (vfs.File, error) {
	if strings.HasSuffix(name, "/probe") {
		if d.problem.Load() == "failing" {
			return nil, syscall.EIO
		}
		for tick := time.Tick(10 * time.Millisecond); d.problem.Load() == "stalled"; {
			<-tick
		}
	}
	return d.FS.Open(name)
}

func TestLeadersLeaveABadDisk(t *testing.T) {
	slow(t)
	for _, kind := range []string{"full", "failing", "stalled"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			var problem atomic.Value
			first, _ := brokertest.MemberAt(t, nil, func(o *broker.Options) { o.FS = troubled{vfs.OS(), &problem} })
			second := brokertest.StartMember(t, first)
			brokertest.StartMember(t, first)
			spread(t, first, "orders", 3, 3)
			awaitWhole(t, second, 3)
			problem.Store(kind)
			defer problem.Store("")
			brokertest.BrokersOf(t, second, func(all []api.Broker) bool {
				return all[0].State == api.BrokerServing && all[0].Leads == 0 && all[0].Metadata == api.MetadataVoter &&
					all[1].Leads+all[2].Leads == 3
			})
			replicatest.Await(t, "new replicas avoid the disk", func() bool {
				create(t, second, "new", 3, 1)
				topic, err := second.Topic(t.Context(), "new")
				avoided := !slices.ContainsFunc(must(t, topic, err).State, func(p api.PartitionState) bool { return p.Leader == "1" })
				must(t, 0, second.DeleteTopic(t.Context(), "new"))
				return avoided
			})
			problem.Store("")
			brokertest.BrokersOf(t, second, func(all []api.Broker) bool { return all[0].Leads == 1 })
		})
	}
}

func TestMinimumReplication(t *testing.T) {
	t.Parallel()
	two := func(o *broker.Options) { o.MinReplication = 2 }
	first, _ := brokertest.MemberAt(t, nil, two)
	join := func() error {
		_, err := first.JoinGroup(t.Context(), "g", api.GroupJoin{Topics: []string{"orders"}}, broker.OffsetSpec{})
		return err
	}
	_, err := first.CreateTopic(t.Context(), api.TopicSpec{Name: "orders"})
	brokertest.WantError(t, err, errcode.InvalidReplicationFactor)
	brokertest.MemberAt(t, first, two)
	create(t, first, "orders", 1, 0)
	must(t, 0, join())
	for _, name := range []string{"orders", "__consumer_groups"} {
		if topic, err := first.Topic(t.Context(), name); must(t, topic, err).Replication != 2 {
			t.Errorf("%s has %d replicas", name, topic.Replication)
		}
	}
	low := api.TopicSpec{Name: "low", Replication: 1}
	_, created := first.CreateTopic(t.Context(), low)
	_, validated := broker.NewTopicAdmin(first.Broker).Create(t.Context(), low, broker.TopicOptions{ValidateOnly: true})
	_, altered := first.AlterTopic(t.Context(), "orders", api.TopicChange{Replication: 1})
	for _, err := range []error{created, validated, altered} {
		brokertest.WantError(t, err, errcode.InvalidReplicationFactor)
	}
	must(t, 0, first.DeleteTopic(t.Context(), "orders"))
	_, err = first.AlterBroker(t.Context(), "2", api.BrokerChange{Draining: new(true)})
	brokertest.WantError(t, err, errcode.BrokerInUse)
}

// TestReplicaSurvivesAnUnstoredTerm: an election finds the disk full, and the replica follows again without a restart.
func TestReplicaSurvivesAnUnstoredTerm(t *testing.T) {
	slow(t)
	first, o := brokertest.MemberAt(t, nil)
	brokertest.StartMember(t, first)
	disk := vfs.NewFaulty(vfs.OS(), nil)
	third, _ := brokertest.MemberAt(t, first, func(o *broker.Options) { o.FS = disk })
	create(t, first, "orders", 3, 3)
	awaitWhole(t, first, 3)
	var refused atomic.Int32
	disk.SetHook(func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && strings.HasSuffix(op.Name, "stable.db") {
			refused.Add(1)
			return syscall.ENOSPC
		}
		return nil
	})
	brokertest.CloseBroker(t, first)
	replicatest.Await(t, "a term is refused", func() bool { return refused.Load() > 0 })
	disk.SetHook(nil)
	for p := range int32(3) {
		write(t, third, "orders", p, "a") // it needs both remaining brokers
	}
	awaitWhole(t, brokertest.OpenMember(t, brokertest.ListenAgain(t, o)), 3)
}
