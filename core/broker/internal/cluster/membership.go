package cluster

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/peer"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/transport"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// PeerOptions are for a broker that may have others beside it.
type PeerOptions struct {
	Listener net.Listener // where the others connect; the broker closes it. Nil: it stays alone
	Address  string       // HOST:PORT under which they reach it
	Rack     string       // "" for none
	TLS      *tls.Config  // see peer.Options; nil for none
	// GetTLS and AllowPlaintext are as in peer.Options.
	GetTLS         func() *tls.Config
	AllowPlaintext bool
	// Certificates, unless it is nil, describes the certificates of all ports for the status of the cluster.
	Certificates func() []api.Certificate
	// Others are those that the broker was told of when it joined, for as long as the metadata is not there.
	Others []api.Broker
	// Announce, unless it is nil, tells the cluster by another way where this broker is, until ctx ends. It is not called for a
	// directory that the start finds stale: a clone must not take the address of its original.
	Announce func(ctx context.Context)
	// ClusterSize is how many brokers a new cluster must have before it creates topics.
	ClusterSize int
}

// Membership is this broker's link to its cluster: its identity, peer connections and metadata group.
type Membership struct {
	ID       raft.ServerID
	FS       vfs.FS
	Dir      *datadir.Dir
	Options  PeerOptions
	Peers    remote.Peers // nil for a broker that stays alone; OpenPeers sets it if there is a listener
	Logger   *slog.Logger
	Tasks    *sync.WaitGroup // the broker waits for them when it closes
	Lifetime context.Context // of the broker

	HoldVersion int // see controller.Options

	// Set by OpenPeers and OpenMetadata. The caller closes the node and the metadata, also after an error.
	Identity  datadir.Identity
	Directory *remote.Directory
	witness   *witness.Witness
	Node      *peer.Node // nil for a broker that stays alone, as is network
	network   *transport.Network
	Meta      *controller.Controller

	original atomic.Bool // no other process was found to run as this broker
	compared sync.Map    // has a key for each broker and address that compareEpochs has dealt with

	removed chan struct{} // see Removed
	leaving sync.Once     // closes removed
}

// NewMembership completes ms, whose dependencies must be set.
func NewMembership(ms *Membership) *Membership {
	ms.removed = make(chan struct{})
	return ms
}

// OpenPeers lets the other brokers connect. onLost is called when one becomes unreachable.
func (ms *Membership) OpenPeers(ctx context.Context, onLost func()) (err error) {
	o := ms.Options
	ms.Identity, err = ms.Dir.Identity()
	if err != nil {
		ms.Logger.Warn("other brokers cannot join until this broker is restarted", "error", err)
	}
	ms.Directory = remote.NewDirectory(ms.ID, o.Others, ms.Identity.Cluster, onLost)
	if err := ms.openWitness(); err != nil {
		return err
	}
	if o.Listener == nil || err != nil {
		return nil
	}
	ms.Node, err = peer.Start(peer.Options{
		ID: ms.ID, Cluster: ms.clusterID, Address: ms.Directory.Address, Listener: o.Listener,
		TLS: o.TLS, GetTLS: o.GetTLS, AllowPlaintext: o.AllowPlaintext, OnReachable: ms.Directory.Note, Logger: ms.Logger,
		BeforeRaft: ms.compareEpochs,
	})
	if err != nil {
		return err
	}
	ms.Peers, ms.network = ms.Node, transport.NewNetwork(ms.Node)
	return ms.startWitness(ctx)
}

// Transport is that of a Raft group. A broker that stays alone has nobody to talk to.
func (ms *Membership) Transport(name string) group.Transport {
	if ms.network == nil {
		return transport.NewLocal(ms.ID)
	}
	return ms.network.Group(name)
}

