package outbound

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// simulateProxy replaces the network by pipes. The result receives the route of each connection.
func simulateProxy(d *Dialer) chan string {
	routes := make(chan string, 8)
	d.dial = func(_ context.Context, _, address string) (net.Conn, error) {
		near, far := net.Pipe()
		if address != "proxy.test:3128" {
			routes <- "direct " + address
			return near, nil
		}
		go func() {
			if r, err := http.ReadRequest(bufio.NewReader(far)); err == nil {
				routes <- r.Method + " " + r.RequestURI
				fmt.Fprint(far, "HTTP/1.1 200 OK\r\n\r\n")
			}
		}()
		return near, nil
	}
	return routes
}

func TestTheAllowListDecidesBehindAProxy(t *testing.T) {
	for _, tt := range []struct {
		allow, noProxy  string
		dns             bool
		resolves, route string
	}{
		{"a.test", "", false, "192.0.2.1", "CONNECT 192.0.2.1:80"},
		{"a.test", "", false, "2001:db8::1", "CONNECT [2001:db8::1]:80"},
		{"a.test", "", false, "127.0.0.1", ""},
		{"proxy.test", "a.test", true, "192.0.2.1", ""},
		{"a.test:443", "", true, "192.0.2.1", ""},
		{"a.test", "", true, "", "CONNECT a.test:80"},
		{"192.0.2.0/24", "", true, "198.51.100.1 192.0.2.1", "CONNECT 192.0.2.1:80"},
		{"a.test", "*.test", true, "192.0.2.1", "direct 192.0.2.1:80"},
		{"a.test", "*.test", true, "127.0.0.1", ""},
		{"a.test", "192.0.2.0/24", false, "192.0.2.1", "direct 192.0.2.1:80"},
		{"127.0.0.1", "", true, "127.0.0.1", "CONNECT 127.0.0.1:80"},
	} {
		d, _, _ := simulated(t, "", tt.resolves)
		routes := simulateProxy(d)
		must(0, d.Configure(Settings{Allow: []string{tt.allow}, Proxy: "http://proxy.test:3128", NoProxy: strings.Fields(tt.noProxy), ProxyDNS: tt.dns}))(t)
		_, err := d.DialContext(t.Context(), "tcp", "a.test:80")
		close(routes)
		if got := <-routes; got != tt.route || refused(err) != (got == "") {
			t.Errorf("%+v: the route is %q: %v", tt, got, err)
		}
	}
}

func TestTLSThroughAProxy(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }))
	defer server.Close()
	address := server.Listener.Addr().String()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("Authorization", r.Header.Get("Proxy-Authorization"))
		if _, password, _ := r.BasicAuth(); password != "p@ss" || r.Host != address {
			http.Error(w, password, http.StatusProxyAuthRequired)
			return
		}
		near, _, _ := http.NewResponseController(w).Hijack()
		defer near.Close()
		if far, err := net.Dial("tcp", address); err == nil {
			defer far.Close()
			fmt.Fprint(near, "HTTP/1.1 200 OK\r\n\r\n")
			go io.Copy(near, far)
			io.Copy(far, near)
		}
	}))
	defer proxy.Close()
	d := must(NewDialer(nil))(t)
	c := d.HTTPClient(HTTPOptions{TLS: server.Client().Transport.(*http.Transport).TLSClientConfig})
	defer c.CloseIdleConnections()
	get := func(password string) (*http.Response, error) {
		must(0, d.Configure(Settings{Allow: []string{address}, Proxy: fmt.Sprintf("http://ann:%s@%s", password, proxy.Listener.Addr())}))(t)
		return c.Get(server.URL)
	}
	if _, err := get("hunter2"); err == nil || !strings.Contains(err.Error(), "407") || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("with a wrong password: %v", err)
	}
	if r := must(get("p%40ss"))(t); r.StatusCode != http.StatusNoContent {
		t.Errorf("the status is %s", r.Status)
	}
	for _, text := range []string{"ann:hunter2@a.test", "http://ann:hunter2/@a.test", "socks5://ann:hunter2@a.test", "http://ann:1#hunter2@a.test"} {
		if err := (Settings{Proxy: text}).Validate(); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestAProxysRefusalHasItsReason(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "port denied for "+r.Header.Get("Proxy-Authorization"), http.StatusForbidden)
	}))
	defer proxy.Close()
	d, address := must(NewDialer(nil))(t), proxy.Listener.Addr().String()
	must(0, d.Configure(Settings{Allow: []string{address}, Proxy: "http://ann:hunter2@" + address}))(t)
	if _, err := d.DialContext(t.Context(), "tcp", address); err == nil || !strings.Contains(err.Error(), "Forbidden (port denied for [redacted]); check") {
		t.Errorf("got %v", err)
	}
}

func TestConfigureClosesTheConnectionsThatItRevokes(t *testing.T) {
	d, _, _ := simulated(t, "*.test", "192.0.2.1")
	simulateProxy(d)
	conns := map[string]net.Conn{}
	for _, name := range []string{"kept", "removed", "proxied"} {
		conns[name] = must(d.DialContext(t.Context(), "tcp", name+".test:80"))(t)
	}
	if err := d.Configure(Settings{Allow: []string{"*"}}); err == nil || len(d.open) != 3 {
		t.Fatalf("invalid settings leave %d connections: %v", len(d.open), err)
	}
	must(0, d.Configure(Settings{Allow: []string{"kept.test", "proxied.test"}, Proxy: "http://proxy.test:3128", NoProxy: []string{"kept.test", "removed.test"}}))(t)
	for name, c := range conns {
		if err := c.SetDeadline(time.Time{}); (err == nil) != (name == "kept") {
			t.Errorf("%s: %v", name, err)
		}
	}
	dial := d.dial
	d.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		must(0, d.Configure(Settings{}))(t)
		return dial(ctx, network, address)
	}
	if _, err := d.DialContext(t.Context(), "tcp", "kept.test:80"); !errors.Is(err, errReconfigured) || len(d.open) != 0 {
		t.Errorf("a revocation during the dial leaves %d connections: %v", len(d.open), err)
	}
}
