package outbound

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

const (
	tokenTimeout = 10 * time.Second
	// renewalMargin is how long before its expiry a token is replaced, or half its lifetime if that is less.
	renewalMargin = time.Minute
	// undatedLifetime is how long a token without an expiry is used. Some services reject an expired token with 403.
	undatedLifetime = 5 * time.Minute
	// The bounds of the pause after a failed token request or a rejected token.
	minTokenPause, maxTokenPause = time.Second, 5 * time.Minute
)

// CheckOAuth validates the OAuth settings of a definition, which may be nil.
func CheckOAuth(o *api.OAuth2) error {
	if o == nil {
		return nil
	}
	if _, err := ParseEndpoint(o.TokenURL); err != nil {
		if _, query, _ := strings.Cut(o.TokenURL, "?"); CheckQuery(query) != nil { // its remedy is for the URL of an HTTP sink
			return invalid("the query of oauth.token_url may hold a credential; use a URL without that parameter, and oauth.client_secret")
		}
		return invalid("oauth.token_url: %s", errcode.From(err).Detail)
	}
	for name := range o.Parameters {
		if name == "" || name == "scope" || strings.HasPrefix(name, "client_") || isCredentialName(name) {
			return invalid("oauth.parameters cannot have an empty name, the scope, the client id or a credential; " +
				"use oauth.scope, oauth.client_id and oauth.client_secret")
		}
	}
	return nil
}

// TokenSource gets and caches bearer tokens by the client credentials grant. It is safe for concurrent use.
type TokenSource struct {
	client *http.Client
	turn   chan struct{} // held during a token request; guards grant.auths
	grant  *tokenClient

	mu               sync.Mutex // guards the fields below
	token, previous  string
	renewAt, expires time.Time     // zero for never
	rejectionPause   time.Duration // grows while new tokens are rejected
	rejected         bool
	failure          error // of the last request; none is sent before retryAt
	retryAt          time.Time
}

// NewTokenSource makes no connection. t has the TLS settings of the service that takes the tokens, and may be nil.
// The caller closes the source.
func NewTokenSource(d *Dialer, o api.OAuth2, t *api.ClientTLS, s Secrets) (*TokenSource, error) {
	config, err := tokenTLS(t, s)
	if err := cmp.Or(err, CheckOAuth(&o)); err != nil {
		return nil, err
	}
	return newTokenSource(d.HTTPClient(HTTPOptions{Connections: 1, Timeout: tokenTimeout, TLS: config}), o, s, authEscapedHeader, authBody), nil
}

// NewFormTokenSource is for a service that has its own HTTP client, and that prefers the credentials in the request's body.
func NewFormTokenSource(client *http.Client, o api.OAuth2, s Secrets) *TokenSource {
	return newTokenSource(client, o, s, authBody, authEscapedHeader)
}

func newTokenSource(client *http.Client, o api.OAuth2, s Secrets, auths ...clientAuth) *TokenSource {
	grant := &tokenClient{
		url: o.TokenURL, id: o.ClientID, secret: strings.TrimSpace(s[o.ClientSecret]),
		form: url.Values{"grant_type": {"client_credentials"}}, auths: auths,
	}
	if both := grant.id + grant.secret; url.QueryEscape(both) != both {
		grant.auths = append(grant.auths, authPlainHeader)
	}
	if scopes := strings.Fields(o.Scope); len(scopes) > 0 {
		grant.form.Set("scope", strings.Join(scopes, " "))
	}
	for name, value := range o.Parameters {
		grant.form.Set(name, value)
	}
	return &TokenSource{client: client, turn: make(chan struct{}, 1), grant: grant}
}

// tokenTLS also trusts the system's authorities, because a private service often has a public identity provider.
func tokenTLS(t *api.ClientTLS, s Secrets) (*tls.Config, error) {
	config, err := TLSConfig(t, s)
	if config == nil {
		return nil, err
	}
	config.ServerName = ""
	if pool, err := x509.SystemCertPool(); err == nil && pool.AppendCertsFromPEM([]byte(t.CA)) {
		config.RootCAs = pool
	}
	return config, nil
}

// Close closes the idle connections.
func (s *TokenSource) Close() { s.client.CloseIdleConnections() }

// Token returns a token that has not expired. Its error contains no credential.
func (s *TokenSource) Token(ctx context.Context) (string, error) {
	token, due, err := s.cached()
	if !due || err == nil && token != "" && len(s.turn) > 0 {
		return token, err
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return "", fmt.Errorf("wait for an OAuth token: %w", ctx.Err())
	}
	if token, due, err = s.cached(); !due {
		return token, err
	}
	secrets := s.Secrets()
	maps.Copy(secrets, s.grant.secrets())
	fresh, err := s.grant.request(ctx, s.client, secrets)
	if err == nil {
		s.store(fresh)
		return fresh.value, nil
	}
	s.fail(err, secrets)
	token, _, err = s.cached()
	return token, err
}

// cached returns the token or the last failure, and whether to request another token. A failed renewal does not end
// the use of a valid token.
func (s *TokenSource) cached() (token string, due bool, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	reached := func(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }
	due = (s.token == "" || reached(s.renewAt) || reached(s.expires)) && (s.failure == nil || reached(s.retryAt))
	if s.token == "" || reached(s.expires) {
		return "", due, s.failure
	}
	return s.token, due, nil
}

func (s *TokenSource) store(t issuedToken) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.previous, s.token, s.rejected, s.failure = s.token, t.value, false, nil
	s.expires, s.renewAt = t.expires, time.Now().Add(undatedLifetime)
	if !t.expires.IsZero() {
		s.renewAt = t.expires.Add(-min(renewalMargin, time.Until(t.expires)/2))
	}
}

func (s *TokenSource) fail(err error, secrets Secrets) {
	var pause time.Duration
	if r, ok := errors.AsType[*tokenRefusal](err); ok {
		pause = r.pause
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure = secrets.ScrubError(fmt.Errorf("get an OAuth token: %w", err))
	s.retryAt = time.Now().Add(min(max(pause, minTokenPause), maxTokenPause))
}

// Reject reports that a service has refused a token, and returns whether Token now tries to return another one. Until
// Accept is called, each further token is kept for longer, because providers limit and bill token requests.
func (s *TokenSource) Reject(token string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if token != s.token {
		return true
	}
	if at := time.Now().Add(s.rejectionPause); !s.rejected && (s.expires.IsZero() || at.Before(s.expires)) {
		s.rejected, s.expires = true, at
		s.rejectionPause = min(max(2*s.rejectionPause, minTokenPause), time.Minute)
	}
	return !time.Now().Before(s.expires)
}

// Accept reports that a service has accepted a token.
func (s *TokenSource) Accept() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rejectionPause = 0
}

// Secrets returns the last two tokens, for Scrub. The caller owns the map.
func (s *TokenSource) Secrets() Secrets {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Secrets{"OAuth token": s.token, "previous OAuth token": s.previous}
}
