package outbound

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/api"
)

// provider is a token endpoint without a socket, so that synctest can advance the time.
type provider struct {
	requests, issued int
	refuse           func(http.ResponseWriter, *http.Request) bool
}

func (p *provider) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	if p.requests++; p.refuse == nil || !p.refuse(w, r) {
		p.issued++
		fmt.Fprintf(w, `{"access_token":"token-%d","expires_in":3600}`, p.issued)
	}
	return w.Result(), nil
}

func (p *provider) source(t *testing.T) *TokenSource {
	o := api.OAuth2{ClientID: "id", ClientSecret: "s", TokenURL: "https://a.test/token"}
	s := must(NewTokenSource(must(NewDialer(nil))(t), o, nil, Secrets{"s": "hunter2+hunter2\n"}))(t)
	if p != nil {
		s.client.Transport = p
	}
	return s
}

func TestTokensAreRenewedBeforeTheyExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p provider
		s := p.source(t)
		after := func(d time.Duration, want string, requests int) {
			t.Helper()
			<-time.After(d)
			if got, err := s.Token(t.Context()); got != want || (err != nil) != (want == "") || p.requests != requests {
				t.Fatalf("got %q and %v after %d requests", got, err, p.requests)
			}
		}
		after(0, "token-1", 1)
		after(58*time.Minute, "token-1", 1)
		after(time.Minute, "token-2", 2)
		p.refuse = func(w http.ResponseWriter, _ *http.Request) bool {
			w.Header().Set("Retry-After", "120")
			w.WriteHeader(http.StatusTooManyRequests)
			return true
		}
		after(59*time.Minute, "token-2", 3)
		p.refuse = nil
		after(time.Minute, "", 3)
		after(time.Minute, "token-3", 4)
		p.refuse = func(w http.ResponseWriter, _ *http.Request) bool {
			fmt.Fprint(w, `{"access_token":"undated"}`)
			return true
		}
		after(time.Hour, "undated", 5)
		p.refuse = nil
		after(4*time.Minute, "undated", 5)
		after(time.Minute, "token-4", 6)
	})
}

func TestRejectedTokensAreReplacedWithBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p provider
		s := p.source(t)
		for range 600 {
			s.Reject(must(s.Token(t.Context()))(t))
			<-time.After(100 * time.Millisecond)
		}
		if p.issued != 7 {
			t.Errorf("%d tokens in a minute", p.issued)
		}
		<-time.After(time.Minute)
		s.Accept()
		if old := must(s.Token(t.Context()))(t); !s.Reject(old) || must(s.Token(t.Context()))(t) == old {
			t.Error("the pause outlasts a success")
		}
	})
}

func TestRefusalWithoutAChallengeReplacesTheToken(t *testing.T) {
	var p provider
	m := &bearerMechanism{tokens: p.source(t)}
	for _, failure := range []error{nil, io.EOF, fmt.Errorf("unknown signing key: %w", kerr.SaslAuthenticationFailed), nil} {
		if _, _, err := m.Authenticate(t.Context(), "a.test"); err != nil {
			t.Fatal(err)
		}
		m.OnBrokerConnect(kgo.BrokerMetadata{}, 0, nil, failure)
	}
	if p.issued != 2 {
		t.Errorf("%d tokens were issued, want 2", p.issued)
	}
}

func TestTokenErrors(t *testing.T) {
	for _, inHeader := range []bool{true, false} {
		for code, want := range map[string]string{"": "", "invalid_scope": "oauth.scope", "access_denied": "oauth.parameters", "invalid_client": "oauth.client_id"} {
			p := provider{refuse: func(w http.ResponseWriter, r *http.Request) bool {
				problem := code
				_, password, basic := r.BasicAuth()
				if basic != inHeader {
					problem = "invalid_client"
				}
				if problem != "" {
					w.WriteHeader(http.StatusBadRequest)
					fmt.Fprintf(w, `{"error":%q,"error_description":"because of %s"}`, problem, password+r.FormValue("client_secret"))
				}
				return problem != ""
			}}
			_, err := p.source(t).Token(t.Context())
			if (err == nil) != (code == "") || err != nil && !strings.Contains(err.Error(), code+" because of [redacted]; check "+want) {
				t.Errorf("%q, with credentials in the header %t: %v", code, inHeader, err)
			}
		}
	}
	if _, err := (*provider)(nil).source(t).Token(t.Context()); !refused(err) {
		t.Errorf("with an empty allow list: %v", err)
	}
}

func TestUnescapedClientCredentials(t *testing.T) {
	p := provider{refuse: func(w http.ResponseWriter, r *http.Request) bool {
		_, password, _ := r.BasicAuth()
		if password != "hunter2+hunter2" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		return password != "hunter2+hunter2"
	}}
	s := p.source(t)
	s.Reject(must(s.Token(t.Context()))(t))
	if must(s.Token(t.Context()))(t); p.requests != 4 {
		t.Errorf("two tokens took %d requests", p.requests)
	}
}

func TestTokenLifetimes(t *testing.T) {
	for body, want := range map[string]time.Duration{
		`{"access_token":"t","expires_in":90.5}`: 90500 * time.Millisecond, `{"access_token":"t","expires_in":"90"}`: 90 * time.Second,
		`{"access_token":"t","expires_in":null}`: 0, `{"access_token":"t","expires_in":""}`: 0, `access_token=t&expires_in=90`: 90 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			s := (&provider{refuse: func(w http.ResponseWriter, _ *http.Request) bool { fmt.Fprint(w, body); return true }}).source(t)
			if token, err := s.Token(t.Context()); token != "t" || max(time.Until(s.expires), 0) != want {
				t.Errorf("%s: got %q until %s, and %v", body, token, s.expires, err)
			}
		})
	}
}

func TestTokenErrorsOfOtherShapes(t *testing.T) {
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{401, `{"message":"Bad credentials hunter2+hunter2"}`, `Bad credentials [redacted]"}; check oauth.client_id`},
		{400, `{"error":{"message":"unknown tenant"}}`, "unknown tenant"},
		{200, `{"accessToken":"hunter3"}`, "no access_token; check oauth.token_url"},
	} {
		p := provider{refuse: func(w http.ResponseWriter, _ *http.Request) bool {
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
			return true
		}}
		if _, err := p.source(t).Token(t.Context()); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%s: %v", c.body, err)
		}
	}
}
