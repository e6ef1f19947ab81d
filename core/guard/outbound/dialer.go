package outbound

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

const (
	// dialTimeout bounds the lookup and all connection attempts of one dial.
	dialTimeout = 10 * time.Second
	// minAttempt is the least time for one of several addresses.
	minAttempt = 2 * time.Second
)

var errPort = errors.New("the port must be a number from 1 to 65535")

// Dialer connects to the addresses of an allow list. It is safe for concurrent use.
type Dialer struct {
	policy  atomic.Pointer[policy]
	resolve func(ctx context.Context, network, host string) ([]netip.Addr, error)
	dial    func(ctx context.Context, network, address string) (net.Conn, error)

	mu   sync.Mutex // guards open
	open map[*conn]struct{}
}

// NewDialer returns a dialer with an allow list as in Settings, and without a proxy.
func NewDialer(allow []string) (*Dialer, error) {
	d := &Dialer{resolve: net.DefaultResolver.LookupNetIP, dial: new(net.Dialer).DialContext, open: map[*conn]struct{}{}}
	if err := d.Configure(Settings{Allow: allow}); err != nil {
		return nil, err
	}
	return d, nil
}

// Check returns OUTBOUND_NOT_ALLOWED if DialContext would refuse HOST:PORT now. It makes no connection. A listed name
// that cannot be resolved passes, because its records may not exist yet.
func (d *Dialer) Check(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	p := d.policy.Load()
	_, err := d.allowed(ctx, p, address)
	if !errcode.Is(err, errcode.RemoteFailed) {
		return err
	}
	host, port, _ := splitAddress(address) // allowed has parsed it
	if p.allow.name(target{host: host, port: port}) {
		return nil
	}
	return errcode.New(errcode.OutboundNotAllowed, "%s is not listed in --allow-outbound, and its addresses are unknown: %s",
		address, errcode.From(err).Detail)
}

// DialContext connects to HOST:PORT over TCP. It resolves the name once, and dials only the allowed addresses of that
// result, so a second lookup cannot change the destination.
func (d *Dialer) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	p := d.policy.Load()
	targets, err := d.allowed(ctx, p, address)
	if err != nil {
		return nil, err
	}
	var first error
	for _, target := range targets {
		attempt, cancel := context.WithTimeout(ctx, max(dialTimeout/time.Duration(len(targets)), minAttempt))
		conn, err := d.connect(attempt, target, p.proxyFor(target))
		cancel()
		if err == nil {
			return conn, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// allowed returns the allowed addresses of HOST:PORT: at least one, or an error.
func (d *Dialer) allowed(ctx context.Context, p *policy, address string) (targets []target, err error) {
	host, port, err := splitAddress(address)
	if err != nil {
		return nil, err
	}
	// A lookup also leaves the broker, so a name that cannot be allowed is not resolved.
	if !slices.ContainsFunc(p.allow, func(r rule) bool { return r.mayAllow(host, port) }) {
		return nil, notAllowed(address, "it")
	}
	unresolved := target{host: host, port: port}
	if p.allows(unresolved) {
		return []target{unresolved}, nil
	}
	addr, err := netip.ParseAddr(host)
	resolved, remedy := []netip.Addr{addr}, "it"
	if err != nil {
		name, _, _ := net.SplitHostPort(address) // a trailing dot affects the lookup
		if resolved, err = d.resolve(ctx, "ip", name); err != nil {
			return nil, errcode.New(errcode.RemoteFailed, "cannot resolve %s: %w", host, err)
		}
		if p.allow.name(unresolved) {
			remedy = "its IP address, which is loopback, link-local or reserved,"
		}
	}
	for _, addr := range resolved {
		if t := (target{host, addr.Unmap(), port}); p.allows(t) {
			targets = append(targets, t)
		}
	}
	if len(targets) == 0 {
		return nil, notAllowed(address, remedy)
	}
	return targets, nil
}

func notAllowed(address, what string) error {
	return errcode.New(errcode.OutboundNotAllowed, "the broker may not connect to %s; add %s to --allow-outbound on every broker", address, what).
		With("address", address)
}

// splitAddress parses HOST:PORT. Its error does not quote the text, which may be a URL with credentials.
func splitAddress(address string) (host string, port uint16, err error) {
	host, portText, err := net.SplitHostPort(address)
	if _, notIP := netip.ParseAddr(host); err == nil && notIP != nil {
		if host = canonical(host); len(host) > 253 || !hostName.MatchString(host) {
			err = notIP
		}
	}
	if err == nil {
		port, err = parsePort(portText)
	}
	if err != nil {
		return "", 0, invalid("an address must have the form HOST:PORT, without a scheme or credentials")
	}
	return host, port, nil
}

func invalid(format string, args ...any) error {
	return errcode.New(errcode.InvalidRequest, format, args...)
}
