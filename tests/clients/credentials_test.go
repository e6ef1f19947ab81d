//go:build unix

package clients

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func (e *env) access() *client.Security { return client.NewSecurity(e.admin) }

// token creates a token for User:app.
func (e *env) token() *client.Token {
	e.Helper()
	token, err := e.access().CreateToken(e.ctx, client.TokenSpec{Principal: "User:app"})
	e.must(nil, err)
	return token
}

// allow adds ACLs for User:app. Each has the form "operation type name".
func (e *env) allow(rules ...string) (acls []client.ACL) {
	e.Helper()
	for _, rule := range rules {
		f := strings.Fields(rule)
		acls = append(acls, client.ACL{Principal: "User:app", Operation: f[0], ResourceType: f[1], Name: f[2]})
	}
	e.must(e.access().CreateACLs(e.ctx, acls...))
	return acls
}

func TestKindsOfCredentials(t *testing.T) {
	conformSecured(t, func(e *env) {
		password := "pä:ss " + rand.Text()
		e.must(e.access().PutUser(e.ctx, "alice", password))
		token := e.token().Token
		cert, key := e.security.ClientFiles(e, "app")
		for _, c := range []struct {
			job
			want string
		}{
			{job{Token: token + "\n"}, "User:app"},
			{job{Tokens: []string{token}}, "User:app"},
			{job{Username: "alice", Password: password}, "User:alice"},
			{job{CertFile: cert, KeyFile: key}, "User:CN=app"},
		} {
			c.Op, c.Server = "whoami", e.broker.URL
			e.equal("principal", e.ok(c.job, nil).Outcomes, []string{c.want})
		}
	})
}

func TestSecurityCalls(t *testing.T) {
	conformSecured(t, func(e *env) {
		res := e.ok(job{Op: "security", Server: e.broker.URL, Token: e.security.AdminToken}, nil)
		e.equal("results", res.Outcomes, []string{"u", "User:u", "read", "7", "s", "consumer", "true"})
		s := e.access()
		e.equal("users, ACLs, quotas and secrets left", []int{
			len(got(s.Users(e.ctx))), len(got(s.ACLs(e.ctx, ""))), len(got(s.Quotas(e.ctx))), len(got(s.Secrets(e.ctx))),
		}, []int{0, 0, 0, 0})
	})
}

// The op "new" makes no connection.
func TestUnsafeCredentialsAreRefused(t *testing.T) {
	conform(t, func(e *env) {
		const secret = "not-to-be-printed"
		for _, c := range []struct {
			job
			want string
		}{
			{job{Server: "http://broker.invalid", Username: "u", Password: secret}, "unencrypted"},
			{job{Server: "https://a.invalid,http://127.0.0.1.invalid", Username: "u", Password: secret}, "unencrypted"},
			{job{Server: "http://u:" + secret + "@broker.invalid"}, ""},
			{job{Token: secret + "\r\nX-Injected: 1"}, "one word"},
			{job{Token: secret, Username: "u", Password: secret}, "a token"},
			{job{Username: "u:v", Password: secret}, "colon"},
			{job{Password: secret}, "user name"},
		} {
			c.Op = "new"
			res := e.run(c.job, nil)
			shown := strings.ReplaceAll(res.Printed, c.Server, "") // the Go driver prints its options
			if res.Error == "" || !strings.Contains(res.Error, c.want) || strings.Contains(res.Error+shown, secret) {
				e.Errorf("%+v: %s\n%s", c.job, res.Error, res.Printed)
			}
		}
		const safe = "https://broker.invalid,http://localhost,http://[::1]"
		e.ok(job{Op: "new", Server: safe, Username: "u", Password: secret}, nil)
	})
}

func TestCredentialsAreNotPrinted(t *testing.T) {
	conform(t, func(e *env) {
		secret := rand.Text()
		basic := base64.StdEncoding.EncodeToString([]byte("u:" + secret))
		quote := func(x *exchange) *response {
			return page(400, "text/plain", strings.Repeat("x", 130)+x.Header.Get("Authorization"))(x)
		}
		redirect := func(x *exchange) *response {
			_, credential, _ := strings.Cut(x.Header.Get("Authorization"), " ")
			return &response{status: 302, header: http.Header{"Location": {"/login?as=" + credential}}}
		}
		for _, f := range []fault{quote, redirect, loseResponse} {
			e.proxy.inject(f)
			for _, j := range []job{{Token: secret}, {Tokens: []string{secret}}, {Username: "u", Password: secret}} {
				j.Op, j.NoRetry, j.Records = "write", true, inputs("x")
				res := e.run(j, nil)
				if res.Printed == "" || strings.Contains(res.Printed, secret[:10]) || strings.Contains(res.Printed, basic[:14]) {
					e.Errorf("no error, or it shows %s or %s:\n%s", secret, basic, res.Printed)
				}
			}
		}
	})
}

