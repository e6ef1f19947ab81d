package accounts

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/authn"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

// SetCredential sets a user's credential for one mechanism, and creates the user if necessary. Plain passwords are
// verified against the credential that was set last.
func (s *Service) SetCredential(ctx context.Context, name string, password authn.SaltedPassword) error {
	if err := auth.CheckPrincipal(auth.UserPrefix + name); err != nil {
		return err
	}
	credential, err := authn.CredentialOf(password)
	if err != nil {
		return err
	}
	c, _, err := s.without(ctx, name, password.Mechanism)
	if err != nil {
		return err
	}
	c.Credentials = slices.Insert(c.Credentials, 0, credential)
	return s.replace(ctx, c)
}

// DeleteCredential deletes a user's credential for one mechanism. The user stays, and so do its ACLs and tokens.
func (s *Service) DeleteCredential(ctx context.Context, name, mechanism string) error {
	c, found, err := s.without(ctx, name, mechanism)
	if err != nil {
		return err
	}
	if !found {
		return errcode.New(errcode.NotFound, "user %.64q has no credential for %s", name, mechanism)
	}
	return s.replace(ctx, c)
}

// without returns the command that leaves a user the credentials of the other mechanisms.
func (s *Service) without(ctx context.Context, name, mechanism string) (c metadata.PutUser, found bool, err error) {
	if err := s.Changes.Fresh.Refresh(ctx); err != nil {
		return c, false, err
	}
	c.Name = name
	c.Extended, _ = metadata.CheckUserName(name) // the command refuses an invalid name
	if u := s.Changes.Meta.Image().Access().User(name); u != nil {
		c.Credentials = slices.DeleteFunc(slices.Clone(u.Credentials), func(x metadata.Credential) bool {
			return x.Mechanism == mechanism
		})
		c.Revision, found = u.Revision, len(c.Credentials) < len(u.Credentials)
	}
	return c, found, nil
}

func (s *Service) replace(ctx context.Context, c metadata.PutUser) error {
	err := s.Apply(ctx, c)
	if errcode.Is(err, errcode.AuthenticationFailed) {
		return errcode.New(errcode.VersionConflict, "user %s was changed at the same time; retry", c.Name)
	}
	return err
}
