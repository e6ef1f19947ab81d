package broker

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/accounts"
	"github.com/wasmill/wasmill/core/broker/internal/authn"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/broker/internal/secrets"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

// Identity is an authenticated caller. A listener puts it into the Caller of each request.
type Identity = auth.Identity

// Credentials are what a client presents.
type Credentials = authn.Credentials

// Work is what a request is about to do, and so which quotas it must be within.
type Work = access.Work

// The kinds of work.
const (
	WorkAdminister           = access.Administer
	WorkProduce              = access.Produce
	WorkProduceInTransaction = access.ProduceInTransaction
	WorkFetch                = access.Fetch
	WorkRunModule            = access.RunModule
)

// Security is the part of the facade that listeners authenticate with, and that manages users, tokens, ACLs, quotas and
// secrets. It is safe for concurrent use.
type Security struct {
	guard    *access.Guard
	quotas   *access.Quotas
	logins   *authn.Authenticator
	accounts *accounts.Service
	secrets  *secrets.Service
}

// Security returns the security part of the facade.
func (b *Broker) Security() *Security { return b.security }

// Mode returns the authentication mode.
func (s *Security) Mode() AuthMode { return s.guard.Mode }

// Authenticate verifies credentials. Unless the mode is AuthOn, invalid credentials give no identity and no error.
func (s *Security) Authenticate(ctx context.Context, c Credentials) (*Identity, error) {
	if s.guard.Off() || s.Mode() == AuthLog && c == (Credentials{}) {
		return nil, nil
	}
	id, err := s.logins.Authenticate(ctx, c)
	if s.Mode() == AuthLog {
		return id, nil
	}
	return id, err
}

// ReportAnonymous audits a request that only the log mode serves, because it has no valid credentials. A listener calls
// it with one of a fixed set of request kinds.
func (s *Security) ReportAnonymous(ctx context.Context, kind string) {
	s.guard.ReportAnonymous(ctx, kind)
}

// Valid reports whether an identity has neither expired nor been revoked. A listener may reuse it for the same
// credentials while that holds, for up to 30 seconds.
func (s *Security) Valid(id *Identity) bool { return authn.Valid(id, s.guard.Image()) == nil }

// Admit counts a request against the caller's quotas. A listener calls it before it reads the request's body.
func (s *Security) Admit(ctx context.Context, w Work) error {
	if w != WorkAdminister && s.Mode() == AuthOn {
		if err := authn.Current(ctx, s.guard.Lease); err != nil {
			return err
		}
	}
	return s.quotas.Admit(ctx, w)
}

// Connect counts a connection against the caller's quota until release is called.
func (s *Security) Connect(ctx context.Context) (release func(), err error) {
	return s.quotas.Connect(ctx)
}

// AuthorizeMetrics requires describe on the cluster. Metrics name all topics, groups and modules.
func (s *Security) AuthorizeMetrics(ctx context.Context) error {
	return s.guard.Allow(ctx, auth.Describe, auth.TheCluster)
}

// SecurityFigures count events since the broker started. In log mode, they include what would have been refused.
type SecurityFigures struct {
	FailedAuthentications, Denials, Throttled int64
}

// Figures are for metrics.
func (s *Security) Figures() SecurityFigures {
	return SecurityFigures{s.logins.Failures.Load(), s.guard.Denials.Load(), s.quotas.Throttled.Load()}
}

// WhoAmI describes the caller.
func (s *Security) WhoAmI(ctx context.Context) (*api.Identity, error) {
	if err := s.guard.Authenticated(ctx); err != nil {
		return nil, err
	}
	who := &api.Identity{Principal: auth.Anonymous, Method: auth.MethodNone, Mode: s.Mode()}
	if id := request.IdentityOf(ctx); id != nil {
		who.Principal, who.Groups, who.Method, who.ExpiresAt = id.Principal, id.Groups, id.Method, id.Expires.UTC()
		if t := s.state().Token(id.TokenHash); t != nil {
			who.TokenID = t.ID
		}
	}
	return who, nil
}

