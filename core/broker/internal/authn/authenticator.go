// Package authn turns credentials into identities, and tells whether an identity is still valid.
package authn

import (
	"context"
	"crypto/x509"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/lease"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

// Credentials are what a client presents. The first of Fault, Token, Username and Certificate that is set counts.
type Credentials struct {
	Fault              string // why the listener cannot use what the client sent
	Token              string
	Username, Password string
	Certificate        *x509.Certificate // verified by the listener
}

// Authenticator is safe for concurrent use.
type Authenticator struct {
	Image    func() *metadata.Image
	Lease    *lease.Lease
	Verifier auth.TokenVerifier // may be nil
	Logger   *slog.Logger
	Enforces bool // false: failures are logged as what would be refused

	Failures atomic.Int64

	passwords passwords
	verified  recent[*auth.Identity] // tokens of the identity provider
	refused   recent[bool]           // tokens
	reported  recent[bool]           // principals whose former name has ACLs or a quota
	guesses   attempts               // of tokens, by address
	history   history
	lines     request.LogBudget
}

func failed(format string, args ...any) error {
	return errcode.New(errcode.AuthenticationFailed, format, args...)
}

// Authenticate verifies credentials and audits a failure. ctx must carry the caller.
func (a *Authenticator) Authenticate(ctx context.Context, c Credentials) (*auth.Identity, error) {
	id, err := a.identify(ctx, c)
	if err == nil {
		err = Valid(id, a.Image())
	}
	if err == nil {
		return id, nil
	}
	return nil, a.audit(ctx, c.Username, err)
}

// audit counts and logs a failure, and returns it.
func (a *Authenticator) audit(ctx context.Context, username string, err error) error {
	a.Failures.Add(1)
	if suppressed, ok := a.lines.Take(); ok {
		what := []any{"reason", errcode.From(err).Detail, "enforced", a.Enforces}
		if username != "" && a.Image().Access().User(username) != nil { // an unknown name may be a password
			what = append(what, "user", username)
		}
		if suppressed > 0 {
			what = append(what, "suppressed", suppressed)
		}
		request.LogRefusal(ctx, a.Logger, "authentication failed", what...)
	}
	return err
}

func (a *Authenticator) identify(ctx context.Context, c Credentials) (*auth.Identity, error) {
	switch {
	case c.Fault != "":
		return nil, failed("%s", c.Fault)
	case c.Token != "":
		return a.byToken(ctx, c.Token)
	case c.Username != "":
		id, err := a.passwords.verify(a.Image().Access(), c, hostOf(ctx))
		return id, a.unlessStale(err)
	case c.Certificate != nil:
		return a.byCertificate(ctx, c.Certificate)
	}
	return nil, failed("the request has no credentials; send a token, a password or a client certificate")
}

// unlessStale replaces a failure that may be due to outdated metadata.
func (a *Authenticator) unlessStale(err error) error {
	if errcode.Is(err, errcode.AuthenticationFailed) && a.Lease.Check() != nil {
		return unavailable()
	}
	return err
}

func (a *Authenticator) byToken(ctx context.Context, token string) (*auth.Identity, error) {
	hash := HashToken(token)
	if t := a.Image().Access().Token(hash); t != nil {
		return &auth.Identity{Principal: t.Principal, Method: auth.MethodToken, Expires: t.ExpiresAt, TokenHash: hash}, nil
	}
	var err error
	if a.Verifier != nil && strings.Count(token, ".") == 2 {
		var id *auth.Identity
		if id, err = a.byProvider(ctx, token, hash); err == nil {
			return id, nil
		}
	} else {
		err = a.unlessStale(failed("the token is unknown, expired or revoked"))
	}
	// A client that repeats one bad token is not guessing, and must see a final error.
	if _, repeated := a.refused.get(hash); repeated || !errcode.Is(err, errcode.AuthenticationFailed) {
		return nil, err
	}
	host := hostOf(ctx)
	if limited := a.guesses.check(host, anyClient); limited != nil {
		return nil, limited
	}
	a.guesses.fail(host, anyClient)
	a.refused.put(hash, true)
	return nil, err
}

func (a *Authenticator) byProvider(ctx context.Context, token, hash string) (*auth.Identity, error) {
	if id, ok := a.verified.get(hash); ok {
		return id, nil
	}
	claims, err := a.Verifier.Verify(ctx, token)
	switch {
	case errcode.Is(err, errcode.AuthenticationUnavailable), errcode.Is(err, errcode.AuthenticationFailed):
		return nil, err
	case err != nil:
		return nil, failed("the token is invalid: %w", err)
	}
	id := &auth.Identity{Principal: auth.OIDCPrefix + claims.Subject, Method: auth.MethodOIDC, Expires: claims.Expires}
	if claims.Subject == "" || auth.CheckPrincipal(id.Principal) != nil {
		return nil, failed("the token's subject is not usable as a principal")
	}
	for _, group := range claims.Groups {
		id.Groups = append(id.Groups, auth.GroupPrefix+group)
	}
	a.verified.put(hash, id)
	return id, nil
}

// Valid refuses an identity whose credentials have expired or were revoked.
func Valid(id *auth.Identity, image *metadata.Image) error {
	switch {
	case id == nil:
		return failed("the request has no valid credentials")
	case !id.Expires.IsZero() && !time.Now().Before(id.Expires):
		return failed("the credentials have expired")
	case id.Method == auth.MethodToken && image.Access().Token(id.TokenHash) == nil:
		return failed("the token was revoked")
	case id.Method == auth.MethodPassword:
		if u := image.Access().User(strings.TrimPrefix(id.Principal, auth.UserPrefix)); u == nil || u.Revision != id.UserRevision {
			return failed("the password was changed, or the user was deleted")
		}
	}
	return nil
}

// hostOf returns the caller's IP address, or its /64 network for IPv6.
func hostOf(ctx context.Context) string {
	caller, _ := request.CallerOf(ctx)
	host, _, err := net.SplitHostPort(caller.Address)
	if err != nil {
		return caller.Address
	}
	if ip := net.ParseIP(host); ip != nil && ip.To4() == nil {
		return ip.Mask(net.CIDRMask(64, 128)).String()
	}
	return host
}
