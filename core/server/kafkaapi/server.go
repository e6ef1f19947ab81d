// Package kafkaapi serves the Kafka protocol on a broker.
package kafkaapi

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/admin"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/groups"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/records"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/security"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/share"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/txns"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
	"github.com/wasmill/wasmill/core/task/backoff"
)

// Options configure a Server. The zero value is valid.
type Options struct {
	Logger    *slog.Logger          // nil: nothing is logged
	Admission *admission.Controller // should be the broker's; nil: one of the default size
	Observer  Observer              // nil: nothing is observed

	TLS            *tls.Config // of Serve; nil for plaintext
	AllowPlaintext bool        // besides TLS, while clients migrate

	AutoCreate    bool // create the missing topics that clients ask for
	LeaderOnly    bool // send no consumer to a follower in its rack
	MaxFetchBytes int  // of a fetch response, unless its first batch is larger; 0 for 16 MiB
	// DefaultPartitions is the size of a topic that is created without one; 0 for 1.
	DefaultPartitions int32
	// RebalanceDelay is how long a classic group that had no members waits for further ones after each new member.
	RebalanceDelay time.Duration
	// StallTimeout is the time for a TLS handshake and for each 256 KiB of a request or response; 0 for 30 s.
	StallTimeout time.Duration
	// TakeConnection counts a connection until release is called, or refuses it. Nil means no limit.
	TakeConnection func() (release func(), ok bool)
}

// Observer is told of each handled request. It must be safe for concurrent use.
type Observer = wire.Observer

// Listener is the name and the security of one port. Other brokers learn its address from broker.Options.KafkaListeners.
type Listener = wire.Listener

// AuthMethods lists the values of Listener.Methods.
func AuthMethods() []string { return security.Methods() }

// Server is safe for concurrent use.
type Server struct {
	wire    *wire.Server
	unnamed *Listener // of Serve
}

// New makes a server for a broker.
func New(b *broker.Broker, o Options) *Server {
	env := &wire.Env{
		Broker: b, Logger: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)),
		Admission: cmp.Or(o.Admission, admission.Default()), AutoCreate: o.AutoCreate, LeaderOnly: o.LeaderOnly,
		MaxFetchBytes: cmp.Or(o.MaxFetchBytes, 16<<20), DefaultPartitions: cmp.Or(o.DefaultPartitions, 1),
		RebalanceDelay: o.RebalanceDelay, FollowerReaders: new(atomic.Int64),
	}
	apis := slices.Concat(records.APIs(env), admin.APIs(env), security.APIs(env), groups.APIs(env), share.APIs(env), txns.APIs(env))
	return &Server{wire.NewServer(wire.Options{
		Env: *env, StallTimeout: cmp.Or(o.StallTimeout, 30*time.Second),
		TakeConnection: o.TakeConnection, Observer: o.Observer,
	}, security.Gate(env), apis), &Listener{TLS: o.TLS, AllowPlaintext: o.AllowPlaintext}}
}

// Serve accepts the connections of the default listener and closes ln. After Shutdown it returns nil.
func (s *Server) Serve(ln net.Listener) error { return s.wire.Serve(ln, *s.unnamed) }

// ServeListener is Serve for any listener. All listeners share the limits of the server.
func (s *Server) ServeListener(ln net.Listener, l Listener) error { return s.wire.Serve(ln, l) }

// StopFollowerFetching sends the consumers that read from this broker's followers back to the leaders, and returns when
// they have left or ctx ends. It should precede Shutdown, because some clients keep waiting for a stopped follower.
func (s *Server) StopFollowerFetching(ctx context.Context) {
	broker.NewPartitions(s.wire.Broker).StopFollowerFetching(ctx)
	for polls := backoff.New(10*time.Millisecond, 100*time.Millisecond); s.wire.FollowerReaders.Load() > 0; {
		if !polls.Wait(ctx.Done()) {
			return
		}
	}
}

// Shutdown stops accepting connections and reading requests, and answers the requests that have begun. When ctx ends
// first, it cancels them and returns an error.
func (s *Server) Shutdown(ctx context.Context) error { return s.wire.Shutdown(ctx) }
