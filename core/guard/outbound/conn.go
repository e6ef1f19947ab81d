package outbound

import (
	"context"
	"errors"
	"net"
	"net/url"
)

var errReconfigured = errors.New("the outbound settings have changed during the connection attempt; retry")

// conn is a connection that its Dialer closes when the settings no longer permit it.
type conn struct {
	net.Conn
	dialer *Dialer
	target target
	proxy  *url.URL // nil if it is direct
}

func (c *conn) Close() error {
	c.dialer.mu.Lock()
	delete(c.dialer.open, c)
	c.dialer.mu.Unlock()
	return c.Conn.Close()
}

// obeys reports whether a policy would make the same connection.
func (c *conn) obeys(p *policy) bool {
	return p.allows(c.target) && p.proxyFor(c.target).Redacted() == c.proxy.Redacted()
}

func (d *Dialer) connect(ctx context.Context, t target, proxy *url.URL) (_ net.Conn, err error) {
	c := &conn{dialer: d, target: t, proxy: proxy}
	if proxy == nil {
		c.Conn, err = d.dial(ctx, "tcp", t.String())
	} else {
		c.Conn, err = d.tunnel(ctx, proxy, t.String())
	}
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	d.open[c] = struct{}{}
	d.mu.Unlock()
	if !c.obeys(d.policy.Load()) { // Configure ran before c was listed
		return nil, errors.Join(errReconfigured, c.Close())
	}
	return c, nil
}

// Configure replaces the settings, unless they are invalid. It closes the idle and active connections that they do not
// allow, or that they route differently.
func (d *Dialer) Configure(s Settings) error {
	p, err := parsePolicy(s)
	if err != nil {
		return err
	}
	var revoked []*conn
	d.mu.Lock()
	d.policy.Store(p)
	for c := range d.open {
		if !c.obeys(p) {
			revoked = append(revoked, c)
		}
	}
	d.mu.Unlock()
	for _, c := range revoked {
		_ = c.Close() // its user may have closed it too
	}
	return nil
}
