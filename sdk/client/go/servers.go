package client

import (
	"crypto/tls"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
)

// server is one broker, and the connections to it.
type server struct {
	host     string // as the Host header says it
	base     string // for messages
	prefix   string // of every path, escaped
	pool     *pool
	watchdog *watchdog

	tlsRefused atomic.Bool // the last request failed because of a certificate
}

func newServer(u *url.URL, o *Options) *server {
	var tc *tls.Config
	if u.Scheme == "https" {
		if tc = o.TLS.Clone(); tc == nil {
			tc = &tls.Config{MinVersion: tls.VersionTLS12}
		}
		if tc.ServerName == "" {
			tc.ServerName = u.Hostname()
		}
	}
	address := u.Host
	if u.Port() == "" {
		address = net.JoinHostPort(u.Hostname(), map[bool]string{true: "443", false: "80"}[tc != nil])
	}
	prefix := strings.TrimRight(u.EscapedPath(), "/")
	return &server{
		host: u.Host, base: u.Scheme + "://" + u.Host + prefix, prefix: prefix,
		pool: &pool{addr: address, tls: tc, dialTimeout: o.DialTimeout, maxIdle: o.MaxIdleConns},
	}
}

// addLocked makes a server one that can be asked.
func (s *servers) addLocked(to *server) {
	to.watchdog = &watchdog{servers: s, server: to}
	s.given = append(s.given, to)
	if to.base != s.given[0].base {
		s.hasAlternative.Store(true)
	}
}

// partitionKey is a partition that a call is about; the zero value is none.
type partitionKey struct {
	topic  string // or a view
	number int32
}

// avoidFor is how long the leaders at an address are left alone that could not be reached there: the other brokers may
// reach them where this client cannot, and send its requests on.
const avoidFor = time.Minute

// servers are the brokers that a client knows: any of them takes any request, and a partition's leader is the quickest
// for what concerns that. Safe for concurrent use.
type servers struct {
	o           *Options
	configured  []*server // by the options
	secure      bool      // the options have an https address
	loopback    bool      // the options have only loopback addresses
	credentials bool      // requests have an Authorization header

	hasAlternative atomic.Bool // at least two addresses are known

	mu      sync.Mutex           // covers the fields below, and is held for moments
	given   []*server            // by the options, and then by answers; the one that is asked comes first
	named   map[string]*server   // by answers; by the address as it came
	avoided map[string]time.Time // since when
	leaders map[partitionKey]*server
	closed  bool
}

// choose is the server to send a call to.
func (s *servers) choose(of partitionKey) *server {
	s.mu.Lock()
	defer s.mu.Unlock()
	if leader := s.leaders[of]; leader != nil {
		return leader
	}
	return s.given[0]
}

// several reports whether partitions may be led by different brokers.
func (s *servers) several() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.leaders) > 0
}

// learn takes over which broker leads a partition, as the one says that was asked for it.
func (s *servers) learn(of partitionKey, leader string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if to := s.namedLocked(leader); to != nil {
		s.leaders[of] = to
	} else {
		delete(s.leaders, of)
	}
}

// answered learns from an answer which broker leads a partition. It returns where the next request for it goes.
func (s *servers) answered(from *server, of partitionKey, resp *fasthttp.Response) *server {
	leader := resp.Header.Peek("Wasmill-Leader")
	refused := resp.StatusCode() == fasthttp.StatusServiceUnavailable // by a broker that ends, or that finds no leader
	if len(leader) == 0 && !refused {
		return from
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if refused {
		s.passLocked(from)
	}
	if of.topic == "" {
		return s.given[0]
	}
	to := s.namedLocked(string(leader))
	if to == nil {
		delete(s.leaders, of)
		return s.given[0]
	}
	s.leaders[of] = to
	return to
}

// passLocked makes another server the one that is asked, if this one is.
func (s *servers) passLocked(server *server) {
	if s.given[0] == server {
		s.given = append(slices.Clone(s.given[1:]), server)
	}
}

// namedLocked is the server at an address that a broker has named; nil if there is none that can be asked.
func (s *servers) namedLocked(address string) *server {
	if since, avoided := s.avoided[address]; address == "" || avoided && time.Since(since) < avoidFor {
		return nil
	}
	if to := s.named[address]; to != nil {
		return to
	}
	u, err := parseServer(address, s.secure)
	if err != nil || s.closed {
		return nil
	}
	to := newServer(u, s.o)
	if u.Scheme != "https" && !s.allowsPlaintext(u, to) {
		return nil
	}
	s.named[address] = to
	s.addLocked(to) // it is asked when the others cannot be reached
	return to
}

// allowsPlaintext reports whether requests may go to an http address that a broker has named.
func (s *servers) allowsPlaintext(u *url.URL, to *server) bool {
	return !s.secure && (!s.credentials || s.loopback && isLoopback(u) ||
		slices.ContainsFunc(s.configured, func(known *server) bool { return known.base == to.base }))
}

// tlsRefusal is a certificate error that is not retried, because all configured servers have one.
type tlsRefusal struct{ error }

func (e tlsRefusal) Unwrap() error { return e.error }

// refusedByTLS reports whether either side rejected the certificate of the other.
func refusedByTLS(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		return strings.Contains(op.Err.Error(), "certificate") // crypto/tls does not export the type of its alerts
	}
	return errors.As(err, new(*tls.CertificateVerificationError))
}

// connError describes a request that got no response.
func (s *servers) connError(to *server, sent bool, err error) error {
	refused := refusedByTLS(err)
	to.tlsRefused.Store(refused)
	if refused && !slices.ContainsFunc(s.configured, func(known *server) bool { return !known.tlsRefused.Load() }) {
		err = tlsRefusal{err}
	}
	return &ConnError{Server: to.base, Sent: sent && !refused, Err: err}
}

// failed is called when a server could not be reached, or did not answer: others are asked for a while.
func (s *servers) failed(server *server) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.passLocked(server)
	for of, leader := range s.leaders {
		if leader == server {
			delete(s.leaders, of)
		}
	}
	for address, named := range s.named {
		if named == server {
			s.avoided[address] = time.Now()
		}
	}
}

// observe returns err, the outcome of a request. If it shows that a proxy cannot reach its broker, the server has failed.
func (s *servers) observe(from *server, err error) error {
	if err == nil {
		return nil
	}
	if proxyStatus(err) >= fasthttp.StatusInternalServerError || errors.Is(err, ErrBadAnswer) {
		s.failed(from)
	}
	return err
}

func (s *servers) close() {
	s.mu.Lock()
	s.closed = true
	all := slices.Clone(s.given)
	s.mu.Unlock()
	for _, server := range all {
		server.pool.close()
	}
}
