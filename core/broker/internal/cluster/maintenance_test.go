package cluster_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/cluster"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

func setMaintenance(t *testing.T, b *brokertest.Broker, id string, enabled bool) error {
	_, err := b.AlterBroker(t.Context(), id, api.BrokerChange{Maintenance: &enabled})
	return err
}

// awaitDone waits until the first broker has transferred its leaderships, and returns it.
func awaitDone(t *testing.T, asked *brokertest.Broker) api.Broker {
	t.Helper()
	return brokertest.BrokersOf(t, asked, func(all []api.Broker) bool {
		return all[0].MaintenanceStatus != nil && all[0].MaintenanceStatus.Done
	})[0]
}

func TestMaintenanceMovesLeadershipsButNoData(t *testing.T) {
	slow(t)
	first, o := brokertest.MemberAt(t, nil)
	second := brokertest.StartMember(t, first)
	brokertest.StartMember(t, first)
	spread(t, first, "orders", 3, 3)
	spread(t, first, "single", 3, 1)
	joined, err := first.JoinGroup(t.Context(), "g", api.GroupJoin{Topics: []string{"orders"}}, broker.OffsetSpec{})
	must(t, joined, err) // for the partitions of a coordinator
	awaitWhole(t, second, 3)
	before := brokertest.BrokersOf(t, second, func(all []api.Broker) bool { return all[0].Leads > 1 })[0]

	must(t, 0, setMaintenance(t, second, "1", true))
	check := func(b api.Broker) {
		t.Helper()
		s := b.MaintenanceStatus
		if b.Leads > 1 || b.Metadata != api.MetadataVoter || s.MetadataDepends || !slices.Equal(s.DependentTopics, []string{"single"}) {
			t.Errorf("it leads %d partitions, is a metadata %s, and reports %+v", b.Leads, b.Metadata, s)
		}
	}
	check(awaitDone(t, second))
	if f := first.ClusterFigures(); !f.Maintenance || second.ClusterFigures().Maintenance {
		t.Errorf("the metrics are %+v", f)
	}
	for p := range int32(3) {
		write(t, first, "orders", p, "a")
		write(t, second, "single", p, "a")
	}
	brokertest.WantError(t, setMaintenance(t, first, "2", true), errcode.BrokerInUse)
	_, err = second.Rebalance(t.Context())
	brokertest.WantError(t, err, errcode.BrokerInUse)

	brokertest.CloseBroker(t, first)
	if b := brokertest.BrokersOf(t, second, func(all []api.Broker) bool { return all[0].State == api.BrokerUnreachable })[0]; !b.Maintenance {
		t.Error("the mode is not shown for a stopped broker")
	}
	brokertest.OpenMember(t, brokertest.ListenAgain(t, o))
	awaitWhole(t, second, 3)
	after := awaitDone(t, second)
	if check(after); after.Partitions != before.Partitions {
		t.Errorf("it had %d replicas and has %d", before.Partitions, after.Partitions)
	}

	must(t, 0, setMaintenance(t, second, "1", false))
	brokertest.BrokersOf(t, second, func(all []api.Broker) bool { return !all[0].Maintenance && all[0].Leads > 1 })
}

// TestMaintenanceYieldsToAvailability: the broker in maintenance mode is the only survivor with the last record.
func TestMaintenanceYieldsToAvailability(t *testing.T) {
	slow(t)
	c := brokertest.NewTrio(t)
	first := c.Brokers[0]
	awaitWhole(t, first, 3)
	must(t, 0, setMaintenance(t, first, "1", true))
	awaitDone(t, first)
	brokertest.CloseBroker(t, c.Brokers[2])
	write(t, first, "orders", 0, "last")
	brokertest.BrokersOf(t, first, func(all []api.Broker) bool {
		s := all[0].MaintenanceStatus
		return s.MetadataDepends && slices.Equal(s.DependentTopics, []string{"orders"})
	})
	brokertest.CloseBroker(t, c.Brokers[1])
	third := brokertest.OpenMember(t, brokertest.ListenAgain(t, c.Options[2]))
	write(t, third, "orders", 0, "later")
	awaitDone(t, first)
	if got := brokertest.ReadN(t, third, "orders", 0, 4); !slices.Contains(got, "last") {
		t.Errorf("orders has %q", got)
	}
}