// OpenMetadata opens the metadata group. It waits for the group's leadership only if the image may not be the newest
// otherwise, or the cluster has no id yet.
func (ms *Membership) OpenMetadata(ctx context.Context, votes *stable.Store) (err error) {
	ms.Meta, err = controller.Open(controller.Options{
		Dir: ms.Dir.Metadata(), FS: ms.FS, ID: ms.ID, Stable: votes.Group(controller.GroupName), Join: ms.Identity.Joined, Forwarder: remote.Forwarder{Peers: ms.Peers},
		Transport: ms.Transport, Logger: ms.Logger, Timing: metadataTiming, HoldVersion: ms.HoldVersion,
	})
	if err != nil {
		return err
	}
	image := ms.Meta.Image
	ms.Directory.Image.Store(&image)
	if err := ms.Dir.RecordBroker(ms.Meta.Members()); errors.Is(err, datadir.ErrOtherBroker) {
		return err // it would wait for a leader in vain
	} else if err != nil {
		ms.Logger.Warn("cannot record the owner of the data directory; retrying at the next startup", "error", err)
	}
	if ms.Identity.Joined || len(ms.Meta.Members()) > 1 {
		ms.hintAddresses()
		return ms.awaitMembership(ctx)
	}
	if !ms.Meta.Complete() || ms.Meta.Image().ClusterID() == "" {
		wait, cancel := context.WithTimeout(ctx, reconcile.ReadyWait)
		defer cancel()
		if err := ms.Meta.WaitReady(wait); err != nil {
			return err
		}
		if err := nameCluster(ctx, ms.Meta); err != nil {
			return err
		}
	}
	if err := ms.Dir.RecordCluster(ms.Meta.Image().ClusterID()); err != nil {
		ms.Logger.Warn("cannot record the cluster id; retrying at the next startup", "error", err)
	}
	return nil
}

// hintAddresses tells the directory about brokers that joined after the last snapshot of the metadata.
func (ms *Membership) hintAddresses() {
	brokers, err := ms.Meta.Registered()
	if err != nil {
		ms.Logger.Warn("cannot look up the addresses of recently joined brokers", "error", err)
	}
	for _, b := range brokers {
		ms.Directory.Hint(b.ID, b.Peer)
	}
}

// awaitMembership waits until this broker's image of the metadata is one of after it joined: what came before concerns
// others.
func (ms *Membership) awaitMembership(ctx context.Context) error {
	defer time.AfterFunc(2*membershipLook, func() {
		ms.Logger.Warn("waiting for metadata from other brokers; check their logs, that they can reach this "+
			"broker's peer address, and that either no broker has a certificate or all have one for their address", "peer", ms.Options.Address)
	}).Stop()
	image := ms.Meta.Image()
	stored := ms.isMember(image) && len(ms.Options.Others) == 0 // else it may have come from the leader already
	for !ms.isMember(image) {
		next, err := ms.nextImage(ctx, image)
		if err != nil {
			return fmt.Errorf("wait for the metadata of the cluster: %w", err)
		}
		image = next
	}
	if len(ms.Options.Others) > 0 { // it has just joined, and the rest of a new cluster is about to
		_ = ms.AwaitFormed(ctx) // topic creation reports it
	}
	if !stored {
		ms.storeMembership(ctx)
	}
	return nil
}

// storeMembership lets the next startup succeed while the other brokers are down. The snapshot at shutdown is not enough,
// because Raft refuses it during a change of the voters.
func (ms *Membership) storeMembership(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, reconcile.ReadyWait)
	defer cancel()
	if err := ms.Meta.AwaitSnapshot(ctx); err != nil {
		ms.Logger.Warn("the next startup may have to wait for other brokers", "error", err)
	}
}

// nameCluster gives a new cluster its id.
func nameCluster(ctx context.Context, meta *controller.Controller) error {
	if meta.Image().ClusterID() != "" {
		return nil
	}
	_, err := meta.Propose(ctx, metadata.SetClusterInfo{ClusterID: rand.Text()})
	return err
}
