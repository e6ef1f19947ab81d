package wire

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/broker"
)

// Session is the state of one connection. It is safe for concurrent use.
type Session struct {
	Listener      Listener
	Local, Remote net.Addr
	TLS           *tls.ConnectionState // nil for plaintext

	identity      atomic.Pointer[broker.Identity]
	negotiated    atomic.Bool
	namesSoftware atomic.Bool
	librdkafka    atomic.Bool

	mu      sync.Mutex // guards the fields below
	states  map[any]any
	closers []func()
	raw     RawHandler
}

// NamesSoftware reports whether the client has named its software in an ApiVersions request (KIP-511).
func (s *Session) NamesSoftware() bool { return s.namesSoftware.Load() }

// UsesLibrdkafka reports whether the client has named librdkafka, or one of its bindings, as its software.
func (s *Session) UsesLibrdkafka() bool { return s.librdkafka.Load() }

// noteSoftware takes the name from an ApiVersions request.
func (s *Session) noteSoftware(name string) {
	s.namesSoftware.Store(name != "")
	s.librdkafka.Store(strings.Contains(name, "rdkafka") || strings.HasPrefix(name, "confluent-kafka"))
}

// Identity returns the authenticated caller, or nil.
func (s *Session) Identity() *broker.Identity { return s.identity.Load() }

// SetIdentity sets the caller of later requests.
func (s *Session) SetIdentity(id *broker.Identity) { s.identity.Store(id) }

// Negotiated reports whether the client has sent ApiVersions on this connection.
func (s *Session) Negotiated() bool { return s.negotiated.Load() }

// OnClose runs f after the connection's last handler has returned.
func (s *Session) OnClose(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closers = append(s.closers, f)
}

// RawHandler answers a frame without a Kafka header. An error closes the connection.
type RawHandler func(ctx context.Context, frame []byte) ([]byte, error)

// ExpectRaw passes the next frame to h. SASL tokens arrive this way after SaslHandshake v0.
func (s *Session) ExpectRaw(h RawHandler) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.raw = h
}

func (s *Session) takeRaw() (h RawHandler) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h, s.raw = s.raw, nil
	return h
}

func (s *Session) close() {
	for _, f := range s.closers {
		f()
	}
}

// State returns the connection's value of type T, which starts as the zero value.
func State[T any](s *Session) *T {
	s.mu.Lock()
	defer s.mu.Unlock()
	state, ok := s.states[(*T)(nil)].(*T)
	if !ok {
		if s.states == nil {
			s.states = map[any]any{}
		}
		state = new(T)
		s.states[(*T)(nil)] = state
	}
	return state
}
