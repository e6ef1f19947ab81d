package records_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/kafkaapi"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// stallingDisk holds the syncs of its files while stall is locked.
type stallingDisk struct {
	vfs.FS
	stall *sync.RWMutex
}

type stallingFile struct {
	vfs.File
	stall *sync.RWMutex
}

func (d stallingDisk) Create(name string) (vfs.File, error) { return d.wrap(d.FS.Create(name)) }
func (d stallingDisk) Open(name string) (vfs.File, error)   { return d.wrap(d.FS.Open(name)) }

func (d stallingDisk) wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return stallingFile{f, d.stall}, nil
}

func (f stallingFile) SyncData() error {
	f.stall.RLock()
	defer f.stall.RUnlock()
	return f.File.SyncData()
}

// zoned is three brokers in three racks, with one partition of orders. An election can interrupt any request, so its
// tests repeat requests until the preferred leader has returned.
type zoned struct {
	*fixture
	network                 *peertest.Network
	leader, follower, third *kafkatest.Node
	producerID              int64
}

func idOf(n *kafkatest.Node) int32 { return broker.NodeID(string(peerOf(n))) }

func peerOf(n *kafkatest.Node) raft.ServerID { return raft.ServerID(rackOf(n)[len("rack-"):]) }

func rackOf(n *kafkatest.Node) string { return n.Options.Peer.Rack }

func startZoned(t *testing.T, o kafkatest.Options) *zoned {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	started, change := 0, o.Change
	o.Brokers, o.Network = 3, peertest.New(t)
	o.Change = func(o *broker.Options) {
		started++
		o.Peer.Rack, o.FS = fmt.Sprint("rack-", started), stallingDisk{vfs.OS(), new(sync.RWMutex)}
		if change != nil {
			change(o)
		}
	}
	c := kafkatest.Start(t, o)
	z := &zoned{fixture: &fixture{Cluster: c, t: t, node: c.Nodes[0]}, network: o.Network}
	_, err := z.node.CreateTopic(c.Admin(), api.TopicSpec{Name: "orders", Partitions: 1, Replication: 3})
	must(t, err)
	replicas := z.replicas()
	z.leader, z.follower, z.third = replicas[0], replicas[1], replicas[2]
	replicatest.Await(t, "a producer ID is allocated", func() bool {
		z.producerID, err = z.node.AllocateProducerID(z.Admin())
		return err == nil
	})
	z.add(0, "k0")
	return z
}

// replicas returns the brokers of the partition, the preferred leader first.
func (z *zoned) replicas() (nodes []*kafkatest.Node) {
	layout, err := broker.NewTopology(z.node.Broker).Describe(z.Admin(), "orders")
	must(z.t, err)
	for _, id := range layout.Topics[0].Partitions[0].Replicas {
		nodes = append(nodes, z.Nodes[id-1])
	}
	return nodes
}

// add writes the record for an offset. The batch is idempotent, because a failed attempt can still take effect.
func (z *zoned) add(offset int32, value string) {
	data := sequenced(z.producerID, offset, value)
	replicatest.Await(z.t, "the record is written", func() bool {
		_, err := z.leader.ProduceBatches(z.Admin(), "orders", 0, slices.Clone(data))
		return err == nil
	})
}

// fetchNear is the fetch of a consumer in the rack of a broker.
func fetchNear(n *kafkatest.Node, topic string, offset int64) *kmsg.FetchRequest {
	q := fetchRequest(topic, offset)
	q.Rack, q.MaxWaitMillis = rackOf(n), 50
	return q
}

// outcome describes a response by its error, its preferred read replica or its records.
func (z *zoned) outcome(resp kmsg.Response) string {
	p := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	switch {
	case p.ErrorCode != 0:
		return kerr.TypedErrorForCode(p.ErrorCode).Message
	case p.PreferredReadReplica >= 0:
		return fmt.Sprint("to ", p.PreferredReadReplica, show(z.t, p))
	}
	return show(z.t, p)
}

func to(n *kafkatest.Node) string { return fmt.Sprint("to ", idOf(n)) }

// await repeats a fetch until it has the wanted outcome. It must never have a forbidden one.
func (z *zoned) await(conn *kafkatest.Conn, q *kmsg.FetchRequest, want string, forbidden ...string) {
	z.t.Helper()
	last := want
	replicatest.Await(z.t, want, func() bool {
		got := z.outcome(kafkatest.Ask[*kmsg.FetchResponse](conn, q))
		if got != want && got != last {
			z.t.Logf("fetched %q, waiting for %q", got, want)
			last = got
		}
		if slices.Contains(forbidden, got) {
			z.t.Fatalf("fetched %q, want %q", got, want)
		}
		return got == want
	})
}

