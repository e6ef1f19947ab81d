package brokertest

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// StartMember opens a broker with a port for others. It joins the cluster of another one, unless that is nil.
func StartMember(t *testing.T, of *Broker) *Broker {
	t.Helper()
	b, _ := MemberAt(t, of)
	return b
}

// MemberAt is StartMember, with the options to open the broker again.
func MemberAt(t *testing.T, of *Broker, changes ...func(*broker.Options)) (*Broker, broker.Options) {
	t.Helper()
	ln, err := net.Listen("tcp", peertest.FreeAddress(t))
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
		var joined *api.Joined
		replicatest.Await(t, "the cluster admits or refuses the broker", func() bool {
			joined, err = of.Admit(t.Context(), api.BrokerSpec{
				ID: o.BrokerID, Directory: identity.Directory, HTTP: o.Advertise, Peer: o.Peer.Address,
				Knows: cmp.Or(o.HoldFormatVersion, metadata.KnownVersion),
			})
			return !errcode.Is(err, errcode.RequestTimedOut)
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := datadir.Join(vfs.OS(), o.DataDir, "test", joined.ID, joined.ClusterID); err != nil {
			t.Fatal(err)
		}
		o.BrokerID, o.Peer.Others = joined.ID, joined.Brokers
	}
	return OpenMember(t, o), o
}

func OpenMember(t *testing.T, o broker.Options) *Broker {
	t.Helper()
	b, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { CloseBroker(t, b) })
	return b
}

// ListenAgain makes the options of a member that is closed fit to open it at its old address.
func ListenAgain(t *testing.T, o broker.Options) broker.Options {
	t.Helper()
	var err error
	if o.Peer.Listener, err = net.Listen("tcp", o.Peer.Address); err != nil {
		t.Fatal(err)
	}
	return o
}

// Spread creates a topic whose partition n has its replicas on the brokers from n+1 on, of a cluster with as many brokers as the topic has
// partitions. The broker's own placement would leave out a broker that is slow to answer.
func Spread(ctx context.Context, b *Broker, spec api.TopicSpec) error {
	replicas := make([][]int32, spec.Partitions)
	for p := range spec.Partitions {
		for n := range int32(spec.Replication) {
			replicas[p] = append(replicas[p], (p+n)%spec.Partitions+1)
		}
	}
	_, err := broker.NewTopicAdmin(b.Broker).Create(ctx, spec, broker.TopicOptions{Replicas: replicas})
	return err
}

// BrokersOf returns the brokers of the cluster once they meet a condition.
func BrokersOf(t *testing.T, b *Broker, done func([]api.Broker) bool) []api.Broker {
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

// Trio is three brokers, each with a replica of the topic orders and its two records.
type Trio struct {
	t       *testing.T
	Brokers [3]*Broker
	Options [3]broker.Options
}

const Early, Late = "the early record", "the late record"

func NewTrio(t *testing.T) *Trio {
	t.Helper()
	c := &Trio{t: t}
	for i := range c.Brokers {
		c.Brokers[i], c.Options[i] = MemberAt(t, c.Brokers[0])
	}
	MakeTopic(t, c.Brokers[0], "orders", 1)
	c.store(Early)
	c.store(Late)
	for i := range c.Brokers {
		c.AwaitRecords(i)
	}
	BrokersOf(t, c.Brokers[0], func(all []api.Broker) bool {
		return !slices.ContainsFunc(all, func(b api.Broker) bool { return b.Metadata == api.MetadataLearner })
	})
	return c
}

// store writes a value once. On a slow machine, the leader can lose its lease during the write.
func (c *Trio) store(value string) {
	c.t.Helper()
	replicatest.Await(c.t, "the record is stored", func() bool {
		result, err := c.Brokers[0].ProduceOnce(c.t.Context(), "orders", value, []broker.InputRecord{{Record: record.Record{Value: []byte(value)}}})
		if err == nil && result.Partitions[0].Error != nil {
			err = result.Partitions[0].Error
		}
		if err != nil && !errcode.From(err).Retriable() {
			c.t.Fatal(err)
		}
		return err == nil
	})
}

func (c *Trio) Reopen(i int) { c.Brokers[i] = OpenMember(c.t, ListenAgain(c.t, c.Options[i])) }

// Find returns where a broker stores a value; the name is "" if it does not.
func (c *Trio) Find(i int, value string) (name string, pos int64) {
	segments, _ := filepath.Glob(filepath.Join(c.Options[i].DataDir, "partitions", "orders.*", "0", "*.seg"))
	for _, name := range segments {
		data, _ := os.ReadFile(name) // a rebuild may remove it
		if at := bytes.Index(data, []byte(value)); at >= 0 {
			return name, int64(at)
		}
	}
	return "", 0
}

// Rot changes a byte of a stored value.
func (c *Trio) Rot(i int, value string) {
	name, pos := c.Find(i, value)
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		c.t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte("?"), pos); err != nil {
		c.t.Fatal(err)
	}
}

func (c *Trio) AwaitRecords(i int) {
	c.t.Helper()
	replicatest.Await(c.t, "the replica has its records", func() (all bool) {
		name, _ := c.Find(i, Early)
		c.Brokers[i].EachPartition(func(_ string, p api.PartitionState) { all = p.HighWatermark == 2 })
		return all && name != ""
	})
}

// Repair returns the brokers after a whole repair.
func (c *Trio) Repair() []api.Broker {
	if err := c.Brokers[0].Repair(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
	return BrokersOf(c.t, c.Brokers[0], func(all []api.Broker) bool {
		return !slices.ContainsFunc(all, func(b api.Broker) bool { return b.Verifying || b.State != api.BrokerServing })
	})
}
