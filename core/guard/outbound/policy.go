package outbound

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
)

// Settings are the operator's rules for outbound connections.
type Settings struct {
	// Allow has host names, *.DOMAIN, IP addresses and CIDR ranges, each with an optional port. An empty list allows nothing.
	Allow []string
	// Proxy is the URL of an HTTP proxy that tunnels the connections, or empty. It may contain a password.
	Proxy string
	// NoProxy has the destinations that bypass the proxy, in the syntax of Allow. It allows nothing by itself.
	NoProxy []string
	// ProxyDNS leaves the lookup of the names in Allow to the proxy.
	ProxyDNS bool
}

// policy is the parsed Settings. It is immutable.
type policy struct {
	allow, noProxy rules
	proxy          *url.URL // nil for none
	proxyDNS       bool
}

// parsePolicy begins each error with the name of its flag.
func parsePolicy(s Settings) (*policy, error) {
	named := func(flag string, err error) error {
		if err != nil {
			return fmt.Errorf("%s: %w", flag, err)
		}
		return nil
	}
	allow, allowErr := parseRules(s.Allow)
	noProxy, noProxyErr := parseRules(s.NoProxy)
	proxy, proxyErr := parseProxy(s.Proxy)
	return &policy{allow, noProxy, proxy, s.ProxyDNS},
		errors.Join(named("allow-outbound", allowErr), named("outbound-no-proxy", noProxyErr), named("outbound-proxy", proxyErr))
}

// Validate reports every invalid setting.
func (s Settings) Validate() error {
	_, err := parsePolicy(s)
	return err
}

// target is one address of a host.
type target struct {
	host string
	addr netip.Addr // invalid if the proxy resolves the host
	port uint16
}

func (t target) String() string {
	if t.addr.IsValid() {
		return netip.AddrPortFrom(t.addr, t.port).String()
	}
	return net.JoinHostPort(t.host, fmt.Sprint(t.port))
}

// allows accepts a target without an address only if the proxy may resolve its name.
func (p *policy) allows(t target) bool {
	if t.addr.IsValid() {
		return p.allow.cover(t)
	}
	return p.proxyDNS && p.proxyFor(t) != nil && p.allow.name(t)
}

// proxyFor returns nil for a direct connection.
func (p *policy) proxyFor(t target) *url.URL {
	if p.noProxy.name(t) || p.noProxy.cover(t) {
		return nil
	}
	return p.proxy
}

type rules []rule

func parseRules(entries []string) (list rules, _ error) {
	for _, text := range entries {
		r, err := parseRule(text)
		if err != nil {
			return nil, err
		}
		list = append(list, r)
	}
	return list, nil
}

// name reports whether a rule lists the host by its name.
func (list rules) name(t target) bool {
	return slices.ContainsFunc(list, func(r rule) bool { return r.names(t.host) && r.mayAllow(t.host, t.port) })
}

func (list rules) cover(t target) bool {
	return slices.ContainsFunc(list, func(r rule) bool { return r.allows(t.host, plain(t.addr), t.port) })
}