// Check evaluates the ACLs for the caller or, with describe on security, for another principal.
func (s *Security) Check(ctx context.Context, q api.AccessQuery) (*api.AccessDecision, error) {
	if q.Principal == "" && len(q.Groups) == 0 {
		if err := s.guard.Authenticated(ctx); err != nil {
			return nil, err
		}
		return s.guard.Explain(request.IdentityOf(ctx), q)
	}
	if err := s.guard.AllowSecurity(ctx, auth.Describe); err != nil {
		return nil, err
	}
	for _, principal := range append([]string{q.Principal}, q.Groups...) {
		if err := auth.CheckPrincipal(principal); err != nil {
			return nil, err
		}
	}
	return s.guard.Explain(&Identity{Principal: q.Principal, Groups: q.Groups}, q)
}

// Roles lists the built-in roles.
func (s *Security) Roles(ctx context.Context) ([]api.Role, error) {
	if err := s.guard.Authenticated(ctx); err != nil {
		return nil, err
	}
	return auth.Roles(), nil
}

func (s *Security) state() *metadata.Access { return s.guard.Image().Access() }

// self returns the identity of a caller that manages its own credentials.
func (s *Security) self(ctx context.Context) (*Identity, error) {
	id, err := s.guard.Identify(ctx)
	if s.guard.Off() {
		err = s.guard.AllowSecurity(ctx, auth.Alter) // explains that authentication is off
	}
	return id, err
}

// Users lists the users by name.
func (s *Security) Users(ctx context.Context) ([]api.User, error) {
	if err := s.guard.AllowSecurity(ctx, auth.Describe); err != nil {
		return nil, err
	}
	return shape.List(s.state().Users(), shape.User), nil
}

// PutUser creates a user or changes the password. A caller that authenticated with a password can change its own.
func (s *Security) PutUser(ctx context.Context, name string, spec api.UserSpec) (u *api.User, created bool, err error) {
	if id, err := s.self(ctx); err == nil && id.Method == auth.MethodPassword && id.Principal == auth.UserPrefix+name {
		return s.accounts.PutUser(ctx, name, spec.Password, id.UserRevision)
	}
	if err := s.guard.AllowSecurity(ctx, auth.Alter); err != nil {
		return nil, false, err
	}
	return s.accounts.PutUser(ctx, name, spec.Password, 0)
}

// DeleteUser deletes a user with its tokens, ACLs and quota.
func (s *Security) DeleteUser(ctx context.Context, name string) error {
	return s.change(ctx, metadata.DeleteUser{Name: name})
}

func (s *Security) change(ctx context.Context, c metadata.Command) error {
	if err := s.guard.AllowSecurity(ctx, auth.Alter); err != nil {
		return err
	}
	return s.accounts.Apply(ctx, c)
}

// Tokens lists the caller's tokens or, with describe on security, all tokens, oldest first.
func (s *Security) Tokens(ctx context.Context) ([]api.Token, error) {
	id, err := s.self(ctx)
	if err != nil {
		return nil, err
	}
	all := s.guard.Decide(id, auth.Describe, auth.TheSecurity) == auth.Allowed
	return slices.DeleteFunc(shape.List(s.state().Tokens(), shape.Token), func(t api.Token) bool {
		return !all && t.Principal != id.Principal
	}), nil
}

// CreateToken creates a token. Without spec.Principal, it exchanges the caller's password for a login token.
func (s *Security) CreateToken(ctx context.Context, spec api.TokenSpec) (*api.Token, error) {
	if spec.Principal == "" {
		id, err := s.self(ctx)
		if err != nil {
			return nil, err
		}
		return s.accounts.Login(ctx, id, spec)
	}
	if err := s.guard.AllowSecurity(ctx, auth.Alter); err != nil {
		return nil, err
	}
	return s.accounts.CreateToken(ctx, spec)
}

// RevokeToken revokes a token. A caller can revoke its own.
func (s *Security) RevokeToken(ctx context.Context, tokenID string) error {
	t := s.state().TokenByID(tokenID)
	if id, err := s.self(ctx); err == nil && t != nil && t.Principal == id.Principal {
		return s.accounts.Apply(ctx, metadata.RevokeToken{ID: tokenID})
	}
	return s.change(ctx, metadata.RevokeToken{ID: tokenID})
}

// ApplicableACLs lists the ACLs that decide the requests of a principal, apart from those of its groups.
func (s *Security) ApplicableACLs(ctx context.Context, principal string) ([]api.ACL, error) {
	all, err := s.ACLs(ctx, "")
	if err != nil {
		return nil, err
	}
	if err := auth.CheckPrincipal(principal); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(a api.ACL) bool {
		return principal == auth.Admin || a.Principal != principal && a.Principal != auth.Everyone
	}), nil
}

