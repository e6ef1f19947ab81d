package wire

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
)

// testTimeout is far beyond what any step of a test takes.
const testTimeout = 20 * time.Second

const (
	tlsHealth = "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n"
	tlsPoll   = "GET /poll HTTP/1.1\r\nHost: x\r\n\r\n"
)

// tlsServer serves /healthz, and /poll, which waits until respond is closed or its client leaves.
type tlsServer struct {
	t       *testing.T
	server  *Server
	addr    string
	trust   *tls.Config
	respond chan struct{}
}

func serveTLS(t *testing.T, allowPlaintext bool) *tlsServer {
	t.Helper()
	donor := httptest.NewTLSServer(nil) // for its certificate
	donor.Close()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ts := &tlsServer{
		t: t, addr: ln.Addr().String(), trust: donor.Client().Transport.(*http.Transport).TLSClientConfig,
		respond: make(chan struct{}),
	}
	ok := func(c *Call) error { return c.Response.JSON(http.StatusOK, "ok") }
	poll := func(c *Call) error {
		select {
		case <-ts.respond:
		case <-c.Ctx.Done():
		}
		return ok(c)
	}
	ts.server = NewServer(Options{
		Limits: Limits{
			MaxHeaderBytes: 32 << 10, MaxConnections: 100, MinBodyRate: 1 << 10,
			HeaderTimeout: testTimeout, IdleTimeout: time.Hour, WriteTimeout: testTimeout,
		},
		Logger: slog.New(slog.DiscardHandler), Admission: admission.Default(), Classify: errcode.From,
		Router: NewRouter([]*Route{
			{Method: "GET", Pattern: "/healthz", Handle: ok}, {Method: "GET", Pattern: "/poll", Handle: poll, Waits: true},
		}),
	})
	served := make(chan error, 1)
	go func() { served <- ts.server.ServeTLS(ln, donor.TLS, allowPlaintext) }()
	t.Cleanup(func() {
		if err := errors.Join(ts.server.Shutdown(context.Background()), <-served); err != nil {
			t.Error(err)
		}
	})
	return ts
}

func (ts *tlsServer) socket() net.Conn {
	ts.t.Helper()
	c, err := net.Dial("tcp", ts.addr)
	if err != nil {
		ts.t.Fatal(err)
	}
	ts.t.Cleanup(func() { c.Close() })
	if err := c.SetDeadline(time.Now().Add(testTimeout)); err != nil {
		ts.t.Fatal(err)
	}
	return c
}

func (ts *tlsServer) wantStatus(c net.Conn, want int) {
	ts.t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil || resp.StatusCode != want {
		ts.t.Fatalf("got %v, %v; want status %d", resp, err, want)
	}
	resp.Body.Close()
}

// send writes text over a new TLS connection.
func (ts *tlsServer) send(version uint16, text string) *tls.Conn {
	ts.t.Helper()
	config := ts.trust.Clone()
	config.ServerName, config.MaxVersion = "127.0.0.1", version
	c := tls.Client(ts.socket(), config)
	ts.write(c, text)
	return c
}

func (ts *tlsServer) write(c net.Conn, text string) {
	ts.t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		ts.t.Fatal(err)
	}
}

func (ts *tlsServer) await(what string, done func() bool) {
	ts.t.Helper()
	for late, tick := time.After(testTimeout), time.Tick(time.Millisecond); !done(); {
		select {
		case <-tick:
		case <-late:
			ts.t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// awaitRequest returns the only connection that has a request in progress.
func (ts *tlsServer) awaitRequest() *conn {
	ts.t.Helper()
	var waiting []*conn
	ts.await("a request is in progress", func() bool {
		waiting = ts.server.waiting()
		return len(waiting) == 1 && waiting[0].tlsState() != nil
	})
	return waiting[0]
}

func TestTLSDisconnectsAreNoticed(t *testing.T) {
	t.Parallel()
	ts := serveTLS(t, false)
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for name, leave := range map[string]func(*tls.Conn) error{
			"alert and FIN": (*tls.Conn).Close,
			"alert only":    (*tls.Conn).CloseWrite,
			"FIN only":      func(c *tls.Conn) error { return c.NetConn().Close() },
		} {
			client := ts.send(version, tlsPoll)
			c := ts.awaitRequest()
			if closedByPeer(c.Conn) {
				t.Fatalf("%s: a waiting client counts as gone", name)
			}
			if err := leave(client); err != nil {
				t.Fatal(err)
			}
			ts.await(name+" is noticed", func() bool { return closedByPeer(c.Conn) })
			c.client.leave() // as watchClients does within a second
			ts.await("the poll ends", func() bool { return len(ts.server.waiting()) == 0 })
		}
	}
}

// The check for a disconnect decrypts the next request, which must not be lost.
func TestTLSPipelinedRequestSurvivesTheCheck(t *testing.T) {
	t.Parallel()
	ts := serveTLS(t, false)
	client := ts.send(tls.VersionTLS13, tlsPoll)
	c := ts.awaitRequest()
	ts.write(client, "GET /healthz HTTP/1.1\r\nHost: x\r\nPadding: "+strings.Repeat("x", 2*maxRequestHead)+"\r\n\r\n")
	secured := c.Conn.(*tlsConn)
	ts.await("the request is decrypted", func() bool {
		if closedByPeer(secured) {
			t.Fatal("a client that pipelines counts as gone")
		}
		secured.reading.Lock()
		defer secured.reading.Unlock()
		return len(secured.ahead) > 0
	})
	close(ts.respond)
	responses := bufio.NewReader(client)
	for range 2 {
		resp, err := http.ReadResponse(responses, nil)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%v, %v", resp, err)
		}
		resp.Body.Close()
	}
}

// A write that times out ends a TLS connection, so an outdated deadline must not reach it.
func TestTLSWriteDeadlineCanBeExtended(t *testing.T) {
	t.Parallel()
	ts := serveTLS(t, false)
	client := ts.send(tls.VersionTLS13, tlsPoll)
	if err := ts.awaitRequest().SetWriteDeadline(time.Unix(1, 0)); err != nil {
		t.Fatal(err)
	}
	close(ts.respond)
	ts.wantStatus(client, http.StatusOK)
}

func TestPlaintextOnTheTLSPortHasNoTLSState(t *testing.T) {
	t.Parallel()
	for allowed, status := range map[bool]int{false: http.StatusBadRequest, true: http.StatusOK} {
		ts := serveTLS(t, allowed)
		plain := ts.socket()
		ts.write(plain, tlsHealth)
		ts.wantStatus(plain, status)
		ts.wantStatus(ts.send(tls.VersionTLS13, tlsHealth), http.StatusOK)
		secured := 0
		ts.server.mu.Lock()
		for c := range ts.server.conns {
			if c.tlsState() != nil {
				secured++
			}
		}
		ts.server.mu.Unlock()
		if secured != 1 {
			t.Errorf("%d connections have a TLS state", secured)
		}
	}
}
