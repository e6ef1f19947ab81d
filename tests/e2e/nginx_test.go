package e2e

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha1"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/tests/harness"
)

const nginxMain = `daemon off; master_process off; pid nginx.pid; events {}
http {
	access_log off;
	client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
	include wasmill.conf;
}`

// nginxProxy is nginx with docs/deploy/nginx.conf in front of a broker.
type nginxProxy struct {
	url    string
	client *http.Client
}

func startNginx(t *testing.T, program string, b *harness.Broker) nginxProxy {
	t.Helper()
	donor := httptest.NewTLSServer(nil) // provides a free port, a certificate and a client that trusts it
	donor.Close()
	dir, cert, address := t.TempDir(), donor.TLS.Certificates[0], donor.Listener.Addr().String()
	recipe := strings.NewReplacer("127.0.0.1:8640", strings.TrimPrefix(b.URL, "http://"), "listen 443", "listen "+address,
		"/etc/wasmill/tls", dir).Replace(string(must(os.ReadFile("../../docs/deploy/nginx.conf"))(t)))
	webhooks := regexp.MustCompile("(?s)```nginx\n(.*?)```").FindSubmatch(must(os.ReadFile("../../docs/sources.md"))(t))[1]
	recipe = strings.Replace(recipe, "location / {", string(webhooks)+"location / {", 1)
	key := must(x509.MarshalPKCS8PrivateKey(cert.PrivateKey))(t)
	for name, content := range map[string][]byte{
		"nginx.conf": []byte(nginxMain), "wasmill.conf": []byte(recipe),
		"cert.pem": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}),
		"key.pem":  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), program, "-p", dir, "-c", dir+"/nginx.conf", "-e", "stderr")
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })
	for ctx, tick := deadline(t), time.Tick(10*time.Millisecond); ctx.Err() == nil; <-tick {
		if c, err := net.Dial("tcp", address); err == nil {
			c.Close()
			return nginxProxy{donor.URL, donor.Client()}
		}
	}
	t.Fatal("nginx does not listen")
	return nginxProxy{}
}

func (p nginxProxy) open(t *testing.T, method, path string, body []byte, headers ...string) *http.Response {
	t.Helper()
	req := must(http.NewRequestWithContext(t.Context(), method, p.url+path, bytes.NewReader(body)))(t)
	req.Host = "broker.example.com"
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	return must(p.client.Do(req))(t)
}

func expectLine(t *testing.T, resp *http.Response, text string) {
	t.Helper()
	defer resp.Body.Close()
	var last string
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if last = lines.Text(); strings.Contains(last, text) && resp.StatusCode == http.StatusOK {
			return
		}
	}
	t.Errorf("%.80s: status %d without %q: %.300s", resp.Request.URL, resp.StatusCode, text, last)
}

func findNginx(t *testing.T) string {
	onPath, _ := exec.LookPath("nginx")
	inSbin, _ := exec.LookPath("/usr/sbin/nginx")
	program := cmp.Or(os.Getenv("WASMILL_TEST_NGINX"), onPath, inSbin)
	if program == "" {
		t.Skip("needs nginx")
	}
	return program
}

// Twilio signs the public URL, which the broker can rebuild only if the proxy passes the host.
func TestNginxPassesTwilioMessages(t *testing.T) {
	program := findNginx(t)
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	topic(t, b.Client(t), "events", 1)
	putSource(t, b.Client(t), "sms", api.SourceSpec{Scheme: api.SchemeTwilio})
	const path = api.WebhookPath + "sms"
	expectLine(t, startNginx(t, program, b).open(t, "POST", path, []byte("Body=hi"), "Content-Type", "application/x-www-form-urlencoded",
		"X-Twilio-Signature", base64MAC(sha1.New, "https://broker.example.com"+path+"Bodyhi")), "<Response/>")
}

func TestNginxRecipe(t *testing.T) {
	program := findNginx(t)
	if testing.Short() {
		t.Skip("takes a minute")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{Args: []string{"--advertise", "https://broker.example.com"}})
	for _, name := range []string{"idle", "bulk"} {
		topic(t, b.Client(t), name, 1)
	}
	p := startNginx(t, program, b)
	p.client.Timeout = patience
	const idle, bulk = "/v1/topics/idle/records", "/v1/topics/bulk/records"
	lines, events := p.open(t, "GET", idle+"?follow", nil), p.open(t, "GET", idle, nil, "Accept", typeSSE)

	expectLine(t, p.open(t, "GET", "/ui/topics/idle", nil), `src="/ui/assets/`)
	expectLine(t, p.open(t, "GET", "/v1/topics", nil, "Origin", "https://broker.example.com"), `"idle"`) // as the console does

	line := []byte(`{"value":"` + strings.Repeat("x", 1000) + `"}` + "\n")
	expectLine(t, p.open(t, "POST", bulk, bytes.Repeat(line, 20_000), "Content-Type", typeNDJSON), `"count":20000`)
	expectLine(t, p.open(t, "GET", bulk, nil, "Accept", typeNDJSON), `"offset":19999`)
	expectLine(t, p.open(t, "GET", bulk+"?limit=1&offset=0:"+strings.Repeat("0", 30_000), nil), `"next":"0:1"`)
	large := p.open(t, "POST", bulk, make([]byte, 33<<20), "Content-Type", typeBatches)
	refusal{code: errcode.RecordListTooLarge}.expect(t, answer{large.StatusCode, large.Header, must(io.ReadAll(large.Body))(t)})

	topic(t, b.Client(t), "events", 1)
	putSource(t, b.Client(t), "in", api.SourceSpec{})
	event := strings.Repeat("x", 500_000)
	signed := standardHeaders(t, hookSecret, "1", time.Now(), event)
	expectLine(t, p.open(t, "POST", api.WebhookPath+"in", []byte(event), signed...), `"stored"`)

	// The longest poll, during which both streams are idle, outlasts the default timeout of nginx.
	expectLine(t, p.open(t, "GET", idle+"?wait=60s", nil), `"records":[]`)
	expectLine(t, p.open(t, "POST", idle, []byte("x"), "Content-Type", "text/plain",
		"Wasmill-Header-trace_id", "1", "Wasmill-Header-app.id", "2"), `"count":1`)
	expectLine(t, lines, `"trace_id"`)
	expectLine(t, events, `"app.id"`)
}