func TestConsumersReadInTheirRack(t *testing.T) {
	z := startZoned(t, kafkatest.Options{})
	near := fetchNear(z.follower, "orders", 0)
	z.await(z.leader.Dial(), near, to(z.follower))
	z.await(z.follower.Dial(), near, "0:k0")
	z.await(z.third.Dial(), near, to(z.leader), "0:k0")
	z.await(z.leader.Dial(), fetchNear(z.leader, "orders", 0), "0:k0")
	z.await(z.follower.Dial(), fetchRequest("orders", 0), kerr.NotLeaderForPartition.Message)
	nowhere := fetchRequest("orders", 0)
	nowhere.Rack = "no such rack"
	z.await(z.leader.Dial(), nowhere, "0:k0", to(z.follower), to(z.third))

	aReferralDoesNotWait(z)
	anIgnoredReferralBecomesAnError(z)
	aConsumerThatReturnsWithoutProgressStays(z)
	followersCheckLeaderEpochs(z)
	onlyTheLeaderSaysOutOfRange(z)
	aRemovedReplicaSendsConsumersBack(z)
}

func aReferralDoesNotWait(z *zoned) {
	near := fetchNear(z.follower, "orders", 0)
	near.MaxWaitMillis, near.MinBytes = 300_000, 1<<20
	z.await(z.third.Dial(), near, to(z.leader))
}

// A client ignores the referral to a broker that it does not know. The error makes it load the metadata.
func anIgnoredReferralBecomesAnError(z *zoned) {
	conn, near := z.third.Dial(), fetchNear(z.follower, "orders", 0)
	z.await(conn, near, to(z.leader))
	z.await(conn, near, kerr.NotLeaderForPartition.Message)
	z.await(conn, near, to(z.leader))
}

func aConsumerThatReturnsWithoutProgressStays(z *zoned) {
	conn, near := z.leader.Dial(), fetchNear(z.follower, "orders", 0)
	z.await(conn, near, to(z.follower))
	z.await(conn, near, "0:k0", to(z.follower))
	z.await(conn, near, to(z.follower))
}

func followersCheckLeaderEpochs(z *zoned) {
	q := fetchNear(z.follower, "orders", 0)
	q.Topics[0].Partitions[0].CurrentLeaderEpoch = 0
	z.await(z.follower.Dial(), q, kerr.FencedLeaderEpoch.Message, "0:k0")
	q.Topics[0].Partitions[0].CurrentLeaderEpoch = 1000
	z.await(z.follower.Dial(), q, to(z.leader), "0:k0")
}

func onlyTheLeaderSaysOutOfRange(z *zoned) {
	replicatest.Await(z.t, "the record is deleted", func() bool {
		_, err := z.leader.DeleteRecords(z.Admin(), "orders", 0, 1)
		return err == nil
	})
	for _, offset := range []int64{0, 1000} {
		q := fetchNear(z.follower, "orders", offset)
		z.await(z.leader.Dial(), q, kerr.OffsetOutOfRange.Message, to(z.follower))
		z.await(z.follower.Dial(), q, to(z.leader), kerr.OffsetOutOfRange.Message)
	}
}

func aRemovedReplicaSendsConsumersBack(z *zoned) {
	conns := map[*kafkatest.Node]*kafkatest.Conn{z.follower: z.follower.Dial(), z.third: z.third.Dial()}
	for n, conn := range conns {
		z.await(conn, fetchNear(n, "orders", 1), "")
	}
	replicatest.Await(z.t, "the topic has one replica", func() bool {
		topic, err := z.node.AlterTopic(z.Admin(), "orders", api.TopicChange{Replication: 1})
		return err == nil && topic.Replication == 1
	})
	var remaining []*kafkatest.Node
	replicatest.Await(z.t, "the replicas are removed", func() bool {
		remaining = z.replicas()
		return len(remaining) == 1
	})
	delete(conns, remaining[0])
	for n, conn := range conns {
		z.await(conn, fetchNear(n, "orders", 1), to(remaining[0]))
		z.await(n.Dial(), fetchNear(n, "orders", 1), to(remaining[0]), "")
	}
}

