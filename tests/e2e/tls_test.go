package e2e

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

// loopbackAddresses returns HTTP addresses that brokers can keep across restarts.
func loopbackAddresses(n int) (addresses []string) {
	network := launch.LoopbackNetwork()
	for i := range n {
		addresses = append(addresses, fmt.Sprintf("%s.%d:8640", network, i+1))
	}
	return addresses
}

// getAs sends a GET request over a new connection.
func getAs(t *testing.T, config *tls.Config, token, address string) (answer, *tls.ConnectionState, error) {
	t.Helper()
	req := must(http.NewRequestWithContext(deadline(t), http.MethodGet, address, nil))(t)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return answer{}, nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return answer{resp.StatusCode, resp.Header, body}, resp.TLS, err
}

// wantRefusedStart checks that a broker exits with an error that contains each text.
func wantRefusedStart(t *testing.T, o harness.Options, texts ...string) {
	t.Helper()
	b := harness.Launch(t, o)
	if b.Await(t) {
		t.Fatalf("the broker started with %q", o.Args)
	}
	b.Wait(t)
	for _, text := range texts {
		if b.ExitCode() == 0 || !strings.Contains(b.Log(), text) {
			t.Errorf("exit code %d, and no %q in:\n%s", b.ExitCode(), text, b.Log())
		}
	}
}

func TestTLSBrokerReloadsItsCertificate(t *testing.T) {
	t.Parallel()
	s := harness.NewSecurity(t)
	b := harness.Start(t, harness.Options{Security: s})
	c := b.Client(t)
	topic(t, c, "t", 1)
	produce(t, c, "t", 0, "before")
	if got := must(c.Cluster(deadline(t)))(t).Brokers[0].HTTP; got != b.URL || !strings.HasPrefix(got, "https://") {
		t.Errorf("the broker is ready on %s and advertises %s", b.URL, got)
	}
	plain, _, err := getAs(t, nil, "", strings.Replace(b.URL, "https", "http", 1)+"/healthz")
	if err != nil || !strings.Contains(string(plain.Body), "use https://") {
		t.Fatalf("plain HTTP: %s, %v", plain.Body, err)
	}
	refusal{code: errcode.InvalidRequest}.expect(t, plain)

	wantServed := func(name string) {
		t.Helper()
		metrics, state, err := getAs(t, s.TLS(t), s.AdminToken, b.URL+"/metrics")
		if err != nil {
			t.Fatal(err)
		}
		leaf := state.PeerCertificates[0]
		expiry := fmt.Sprintf(`wasmill_tls_certificate_expiry_timestamp_seconds{setting="tls-cert"} %v`, float64(leaf.NotAfter.Unix()))
		if leaf.Subject.CommonName != name || !strings.Contains(string(metrics.Body), expiry) {
			t.Fatalf("served %s, want %s; or the metrics lack %s", leaf.Subject, name, expiry)
		}
	}
	wantServed("127.0.0.1")
	if r := harness.Run(t, nil, "certs", "--dir", s.Dir, "--broker", "renewed", "--days", "7"); r.Code != 0 {
		t.Fatal(r.Stderr)
	}
	install := func(name string) {
		if err := os.Rename(filepath.Join(s.BrokerDir(t, "renewed"), name), filepath.Join(s.BrokerDir(t, "127.0.0.1"), name)); err != nil {
			t.Fatal(err)
		}
	}
	install("tls.pem") // the key does not match yet
	b.WaitLog(t, `cannot reload TLS files.*port=http`)
	wantServed("127.0.0.1")
	install("tls.key")
	b.WaitLog(t, `reloaded TLS files.*port=http`)
	wantServed("renewed")
	b.Signal(t, syscall.SIGHUP)
	b.WaitLog(t, `reloaded TLS files.*port=peer`)
	produce(t, c, "t", 0, "after")
	if strings.Contains(b.Log()+b.Stdout(), s.AdminToken) || strings.Contains(b.Log(), "unknown environment") {
		t.Errorf("the log mentions the admin token:\n%s", b.Log())
	}
}