func TestCredentialsStayWithTheConfiguredServers(t *testing.T) {
	conformSecured(t, func(e *env) {
		e.topic("t", 1)
		e.allow("write topic t")
		write := job{Op: "write", Token: e.token().Token, Records: inputs("x")}
		e.proxy.inject(func(x *exchange) *response {
			return &response{status: 307, header: http.Header{"Location": {e.tlsProxy.URL + x.RequestURI}}}
		})
		e.equal("redirect", []any{e.run(write, nil).Error, e.tlsProxy.requests.Load()}, []any{"HTTP_307", int64(0)})
		if write.Server = e.proxy.URL + "," + e.tlsProxy.URL; e.driver != "go" {
			e.equal("redirect to a configured server", e.ok(write, nil).Outcomes, []string{"0:0"})
		}

		before := e.proxy.requests.Load()
		e.tlsProxy.inject(edit(func(r *response) { r.header.Set("Wasmill-Leader", e.proxy.URL) }))
		records := inputs(numbers(100)...)
		e.ok(job{Op: "produce", Server: e.tlsProxy.URL, Token: write.Token, Records: records, Bytes: 500}, nil)
		e.equal("plaintext requests", e.proxy.requests.Load(), before)
	})
}

func TestUntrustedCertificateIsNotRetried(t *testing.T) {
	conform(t, func(e *env) {
		var connections atomic.Int32
		untrusted := e.newProxy(func(h http.Handler) *httptest.Server {
			s := httptest.NewUnstartedServer(h)
			s.Config.ErrorLog = log.New(io.Discard, "", 0)
			s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
				if state == http.StateNew {
					connections.Add(1)
				}
			}
			s.StartTLS()
			return s
		})
		list := job{Op: "list", Server: untrusted.URL, CAFile: harness.NewSecurity(e).CAFile}
		res := e.run(list, nil)
		e.equal("error and connections", fmt.Sprint(res.Error, connections.Load()), "UNREACHABLE1")
		list.Server += "," + e.proxy.URL
		e.ok(list, nil)
	})
}

func TestExpiredTokenIsRenewed(t *testing.T) {
	conformSecured(t, func(e *env) {
		e.topic("t", 1)
		e.allow("all topic t", "all transactional_id p")
		// expiring returns two tokens. The first is revoked just before the third write.
		expiring := func() []string {
			first, writes := e.token(), new(atomic.Int32)
			e.proxy.inject(on("/records", func(x *exchange) *response {
				if writes.Add(1) == 3 {
					e.must(nil, e.access().RevokeToken(e.ctx, first.ID))
				}
				return forward(x)
			}))
			return []string{first.Token, e.token().Token}
		}
		all := numbers(505)
		res := e.ok(job{Op: "produce", Tokens: expiring(), Records: inputs(all[:500]...), Bytes: 500}, nil)
		e.equal("outcomes and calls", []any{res.Outcomes, res.TokenCalls}, []any{sequence("0:%d", 500), 2})
		transact := job{Op: "transact", Tokens: expiring()}
		for _, value := range all[500:] {
			transact.Transactions = append(transact.Transactions, inputs(value))
		}
		e.equal("calls", e.ok(transact, nil).TokenCalls, 2)
		e.equal("stored", values(e.stored("t")), all)

		e.proxy.inject(forward)
		res = e.ok(job{Op: "describe", Tokens: []string{"expired", e.token().Token}}, nil)
		e.equal("calls for concurrent requests", res.TokenCalls, 2)
		res = e.run(job{Op: "consume", Follow: true, Tokens: []string{"expired", "invalid", "unused"}}, nil)
		e.equal("second refusal", []any{res.Error, res.TokenCalls}, []any{"AUTHENTICATION_FAILED", 2})
		res = e.run(job{Op: "consume", Follow: true, Tokens: []string{"expired"}}, nil)
		e.equal("failed callback", []any{res.Error, res.TokenCalls}, []any{"TOKEN_UNAVAILABLE", 2})
	})
}
