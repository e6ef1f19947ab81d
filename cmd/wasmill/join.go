package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/config"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/vfs"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

const (
	firstBroker = "1" // id of a broker that founds a cluster, if it is given none
	joinTimeout = 10 * time.Second
	backTimeout = time.Second // for who has been in the cluster before
	joinAgain   = time.Second
	formAgain   = 200 * time.Millisecond // while other brokers are empty too
	// orderedStart is how long a listed broker waits for the others before it assumes that they wait for its readiness.
	orderedStart = 3 * time.Second
)

// findPeers lets other brokers connect, and finds out which broker this is. The broker closes the listener; after an
// error the process ends.
func (l launch) findPeers(ctx context.Context) (peers broker.PeerOptions, id string, err error) {
	cfg, http, sec := l.cfg, l.ln, l.security
	if peers, err = openPeers(cfg, http, sec); err == nil {
		err = recoverer{cfg, http.(*net.TCPListener), peers, sec}.finishPending(ctx, l.outdated)
	}
	if err == nil {
		j := joiner{logger: sec.logger, security: sec, size: cfg.ClusterSize, started: l.started}
		j.seeds, j.own = seedURLs(cfg)
		id, err = j.enter(ctx, cfg, http.(*net.TCPListener), &peers)
	}
	return peers, id, err
}

// joiner asks brokers to take this one in.
type joiner struct {
	seeds    []string // URLs, without this broker's own
	own      int      // position in --join of the address that this broker advertises; -1 for none
	size     int      // --cluster-size
	spec     client.BrokerSpec
	security *security
	logger   *slog.Logger
	// started reports readiness early. Without --cluster-size, the brokers of one list may be started one by one, each
	// when the one before it is ready.
	started func() error

	lobby     *lobby // nil unless the data directory is empty
	formed    int    // size of the new cluster that this broker has waited for; 0 for none
	metMember bool   // some broker has had a cluster
}

// enter decides which broker this is: the one that the configuration names, or the data directory, or as which the
// cluster takes it in, and completes peers. Without --join a new broker is the first of a cluster of its own.
func (j *joiner) enter(
	ctx context.Context, cfg config.Config, http *net.TCPListener, peers *broker.PeerOptions,
) (id string, err error) {
	identity, err := datadir.Identify(vfs.OS(), cfg.Data, version)
	if err != nil {
		return "", err
	}
	id = cmp.Or(cfg.BrokerID, identity.Broker)
	_, err = os.Stat(datadir.At(cfg.Data).Epochs())
	member := identity.Joined || err == nil
	if member && cfg.PeerPortClosed() {
		return "", broker.ErrUnreachable
	}
	if len(j.seeds) == 0 {
		_, err = os.Stat(datadir.At(cfg.Data).Metadata())
		if empty := identity.Broker == "" && err != nil; !empty || j.size == 1 {
			return cmp.Or(id, firstBroker), nil
		}
		if j.size == 0 {
			return cmp.Or(id, firstBroker), checkAlone(cfg, peers.Listener)
		}
		j.own = 0 // it waits for brokers that ask to join
	}
	if identity.Broker != "" && id != identity.Broker { // before the cluster makes it a member that never comes
		return "", fmt.Errorf("%w: it belongs to broker %s, and this is broker %s", datadir.ErrOtherBroker, identity.Broker, id)
	}
	if identity.Broker != "" && !identity.Joined && identity.Cluster == "" {
		return "", exit.Hinted(fmt.Errorf("no cluster id is recorded for the data in %s", cfg.Data),
			"Start the broker once without --join to record the id, or choose an empty directory with --data.")
	}
	j.spec = client.BrokerSpec{
		ID: id, ClusterID: identity.Cluster, Directory: identity.Directory, HTTP: cfg.Advertise, Peer: peers.Address, Rack: cfg.Rack,
		Knows: cmp.Or(cfg.HoldFormatVersion, metadata.KnownVersion),
	}
	if member { // the others may wait for this one
		peers.Announce = j.announce
		return id, nil
	}
	if identity.Cluster == "" {
		j.lobby = &lobby{
			header: joiningHeader, value: identity.Directory,
			reason: "this broker has not joined its cluster yet; its log says which brokers it waits for",
		}
		defer j.lobby.open(http, j.security.certificates.HTTP())()
	}
	joined, err := j.join(ctx)
	peers.ClusterSize = cmp.Or(j.size, j.formed)
	switch {
	case err != nil:
		return "", err
	case joined == nil:
		return cmp.Or(id, firstBroker), nil
	}
	peers.Others = joined.Brokers
	return joined.ID, datadir.Join(vfs.OS(), cfg.Data, version, joined.ID, joined.ClusterID)
}

