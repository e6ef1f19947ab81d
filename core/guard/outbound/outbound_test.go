package outbound

import (
	"context"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func refused(err error) bool {
	return errcode.Is(err, errcode.OutboundNotAllowed) && strings.Contains(err.Error(), "--allow-outbound")
}

// simulated returns a dialer that touches no network. Every name resolves to the addresses, and each dial is recorded
// and fails.
func simulated(t *testing.T, allow, addresses string) (d *Dialer, dialed *[]string, lookups *int) {
	d, dialed, lookups = must(NewDialer(strings.Fields(allow)))(t), new([]string), new(int)
	d.resolve = func(context.Context, string, string) (resolved []netip.Addr, _ error) {
		*lookups++
		for _, text := range strings.Fields(addresses) {
			resolved = append(resolved, netip.MustParseAddr(text))
		}
		if resolved == nil {
			return nil, errors.New("no such host")
		}
		return resolved, nil
	}
	d.dial = func(_ context.Context, _, address string) (net.Conn, error) {
		*dialed = append(*dialed, address)
		return nil, io.ErrClosedPipe
	}
	return d, dialed, lookups
}

func TestOnlyAllowedAddressesAreDialed(t *testing.T) {
	for _, tt := range []struct{ allow, address, resolves, dialed string }{
		{"", "192.0.2.1:80", "", ""},
		{"", "a.test:80", "192.0.2.1", ""},
		{"192.0.2.0/24", "192.0.2.1:80", "", "192.0.2.1:80"},
		{"192.0.2.0/24", "198.51.100.1:80", "", ""},
		{"192.0.2.0/24", "[::ffff:192.0.2.1]:80", "", "192.0.2.1:80"},
		{"192.0.2.0/24", "a.test:80", "198.51.100.1 ::ffff:192.0.2.1 192.0.2.2", "192.0.2.1:80 192.0.2.2:80"},
		{"192.0.2.0/24:443", "192.0.2.1:80", "", ""},
		{"192.0.2.0/24:443", "192.0.2.1:443", "", "192.0.2.1:443"},
		{"2001:db8::/32", "[2001:db8::1]:80", "", "[2001:db8::1]:80"},
		{"[2001:db8::1]:443", "[2001:db8::1]:80", "", ""},
		{"::/0", "[::ffff:127.0.0.1]:80", "", ""},
		{"0.0.0.0/0", "0.0.0.0:80", "", ""},
		{"A.test", "a.TEST.:80", "10.0.0.1", "10.0.0.1:80"},
		{"a.test", "b.a.test:80", "192.0.2.1", ""},
		{"a.test", "192.0.2.1:80", "", ""},
		{"a.test:443", "a.test:80", "192.0.2.1", ""},
		{"*.a.test", "c.b.a.test:80", "192.0.2.1", "192.0.2.1:80"},
		{"*.a.test", "a.test:80", "192.0.2.1", ""},
		{"*.a.test", "evila.test:80", "192.0.2.1", ""},
		{"a.test", "a.test:80", "127.0.0.1 ::1 ::ffff:127.0.0.1 169.254.169.254 fe80::1 fd00:ec2::254 0.0.0.0", ""},
		{"a.test 127.0.0.1", "a.test:80", "127.0.0.1", "127.0.0.1:80"},
		{"localhost", "localhost:80", "192.0.2.1 127.0.0.1", "127.0.0.1:80"},
	} {
		d, dialed, lookups := simulated(t, tt.allow, tt.resolves)
		_, err := d.DialContext(t.Context(), "tcp", tt.address)
		if got := strings.Join(*dialed, " "); got != tt.dialed || refused(err) != (got == "") || *lookups > 1 {
			t.Errorf("%+v: dialed %q after %d lookups: %v", tt, got, *lookups, err)
		}
		if err := d.Check(t.Context(), tt.address); (err == nil) != (tt.dialed != "") {
			t.Errorf("%+v: Check returned %v", tt, err)
		}
	}
}

func TestNamesThatCannotBeResolved(t *testing.T) {
	d, _, lookups := simulated(t, "a.test", "")
	if err := d.Check(t.Context(), "b.test:80"); !refused(err) || *lookups != 0 {
		t.Errorf("an unlisted name: %v, after %d lookups", err, *lookups)
	}
	if err := d.Check(t.Context(), "a.test:80"); err != nil {
		t.Errorf("a listed name: %v", err)
	}
	d, _, _ = simulated(t, "192.0.2.0/24", "")
	if err := d.Check(t.Context(), "a.test:80"); !refused(err) {
		t.Errorf("a name that only a range could allow: %v", err)
	}
}

func TestInvalidAllowLists(t *testing.T) {
	for _, entry := range []string{"", "*", "http://a.test", "a.test/path", "a.test:0", "a.test:x", "10.0.0.0/33", "10.0.0", "a*.test", "u@a.test"} {
		if _, err := NewDialer([]string{entry}); err == nil {
			t.Errorf("%q is accepted", entry)
		}
	}
}

func TestHTTPClient(t *testing.T) {
	var redirected atomic.Bool
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/redirect":
			http.Redirect(w, r, "/target", http.StatusTemporaryRedirect)
		case "/endless":
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 4096))
			}
		default:
			redirected.Store(true)
		}
	}))
	defer server.Close()
	settings := &api.ClientTLS{CA: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))}
	if err := CheckTLS(settings); err != nil {
		t.Fatal(err)
	}
	get := func(path string, allow ...string) (*http.Response, error) {
		c := must(NewDialer(allow))(t).HTTPClient(HTTPOptions{TLS: must(TLSConfig(settings, nil))(t)})
		t.Cleanup(c.CloseIdleConnections)
		return c.Do(must(http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+path, nil))(t))
	}
	if _, err := get("/target"); !refused(err) {
		t.Errorf("with an empty list: %v", err)
	}
	r := must(get("/redirect", "127.0.0.1"))(t)
	if _, complete, err := ReadBody(r, 1000); r.StatusCode != http.StatusTemporaryRedirect || !complete || err != nil || redirected.Load() {
		t.Errorf("a redirect: status %d, %v; the target was reached: %t", r.StatusCode, err, redirected.Load())
	}
	if body, complete, err := ReadBody(must(get("/endless", "127.0.0.1"))(t), 1000); len(body) != 1000 || complete || err != nil {
		t.Errorf("an endless body: %d bytes, complete %t, %v", len(body), complete, err)
	}
}

