package config

import (
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

// PeerAddress is the address to listen on for other brokers, where HTTP is served on listens.
func (c Config) PeerAddress(listens *net.TCPAddr) string {
	if c.Peer != "" {
		return c.Peer
	}
	host, port, err := net.SplitHostPort(c.HTTP)
	if err != nil || port == "0" || listens.Port == 1<<16-1 {
		return net.JoinHostPort(host, "0")
	}
	return net.JoinHostPort(host, strconv.Itoa(listens.Port+1))
}

// AdvertisedPeer is where other brokers are told to connect: what is configured, or the address itself, with the host under
// which clients reach the broker if it listens on all addresses.
func (c Config) AdvertisedPeer(listens *net.TCPAddr) string {
	if c.AdvertisePeer != "" {
		return c.AdvertisePeer
	}
	host := listens.IP.String()
	if u, err := url.Parse(c.Advertise); listens.IP.IsUnspecified() && err == nil {
		host = u.Hostname()
	}
	return net.JoinHostPort(host, strconv.Itoa(listens.Port))
}

// Seeds are the HTTP addresses of brokers whose cluster this one joins.
func (c Config) Seeds() []string { return elements(c.Join) }

// validateCluster checks what concerns the broker's place in a cluster.
func (c Config) validateCluster(fault func(name, format string, args ...any)) {
	name := func(flag, s string) {
		if len(s) > 64 || strings.ContainsAny(s, " \t\n/") {
			fault(flag, "%q must be 1 to 64 characters without spaces or slashes", s)
		}
	}
	name("broker-id", c.BrokerID)
	name("rack", c.Rack)
	if c.ClusterSize < 0 {
		fault("cluster-size", "%d must not be negative", c.ClusterSize)
	}
	if v := c.HoldFormatVersion; v != 0 && (v < metadata.FloorVersion || v > metadata.KnownVersion) {
		fault("hold-format-version", "%d is not between %d and %d; a downgrade reaches only the previous release, so use %[2]d or remove the setting",
			v, metadata.FloorVersion, metadata.KnownVersion)
	}
	if c.ReplaceAfter != 0 && c.ReplaceAfter < time.Second {
		fault("replace-after", "%v is less than 1s; use 0s for never", c.ReplaceAfter)
	}
	if c.MinReplication < 1 || c.MinReplication > 100 {
		fault("min-replication", "%d is not between 1 and 100", c.MinReplication)
	}
	if c.Peer != "" {
		if err := checkAddress(c.Peer); err != nil {
			fault("peer", "%v; use HOST:PORT such as 127.0.0.1:8641", err)
		}
	}
	if c.AdvertisePeer != "" {
		if err := checkAddress(c.AdvertisePeer); err != nil {
			fault("advertise-peer", "%v; use HOST:PORT such as broker-1.example.com:8641", err)
		}
	}
	if c.PeerCert+c.PeerKey+c.PeerCA != "" {
		for _, f := range []struct{ flag, file string }{{"peer-cert", c.PeerCert}, {"peer-key", c.PeerKey}, {"peer-ca", c.PeerCA}} {
			if _, err := os.Stat(f.file); err != nil {
				fault(f.flag, "%q is not a readable file; peer-cert, peer-key and peer-ca must be set together", f.file)
			}
		}
	}
	for _, seed := range c.Seeds() {
		if err := checkAddress(strings.TrimPrefix(strings.TrimPrefix(seed, "http://"), "https://")); err != nil {
			fault("join", "%v; use HOST:PORT of a broker's HTTP API such as broker-1:8640", err)
		}
	}
}
