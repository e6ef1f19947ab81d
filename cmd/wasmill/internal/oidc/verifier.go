// Package oidc verifies the JSON Web Tokens of an OpenID Connect provider.
package oidc

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net/http"
	"strings"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"
	"golang.org/x/time/rate"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

// algorithms are all asymmetric: with HMAC, a public key could serve as the secret.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512,
	jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

// Options configure a Verifier.
type Options struct {
	Issuer, Audience string
	SubjectClaim     string
	GroupsClaim      string         // empty: no groups
	CA               *x509.CertPool // nil: the system's
	Logger           *slog.Logger

	transport http.RoundTripper // replaces the network in tests
}

// Verifier implements broker.TokenVerifier. It is safe for concurrent use.
type Verifier struct {
	options Options
	config  gooidc.Config
	keys    keyCache
	stop    context.CancelFunc
}

var _ broker.TokenVerifier = (*Verifier)(nil)

// Start returns a verifier without waiting for the provider. It fetches the keys in the background, so that a wrong
// issuer or CA is logged at startup.
func Start(o Options) *Verifier {
	if o.transport == nil {
		o.transport = &http.Transport{
			Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, TLSHandshakeTimeout: fetchTimeout,
			TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: o.CA},
		}
	}
	lifetime, stop := context.WithCancel(context.Background())
	v := &Verifier{options: o, stop: stop, config: gooidc.Config{ClientID: o.Audience}, keys: keyCache{
		issuer: o.Issuer, logger: o.Logger, lifetime: lifetime, limiter: rate.NewLimiter(rate.Every(fetchEvery), fetchBurst),
		client: &http.Client{Transport: boundedTransport{o.transport, o.Issuer}},
	}}
	for _, algorithm := range algorithms {
		v.config.SupportedSigningAlgs = append(v.config.SupportedSigningAlgs, string(algorithm))
	}
	v.keys.startFetch()
	return v
}

// Close ends a running fetch and waits for it. It is idempotent.
func (v *Verifier) Close() {
	v.keys.mu.Lock() // no fetch starts afterward
	v.stop()
	v.keys.mu.Unlock()
	v.keys.fetches.Wait()
}

func refuse(reason string, args ...any) error {
	return errcode.New(errcode.AuthenticationFailed, "the OIDC token "+reason, args...)
}

// Verify implements broker.TokenVerifier. Its errors go to unauthenticated clients, so they quote neither the token
// nor the provider.
func (v *Verifier) Verify(ctx context.Context, token string) (broker.Claims, error) {
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if err != nil {
		return broker.Claims{}, refuse("is malformed or not signed with RSA, ECDSA or EdDSA")
	}
	if err := v.screen(ctx, token); err != nil {
		return broker.Claims{}, err
	}
	header := signed.Signatures[0].Header
	set, refreshed := v.keys.current(ctx)
	verified, known := v.verifyWith(ctx, set, header, token)
	if verified == nil && !refreshed { // the provider may have rotated its keys
		set = v.keys.refresh(ctx)
		verified, known = v.verifyWith(ctx, set, header, token)
	}
	switch {
	case verified != nil:
		return v.claims(verified)
	case !known && !set.failed.IsZero():
		return broker.Claims{}, errcode.New(errcode.AuthenticationUnavailable,
			"the broker cannot get the identity provider's keys; retry later")
	}
	return broker.Claims{}, refuse("is not signed with a current key of the identity provider")
}

// screen refuses a token that would be invalid with any signature. Such a token causes no request to the provider.
func (v *Verifier) screen(ctx context.Context, token string) error {
	unsigned := v.config
	unsigned.InsecureSkipSignatureCheck = true
	_, err := gooidc.NewVerifier(v.options.Issuer, nil, &unsigned).Verify(ctx, token)
	if err == nil {
		return nil
	}
	if expired := new(gooidc.TokenExpiredError); errors.As(err, &expired) {
		return refuse("has expired or has no expiry; get a new token")
	}
	v.options.Logger.Debug("OIDC token refused", "error", err)
	return refuse("has the wrong issuer or audience, or is not valid yet")
}

// verifyWith returns the verified token or nil, and whether the set has a key that the header selects.
func (v *Verifier) verifyWith(ctx context.Context, set keySet, header jose.Header, token string) (*gooidc.IDToken, bool) {
	var selected gooidc.StaticKeySet
	for _, key := range set.keys {
		if (header.KeyID == "" || key.KeyID == header.KeyID) && (key.Algorithm == "" || key.Algorithm == header.Algorithm) {
			selected.PublicKeys = append(selected.PublicKeys, key.Key)
		}
	}
	verified, err := gooidc.NewVerifier(v.options.Issuer, &selected, &v.config).Verify(ctx, token)
	if err != nil {
		return nil, len(selected.PublicKeys) > 0
	}
	return verified, true
}

func (v *Verifier) claims(token *gooidc.IDToken) (broker.Claims, error) {
	var all map[string]any
	if err := token.Claims(&all); err != nil {
		return broker.Claims{}, refuse("has malformed claims")
	}
	o := v.options
	subject, _ := lookUp(all, o.SubjectClaim).(string)
	if subject == "" {
		return broker.Claims{}, refuse("has no string in the claim %q", o.SubjectClaim)
	}
	if verified, set := all["email_verified"]; o.SubjectClaim == "email" && set && verified != true && verified != "true" {
		return broker.Claims{}, refuse("has an unverified email address")
	}
	// Ignoring groups that cannot be read would bypass the ACLs that deny them.
	groups, ok := stringList(lookUp(all, o.GroupsClaim))
	if !ok || lookUp(all["_claim_names"], o.GroupsClaim) != nil {
		return broker.Claims{}, refuse("does not list its groups as strings in the claim %q", o.GroupsClaim)
	}
	return broker.Claims{Subject: subject, Groups: groups, Expires: token.Expiry}, nil
}

// lookUp returns the claim with a name, or else the nested claim that the dots in the name select, or nil.
func lookUp(claims any, name string) any {
	object, _ := claims.(map[string]any)
	if value, ok := object[name]; ok && name != "" {
		return value
	}
	if outer, inner, nested := strings.Cut(name, "."); nested {
		return lookUp(object[outer], inner)
	}
	return nil
}

// stringList reads a missing claim, a string or an array of strings.
func stringList(claim any) (list []string, ok bool) {
	values, isArray := claim.([]any)
	if !isArray && claim != nil {
		values = []any{claim}
	}
	for _, value := range values {
		s, ok := value.(string)
		if !ok {
			return nil, false
		}
		list = append(list, s)
	}
	return list, true
}
