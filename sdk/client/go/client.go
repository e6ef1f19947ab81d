// Package client is Wasmill's Go client: calls for every endpoint of the HTTP API, a Producer that
// gathers records into record batches and delivers each exactly once into its partition, and a
// Consumer that long-polls many partitions in one round trip.
//
//	c, err := client.New(client.Options{Server: "http://127.0.0.1:8640"})
//	...
//	defer c.Close()
//	topic, err := c.CreateTopic(ctx, client.TopicSpec{Name: "orders", Partitions: 4})
//
// Refusals by the broker are *Error, failures to talk to it *ConnError; both work with errors.As, and
// context errors stay visible to errors.Is. A Client is safe for concurrent use.
package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"go.opentelemetry.io/otel/trace"
)

// DefaultServer is where a broker listens that was started without configuration.
const DefaultServer = "http://127.0.0.1:8640"

// Options configure a Client. The zero value talks to DefaultServer.
type Options struct {
	Server           string        // base address of a broker, with an optional path prefix; see New
	Others           []string      // addresses of other brokers of the cluster, for when that one cannot be reached
	Timeout          time.Duration // of one attempt of one call, without a long poll's own wait; default 30 s
	DialTimeout      time.Duration // default 5 s
	Retries          int           // attempts after the first where repeating is safe; default 4, negative for none
	Backoff          time.Duration // before the first retry, doubled for each further one, jittered; default 50 ms
	MaxBackoff       time.Duration // default 2 s
	MaxResponseBytes int           // an answer's body beyond this is an error; default 128 MiB
	MaxIdleConns     int           // connections kept for reuse; default 64
	TLS              *tls.Config   // for https: CAs and a client certificate; nil for the system's defaults
	UserAgent        string        // default "wasmill-go"
	// CurrentMetadata makes each list and description include all changes that preceded the call, whichever broker responds.
	// Such a call fails without a metadata quorum. Brokers before release 0.5.0 ignore the option.
	CurrentMetadata bool
	// TracerProvider gets an OpenTelemetry span for each request, whose trace the broker continues; nil for none. The span of a
	// Producer's batch begins a trace, as its records may belong to many.
	TracerProvider trace.TracerProvider

	// Token is a Wasmill or OIDC bearer token. Set at most one of Token, TokenSource, and Username with Password.
	Token string `json:"-"`
	// TokenSource supplies tokens that expire. It is called before the first request, and again after a 401 response;
	// the refused request is then retried once. Calls do not overlap and end with Timeout. Errors are not retried.
	TokenSource func(context.Context) (string, error) `json:"-"`
	// Username and Password are sent with Basic authentication, which requires https or a loopback address.
	Username string
	Password string `json:"-"`
}

// Client talks to a Wasmill cluster, of one broker or several.
type Client struct {
	o       Options
	base    string // of the first server
	servers *servers
	auth    *credentials
	tracer  trace.Tracer // nil for none
}

// New checks the options. It does not connect: the first call does.
//
// An address without a scheme means http, unless another address is https. A client with an https address does not
// use the http addresses that brokers advertise. A client with credentials uses an advertised http address only if it
// is also in the options, or if it and all addresses in the options are loopback addresses.
func New(o Options) (*Client, error) {
	o = o.withDefaults()
	auth, err := newCredentials(&o)
	if err != nil {
		return nil, err
	}
	o.Token, o.Password = "", "" // fmt prints unexported fields without Options.Format
	c := &Client{o: o, auth: auth}
	if o.TracerProvider != nil {
		c.tracer = o.TracerProvider.Tracer(tracerName)
	}
	c.servers = &servers{
		o: &c.o, named: map[string]*server{}, avoided: map[string]time.Time{}, leaders: map[partitionKey]*server{},
		credentials: auth.configured(), loopback: true,
	}
	addresses := append([]string{o.Server}, o.Others...)
	c.servers.secure = slices.ContainsFunc(addresses, func(s string) bool {
		return strings.HasPrefix(strings.ToLower(strings.TrimSpace(s)), "https://")
	})
	for _, address := range addresses {
		u, err := parseServer(address, c.servers.secure)
		if err != nil {
			return nil, err
		}
		if auth.password && u.Scheme != "https" && !isLoopback(u) {
			return nil, fmt.Errorf("%w: a password is not sent unencrypted to %s; use an https address", ErrCredentials, u)
		}
		c.servers.loopback = c.servers.loopback && isLoopback(u)
		c.servers.addLocked(newServer(u, &c.o))
	}
	c.servers.configured = slices.Clone(c.servers.given)
	c.base = c.servers.given[0].base
	return c, nil
}

func (o Options) withDefaults() Options {
	o.Server = cmp.Or(o.Server, DefaultServer)
	o.Timeout = cmp.Or(max(o.Timeout, 0), 30*time.Second)
	o.DialTimeout = cmp.Or(max(o.DialTimeout, 0), 5*time.Second)
	o.Retries = cmp.Or(o.Retries, 4)
	o.Backoff = cmp.Or(max(o.Backoff, 0), 50*time.Millisecond)
	o.MaxBackoff = cmp.Or(max(o.MaxBackoff, 0), 2*time.Second)
	o.MaxResponseBytes = cmp.Or(max(o.MaxResponseBytes, 0), 128<<20)
	o.MaxIdleConns = cmp.Or(max(o.MaxIdleConns, 0), 64)
	o.UserAgent = cmp.Or(o.UserAgent, "wasmill-go")
	return o
}

// ErrServerAddress is returned by New for a server address that cannot be used.
var ErrServerAddress = errors.New("bad server address")

func parseServer(s string, secure bool) (*url.URL, error) {
	switch s = strings.TrimSpace(s); {
	case strings.Contains(s, "://"):
	case secure:
		s = "https://" + s
	default:
		s = "http://" + s
	}
	u, err := url.Parse(s)
	if strings.Contains(s, "@") && (err != nil || u.User != nil || u.RawQuery != "" || u.Hostname() == "") {
		return nil, fmt.Errorf("%w: it must not contain credentials; set them separately", ErrServerAddress)
	}
	if err != nil {
		return nil, fmt.Errorf("%w %q: %w", ErrServerAddress, s, err)
	}
	if (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" || u.RawQuery != "" {
		return nil, fmt.Errorf("%w %q: give http://HOST:PORT or https://HOST:PORT", ErrServerAddress, s)
	}
	return u, nil
}

// Server is the base address of Options.Server.
func (c *Client) Server() string { return c.base }

// Close closes idle connections, and busy ones when their call ends. Calls made afterwards fail.
// Idempotent.
func (c *Client) Close() error {
	c.servers.close()
	return nil
}
