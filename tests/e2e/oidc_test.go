package e2e

import (
	"bufio"
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// identityProvider is a running tests/oidcprovider.
type identityProvider struct {
	issuer string
	http   *http.Client
	stop   func()
}

func startIdentityProvider(t *testing.T, s *harness.Security) *identityProvider {
	t.Helper()
	binary, dir := filepath.Join(t.TempDir(), "provider"), s.BrokerDir(t, "127.0.0.1")
	if out, err := exec.CommandContext(t.Context(), "go", "-C", "../oidcprovider", "build", "-o", binary, ".").CombinedOutput(); err != nil {
		t.Fatalf("build the provider: %v\n%s", err, out)
	}
	cmd := exec.Command(binary, "-cert", filepath.Join(dir, "tls.pem"), "-key", filepath.Join(dir, "tls.key"))
	cmd.Stderr = os.Stderr
	in, out := must(cmd.StdinPipe())(t), must(cmd.StdoutPipe())(t)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p := &identityProvider{http: s.HTTPClient(t), stop: sync.OnceFunc(func() {
		in.Close()
		if err := cmd.Wait(); err != nil {
			t.Error(err)
		}
	})}
	t.Cleanup(p.stop)
	p.issuer = strings.TrimSpace(must(bufio.NewReader(out).ReadString('\n'))(t))
	return p
}

func (p *identityProvider) post(t *testing.T, path string, form url.Values) *http.Response {
	t.Helper()
	req := must(http.NewRequestWithContext(deadline(t), http.MethodPost, p.issuer+path, strings.NewReader(form.Encode())))(t)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return must(p.http.Do(req))(t)
}

// token runs the client credentials grant.
func (p *identityProvider) token(t *testing.T, subject, scope string) string {
	t.Helper()
	resp := p.post(t, "/oauth/token", url.Values{
		"grant_type": {"client_credentials"}, "client_id": {subject}, "client_secret": {"any"}, "scope": {scope},
	})
	defer resp.Body.Close()
	var body map[string]any
	err := json.NewDecoder(resp.Body).Decode(&body)
	token, _ := body["access_token"].(string)
	if token == "" {
		t.Fatalf("no token in %v: %v", body, err)
	}
	return token
}

func TestOIDC(t *testing.T) {
	if testing.Short() {
		t.Skip("builds an identity provider; make test-full runs it")
	}
	t.Parallel()
	s := harness.NewSecurity(t)
	provider := startIdentityProvider(t, s)
	b := harness.Start(t, harness.Options{
		Security: s, Args: []string{"--oidc-issuer", provider.issuer, "--oidc-audience", "wasmill", "--oidc-ca", s.CAFile},
	})
	admin := b.Client(t)
	for _, name := range []string{"masked", "raw"} {
		topic(t, admin, name, 1)
		produce(t, admin, name, 0, "in "+name)
	}
	must(client.NewSecurity(admin).CreateACLs(deadline(t),
		client.ACL{Principal: "Group:analysts", Operation: "read", ResourceType: "topic", Name: "masked"}))(t)
	read := func(token, name string) answer {
		t.Helper()
		got, _, err := getAs(t, s.TLS(t), token, b.URL+"/v1/topics/"+name+"/partitions/0/records?offset=0")
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	wantRead := func(token string) {
		t.Helper()
		if got := read(token, "masked"); !strings.Contains(string(got.Body), "in masked") {
			t.Fatalf("status %d: %s", got.Status, got.Body)
		}
	}
	const analyst = "aud:wasmill group:analysts"
	alice, unused := provider.token(t, "alice", analyst), provider.token(t, "bob", analyst)
	who := must(client.NewSecurity(b.ClientWith(t, client.Options{Token: alice})).WhoAmI(deadline(t)))(t)
	if who.Principal != "User:oidc:alice" || !slices.Equal(who.Groups, []string{"Group:analysts"}) {
		t.Errorf("identity: %+v", who)
	}
	wantRead(alice)
	refusal{code: errcode.TopicAuthorizationFailed}.expect(t, read(alice, "raw"))
	refusal{code: errcode.TopicAuthorizationFailed}.expect(t, read(provider.token(t, "admin", "aud:wasmill"), "masked"))
	refusal{code: errcode.AuthenticationFailed}.expect(t, read(provider.token(t, "alice", "aud:other group:analysts"), "masked"))

	metrics, _, err := getAs(t, s.TLS(t), s.AdminToken, b.URL+"/metrics")
	for _, want := range []string{"wasmill_auth_failures_total 1\n", "wasmill_auth_denials_total 2\n"} {
		if !strings.Contains(string(metrics.Body), want) {
			t.Errorf("the metrics lack %q: %v", want, err)
		}
	}

	provider.post(t, "/rotate", nil).Body.Close()
	wantRead(provider.token(t, "alice", analyst))
	refusal{code: errcode.AuthenticationFailed}.expect(t, read(unused, "masked"))

	beforeOutage := provider.token(t, "carol", analyst)
	provider.stop()
	wantRead(beforeOutage)
	b.Stop(t)
	b = b.Restart(t)
	refusal{code: errcode.AuthenticationUnavailable}.expect(t, read(beforeOutage, "masked"))
	wantRead(s.AdminToken)
	if strings.Contains(b.Log(), beforeOutage) {
		t.Error("the log contains a token")
	}
}
