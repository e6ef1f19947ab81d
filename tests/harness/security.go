//go:build unix

package harness

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// Security holds the CAs and the admin token that the brokers of one test share.
type Security struct {
	Dir        string // as written by wasmill certs
	CAFile     string // verifies the brokers' HTTP ports
	AdminToken string
}

// NewSecurity creates CAs in a directory that the test removes.
func NewSecurity(tb testing.TB) *Security {
	tb.Helper()
	dir := filepath.Join(tb.TempDir(), "certs")
	s := &Security{Dir: dir, CAFile: filepath.Join(dir, "ca.pem"), AdminToken: rand.Text()}
	s.BrokerDir(tb, "127.0.0.1")
	return s
}

// issue runs wasmill certs, unless the certificate exists, and returns its directory.
func (s *Security) issue(tb testing.TB, kind, name string) string {
	tb.Helper()
	dir := filepath.Join(s.Dir, kind+"s", name)
	if _, err := os.Stat(dir); err != nil {
		if r := Run(tb, nil, "certs", "--dir", s.Dir, "--"+kind, name); r.Code != 0 {
			tb.Fatalf("wasmill certs: exit code %d: %s", r.Code, r.Stderr)
		}
	}
	return dir
}

// BrokerDir returns the value of --tls-dir for a broker on an IPv4 address or host name.
func (s *Security) BrokerDir(tb testing.TB, host string) string {
	tb.Helper()
	return s.issue(tb, "broker", host)
}

// ClientFiles returns the certificate and key files of the principal User:CN=name.
func (s *Security) ClientFiles(tb testing.TB, name string) (cert, key string) {
	tb.Helper()
	dir := s.issue(tb, "client", name)
	return filepath.Join(dir, "client.pem"), filepath.Join(dir, "client.key")
}

// TLS returns a client configuration that trusts the brokers and has no certificate.
func (s *Security) TLS(tb testing.TB) *tls.Config {
	tb.Helper()
	pool := x509.NewCertPool()
	if text, err := os.ReadFile(s.CAFile); err != nil || !pool.AppendCertsFromPEM(text) {
		tb.Fatalf("no CA in %s: %v", s.CAFile, err)
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: pool}
}

// ClientTLS is TLS with the certificate of the principal User:CN=name.
func (s *Security) ClientTLS(tb testing.TB, name string) *tls.Config {
	tb.Helper()
	pair, err := tls.LoadX509KeyPair(s.ClientFiles(tb, name))
	if err != nil {
		tb.Fatal(err)
	}
	config := s.TLS(tb)
	config.Certificates = []tls.Certificate{pair}
	return config
}

// HTTPClient returns a client that trusts the brokers and sends no credentials.
func (s *Security) HTTPClient(tb testing.TB) *http.Client {
	tb.Helper()
	transport := &http.Transport{TLSClientConfig: s.TLS(tb)}
	tb.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// apply returns o with TLS on both ports and --auth=on. The flags and variables of o override those.
func (s *Security) apply(tb testing.TB, o Options, address string) Options {
	tb.Helper()
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		tb.Fatal(err)
	}
	o.Args = slices.Concat([]string{"--tls-dir", s.BrokerDir(tb, host), "--auth=on"}, o.Args)
	o.Env = slices.Concat([]string{"WASMILL_ADMIN_TOKEN=" + s.AdminToken}, o.Env)
	return o
}
