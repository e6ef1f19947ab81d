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
	TLS              *tls.Config   // for https; nil for the system's defaults
	UserAgent        string        // default "wasmill-go"
	// TracerProvider gets an OpenTelemetry span for each request, whose trace the broker continues; nil for none. The span of a
	// Producer's batch begins a trace, as its records may belong to many.
	TracerProvider trace.TracerProvider
}

// Client talks to a Wasmill cluster, of one broker or several.
type Client struct {
	o       Options
	base    string // of the first server
	servers *servers
	tracer  trace.Tracer // nil for none
}

// New checks the options. It does not connect: the first call does.
//
// An address without a scheme means http, unless another address is https. A client with an https address does not
// use the http addresses that brokers advertise.
func New(o Options) (*Client, error) {
	o = o.withDefaults()
	c := &Client{o: o}
	if o.TracerProvider != nil {
		c.tracer = o.TracerProvider.Tracer(tracerName)
	}
	c.servers = &servers{
		o: &c.o, named: map[string]*server{}, avoided: map[string]time.Time{}, leaders: map[partitionKey]*server{},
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
		c.servers.given = append(c.servers.given, newServer(u, &c.o))
	}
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
	if err != nil {
		return nil, fmt.Errorf("%w %q: %w", ErrServerAddress, s, err)
	}
	if (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" ||
		u.RawQuery != "" || u.User != nil {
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
