package cli

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// securedBroker serves TLS and requires credentials. One self-signed certificate, for CN=app, is its own, its CA and a
// valid client certificate.
type securedBroker struct{ url, ca, key, adminToken string }

func (s *securedBroker) createCertificate(t *testing.T) *tls.Config {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	noError(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "app"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotAfter: time.Now().AddDate(0, 0, 1),
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	noError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	noError(t, err)
	s.ca = newShell(t).file(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})))
	s.key = newShell(t).file(string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	config, err := env.Target{SavedContext: env.SavedContext{CA: s.ca, ClientCert: s.ca, ClientKey: s.key}}.TLSConfig()
	noError(t, err)
	config.ClientCAs, config.ClientAuth = config.RootCAs, tls.VerifyClientCertIfGiven
	return config
}

func startSecured(t *testing.T, mode broker.AuthMode) securedBroker {
	t.Helper()
	s := securedBroker{adminToken: rand.Text()}
	config := s.createCertificate(t)
	logger := slog.New(slog.DiscardHandler)
	b, err := broker.Open(t.Context(), broker.Options{
		DataDir: t.TempDir(), Logger: logger, Version: "test",
		Auth: broker.AuthOptions{Mode: mode, AdminToken: s.adminToken},
	})
	noError(t, err)
	api, err := httpapi.New(httpapi.Options{Logger: logger}, b)
	noError(t, err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	served := make(chan error, 1)
	go func() { served <- api.ServeTLS(ln, httpapi.TLSOptions{Config: config}) }()
	t.Cleanup(func() {
		noError(t, errors.Join(api.Shutdown(context.Background()), <-served, b.Close(context.Background())))
	})
	s.url = "https://" + ln.Addr().String()
	return s
}

// shell runs commands with its own configuration directory and variables.
type shell struct {
	*testing.T
	env map[string]string
}

func newShell(t *testing.T) shell {
	return shell{t, map[string]string{"XDG_CONFIG_HOME": t.TempDir()}}
}

// adminShell is logged in as the superuser, in the context "main".
func adminShell(t *testing.T, b securedBroker) shell {
	t.Helper()
	s := newShell(t)
	s.ok(b.adminToken+"\n", "login --context main --server", b.url, "--ca", b.ca)
	return s
}

func (s shell) getenv(name string) string { return s.env[name] }

// with returns a shell that has one more variable.
func (s shell) with(name, value string) shell {
	s.env = maps.Clone(s.env)
	s.env[name] = value
	return s
}

// run splits line at blanks and appends more.
func (s shell) run(stdin, line string, more ...string) result {
	var out, errs bytes.Buffer
	streams := Streams{In: strings.NewReader(stdin), Out: &out, Err: &errs, Getenv: s.getenv}
	code := Run(s.Context(), streams, "test", append(strings.Fields(line), more...))
	return result{code, out.String(), errs.String()}
}

func (s shell) ok(stdin, line string, more ...string) string {
	s.Helper()
	return s.expect(exit.OK, "", stdin, line, more...)
}

// expect checks the exit code, and that the output or the error contains text. It returns the output.
func (s shell) expect(code int, text, stdin, line string, more ...string) string {
	s.Helper()
	r := s.run(stdin, line, more...)
	if r.code != code || !strings.Contains(r.out+r.err, text) {
		s.Fatalf("wasmill %s %q: want exit code %d and %q, got %d:\n%s%s", line, more, code, text, r.code, r.out, r.err)
	}
	return r.out
}

func (s shell) file(content string) string {
	name := filepath.Join(s.TempDir(), "file")
	noError(s.T, os.WriteFile(name, []byte(content), 0o600))
	return name
}

// as returns a shell with a new token of the principal.
func (s shell) as(principal string) shell {
	s.Helper()
	return s.with("WASMILL_TOKEN", s.ok("", "token create", principal))
}

func (s shell) contextFile() string {
	return string(env.FindContextFile(s.getenv))
}

func (s shell) stored() (text string, saved env.SavedContexts) {
	s.Helper()
	raw, err := os.ReadFile(s.contextFile())
	noError(s.T, errors.Join(err, json.Unmarshal(raw, &saved)))
	return string(raw), saved
}

func TestAnalystReadsOnlyTheView(t *testing.T) {
	t.Parallel()
	admin := adminShell(t, startSecured(t, broker.AuthOn))
	admin.ok("", "topic create orders -p 2")
	admin.ok("", "module push mask", admin.file(string(wasmtest.Commands(0))))
	admin.ok("", "view create masked --topic orders --stage mask")
	admin.ok("", "acl grant ingest --operation write --topic ord*")
	admin.expect(exit.OK, "User:analyst", "", "acl grant analyst --role consumer --view masked")
	ingest, analyst := admin.as("ingest"), admin.as("analyst")

	ingest.ok("drop me\n1\n", "produce orders")
	ingest.expect(exit.Refused, "wasmill acl grant", "", "consume orders")
	for _, line := range []string{"consume masked", "consume --view masked", "consume masked --tail 5"} {
		if out := analyst.ok("", line); out != "1\n" {
			t.Errorf("%s: %q", line, out)
		}
	}
	analyst.expect(exit.OK, "1", "", "count masked")
	analyst.expect(exit.OK, "masked", "", "view get masked")
	analyst.expect(exit.Refused, "TOPIC_AUTHORIZATION_FAILED", "", "consume orders --follow")
	analyst.expect(exit.Refused, "TOPIC_AUTHORIZATION_FAILED", "1\n", "produce orders")
	analyst.expect(exit.Refused, "AUTHORIZATION_FAILED", "", "token create admin")
	analyst.expect(exit.OK, "yes", "", "can-i read view masked")
	analyst.expect(exit.Failure, `"allowed": false`, "", "can-i read topic orders --json")
	admin.expect(exit.Failure, "no", "", "can-i read topic orders --as analyst")

	admin.ok("", "acl deny analyst --operation read --view *")
	analyst.expect(exit.Refused, "AUTHORIZATION_FAILED", "", "consume masked")
	admin.ok("", "acl revoke analyst --operation read --view * --deny")
	analyst.ok("", "consume masked")
	admin.ok("", "acl revoke analyst --all")
	analyst.expect(exit.Refused, "AUTHORIZATION_FAILED", "", "consume masked")
	admin.expect(exit.NotFound, "User:analyst", "", "acl revoke analyst --all")
	admin.expect(exit.OK, "prefixed", "", "acl list ingest")

	admin.ok("", "pipeline set orders --stage mask")
	admin.ok("", "acl grant nagios --role monitor")
	admin.as("nagios").expect(exit.OK, "Problems     none", "", "status")
}

func TestLoginAndLogout(t *testing.T) {
	t.Parallel()
	b := startSecured(t, broker.AuthOn)
	admin, alice, password := adminShell(t, b), newShell(t), " pass "+rand.Text()
	admin.ok(password+"\r\n", "user create alice")
	admin.expect(exit.Failure, "already exists", "another password", "user create alice")
	admin.expect(exit.NotFound, "user create", "another password", "user passwd bob")

	alice.expect(exit.Unavailable, "--ca", password, "login --user alice --server", b.url)
	alice.expect(exit.Refused, "Nothing was stored", "wrong password", "login --user alice --server", b.url, "--ca", b.ca)
	out := alice.ok(password+"\n", "login --json --user alice --expires 2d --server", b.url, "--ca", b.ca)
	text, saved := alice.stored()
	token := saved.Contexts[saved.Current].Token
	if out += alice.ok("", "context list") + alice.ok("", "context list --json"); strings.Contains(out, token) {
		t.Errorf("the output has the token %q:\n%s", token, out)
	}
	if strings.Contains(text, password) {
		t.Errorf("the password is stored:\n%s", text)
	}
	if info, err := os.Stat(alice.contextFile()); err != nil || info.Mode() != 0o600 && runtime.GOOS != "windows" {
		t.Errorf("context file: %v, %v", info, err)
	}
	alice.expect(exit.OK, "Expires", "", "whoami")

	alice.ok("", "logout")
	alice.expect(exit.Refused, "wasmill login", "", "topic list")
	alice.with("WASMILL_TOKEN", token).expect(exit.Refused, "AUTHENTICATION_FAILED", "", "topic list")
	admin.ok("", "user passwd alice --password-file", admin.file("a new password\n"))
	alice.ok("a new password", "login --user alice") // the context has kept the server and the CA
	admin.ok("", "user delete alice")
	alice.ok("", "logout")

	admin.ok("", "logout") // a token that login did not create stays valid
	admin.with("WASMILL_TOKEN", b.adminToken).expect(exit.OK, `"users": []`, "", "user list --json")

	alice.ok("", "login --client-cert", b.ca, "--client-key", b.key)
	alice.expect(exit.OK, "User:CN=app", "", "whoami")
}

func TestLoginNeedsVerifiedCredentials(t *testing.T) {
	t.Parallel()
	s, b := newShell(t), startSecured(t, broker.AuthLog)
	s.expect(exit.Failure, "without authentication", "token", "login --server", server)
	if r := s.run("invalid", "login --server", b.url, "--ca", b.ca); r.code == exit.OK {
		t.Errorf("an invalid token in log mode: %+v", r)
	}
	s.expect(exit.OK, `"contexts": []`, "", "context list --json")
}

func TestCopyUsesSeparateCredentials(t *testing.T) {
	t.Parallel()
	from, to := startSecured(t, broker.AuthOn), startSecured(t, broker.AuthOn)
	s := adminShell(t, from)
	s.ok("", "topic create t")
	s.ok("1\n", "produce t")
	s.ok(to.adminToken, "login --context other --server", to.url, "--ca", to.ca)
	s.ok("", "topic create t")
	s.ok("", "context use main")

	s.ok("", "copy t t --to-context other")
	s.ok("", "copy t t --to-server", to.url, "--to-ca", to.ca, "--to-token-file", s.file(to.adminToken))
	s.with("WASMILL_TO_TOKEN", to.adminToken).ok("", "copy t t --to-server", to.url, "--to-ca", to.ca)
	s.expect(exit.OK, "1\n1\n1\n", "", "consume t --context other")
	s.expect(exit.Usage, "--to-server", "", "copy t t --to-token-file", s.file(to.adminToken))

	// The source's token would be valid at this destination, if it were sent.
	bare := newShell(t).with("WASMILL_SERVER", from.url).with("WASMILL_CA", from.ca).
		with("WASMILL_TOKEN", from.adminToken)
	bare.expect(exit.Refused, "AUTHENTICATION_FAILED", "", "copy t t --to-server", from.url, "--to-ca", from.ca)
}

func TestTokensQuotasAndBench(t *testing.T) {
	t.Parallel()
	admin := adminShell(t, startSecured(t, broker.AuthOn))
	var token client.Token
	out := admin.ok("", "token create app --expires 30d --json --description", "a b")
	noError(t, json.Unmarshal([]byte(out), &token))
	if days := token.ExpiresAt.Sub(token.CreatedAt).Hours() / 24; days < 29.9 || days > 30.1 {
		t.Errorf("the token lasts %v days", days)
	}
	file := admin.file(token.Token + "\n")
	admin.expect(exit.OK, "User:app", "", "whoami --token-file", file)
	if out := admin.expect(exit.OK, token.ID, "", "token list"); strings.Contains(out, token.Token) {
		t.Errorf("token list shows the token:\n%s", out)
	}
	admin.ok("", "token revoke", token.ID)
	admin.expect(exit.Refused, "AUTHENTICATION_FAILED", "", "whoami --token-file", file)

	admin.ok("", "quota set app --produce-bytes 1MiB --requests 5 --connections 3")
	admin.ok("", "quota set app --requests 0 --fuel 9")
	var list struct{ Quotas []client.Quota }
	noError(t, json.Unmarshal([]byte(admin.ok("", "quota list --json")), &list))
	want := client.QuotaLimits{ProduceBytesPerSecond: 1 << 20, FuelPerSecond: 9, Connections: 3}
	if len(list.Quotas) != 1 || list.Quotas[0].QuotaLimits != want {
		t.Errorf("quotas: %+v", list)
	}
	admin.ok("", "quota delete app")
	admin.expect(exit.OK, "No quotas", "", "quota list")
	admin.expect(exit.OK, "consumer: ", "", "acl roles")
	admin.expect(exit.OK, "fetch", "", "bench --duration 50ms -c 1 -p 1 --flush relaxed")
}

func TestSecretCommands(t *testing.T) {
	t.Parallel()
	admin := adminShell(t, startSecured(t, broker.AuthOn))
	admin.ok("a secret value\n", "secret set key")
	admin.expect(exit.Failure, "UTF-8", "not text \xff", "secret set key")
	admin.expect(exit.Usage, "empty", "\n", "secret set key")
	if out := admin.expect(exit.OK, "key", "", "secret list --json"); strings.Contains(out, "a secret value") {
		t.Errorf("secret list shows the value:\n%s", out)
	}
	admin.ok("", "secret delete key")
	admin.expect(exit.NotFound, "key", "", "secret delete key")
}

func TestSecurityUsageErrors(t *testing.T) {
	s := newShell(t).with("WASMILL_SERVER", server)
	for line, want := range map[string]string{
		"acl grant a --topic t":                           "either --role or --operation",
		"acl grant a --role r --operation read --topic t": "either --role or --operation",
		"acl grant a --operation read":                    "specify a resource",
		"acl grant a --role admin --topic=":               "name is empty",
		"acl revoke a --all --topic t":                    "cannot be combined",
		"can-i read topic t --as=":                        "needs a principal",
		"token create a --expires 0":                      "positive duration",
		"token create a --expires 999999999d":             "positive duration",
		"quota set a":                                     "at least one limit",
		"login --expires 1h":                              "need --user",
		"login":                                           "it is empty",
		"logout":                                          "no context",
		"whoami --token-file /does/not/exist":             "read the token",
		"whoami --ca security_test.go":                    "no PEM certificate",
		"whoami --client-cert security_test.go":           "client certificate",
		"whoami --token-file " + s.file("two\nwords\n"):   "one word",
	} {
		if r := s.run("", line); r.code == exit.OK || !strings.Contains(r.err, want) {
			t.Errorf("%s: want %q, got %+v", line, want, r)
		}
	}
}

func TestMissingAndDeletedContexts(t *testing.T) {
	s := newShell(t)
	noError(t, env.FindContextFile(s.getenv).Update(func(saved *env.SavedContexts) error {
		saved.Current = "a"
		saved.Contexts["a"] = env.SavedContext{Servers: []string{"https://a1", "https://a2"}, Token: "A", CA: "a.pem"}
		saved.Contexts["b"] = env.SavedContext{Servers: []string{"https://b"}, Token: "B"}
		return nil
	}))
	s.expect(exit.NotFound, "context list", "", "context use c")
	s.with("WASMILL_SERVER", server).expect(exit.NotFound, `context "c"`, "", "topic list --context c")
	s.ok("", "context delete a")
	if _, saved := s.stored(); saved.Current != "" || len(saved.Contexts) != 1 {
		t.Errorf("after the deletion: %+v", saved)
	}
}
