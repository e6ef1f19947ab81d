package groups_test

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

const partitions = 4

// readers are franz-go consumers of one group. They fail the test if two own a partition at once.
type readers struct {
	t       *testing.T
	cluster *kafkatest.Cluster
	options []kgo.Opt

	mu     sync.Mutex // guards the fields below
	owners map[int32]string
	seen   map[string]int // by value
}

func (r *readers) start(name string) (stop func()) {
	move := func(to string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, moved map[string][]int32) {
			r.mu.Lock()
			defer r.mu.Unlock()
			for _, p := range moved["a"] {
				if owner := r.owners[p]; owner == "" || owner == name {
					r.owners[p] = to
				} else if to != "" {
					r.t.Errorf("%s got partition %d of %s", name, p, owner)
				}
			}
		}
	}
	client := r.cluster.Client(append(
		slices.Clone(r.options),
		kgo.ConsumerGroup(
			group,
		),
		kgo.ConsumeTopics("a"),
		kgo.HeartbeatInterval(100*time.Millisecond),
		kgo.DisableAutoCommit(),
		kgo.OnPartitionsAssigned(move(name)),
		kgo.OnPartitionsRevoked(move("")),
		kgo.OnPartitionsLost(move("")),
	)...)
	var polling sync.WaitGroup
	polling.Go(func() {
		for fetches := (kgo.Fetches{}); !fetches.IsClientClosed(); fetches = client.PollFetches(context.Background()) {
			for fetches.NumRecords() > 0 && client.CommitRecords(r.t.Context(), fetches.Records()...) != nil && r.t.Context().Err() == nil {
				r.t.Log("retrying a commit")
			}
			r.mu.Lock()
			fetches.EachRecord(func(record *kgo.Record) { r.seen[string(record.Value)]++ })
			r.mu.Unlock()
		}
	})
	stop = func() {
		client.Close()
		polling.Wait()
	}
	r.t.Cleanup(stop)
	return stop
}

// round waits until a member owns some partitions and the rest are owned too, then until new records are consumed.
func (r *readers) round(name string, share int) {
	await := func(what string, done func() bool) {
		replicatest.Await(r.t, what, func() bool {
			r.mu.Lock()
			defer r.mu.Unlock()
			return done()
		})
	}
	var before int
	await(fmt.Sprint(name, " owns ", share), func() bool {
		count := map[string]int{}
		for p := range int32(partitions) {
			count[r.owners[p]]++
		}
		before = len(r.seen)
		return count[name] == share && count[""] == 0
	})
	var records []*kgo.Record
	for p := range int32(partitions) {
		records = append(records, &kgo.Record{Topic: "a", Partition: p, Value: fmt.Append(nil, before+int(p))})
	}
	producer := r.cluster.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	kafkatest.Must(r.t, producer.ProduceSync(r.t.Context(), records...).FirstErr())
	await("the records are committed", func() bool { return len(r.seen) == before+partitions })
}

func TestMembersOutliveTheirCoordinator(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for elections")
	}
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	cluster.CreateTopic("a", partitions)
	r := &readers{t: t, cluster: cluster, owners: map[int32]string{}, seen: map[string]int{}}
	r.start("x")
	r.start("y")
	r.round("y", partitions/2)
	before, err := cluster.Nodes[0].Group(cluster.Admin(), group)
	kafkatest.Must(t, err)
	found := broker.NewGroupService(cluster.Nodes[0].Broker).Coordinators(cluster.Admin(), false, group)[0]
	kafkatest.Must(t, found.Err)
	i := slices.IndexFunc(
		cluster.Nodes, func(n *kafkatest.Node) bool { return n.Address == fmt.Sprint(found.Host, ":", found.Port) },
	)
	cluster.Nodes[i].Stop()
	r.round("y", partitions/2)
	after, err := cluster.Nodes[(i+1)%3].Group(cluster.Admin(), group)
	if err != nil || !reflect.DeepEqual(after.Members, before.Members) {
		t.Errorf("the group was %+v and is %+v, %v", before, after, err)
	}
}

func TestConsumersShareAndHandOver(t *testing.T) {
	t.Parallel()
	for name, options := range map[string][]kgo.Opt{
		"eager":       {kgo.Balancers(kgo.RangeBalancer())},
		"cooperative": {kgo.Balancers(kgo.CooperativeStickyBalancer())},
		"consumer":    {kgo.ServerSideBalancer()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := kafkatest.Start(t, kafkatest.Options{})
			cluster.CreateTopic("a", partitions)
			r := &readers{t: t, cluster: cluster, options: options, owners: map[int32]string{}, seen: map[string]int{}}
			stop := r.start("x")
			r.round("x", partitions)
			r.start("y")
			r.round("y", partitions/2)
			cluster.Nodes[0].Restart()
			r.round("y", partitions/2)
			stop()
			r.round("y", partitions)
			r.mu.Lock()
			defer r.mu.Unlock()
			for value, n := range r.seen {
				if n != 1 {
					t.Errorf("record %s was consumed %d times", value, n)
				}
			}
			listed := kafkatest.Ask[*kmsg.ListGroupsResponse](
				cluster.Nodes[0].Dial(), &kmsg.ListGroupsRequest{Version: 5},
			).Groups
			if len(listed) != 1 || (listed[0].GroupType == "consumer") != (name == "consumer") {
				t.Errorf("the groups are %+v", listed)
			}
		})
	}
}
