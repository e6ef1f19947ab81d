// Package outbound makes the connections of links and sinks. It connects only to addresses that the operator has
// allowed, and keeps credentials out of errors.
package outbound

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// rule is one entry of the allow list: a range of addresses, or a host name.
type rule struct {
	addresses netip.Prefix
	name      string // in lower case; with a leading dot, all names below it
	port      uint16 // 0 for all
}

var (
	hostName = regexp.MustCompile(`^([a-z0-9_][a-z0-9_-]*\.)*[a-z0-9_-]*[a-z_-][a-z0-9_-]*$`)
	// metadataServices are the addresses of cloud instance metadata that are not link-local.
	metadataServices = map[netip.Addr]bool{
		netip.MustParseAddr("fd00:ec2::254"): true, netip.MustParseAddr("100.100.100.200"): true,
	}
)

func parseRule(text string) (r rule, err error) {
	host := strings.TrimSpace(text)
	if h, port, err := net.SplitHostPort(host); err == nil {
		if r.port, err = parsePort(port); err != nil {
			return r, fmt.Errorf("%q: %w", text, err)
		}
		host = h
	}
	if addr, err := netip.ParseAddr(host); err == nil {
		addr = plain(addr)
		r.addresses = netip.PrefixFrom(addr, addr.BitLen())
		return r, nil
	}
	if r.addresses, err = netip.ParsePrefix(host); err == nil {
		return r, nil
	}
	r.name = canonical(host)
	name, wildcard := strings.CutPrefix(r.name, "*.")
	if !hostName.MatchString(name) {
		return r, fmt.Errorf("%q is invalid; write a host name, *.DOMAIN, an IP address or a CIDR range, with an optional :PORT", text)
	}
	if wildcard {
		r.name = "." + name
	}
	return r, nil
}

func parsePort(text string) (uint16, error) {
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return 0, errPort
	}
	return uint16(port), nil
}

func canonical(host string) string { return strings.TrimSuffix(strings.ToLower(host), ".") }

// plain removes the parts of an address that a comparison must ignore.
func plain(addr netip.Addr) netip.Addr { return addr.Unmap().WithZone("") }

// names reports whether the rule lists a host by its name. The zone of an IPv6 address can end like a domain.
func (r rule) names(host string) bool {
	return r.name != "" && !strings.Contains(host, ":") && (host == r.name || r.name[0] == '.' && strings.HasSuffix(host, r.name))
}

// mayAllow reports whether the rule can allow some address of a host.
func (r rule) mayAllow(host string, port uint16) bool {
	return (r.port == 0 || r.port == port) && (r.addresses.IsValid() || r.names(host))
}

// allows reports whether the rule allows one address of a host. Whoever controls the DNS records of a listed name must
// not be able to reach the broker's own machine or its cloud's metadata service, so those need an entry by address.
func (r rule) allows(host string, addr netip.Addr, port uint16) bool {
	switch {
	case !r.mayAllow(host, port) || addr.IsUnspecified() || addr.IsMulticast():
		return false
	case r.addresses.IsValid():
		return r.addresses.Contains(addr)
	case r.name == "localhost":
		return addr.IsLoopback()
	}
	return addr.IsGlobalUnicast() && !metadataServices[addr]
}
