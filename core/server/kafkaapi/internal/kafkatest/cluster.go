// Package kafkatest starts real brokers with Kafka listeners for tests.
package kafkatest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/server/kafkaapi"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/wasm/compile"
)

// Options describe a cluster. The zero value is one broker without authentication.
type Options struct {
	Brokers int
	Auth    broker.AuthMode
	Kafka   kafkaapi.Options
	Change  func(*broker.Options) // may be nil
	Network *peertest.Network     // carries the connections between brokers; may be nil
	// Listeners returns the named listeners of the broker at an index; may be nil.
	Listeners func(i int) []kafkaapi.Listener
}

// Cluster is some brokers in this process. The test's cleanup stops them. With KAFKATEST_LOG set, they log.
type Cluster struct {
	Nodes []*Node
	t     testing.TB
}

// Node is a broker and its Kafka listener.
type Node struct {
	*broker.Broker
	Address string // of the Kafka listener
	Options broker.Options
	Stop    func() // idempotent

	kafka kafkaapi.Options
	named []kafkaapi.Listener // Options.KafkaListeners has their addresses
	t     testing.TB
}

// Start starts a cluster and waits until its metadata group has all of its voters.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	c := &Cluster{t: t}
	for range max(1, o.Brokers) {
		c.add(o)
	}
	replicatest.Await(t, "all brokers vote", func() bool {
		all, err := c.Nodes[0].Brokers(c.Admin())
		voters := slices.DeleteFunc(all, func(b api.Broker) bool { return b.Metadata == api.MetadataLearner })
		return err == nil && len(voters) >= min((len(c.Nodes)-1)|1, 5) // an odd number
	})
	return c
}

func (c *Cluster) add(o Options) {
	t := c.t
	kafka := listen(t, "127.0.0.1:0")
	n := &Node{Address: kafka.Addr().String(), kafka: o.Kafka, t: t}
	n.Options = broker.Options{
		DataDir: t.TempDir(), Advertise: "http://" + n.Address, Version: "test", Logger: slog.New(slog.DiscardHandler),
		Auth: broker.AuthOptions{Mode: o.Auth}, Admission: admission.Default(), AdvertiseKafka: n.Address,
	}
	if os.Getenv("KAFKATEST_LOG") != "" {
		n.Options.Logger = slog.New(slog.NewTextHandler(t.Output(), nil)).With("node", len(c.Nodes))
	}
	if o.Brokers > 1 {
		ln := listen(t, "127.0.0.1:0")
		n.Options.Peer = broker.PeerOptions{Listener: ln, Address: ln.Addr().String()}
		if o.Network != nil {
			n.Options.Peer.Address = o.Network.Listen(t, "", ln.Addr().String())
		}
	}
	ports := []net.Listener{kafka}
	if o.Listeners != nil {
		n.named, n.Options.KafkaListeners = o.Listeners(len(c.Nodes)), map[string]string{}
	}
	for _, l := range n.named {
		ln := listen(t, "127.0.0.1:0")
		ports, n.Options.KafkaListeners[l.Name] = append(ports, ln), ln.Addr().String()
	}
	if o.Change != nil {
		o.Change(&n.Options)
	}
	if len(c.Nodes) > 0 {
		identity, err := datadir.Identify(vfs.OS(), n.Options.DataDir, "test")
		Must(t, err)
		joined, err := c.Nodes[0].Admit(c.Admin(), api.BrokerSpec{
			Directory: identity.Directory, HTTP: n.Options.Advertise, Peer: n.Options.Peer.Address,
			Knows: metadata.KnownVersion,
		})
		Must(t, err)
		Must(t, datadir.Join(vfs.OS(), n.Options.DataDir, "test", joined.ID, joined.ClusterID))
		n.Options.BrokerID, n.Options.Peer.Others = joined.ID, joined.Brokers
	}
	n.open(ports)
	t.Cleanup(func() { n.Stop() })
	c.Nodes = append(c.Nodes, n)
}

// open serves the default listener on the first port, and the named listeners on the others.
func (n *Node) open(ports []net.Listener) {
	if n.Options.FS == nil { // a simulated file system has no compiled code
		n.Options.Engine.Compile = compile.InProcess
	}
	b, err := broker.Open(n.t.Context(), n.Options)
	Must(n.t, err)
	n.kafka.Logger, n.kafka.Admission = n.Options.Logger, n.Options.Admission
	server := kafkaapi.New(b, n.kafka)
	var served errgroup.Group
	served.Go(func() error { return server.Serve(ports[0]) })
	for i, l := range n.named {
		served.Go(func() error { return server.ServeListener(ports[1+i], l) })
	}
	n.Broker = b
	n.Stop = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		abrupt, stop := context.WithCancel(ctx)
		stop()
		_ = server.Shutdown(abrupt) // requests in flight lose their responses, as in a crash
		if err := errors.Join(served.Wait(), b.Close(ctx)); err != nil {
			n.t.Error(err)
		}
	})
}

// Restart stops the broker if it runs, and starts it at the same addresses.
func (n *Node) Restart() {
	n.Stop()
	if n.Options.Peer.Listener != nil {
		n.Options.Peer.Listener = listen(n.t, n.Options.Peer.Listener.Addr().String())
	}
	ports := []net.Listener{listen(n.t, n.Address)}
	for _, l := range n.named {
		ports = append(ports, listen(n.t, n.Options.KafkaListeners[l.Name]))
	}
	n.open(ports)
}

// Admin returns a context in which the superuser calls the facade.
func (c *Cluster) Admin() context.Context {
	return broker.CalledBy(c.t.Context(), broker.Caller{Identity: &broker.Identity{Principal: auth.Admin}})
}

// CreateTopic creates a topic through the facade.
func (c *Cluster) CreateTopic(name string, partitions int32) {
	c.t.Helper()
	_, err := c.Nodes[0].CreateTopic(c.Admin(), api.TopicSpec{Name: name, Partitions: partitions})
	Must(c.t, err)
}

func listen(t testing.TB, address string) net.Listener {
	ln, err := new(net.ListenConfig).Listen(t.Context(), "tcp", address)
	Must(t, err)
	return ln
}

// Must ends the test on an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