func TestFollowersHideWhatTheLeaderHides(t *testing.T) {
	z := startZoned(t, kafkatest.Options{})
	z.putView()
	z.add(1, "d")
	z.add(2, "k2")
	conn, committed, view := z.follower.Dial(), fetchNear(z.follower, "orders", 2), fetchNear(z.follower, "seen", 0)
	committed.IsolationLevel = 1
	z.await(z.leader.Dial(), view, to(z.follower))
	z.await(conn, view, "0:k0 2:k2")

	var txn record.Transaction
	replicatest.Await(t, "a transaction starts", func() bool {
		var err error
		txn, err = z.node.InitTransactions(z.Admin(), "app", api.TransactionInit{})
		return err == nil
	})
	_, err := z.leader.ProduceBatchesIn(z.Admin(), txn, "orders", 0, batch("k3"))
	must(t, err)
	z.await(conn, fetchNear(z.follower, "orders", 3), "3:k3")
	z.await(conn, committed, "2:k2", "2:k2 3:k3")
	z.await(conn, view, "0:k0 2:k2", "0:k0 2:k2 3:k3")
	_, err = z.node.AbortTransaction(z.Admin(), "app", txn)
	must(t, err)
	z.await(conn, committed, "2:k2 4:#", "2:k2 3:k3 4:#", "2:k2 3:k3")

	must(t, z.node.DeleteView(z.Admin(), "seen", nil))
	z.await(conn, view, kerr.UnknownTopicOrPartition.Message, "0:k0 2:k2 4:#")
}

// A follower can apply an entry before the leader does. The leader must not take such a consumer's position for invalid.
func TestTheLeaderKnowsWhatAFollowerHasServed(t *testing.T) {
	z := startZoned(t, kafkatest.Options{})
	follower, leader := z.follower.Dial(), z.leader.Dial()
	epochEnd := &kmsg.OffsetForLeaderEpochRequest{Version: 4, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
		{Topic: "orders", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: 1000}}},
	}}
	var writers sync.WaitGroup
	defer writers.Wait()
	ctx, stop := context.WithCancel(z.Admin())
	defer stop()
	for range 4 { // the follower learns the commit index from later entries
		writers.Go(func() {
			for ctx.Err() == nil {
				_, _ = z.leader.ProduceBatches(ctx, "orders", 0, batch(strings.Repeat("k", 70<<10))) // too large to share an entry
			}
		})
	}
	for served, round := int64(0), 0; round < 20; {
		p := kafkatest.Ask[*kmsg.FetchResponse](follower, fetchNear(z.follower, "orders", served)).Topics[0].Partitions[0]
		if p.HighWatermark <= served {
			continue
		}
		served = p.HighWatermark
		if round++; round%2 == 0 {
			q := fetchNear(z.leader, "orders", served)
			if kafkatest.Ask[*kmsg.FetchResponse](leader, q).Topics[0].Partitions[0].ErrorCode == kerr.OffsetOutOfRange.Code {
				t.Errorf("offset %d is out of the leader's range", served)
			}
			continue
		}
		end := kafkatest.Ask[*kmsg.OffsetForLeaderEpochResponse](leader, epochEnd).Topics[0].Partitions[0]
		if end.ErrorCode == 0 && end.EndOffset < served {
			t.Errorf("the leader's log ends at %d, and the follower's at %d", end.EndOffset, served)
		}
	}
}

// The follower still receives heartbeats, and its metadata is current.
func TestALaggingFollowerSendsConsumersBack(t *testing.T) {
	z := startZoned(t, kafkatest.Options{})
	client := z.Client(kgo.Rack(rackOf(z.follower)), kgo.ConsumeTopics("orders"))
	consume(t, client, "k0")
	conn, q := z.follower.Dial(), fetchNear(z.follower, "orders", 1)
	z.await(conn, q, "")

	stall := z.follower.Options.FS.(stallingDisk).stall
	stall.Lock()
	resume := sync.OnceFunc(stall.Unlock)
	defer resume()
	q.MaxWaitMillis = 300_000
	conn.Send(q)
	z.add(1, "k1")
	resp, err := conn.Receive(q)
	must(t, err)
	if got := z.outcome(resp); got != to(z.leader) && got != to(z.third) {
		t.Errorf("the waiting fetch gets %q", got)
	}
	consume(t, client, "k1")
	z.await(z.leader.Dial(), fetchNear(z.follower, "orders", 1), "1:k1", to(z.follower))

	resume()
	z.await(z.leader.Dial(), fetchNear(z.follower, "orders", 1), to(z.follower))
	z.await(conn, q, "1:k1")
}