func TestAdvertisedKafkaBrokersNeedPermission(t *testing.T) {
	cluster := must(kfake.NewCluster(kfake.NumBrokers(2), kfake.EnableSASL(), kfake.Superuser(api.SASLScramSHA512, "ann", "correct horse")))(t)
	defer cluster.Close()
	addresses := cluster.ListenAddrs()
	options := must(KafkaOptions(must(NewDialer(addresses[:1]))(t), api.KafkaConnection{
		Brokers: addresses[:1], SASL: &api.KafkaSASL{Mechanism: api.SASLScramSHA512, User: "ann", PasswordSecret: "password"},
	}, Secrets{"password": "correct horse"}, nil))(t)
	c := must(kgo.NewClient(options...))(t)
	defer c.Close()
	brokers := must(kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), c))(t).Brokers
	if len(brokers) != 2 {
		t.Fatalf("the cluster advertises %v", brokers)
	}
	for _, b := range brokers {
		_, err := c.Broker(int(b.NodeID)).Request(t.Context(), kmsg.NewPtrMetadataRequest())
		if listed := fmt.Sprint(b.Host, ":", b.Port) == addresses[0]; listed && err != nil || !listed && !refused(err) {
			t.Errorf("broker %d, listed %t: %v", b.NodeID, listed, err)
		}
	}
}

func TestDefinitionsWithCredentialsAreRefusedWithoutQuotingThem(t *testing.T) {
	var errs []error
	for _, text := range []string{
		"https://u:hunter2@a.test/", "https://hunter2@a.test", "https://a.test/?token=hunter2", "https://a.test/#hunter2",
		"https://u:hunter2 @a.test", "ftp://a.test/hunter2", "a.test/hunter2", "https://a.test:0/hunter2",
	} {
		_, err := ParseURL(text)
		errs = append(errs, err)
	}
	for _, suffix := range []string{"hunter2", ".evil.test/hunter2", "@evil.test/hunter2", ":1/hunter2", "/../hunter2", "/%2e%2e/hunter2", "/hunter2\n"} {
		_, err := WithSuffix(must(ParseURL("https://a.test"))(t), suffix)
		errs = append(errs, err)
	}
	errs = append(errs, CheckKafka(api.KafkaConnection{Brokers: []string{"u:hunter2@a.test:9092"}}),
		CheckKafka(api.KafkaConnection{Brokers: []string{"hunter2@a.test:9092"}}),
		CheckTLS(&api.ClientTLS{CA: "-----BEGIN PRIVATE KEY-----\nhunter2"}), CheckTLS(&api.ClientTLS{CA: "hunter2"}))
	for n, err := range errs {
		if !errcode.Is(err, errcode.InvalidRequest) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("case %d: %v", n, err)
		}
	}
	if u := must(WithSuffix(must(ParseURL("https://a.test/hooks/"))(t), "/x?k=v"))(t); u.String() != "https://a.test/hooks/x?k=v" {
		t.Errorf("the URL with a suffix is %s", u)
	}
}

func TestScrub(t *testing.T) {
	secrets := Secrets{"header": "Bearer tok3n-tok3n", "suffix": "/T1/path-t0ken?sig=a%2Bquery-t0ken", "password": `p"w&d`}
	leaks := []string{"tok3n", "t0ken", `w&d`, "w%26d", `w\u0026d`, "hunter2", base64.RawStdEncoding.EncodeToString([]byte(`p"w&d`))}
	for _, text := range []string{
		"invalid token tok3n-tok3n", "no route /T1/path-t0ken", "sig a+query-t0ken is wrong", `{"password":"p\"w\u0026d"}`,
		`p"w&d`, `"p\"w&d"`, url.QueryEscape(`p"w&d`), base64.StdEncoding.EncodeToString([]byte(`p"w&d`)),
		`Post "https://u:hunter2@a.test/hunter2?k=hunter2": EOF`,
	} {
		if got := secrets.Scrub(text); slices.ContainsFunc(leaks, func(leak string) bool { return strings.Contains(got, leak) }) {
			t.Errorf("%s became %s", text, got)
		}
	}
	cause := &url.Error{Op: "Post", URL: "https://a.test/x?k=hunter2", Err: notAllowed("a.test:443", "it")}
	const want = `OUTBOUND_NOT_ALLOWED: Post "https://a.test": the broker may not connect to a.test:443; add it to --allow-outbound on every broker`
	if err := secrets.ScrubError(cause); err.Error() != want || !errors.Is(err, cause) {
		t.Errorf("got %v", err)
	}
}
