package httpapi

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/schemas"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Server answers HTTP requests from a broker. Make one with New.
type Server struct{ wire *wire.Server }

// New makes a server; it does nothing until Serve. Every fault in the options is reported at once.
func New(o Options, b *broker.Broker) (*Server, error) { return newServer(o, b, routes) }

func newServer(o Options, b *broker.Broker, routes func(Options, *broker.Broker) []*wire.Route) (*Server, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, fmt.Errorf("http options: %w", err)
	}
	options := wire.Options{
		Limits: o.limits(), Logger: o.Logger, Admission: o.Admission, Observer: o.Observer, TraceContext: o.TraceContext,
		Origins: o.Origins, Hosts: o.Hosts, Router: wire.NewRouter(routes(o, b)), Classify: schemas.Classify,
		Security: enforcedSecurity(b), Transactions: b,
	}
	if o.Console {
		options.Fallback = consoleRoute
	}
	return &Server{wire.NewServer(options)}, nil
}

// enforcedSecurity returns nil for a broker without authentication.
func enforcedSecurity(b *broker.Broker) *broker.Security {
	if b.Security().Mode() == broker.AuthOff {
		return nil
	}
	return b.Security()
}

// Serve answers connections of the listener until Shutdown, then returns nil; Shutdown waits
// for what is still being answered. It may run for several listeners.
func (s *Server) Serve(ln net.Listener) error { return s.wire.Serve(ln) }

// TLSOptions configure ServeTLS.
type TLSOptions struct {
	Config *tls.Config // required; must not offer HTTP/2
	// AllowPlaintext also serves plain HTTP on the listener, for the time that clients migrate to TLS.
	AllowPlaintext bool
}

// ServeTLS is Serve with TLS. A handshake runs on its connection's goroutine, within Options.HeaderTimeout.
func (s *Server) ServeTLS(ln net.Listener, o TLSOptions) error {
	if o.Config == nil {
		return errors.Join(errors.New("serve TLS: TLSOptions.Config is missing"), ln.Close())
	}
	return s.wire.ServeTLS(ln, o.Config, o.AllowPlaintext)
}

// TakeConnection counts a connection of another protocol against Options.MaxConnections until release is called, once.
// At the limit it reports a refusal.
func (s *Server) TakeConnection() (release func(), ok bool) { return s.wire.TakeConnection() }

// Shutdown stops accepting, ends long polls and streams with what they have, and waits until every
// request that was accepted is answered. When ctx ends first, requests still in the broker are
// cancelled, the connections closed, and ctx's error is returned. The server cannot be used again.
func (s *Server) Shutdown(ctx context.Context) error { return s.wire.Shutdown(ctx) }
