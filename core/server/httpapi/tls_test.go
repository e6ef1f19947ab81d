package httpapi

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/server/httpapi/apitest"
)

// tlsServer is a real broker's server with a second listener that has TLS. Its testServer uses the first.
type tlsServer struct {
	*testServer
	secureAddr string
	trust      *tls.Config
}

func serveTLS(t *testing.T, o Options, allowPlaintext bool) *tlsServer {
	t.Helper()
	donor := httptest.NewTLSServer(nil) // for its certificate
	donor.Close()
	o.Admission = admission.Default()
	ts := &tlsServer{testServer: serveRealWith(t, o), trust: donor.Client().Transport.(*http.Transport).TLSClientConfig}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ts.secureAddr = ln.Addr().String()
	served := make(chan error, 1)
	go func() {
		served <- ts.server.ServeTLS(ln, TLSOptions{Config: donor.TLS, AllowPlaintext: allowPlaintext})
	}()
	t.Cleanup(func() {
		ts.shutdown()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return ts
}

func (ts *tlsServer) createTopic() {
	ts.want(http.StatusCreated, ts.post("/v1/topics", mediaJSON, `{"name":"t"}`, "Connection", "close"))
}

// socket connects to the TLS port.
func (ts *tlsServer) socket() *net.TCPConn {
	return (&testServer{t: ts.t, addr: ts.secureAddr}).dial()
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

const tlsHealth = "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n"

func TestTLSConforms(t *testing.T) {
	t.Parallel()
	ts := serveTLS(t, Options{}, false)
	transport := &http.Transport{TLSClientConfig: ts.trust}
	defer transport.CloseIdleConnections()
	apitest.Conform(t, "https://"+ts.secureAddr, &http.Client{Transport: transport, Timeout: testTimeout})
}

func TestTLSPortAndPlaintext(t *testing.T) {
	t.Parallel()
	for _, allowed := range []bool{false, true} {
		ts := serveTLS(t, Options{}, allowed)
		plain := ts.socket()
		ts.write(plain, tlsHealth)
		if got := ts.readAnswer(plain); allowed {
			ts.want(http.StatusOK, got)
		} else if p := ts.wantCode(errcode.InvalidRequest, got); !strings.Contains(fmt.Sprint(p["detail"]), "https://") {
			t.Errorf("no remedy in %v", p)
		}
		ts.want(http.StatusOK, ts.readAnswer(ts.send(tls.VersionTLS13, tlsHealth)))
	}
}

func TestTLSStalledHandshake(t *testing.T) {
	t.Parallel()
	ts := serveTLS(t, Options{HeaderTimeout: time.Hour}, false)
	ts.write(ts.socket(), "\x16\x03\x01")
	ts.want(http.StatusOK, ts.readAnswer(ts.send(tls.VersionTLS13, tlsHealth)))

	ts = serveTLS(t, Options{HeaderTimeout: 10 * time.Millisecond}, false)
	for _, sent := range []string{"", "\x16\x03\x01"} {
		stalled := ts.socket()
		ts.write(stalled, sent)
		if _, err := io.ReadAll(stalled); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the connection stays open after %q", sent)
		}
	}
}

func TestTLSTruncatedUploadStoresNothing(t *testing.T) {
	t.Parallel()
	ts := serveTLS(t, Options{}, false)
	ts.createTopic()
	const line = `{"value":"half"}` + "\n"
	client := ts.send(tls.VersionTLS13, "POST /v1/topics/t/records HTTP/1.1\r\nHost: x\r\nContent-Type: "+mediaNDJSON+
		fmt.Sprintf("\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n", len(line), line))
	if err := client.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if got := ts.readAnswer(client); got.StatusCode == http.StatusOK {
		t.Errorf("half an upload was accepted: %s", got.body)
	}
	if got := ts.get("/v1/topics/t/partitions/0/records?offset=0"); strings.Contains(string(got.body), "half") {
		t.Errorf("half an upload was stored: %s", got.body)
	}
}

// HTTP/1.0 streams run on a hijacked connection.
func TestTLSStreams(t *testing.T) {
	t.Parallel()
	ts := serveTLS(t, Options{}, false)
	ts.createTopic()
	for _, protocol := range []string{"HTTP/1.0", "HTTP/1.1"} {
		client := ts.send(tls.VersionTLS13, "GET /v1/topics/t/partitions/0/records?offset=latest&follow=true "+protocol+
			"\r\nHost: x\r\nAccept: "+mediaNDJSON+"\r\n\r\n")
		resp, err := http.ReadResponse(bufio.NewReader(client), nil)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %v, %v", protocol, resp, err)
		}
		value := strings.Repeat("v", 100_000)
		ts.want(http.StatusOK, ts.post("/v1/topics/t/records", mediaNDJSON, `{"value":"`+value+`"}`))
		if line, err := bufio.NewReader(resp.Body).ReadString('\n'); err != nil || !strings.Contains(line, value) {
			t.Errorf("%s: %d bytes, %v", protocol, len(line), err)
		}
		if err := client.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, client); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: the stream outlives its client", protocol)
		}
		resp.Body.Close()
	}
}

func TestTLSConnectionLimit(t *testing.T) {
	ts := serveTLS(t, Options{MaxConnections: 1}, false)
	ts.want(http.StatusOK, ts.readAnswer(ts.send(tls.VersionTLS13, tlsHealth)))
	transport := &http.Transport{TLSClientConfig: ts.trust, DisableKeepAlives: true}
	ts.await("a refusal arrives", func() bool { // a slow handshake is closed without one
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+ts.secureAddr+"/healthz", nil)
		resp, err := transport.RoundTrip(req)
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		ts.wantCode(errcode.Overloaded, answer{resp, body})
		return true
	})
}