func TestACutOffFollowerServesNothing(t *testing.T) {
	z := startZoned(t, kafkatest.Options{})
	q := fetchNear(z.follower, "orders", 0)
	z.await(z.follower.Dial(), q, "0:k0")
	z.network.Isolate(peerOf(z.follower), peertest.Fault{HoldCalls: true, HoldAnswers: true})
	replicatest.Await(t, "the follower is fenced", func() bool { return z.follower.ClusterFigures().Fenced })
	z.await(z.follower.Dial(), q, to(z.third), "0:k0") // it knows no leader
	z.await(z.leader.Dial(), q, "0:k0")
}

func TestFollowersAuthorizeEachFetch(t *testing.T) {
	z := startZoned(t, kafkatest.Options{Auth: broker.AuthOn})
	security := z.node.Security()
	_, _, err := security.PutUser(z.Admin(), "alice", api.UserSpec{Password: "correct horse"})
	must(t, err)
	login := func(n *kafkatest.Node) *kafkatest.Conn {
		conn := n.Dial()
		kafkatest.Ask[*kmsg.SASLHandshakeResponse](conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
		q := &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte("\x00alice\x00correct horse")}
		must(t, kerr.ErrorForCode(kafkatest.Ask[*kmsg.SASLAuthenticateResponse](conn, q).ErrorCode))
		return conn
	}
	conn, q, refused := login(z.follower), fetchNear(z.follower, "orders", 0), kerr.TopicAuthorizationFailed.Message
	z.await(login(z.leader), q, refused, to(z.follower))
	z.await(conn, q, refused, "0:k0", to(z.leader))
	read := []api.ACL{{Principal: "User:alice", Operation: "read", ResourceType: "topic", Name: "orders"}}
	_, err = security.AddACLs(z.Admin(), read)
	must(t, err)
	z.await(conn, q, "0:k0")

	// The follower misses the revocation. It can no longer authorize a referral either.
	z.network.Isolate(peerOf(z.follower), peertest.Fault{Broken: true})
	replicatest.Await(t, "the permission is revoked", func() bool {
		_, err := z.leader.Security().DeleteACLs(z.Admin(), read)
		return err == nil && z.follower.ClusterFigures().Fenced
	})
	if got := z.outcome(kafkatest.Ask[*kmsg.FetchResponse](conn, q)); got != to(z.leader) && got != to(z.third) {
		t.Errorf("the fenced follower responds with %q", got)
	}
}

func TestOnlyFollowersWithTheListenerAreChosen(t *testing.T) {
	z := startZoned(t, kafkatest.Options{Listeners: func(i int) []kafkaapi.Listener {
		return []kafkaapi.Listener{{Name: fmt.Sprint("only-", i+1)}}
	}})
	q := fetchNear(z.follower, "orders", 0)
	z.await(z.leader.Dial(), q, to(z.follower))
	own := z.leader.Options.KafkaListeners[fmt.Sprint("only-", idOf(z.leader))]
	z.await(kafkatest.Dial(t, own), q, "0:k0", to(z.follower))
}

func TestFollowerFetchingCanBeTurnedOff(t *testing.T) {
	z := startZoned(t, kafkatest.Options{Kafka: kafkaapi.Options{LeaderOnly: true}})
	q := fetchNear(z.follower, "orders", 0)
	replicatest.Await(t, "the follower is ready", func() bool { return z.follower.Ready() == nil })
	z.await(z.follower.Dial(), q, "0:k0")
	z.await(z.leader.Dial(), q, "0:k0", to(z.follower))
}

func TestMaintenanceModeSendsConsumersBack(t *testing.T) {
	z := startZoned(t, kafkatest.Options{})
	conn, q := z.follower.Dial(), fetchNear(z.follower, "orders", 0)
	z.await(conn, q, "0:k0")
	replicatest.Await(t, "the follower is in maintenance mode", func() bool {
		_, err := z.leader.AlterBroker(z.Admin(), string(peerOf(z.follower)), api.BrokerChange{Maintenance: new(true)})
		return err == nil
	})
	z.await(conn, q, to(z.leader))
	z.await(z.leader.Dial(), q, "0:k0", to(z.follower))
}
