// Package accounts manages users, tokens, ACLs and quotas. The facade authorizes its calls.
package accounts

import (
	"cmp"
	"context"
	"strings"
	"time"
	"unicode"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/authn"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

const (
	defaultLoginLifetime = 12 * time.Hour
	maxLoginLifetime     = 7 * 24 * time.Hour
	maxTokenLifetime     = 100 * 365 * 24 * time.Hour
	maxDescriptionBytes  = 256
)

// Service changes the security state. A change returns when all reachable brokers have applied it.
type Service struct {
	Changes *reconcile.Proposer
}

func invalid(format string, args ...any) error {
	return errcode.New(errcode.InvalidRequest, format, args...)
}

// Apply carries out a command that needs no validation.
func (s *Service) Apply(ctx context.Context, c metadata.Command) error {
	_, err := s.Changes.Spread(ctx, c)
	return err
}

// PutUser sets a password. revision, unless 0, is the revision that the user must have.
func (s *Service) PutUser(ctx context.Context, name, password string, revision uint64) (*api.User, bool, error) {
	extended, err := metadata.CheckUserName(name)
	if err != nil {
		return nil, false, err
	}
	if err := auth.CheckPrincipal(auth.UserPrefix + name); err != nil {
		return nil, false, err
	}
	credentials, err := authn.RenewCredentials(s.Changes.Meta.Image().Access().User(name), password)
	if err != nil {
		return nil, false, err
	}
	r, err := s.Changes.Spread(ctx, metadata.PutUser{Name: name, Credentials: credentials, Revision: revision, Extended: extended})
	if err != nil {
		return nil, false, err
	}
	return &api.User{Name: name, UpdatedAt: r.At}, r.Created, nil
}

// CreateToken creates a token for spec.Principal.
func (s *Service) CreateToken(ctx context.Context, spec api.TokenSpec) (*api.Token, error) {
	if err := checkUser(spec.Principal); err != nil {
		return nil, err
	}
	if spec.Principal == auth.Everyone {
		return nil, invalid("a token belongs to one principal, not to %s", auth.Everyone)
	}
	return s.addToken(ctx, spec, maxTokenLifetime, 0)
}

// Login creates a login token for a caller that authenticated with a password.
func (s *Service) Login(ctx context.Context, id *auth.Identity, spec api.TokenSpec) (*api.Token, error) {
	if id.Method != auth.MethodPassword { // the new token would survive the revocation of the caller's
		return nil, invalid("principal is missing; only a password can be exchanged for a login token")
	}
	spec.Principal, spec.Description = id.Principal, cmp.Or(spec.Description, "login")
	spec.ExpiresInMS = cmp.Or(spec.ExpiresInMS, defaultLoginLifetime.Milliseconds())
	return s.addToken(ctx, spec, maxLoginLifetime, id.UserRevision)
}

func (s *Service) addToken(ctx context.Context, spec api.TokenSpec, most time.Duration, login uint64) (*api.Token, error) {
	if spec.ExpiresInMS < 0 || spec.ExpiresInMS > most.Milliseconds() {
		return nil, invalid("the lifetime (expires_in_ms) must be positive and at most %d days", most/(24*time.Hour))
	}
	if len(spec.Description) > maxDescriptionBytes || strings.ContainsFunc(spec.Description, unicode.IsControl) {
		return nil, invalid("a description must have at most %d bytes and no control characters", maxDescriptionBytes)
	}
	token := authn.NewToken()
	r, err := s.Changes.Spread(ctx, metadata.AddToken{
		ID: authn.NewTokenID(), SHA256: authn.HashToken(token), Principal: spec.Principal,
		Description: spec.Description, LifetimeMS: spec.ExpiresInMS, Login: login,
	})
	if err != nil {
		return nil, err
	}
	created := shape.Token(r.Token)
	created.Token = token
	return created, nil
}

func checkUser(principal string) error {
	if strings.HasPrefix(principal, auth.GroupPrefix) {
		return invalid("tokens and quotas belong to users, not to groups; write User:NAME")
	}
	return auth.CheckPrincipal(principal)
}

// AddACLs returns the expanded ACLs.
func (s *Service) AddACLs(ctx context.Context, acls []api.ACL) ([]api.ACL, error) {
	expanded, err := auth.Expand(acls)
	if err != nil {
		return nil, err
	}
	if err := checkSources(s.Changes.Meta.Image(), expanded); err != nil {
		return nil, err
	}
	return expanded, s.Apply(ctx, metadata.AddACLs{ACLs: shape.StoredACLs(expanded)})
}

// checkSources refuses an ACL that takes an existing view for a topic, or the reverse, and so would have no effect.
// A request that names both types is not mistaken.
func checkSources(image *metadata.Image, acls []api.ACL) error {
	named := map[auth.Resource]bool{}
	for _, acl := range acls {
		if acl.Pattern == auth.Literal {
			named[auth.Type(acl.ResourceType).Named(acl.Name)] = true
		}
	}
	for r := range named {
		if actual := mistakenSource(image, r); actual != "" && !named[actual.Named(r.Name)] {
			return invalid("%s is a %s, not a %s; use the resource type %[2]s", r.Name, actual, r.Type)
		}
	}
	return nil
}

// mistakenSource returns the actual type of a view that r calls a topic, or of a topic that r calls a view; else "".
func mistakenSource(image *metadata.Image, r auth.Resource) auth.Type {
	switch {
	case r.Type == auth.Topic && image.View(r.Name) != nil:
		return auth.View
	case r.Type == auth.View && image.Topic(r.Name) != nil:
		return auth.Topic
	}
	return ""
}

// DeleteACLs returns the ACLs that existed.
func (s *Service) DeleteACLs(ctx context.Context, acls []api.ACL) ([]api.ACL, error) {
	expanded, err := auth.Expand(acls)
	if err != nil {
		return nil, err
	}
	r, err := s.Changes.Spread(ctx, metadata.DeleteACLs{ACLs: shape.StoredACLs(expanded)})
	return shape.ACLs(r.DeletedACLs()), err
}

// SetQuota replaces a quota.
func (s *Service) SetQuota(ctx context.Context, q api.Quota) (created bool, err error) {
	if err := checkUser(q.Principal); err != nil {
		return false, err
	}
	if q.Principal == auth.Admin {
		return false, invalid("%s is the superuser; quotas do not apply to it", auth.Admin)
	}
	if min(q.ProduceBytesPerSecond, q.FetchBytesPerSecond, q.RequestsPerSecond, q.FuelPerSecond, q.Connections) < 0 {
		return false, invalid("a limit must not be negative; use 0 for no limit")
	}
	r, err := s.Changes.Spread(ctx, metadata.SetQuota{Quota: shape.StoredQuota(q)})
	return r.Created, err
}
