package httpapi

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
)

const adminToken = "admin-token-of-the-test"

// securedServer serves a real broker with authentication and a topic t.
type securedServer struct{ *testServer }

func serveSecured(t *testing.T) securedServer {
	t.Helper()
	memory := admission.Default()
	b := openBroker(t, broker.Options{Admission: memory, Auth: broker.AuthOptions{Mode: broker.AuthOn, AdminToken: adminToken}})
	s := securedServer{serveBroker(t, Options{Admission: memory}, b)}
	s.want(201, s.as(adminToken, "POST", "/v1/topics", `{"name":"t"}`))
	return s
}

func (s securedServer) as(token, method, path, body string) answer {
	s.t.Helper()
	return s.do(method, path, strings.NewReader(body), "Authorization", "Bearer "+token, "Content-Type", mediaJSON)
}

// developer returns a token of a new principal with the developer role.
func (s securedServer) developer(name string) string {
	s.t.Helper()
	s.want(200, s.as(adminToken, "POST", "/v1/acls", `{"acls":[{"principal":"User:`+name+`","role":"developer","name":"*"}]}`))
	return s.object(s.want(201, s.as(adminToken, "POST", "/v1/tokens", `{"principal":"User:`+name+`"}`)))["token"].(string)
}

func basic(credentials string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(credentials))
}

func TestBadCredentialsAreRefusedBeforeTheBody(t *testing.T) {
	t.Parallel()
	s := serveSecured(t)
	for _, header := range []string{
		"", "Bearer", "Bearer wrong", "Digest " + adminToken, adminToken, "Basic !", basic("admin"), basic(":x"),
		basic("admin:" + adminToken), "Bearer a.b.c",
	} {
		for _, rest := range []string{"\r\nx", "Expect: 100-continue\r\n\r\n"} { // the body never completes
			c := s.raw("POST /v1/topics/t/records HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000000\r\n" +
				"Authorization: " + header + "\r\n" + rest)
			if err := c.CloseWrite(); err != nil {
				t.Fatal(err)
			}
			a := s.readAnswer(c)
			if a.StatusCode != 401 || a.Header.Get("WWW-Authenticate") == "" || strings.Contains(string(a.body), adminToken) {
				t.Errorf("%q: %d %s", header, a.StatusCode, a.body)
			}
		}
	}
	for _, path := range []string{"/healthz", "/readyz", "/openapi.json"} {
		s.want(200, s.get(path, "Authorization", "Bearer wrong"))
	}
}

func TestOneConnectionCarriesSeveralPrincipals(t *testing.T) {
	t.Parallel()
	s := serveSecured(t)
	token := s.developer("app")
	s.want(201, s.as(adminToken, "PUT", "/v1/users/alice", `{"password":"pass:wörd"}`))
	for range 2 {
		for header, want := range map[string]string{
			"bearer " + token: "User:app", basic("alice:pass:wörd"): "User:alice", "Bearer " + adminToken: "User:admin",
		} {
			if got := s.object(s.want(200, s.get("/v1/auth/whoami", "Authorization", header)))["principal"]; got != want {
				t.Errorf("got %v, want %s", got, want)
			}
			s.wantCode(errcode.AuthenticationFailed, s.get("/v1/auth/whoami"))
		}
	}
	id := s.object(s.as(token, "GET", "/v1/auth/whoami", ""))["token_id"]
	s.want(204, s.as(token, "DELETE", fmt.Sprint("/v1/tokens/", id), ""))
	s.wantCode(errcode.AuthenticationFailed, s.as(token, "GET", "/v1/topics", ""))
}