// ACLs lists the ACLs of a principal, or all of them for "".
func (s *Security) ACLs(ctx context.Context, principal string) ([]api.ACL, error) {
	if err := s.guard.AllowSecurity(ctx, auth.Describe); err != nil {
		return nil, err
	}
	if principal == "" {
		return shape.ACLs(s.state().ACLs()), nil
	}
	if err := auth.CheckPrincipal(principal); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(shape.ACLs(s.state().ACLs()), func(a api.ACL) bool { return a.Principal != principal }), nil
}

// ViewNames lists the names of all views, sorted, to a caller that may list the ACLs: they determine what a grant on
// views covers.
func (s *Security) ViewNames(ctx context.Context) ([]string, error) {
	if err := s.guard.AllowSecurity(ctx, auth.Describe); err != nil {
		return nil, err
	}
	return shape.Convert(s.guard.Image().Views(), func(v *metadata.View) string { return v.Name }), nil
}

// AddACLs adds all of the ACLs or none, and returns them with their roles expanded.
func (s *Security) AddACLs(ctx context.Context, acls []api.ACL) ([]api.ACL, error) {
	if err := s.guard.AllowSecurity(ctx, auth.Alter); err != nil {
		return nil, err
	}
	return s.accounts.AddACLs(ctx, acls)
}

// DeleteACLs deletes the ACLs that AddACLs would add, and returns those that existed.
func (s *Security) DeleteACLs(ctx context.Context, acls []api.ACL) ([]api.ACL, error) {
	if err := s.guard.AllowSecurity(ctx, auth.Alter); err != nil {
		return nil, err
	}
	return s.accounts.DeleteACLs(ctx, acls)
}

// Quotas lists the quotas by principal.
func (s *Security) Quotas(ctx context.Context) ([]api.Quota, error) {
	if err := s.guard.AllowSecurity(ctx, auth.Describe); err != nil {
		return nil, err
	}
	return shape.List(s.state().Quotas(), shape.Quota), nil
}

// SetQuota replaces the quota of a principal.
func (s *Security) SetQuota(ctx context.Context, q api.Quota) (created bool, err error) {
	if err := s.guard.AllowSecurity(ctx, auth.Alter); err != nil {
		return false, err
	}
	return s.accounts.SetQuota(ctx, q)
}

// DeleteQuota deletes the quota of a principal.
func (s *Security) DeleteQuota(ctx context.Context, principal string) error {
	return s.change(ctx, metadata.DeleteQuota{Principal: principal})
}

// Secrets lists the secrets by name, without their values.
func (s *Security) Secrets(ctx context.Context) ([]api.Secret, error) {
	list := func(context.Context) ([]api.Secret, error) { return shape.List(s.state().Secrets(), shape.Secret), nil }
	return access.List(ctx, s.guard, auth.Secret, list, func(x api.Secret) string { return x.Name })
}

// SecretEncryption describes the encryption of secrets, or returns nil if the caller may not describe the cluster.
func (s *Security) SecretEncryption(ctx context.Context) (*api.SecretEncryption, error) {
	if err := s.guard.Authenticated(ctx); err != nil || !s.guard.Permits(ctx, auth.Describe, auth.TheCluster) {
		return nil, err
	}
	return s.secrets.Describe(ctx), nil
}

// PutSecret creates a secret, or changes one that no stage references.
func (s *Security) PutSecret(ctx context.Context, name string, spec api.SecretSpec) (_ *api.Secret, created bool, _ error) {
	if err := s.guard.Allow(ctx, auth.Alter, auth.Secret.Named(name)); err != nil {
		return nil, false, err
	}
	secret, created, err := s.secrets.Put(ctx, name, spec.Value)
	return secret, created, access.Redactor{Guard: s.guard}.Refusal(ctx, err)
}

// DeleteSecret deletes a secret that no stage references.
func (s *Security) DeleteSecret(ctx context.Context, name string) error {
	if err := s.guard.Allow(ctx, auth.Delete, auth.Secret.Named(name)); err != nil {
		return err
	}
	return access.Redactor{Guard: s.guard}.Refusal(ctx, s.accounts.Apply(ctx, metadata.DeleteSecret{Name: name}))
}
