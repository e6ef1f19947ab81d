package cluster_test

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestAddressesChangeWhileTheSeedLags: the only broker that the others can find has the shortest metadata log, so it
// cannot be elected. Each of the others needs a vote from a broker other than the seed.
func TestAddressesChangeWhileTheSeedLags(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	const size, last = 5, 4
	var brokers [size]*brokertest.Broker
	var options [size]broker.Options
	for i := range brokers {
		brokers[i], options[i] = brokertest.MemberAt(t, brokers[0])
	}
	brokertest.BrokersOf(t, brokers[0], func(all []api.Broker) bool {
		return !slices.ContainsFunc(all, func(b api.Broker) bool { return b.Metadata == api.MetadataLearner })
	})
	brokertest.MakeTopic(t, brokers[0], "before", 1)
	brokertest.CloseBroker(t, brokers[last])
	brokertest.MakeTopic(t, brokers[0], "after", 1)
	for _, b := range brokers[:last] {
		brokertest.CloseBroker(t, b)
	}

	for i := range options {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		options[i].Peer = broker.PeerOptions{Listener: ln, Address: ln.Addr().String()}
	}
	seed := brokertest.OpenMember(t, options[last])
	for _, o := range options[:last] {
		o.Peer.Announce = announceTo(t, seed, o)
		brokertest.OpenMember(t, o)
	}
	replicatest.Await(t, "the seed has the new topic and all new addresses", func() bool {
		image := seed.Parts.Meta.Image()
		return image.Topic("after") != nil && slices.EqualFunc(image.Brokers(), options[:],
			func(b *metadata.Broker, o broker.Options) bool { return b.Peer == o.Peer.Address })
	})
}

// The metadata snapshot and the epochs are written in the background, so after a crash only the log may have the
// addresses of the brokers.
func TestElectionAfterACrashRightAfterJoining(t *testing.T) {
	t.Parallel()
	c := brokertest.NewTrio(t)
	brokertest.MakeTopic(t, c.Brokers[0], "last", 1)
	awaitLast := func(b *brokertest.Broker) {
		replicatest.Await(t, "the broker has all metadata", func() bool { return b.Parts.Meta.Image().Topic("last") != nil })
	}
	for _, b := range c.Brokers {
		awaitLast(b)
	}
	for _, b := range c.Brokers {
		brokertest.CloseBroker(t, b)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var opening sync.WaitGroup
	for i := 1; i < len(c.Brokers); i++ { // the founder stays down
		o := brokertest.ListenAgain(t, c.Options[i])
		o.Peer.Others = nil
		dir := datadir.At(o.DataDir)
		if err := errors.Join(os.RemoveAll(dir.Epochs()), os.RemoveAll(filepath.Join(dir.Metadata(), "snapshots"))); err != nil {
			t.Fatal(err)
		}
		opening.Go(func() {
			b, err := brokertest.Open(ctx, o)
			if err != nil {
				t.Errorf("broker %s: %v", o.BrokerID, err)
				return
			}
			t.Cleanup(func() { brokertest.CloseBroker(t, b) })
			c.Brokers[i] = b
		})
	}
	if opening.Wait(); t.Failed() {
		return
	}
	for _, b := range c.Brokers[1:] {
		awaitLast(b)
	}
}

// announceTo does what --join does for a returning member.
func announceTo(t *testing.T, seed *brokertest.Broker, o broker.Options) func(context.Context) {
	t.Helper()
	identity, err := datadir.Identify(vfs.OS(), o.DataDir, "test")
	if err != nil {
		t.Fatal(err)
	}
	spec := api.BrokerSpec{
		ID: identity.Broker, ClusterID: identity.Cluster, Directory: identity.Directory, HTTP: o.Advertise,
		Peer: o.Peer.Address, Knows: metadata.KnownVersion,
	}
	return func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_, _ = seed.Admit(ctx, spec) // without a leader it fails after the seed has noted the address
	}
}