func TestSecurityResponsesConform(t *testing.T) {
	t.Parallel()
	s := serveSecured(t)
	acls := `{"acls":[{"principal":"Group:g","operation":"read","resource_type":"topic","name":"t"}]}`
	for _, c := range []struct{ call, body, want string }{
		{"PUT /v1/users/alice", `{"password":"password"}`, `"name":"alice"`},
		{"GET /v1/users", "", `"name":"alice"`},
		{"GET /v1/tokens", "", `"principal":"User:admin"`},
		{"GET /v1/roles", "", `"name":"consumer"`},
		{"POST /v1/acls", acls, `"permission":"allow"`},
		{"GET /v1/acls?principal=Group:g", "", `"pattern":"literal"`},
		{"POST /v1/auth/check", `{"principal":"User:x","groups":["Group:g"],"operation":"describe","resource_type":"topic","name":"t"}`, `"allowed":true`},
		{"POST /v1/auth/check", `{"principal":"User:x","operation":"read","resource_type":"topic","name":"t"}`, `"allowed":false`},
		{"POST /v1/acls/delete", acls, `"name":"t"`},
		{"GET /v1/acls", "", `{"acls":[]}`},
		{"PUT /v1/quotas/User:CN=a%2Fb", `{"connections":3}`, `"principal":"User:CN=a/b"`},
		{"GET /v1/quotas", "", `"connections":3`},
		{"DELETE /v1/quotas/User:CN=a%2Fb", "", ""},
		{"PUT /v1/secrets/key", `{"value":"hunter2"}`, `"name":"key"`},
		{"GET /v1/secrets", "", `"name":"key"`},
		{"DELETE /v1/secrets/key", "", ""},
		{"DELETE /v1/users/alice", "", ""},
	} {
		method, path, _ := strings.Cut(c.call, " ")
		a := s.as(adminToken, method, path, c.body)
		if text := string(a.body); a.StatusCode >= 300 || !strings.Contains(text, c.want) || strings.Contains(text, "hunter2") {
			t.Errorf("%s: %d %s", c.call, a.StatusCode, a.body)
		}
	}
	if a := s.as(adminToken, "PUT", "/v1/secrets/key", `{"hunter2":1}`); a.StatusCode != 400 || strings.Contains(string(a.body), "hunter2") {
		t.Errorf("%d %s", a.StatusCode, a.body)
	}
}

func TestQuotaRefusalWritesNothing(t *testing.T) {
	t.Parallel()
	s := serveSecured(t)
	token := s.developer("app")
	s.want(201, s.as(adminToken, "PUT", "/v1/quotas/User:app", `{"produce_bytes_per_second":1,"connections":1}`))
	body := `{"records":[{"value":"` + strings.Repeat("x", 5000) + `"}]}`
	s.want(200, s.as(token, "POST", "/v1/topics/t/records", body))
	a := s.as(token, "POST", "/v1/topics/t/records", body)
	if s.wantCode(errcode.ThrottlingQuotaExceeded, a)["quota"] != "produce_bytes_per_second" || len(a.Header.Get("Retry-After")) != 4 {
		t.Errorf("Retry-After is %q: %s", a.Header.Get("Retry-After"), a.body)
	}
	if n := s.object(s.as(token, "GET", "/v1/topics/t", ""))["records"]; fmt.Sprint(n) != "1" {
		t.Errorf("%v records", n)
	}
	another := func() int {
		return s.readAnswer(s.raw("GET /v1/topics HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + token + "\r\n\r\n")).StatusCode
	}
	if status := another(); status != http.StatusTooManyRequests {
		t.Errorf("a second connection got %d", status)
	}
	s.do("GET", "/v1/topics", nil, "Authorization", "Bearer "+token, "Connection", "close")
	for another() != 200 { // until the server has closed the first
	}
}

func TestOnlyItsOwnerAbortsATransactionByARefusedWrite(t *testing.T) {
	t.Parallel()
	s := serveSecured(t)
	owner := s.developer("app")
	stranger := s.object(s.as(adminToken, "POST", "/v1/tokens", `{"principal":"User:eve"}`))["token"].(string)
	for token, want := range map[string]int{"wrong": 200, stranger: 200, owner: 409} {
		txn := s.object(s.as(owner, "POST", "/v1/transactions/x/init", `{}`))["transaction"].(string)
		path := "/v1/topics/t/records?transaction=" + txn
		s.want(200, s.as(owner, "POST", path, `{"records":[{"value":1}]}`))
		s.as(token, "POST", path, `{`)
		s.as(token, "POST", "/v1/nothing?transaction="+txn, `{}`)
		s.want(want, s.as(owner, "POST", "/v1/transactions/x/commit", `{"transaction":"`+txn+`"}`))
	}
}