// checkAlone refuses to found a cluster at the address of another cluster's member. A port that the system has just
// chosen was nobody's.
func checkAlone(cfg config.Config, peer net.Listener) error {
	if peer == nil || strings.HasSuffix(cmp.Or(cfg.Peer, cfg.HTTP), ":0") {
		return nil
	}
	return refuseCalled(peer.(*net.TCPListener))
}

// announce tells the brokers in --join where this one is now, until one of them has it recorded. A member tells the cluster by
// itself, unless all addresses have changed, and nobody finds anybody.
func (j *joiner) announce(ctx context.Context) {
	for ctx.Err() == nil {
		for _, seed := range j.seeds {
			_, err := j.ask(ctx, seed)
			var refusal *client.Error
			if errors.As(err, &refusal) && lacksPermission(refusal) {
				j.logger.Info("cannot announce this broker through --join without a join token; this matters only if "+
					"the addresses of all brokers have changed", "error", refusal)
				return
			}
			if errors.As(err, &refusal) && !refusal.Retriable {
				j.logger.Error("a broker in --join does not recognize this broker as a member", "error", refused(seed, refusal))
				return
			}
			if err == nil {
				return
			}
		}
		select {
		case <-time.After(joinAgain):
		case <-ctx.Done():
		}
	}
}