func TestTLSClientCertificates(t *testing.T) {
	t.Parallel()
	s := harness.NewSecurity(t)
	stranger := harness.NewSecurity(t).ClientTLS(t, "app")
	stranger.RootCAs = s.TLS(t).RootCAs
	stranger.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &stranger.Certificates[0], nil
	}
	for _, required := range []bool{false, true} {
		b := harness.Start(t, harness.Options{Security: s, Args: []string{fmt.Sprint("--tls-require-client-cert=", required)}})
		for name, c := range map[string]struct {
			config   *tls.Config
			accepted bool
		}{"valid": {s.ClientTLS(t, "app"), true}, "none": {s.TLS(t), !required}, "of another CA": {stranger, false}} {
			if got, _, err := getAs(t, c.config, "", b.URL+"/healthz"); (got.Status == http.StatusOK) != c.accepted {
				t.Errorf("required %v, certificate %s: status %d, %v", required, name, got.Status, err)
			}
		}
	}
}

// All brokers start at once with one --join list, so they probe each other over TLS before the first founds the cluster.
func TestTLSClusterForms(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	s, addresses := harness.NewSecurity(t), loopbackAddresses(3)
	brokers := make([]*harness.Broker, len(addresses))
	for i, address := range slices.Backward(addresses) {
		brokers[i] = harness.Launch(t, harness.Options{
			Security: s, HTTP: address, Args: []string{"--join", strings.Join(addresses, ","), "--tls-require-client-cert"},
		})
	}
	for _, b := range brokers {
		b.WaitReady(t)
	}
	config := s.ClientTLS(t, "app")
	c := brokers[1].ClientWith(t, client.Options{TLS: config, Token: s.AdminToken})
	topic(t, c, "t", 3)
	awaitSound(t, c, 3)
	var leaders []string
	for partition := range int32(3) {
		produce(t, c, "t", partition, "v")
		got, _, err := getAs(t, config, s.AdminToken, fmt.Sprintf("%s/v1/topics/t/partitions/%d/records", brokers[0].URL, partition))
		if err != nil || got.Status != http.StatusOK {
			t.Fatalf("%+v, %v", got, err)
		}
		leaders = append(leaders, got.Header.Values("Wasmill-Leader")...)
	}
	if len(leaders) == 0 || slices.ContainsFunc(leaders, func(l string) bool { return !strings.HasPrefix(l, "https://") }) {
		t.Errorf("Wasmill-Leader: %q", leaders)
	}

	// The first broker, with an empty disk and the wrong TLS settings, must not found a second cluster.
	brokers[0].Stop(t)
	join := []string{"--join", strings.Join(addresses, ",")}
	wantRefusedStart(t, harness.Options{HTTP: addresses[0], Args: join}, "requires TLS")
	wantRefusedStart(t, harness.Options{HTTP: addresses[0], Args: join, Security: harness.NewSecurity(t)}, "Set --join-ca")
}

func TestAuthNeedsPeerTLS(t *testing.T) {
	t.Parallel()
	addresses := loopbackAddresses(2)
	lone := harness.Start(t, harness.Options{HTTP: addresses[0]})
	lone.Stop(t)
	lone = harness.Start(t, harness.Options{Data: lone.Data, HTTP: addresses[0], Args: []string{"--auth"}})
	if conn, err := net.Dial("tcp", net.JoinHostPort(must(url.Parse(lone.URL))(t).Hostname(), "8641")); err == nil {
		conn.Close()
		t.Error("a broker with --auth and no peer certificate opened its peer port")
	}
	lone.Stop(t)

	first := harness.Start(t, harness.Options{HTTP: addresses[0]})
	wantRefusedStart(t, harness.Options{Args: []string{"--auth", "--join", addresses[0]}}, "mutual TLS", "wasmill certs")
	second := harness.Start(t, harness.Options{HTTP: addresses[1], Args: []string{"--join", addresses[0]}})
	second.Stop(t)
	first.Stop(t)
	for _, b := range []*harness.Broker{first, second} {
		wantRefusedStart(t, harness.Options{Data: b.Data, Args: []string{"--auth"}}, "mutual TLS", "wasmill certs")
	}
}