// TestMaintenanceOfTheSoleVoter: of two brokers only one votes, so the vote has to move. The mode also ends while its broker
// is down.
func TestMaintenanceOfTheSoleVoter(t *testing.T) {
	slow(t)
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, log, err)
	t.Cleanup(func() { log.Close() })
	first, _ := brokertest.MemberAt(t, nil, func(o *broker.Options) { o.Logger = slog.New(slog.NewTextHandler(log, nil)) })
	second := brokertest.StartMember(t, first)
	must(t, 0, setMaintenance(t, first, "1", true))
	if text, err := os.ReadFile(log.Name()); !strings.Contains(string(must(t, text, err)), "broker=1 maintenance=true") {
		t.Errorf("the audit log lacks the change:\n%s", text)
	}
	if s := awaitDone(t, second).MaintenanceStatus; s.MetadataDepends {
		t.Fatalf("it reports %+v", s)
	}
	brokertest.CloseBroker(t, first)
	must(t, 0, setMaintenance(t, second, "1", false))
	brokertest.BrokersOf(t, second, func(all []api.Broker) bool { return !all[0].Maintenance })
}

func TestMaintenanceRefusals(t *testing.T) {
	t.Parallel()
	first, _ := brokertest.MemberAt(t, nil)
	brokertest.WantError(t, setMaintenance(t, first, "1", true), errcode.BrokerInUse)
	brokertest.WantError(t, setMaintenance(t, first, "2", true), errcode.BrokerIDNotRegistered)
	must(t, 0, setMaintenance(t, first, "1", false))
	brokertest.MemberAt(t, first)
	must(t, 0, setMaintenance(t, first, "2", false))
}

func TestPreferredLeaderInMaintenanceIsNotDue(t *testing.T) {
	p := cluster.PartitionLayout{Leader: 2, Replicas: []int32{1, 2}, InSync: []int32{1, 2}, PreferredInMaintenance: true}
	if got := cluster.ElectionOf(p); got != cluster.PreferredIsAway {
		t.Errorf("got %v", got)
	}
}

// TestRebalanceUsesMeasuredSizes has both large partitions on one of two brokers with equal counts.
func TestRebalanceUsesMeasuredSizes(t *testing.T) {
	slow(t)
	first := brokertest.StartMember(t, nil)
	second := brokertest.StartMember(t, first)
	spec, err := broker.NewTopicAdmin(first.Broker).Create(t.Context(), api.TopicSpec{Name: "skewed", Partitions: 4, Replication: 1},
		broker.TopicOptions{Replicas: [][]int32{{1}, {1}, {2}, {2}}})
	must(t, spec, err)
	const size, records = 512 << 10, 20
	for n := range int32(2 * records) {
		write(t, first, "skewed", n%2, strings.Repeat("x", size))
	}
	if moves, err := second.Rebalance(t.Context()); len(must(t, moves, err)) != 2 {
		t.Fatalf("the moves are %+v", moves)
	}
	brokertest.BrokersOf(t, second, func(all []api.Broker) bool {
		return all[0].Partitions == 2 && all[1].Partitions == 2 && min(all[0].SizeBytes, all[1].SizeBytes) >= size*records
	})
	if moves, err := second.Rebalance(t.Context()); len(must(t, moves, err)) != 0 {
		t.Errorf("a second rebalance moves %+v", moves)
	}
}

// TestDeletedTopicFreesItsMoves deletes a topic whose throttled copies occupy every slot of the mover.
func TestDeletedTopicFreesItsMoves(t *testing.T) {
	slow(t)
	first, _ := brokertest.MemberAt(t, nil, func(o *broker.Options) { o.MoveRate = 64 << 10 })
	create(t, first, "large", 8, 1)
	create(t, first, "small", 8, 1)
	for n := range int32(8 * 4) {
		write(t, first, "large", n%8, strings.Repeat("x", 512<<10))
	}
	second := brokertest.StartMember(t, first)
	awaitCluster := func(what string, done func(*api.Cluster) bool) {
		replicatest.Await(t, what, func() bool {
			c, err := second.Cluster(t.Context())
			return done(must(t, c, err))
		})
	}
	awaitCluster("the large topic is being copied", func(c *api.Cluster) bool {
		return slices.ContainsFunc(c.Moves, func(m api.Move) bool { return m.Topic == "large" && m.BehindBytes > 0 })
	})
	must(t, 0, second.DeleteTopic(t.Context(), "large"))
	awaitCluster("the other moves end", func(c *api.Cluster) bool {
		return len(c.Moves) == 0 && c.Brokers[0].Partitions == 4 && c.Brokers[1].Partitions == 4
	})
}
