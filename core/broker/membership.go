package broker

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/controller"
	"github.com/wasmill/wasmill/core/datadir"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/witness"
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
	// Others are those that the broker was told of when it joined, for as long as the metadata is not there.
	Others []api.Broker
	// Announce, unless it is nil, tells the cluster by another way where this broker is, until ctx ends. It is not called for a
	// directory that the start finds stale: a clone must not take the address of its original.
	Announce func(ctx context.Context)
}

// membership is this broker's link to its cluster: its identity, peer connections and metadata group.
type membership struct {
	id       raft.ServerID
	fs       vfs.FS
	dir      *datadir.Dir
	options  PeerOptions
	peers    Peers // nil for a broker that stays alone; openPeers sets it if there is a listener
	logger   *slog.Logger
	tasks    *sync.WaitGroup // the broker waits for them when it closes
	lifetime context.Context // of the broker

	// Set by openPeers and openMetadata. The caller closes the node and the metadata, also after an error.
	identity  datadir.Identity
	directory *remote.Directory
	witness   *witness.Witness
	node      *peer.Node // nil for a broker that stays alone, as is network
	network   *transport.Network
	meta      *controller.Controller

	removed chan struct{} // see Removed
	leaving sync.Once     // closes removed
}

// newMembership completes ms, whose dependencies must be set.
func newMembership(ms *membership) *membership {
	ms.removed = make(chan struct{})
	return ms
}

// openPeers lets the other brokers connect. onLost is called when one becomes unreachable.
func (ms *membership) openPeers(ctx context.Context, onLost func()) (err error) {
	o := ms.options
	ms.identity, err = ms.dir.Identity()
	if err != nil {
		ms.logger.Warn("no other broker can join this one until it is started again", "error", err)
	}
	ms.directory = remote.NewDirectory(ms.id, o.Others, ms.identity.Cluster, onLost)
	if err := ms.openWitness(); err != nil {
		return err
	}
	if o.Listener == nil || err != nil {
		return nil
	}
	ms.node, err = peer.Start(peer.Options{
		ID: ms.id, Cluster: ms.directory.ClusterID, Address: ms.directory.Address, Listener: o.Listener, TLS: o.TLS, OnReachable: ms.directory.Note, Logger: ms.logger,
	})
	if err != nil {
		return err
	}
	ms.peers, ms.network = ms.node, transport.NewNetwork(ms.node)
	return ms.startWitness(ctx)
}

// transport is that of a Raft group. A broker that stays alone has nobody to talk to.
func (ms *membership) transport(name string) group.Transport {
	if ms.network == nil {
		return transport.NewLocal(ms.id)
	}
	return ms.network.Group(name)
}

// openMetadata opens the metadata group. It waits for the group's leadership only if the image may not be the newest
// otherwise, or the cluster has no id yet.
func (ms *membership) openMetadata(ctx context.Context, votes *stable.Store) (err error) {
	ms.meta, err = controller.Open(controller.Options{
		Dir: ms.dir.Metadata(), FS: ms.fs, ID: ms.id, Stable: votes.Group(controller.GroupName), Join: ms.identity.Joined, Forwarder: remote.Forwarder{Peers: ms.peers},
		Transport: ms.transport, Logger: ms.logger,
	})
	if err != nil {
		return err
	}
	image := ms.meta.Image
	ms.directory.Image.Store(&image)
	if err := ms.dir.RecordBroker(ms.meta.Members()); errors.Is(err, datadir.ErrOtherBroker) {
		return err // it would wait for a leader in vain
	} else if err != nil {
		ms.logger.Warn("whose data directory this is could not be recorded; the next start tries again", "error", err)
	}
	if ms.identity.Joined || len(ms.meta.Members()) > 1 {
		return ms.awaitMembership(ctx)
	}
	if !ms.meta.Complete() || ms.meta.Image().ClusterID() == "" {
		wait, cancel := context.WithTimeout(ctx, reconcile.ReadyWait)
		defer cancel()
		if err := ms.meta.WaitReady(wait); err != nil {
			return err
		}
		if err := nameCluster(ctx, ms.meta); err != nil {
			return err
		}
	}
	if err := ms.dir.RecordCluster(ms.meta.Image().ClusterID()); err != nil {
		ms.logger.Warn("to which cluster the data belongs could not be recorded; the next start tries again", "error", err)
	}
	return nil
}

// awaitMembership waits until this broker's image of the metadata is one of after it joined: what came before concerns
// others.
func (ms *membership) awaitMembership(ctx context.Context) error {
	defer time.AfterFunc(2*membershipLook, func() {
		ms.logger.Warn("this broker waits for the metadata from the others; check that they reach its peer address, "+
			"and that all or none have certificates, which name their addresses; their logs say what fails", "peer", ms.options.Address)
	}).Stop()
	for image := ms.meta.Image(); !ms.isMember(image); {
		next, err := ms.nextImage(ctx, image)
		if err != nil {
			return fmt.Errorf("wait for the metadata of the cluster: %w", err)
		}
		image = next
	}
	return nil
}

// nameCluster gives a new cluster its id.
func nameCluster(ctx context.Context, meta *controller.Controller) error {
	if meta.Image().ClusterID() != "" {
		return nil
	}
	_, err := meta.Propose(ctx, metadata.SetClusterInfo{ClusterID: rand.Text()})
	return err
}