// join asks one broker after the other until one takes this one in. It is nil, without an error, if nobody answers and
// the broker can go on without: it was a member before, or founds the cluster.
func (j *joiner) join(ctx context.Context) (*client.Joined, error) {
	var warned time.Time
	for began := time.Now(); ; {
		joined, failed, err := j.askAll(ctx)
		if joined != nil || err != nil || j.lobby == nil {
			return joined, err
		}
		c := j.count(ctx)
		if j.heed(c) {
			return nil, nil
		}
		j.lobby.ready.Store(j.size == 0 && c.next && !j.metMember && time.Since(began) > orderedStart)
		if j.lobby.ready.Load() {
			if err := j.started(); err != nil {
				return nil, err
			}
		}
		if time.Since(warned) > 10*joinAgain {
			warned = time.Now()
			j.warn(c, failed)
		}
		pause := joinAgain
		if !c.member && (c.own == 0 || c.empty > 1) {
			pause = formAgain
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// askAll asks each broker once. failed is the last error that a retry may overcome.
func (j *joiner) askAll(ctx context.Context) (joined *client.Joined, failed, err error) {
	for _, seed := range j.seeds {
		if joined, failed = j.ask(ctx, seed); failed == nil {
			j.logger.Info("joined the cluster", "cluster", joined.ClusterID, "broker_id", joined.ID, "through", seed)
			return joined, nil, nil
		}
		var refusal *client.Error
		if errors.As(failed, &refusal) && !refusal.Retriable {
			return nil, nil, refused(seed, refusal)
		}
		if untrusted := new(tls.CertificateVerificationError); errors.As(failed, &untrusted) {
			return nil, nil, exit.Hinted(fmt.Errorf("join the cluster of %s: %w", seed, untrusted),
				"Set --join-ca to the CA of the cluster's HTTP ports, and use an address that the certificate names.")
		}
	}
	return nil, failed, nil
}

// heed records a census and reports whether this broker founds the cluster. After it has met a member, a broker that
// is down may be that member, whatever the expected size.
func (j *joiner) heed(c census) (found bool) {
	j.metMember = j.metMember || c.member
	if c.next && len(c.missing) == 0 {
		j.formed = c.empty
	}
	return c.mayFound(j.size) && (!j.metMember || c.mayFound(0))
}

func (j *joiner) warn(c census, failed error) {
	if c.own != 0 || c.member {
		j.logger.Warn("cannot join the cluster yet; retrying", "join", strings.Join(j.seeds, ","), "error", failed)
		return
	}
	j.logger.Warn("waiting for more brokers before creating a cluster; start them, or set --cluster-size to the "+
		"number of brokers that are present if no cluster exists yet",
		"present", c.empty, "cluster_size", j.size, "missing", strings.Join(c.missing, ","))
}

// refused says what to do when a cluster does not take this broker in.
func refused(seed string, refusal *client.Error) error {
	err := fmt.Errorf("join the cluster of %s: %w", seed, refusal)
	if lacksPermission(refusal) {
		return exit.Hinted(err, "The cluster requires authentication. Set --auth, and set WASMILL_JOIN_TOKEN to the "+
			"admin token or to a token with cluster_action on the cluster.")
	}
	switch refusal.Code {
	case errcode.DuplicateBrokerRegistration:
		return exit.Hinted(err, "Omit --broker-id to have the cluster assign an id. To replace that broker's disk, stop the broker first.")
	case errcode.BrokerIDNotRegistered:
		return exit.Hinted(err, "Nothing is lost: the other brokers have all data. To rejoin the cluster, start this broker with an empty directory in --data.")
	case errcode.InconsistentClusterID:
		return exit.Hinted(err, "Choose an empty directory with --data for a new broker, or omit --join. 'wasmill copy' copies topics from one cluster to another.")
	}
	return err
}

func lacksPermission(refusal *client.Error) bool {
	return refusal.Code == errcode.AuthenticationFailed || refusal.Code == errcode.ClusterAuthorizationFailed
}

func (j *joiner) ask(ctx context.Context, seed string) (*client.Joined, error) {
	timeout := joinTimeout
	if j.spec.ClusterID != "" {
		timeout = backTimeout // the others may wait for this one
	}
	c, err := client.New(client.Options{
		Server: seed, Timeout: timeout, Retries: -1, UserAgent: "wasmill/" + version,
		TLS: j.security.joinTLS(), Token: j.security.joinToken,
	})
	if err != nil {
		return nil, err
	}
	joined, err := c.Join(ctx, j.spec)
	for client.IsCode(err, errcode.UnsupportedVersion) && j.spec.Knows < metadata.KnownVersion { // the cluster has passed the hold
		j.spec.Knows++
		joined, err = c.Join(ctx, j.spec)
	}
	return joined, errors.Join(err, c.Close())
}

// openPeers takes the address for other brokers. A broker that is to be alone can do without: others cannot join it then.
func openPeers(cfg config.Config, http net.Listener, sec *security) (broker.PeerOptions, error) {
	o := broker.PeerOptions{
		Rack: cfg.Rack, GetTLS: sec.certificates.Peer, AllowPlaintext: cfg.PlaintextPeers(), ClusterSize: cfg.ClusterSize,
		Certificates: sec.certificates.Describe,
	}
	if cfg.PeerPortClosed() {
		sec.logger.Info("the peer port stays closed: with --auth=on, other brokers can join only with peer certificates")
		return o, nil
	}
	address := cfg.PeerAddress(http.Addr().(*net.TCPAddr))
	ln, err := net.Listen("tcp", address)
	switch {
	case err == nil:
		o.Listener, o.Address = ln, cfg.AdvertisedPeer(ln.Addr().(*net.TCPAddr))
		return o, nil
	case cfg.Peer != "" || len(cfg.Seeds()) > 0:
		return o, exit.Hinted(fmt.Errorf("listen on %s for other brokers: %w", address, err), "Choose another address with --peer.")
	}
	sec.logger.Warn("other brokers cannot join until this broker is restarted with a free address in --peer", "peer", address, "error", err)
	return o, nil
}
