package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/api"
)

// The types of access control; core/api describes them.
type (
	Identity       = api.Identity
	AccessQuery    = api.AccessQuery
	AccessDecision = api.AccessDecision
	User           = api.User
	TokenSpec      = api.TokenSpec
	Token          = api.Token
	ACL            = api.ACL
	Role           = api.Role
	Secret         = api.Secret
	QuotaLimits    = api.QuotaLimits
	Quota          = api.Quota
)

// errNotUTF8 prevents encoding/json from replacing bytes of a password or secret.
var errNotUTF8 = errors.New("the value is not valid UTF-8; encode it, for example in base64")

// Security administers users, tokens, ACLs, quotas and secrets. Safe for concurrent use.
type Security struct{ c *Client }

// NewSecurity returns the security calls of a client.
func NewSecurity(c *Client) *Security { return &Security{c} }

// result sends a call and decodes a response that has the required field. After an error it returns nil.
func result[T any](ctx context.Context, c *Client, r call, required string, in any) (*T, error) {
	out := new(T)
	r.required = required
	if err := c.doJSON(ctx, r, in, out); err != nil {
		return nil, err
	}
	return out, nil
}

// items is result for a response that holds a list in the given field.
func items[T any](ctx context.Context, c *Client, r call, field string, in any) ([]T, error) {
	out, err := result[map[string]json.RawMessage](ctx, c, r, field, in)
	if err != nil {
		return nil, err
	}
	var list []T
	if err := json.Unmarshal((*out)[field], &list); err != nil {
		return nil, fmt.Errorf("%s: %w: %w", r.op, ErrBadAnswer, err)
	}
	return list, nil
}

// WhoAmI returns the caller's identity.
func (s *Security) WhoAmI(ctx context.Context) (*Identity, error) {
	return result[Identity](ctx, s.c, get("get identity", "/v1/auth/whoami"), "principal", nil)
}

// Check reports whether the ACLs allow an operation.
func (s *Security) Check(ctx context.Context, q AccessQuery) (*AccessDecision, error) {
	r := post("check access", "/v1/auth/check")
	r.repeatable = true
	return result[AccessDecision](ctx, s.c, r, "allowed", q)
}

// Users lists the users that have a password.
func (s *Security) Users(ctx context.Context) ([]User, error) {
	return items[User](ctx, s.c, get("list users", "/v1/users"), "users", nil)
}

// PutUser creates a user or changes the password.
func (s *Security) PutUser(ctx context.Context, name, password string) (*User, error) {
	if !utf8.ValidString(password) {
		return nil, fmt.Errorf("set the password of %s: %w", name, errNotUTF8)
	}
	return result[User](ctx, s.c, put("set user "+name, "/v1/users/"+seg(name)), "name", api.UserSpec{Password: password})
}

// DeleteUser deletes a user.
func (s *Security) DeleteUser(ctx context.Context, name string) error {
	return s.c.doJSON(ctx, del("delete user "+name, "/v1/users/"+seg(name)), nil, nil)
}

// Tokens lists the tokens, without their secrets.
func (s *Security) Tokens(ctx context.Context) ([]Token, error) {
	return items[Token](ctx, s.c, get("list tokens", "/v1/tokens"), "tokens", nil)
}

// CreateToken creates a token. Only this result has the field Token. Without a principal, the caller's password is
// exchanged for a login token.
func (s *Security) CreateToken(ctx context.Context, spec TokenSpec) (*Token, error) {
	return result[Token](ctx, s.c, post("create token", "/v1/tokens"), "token", spec)
}

// RevokeToken revokes the token with the given ID.
func (s *Security) RevokeToken(ctx context.Context, id string) error {
	// The message omits the ID, because a caller may pass the token itself by mistake.
	return s.c.doJSON(ctx, del("revoke token", "/v1/tokens/"+seg(id)), nil, nil)
}

// ACLs lists the ACLs of a principal, or all of them if principal is empty.
func (s *Security) ACLs(ctx context.Context, principal string) ([]ACL, error) {
	r := get("list ACLs", "/v1/acls")
	if principal != "" {
		r.query = url.Values{"principal": {principal}}
	}
	return items[ACL](ctx, s.c, r, "acls", nil)
}

// CreateACLs adds ACLs and returns them with their roles expanded.
func (s *Security) CreateACLs(ctx context.Context, acls ...ACL) ([]ACL, error) {
	r := post("create ACLs", "/v1/acls")
	r.repeatable = true
	return items[ACL](ctx, s.c, r, "acls", api.ACLList{ACLs: acls})
}

// DeleteACLs deletes ACLs and returns those that existed. It fails with CodeNotFound if none did.
func (s *Security) DeleteACLs(ctx context.Context, acls ...ACL) ([]ACL, error) {
	return items[ACL](ctx, s.c, post("delete ACLs", "/v1/acls/delete"), "acls", api.ACLList{ACLs: acls})
}

// Roles lists the built-in roles.
func (s *Security) Roles(ctx context.Context) ([]Role, error) {
	return items[Role](ctx, s.c, get("list roles", "/v1/roles"), "roles", nil)
}

// Quotas lists the quotas.
func (s *Security) Quotas(ctx context.Context) ([]Quota, error) {
	return items[Quota](ctx, s.c, get("list quotas", "/v1/quotas"), "quotas", nil)
}

// PutQuota replaces the limits of a principal.
func (s *Security) PutQuota(ctx context.Context, principal string, limits QuotaLimits) (*Quota, error) {
	return result[Quota](ctx, s.c, put("set quota of "+principal, "/v1/quotas/"+seg(principal)), "principal", limits)
}

// DeleteQuota removes the limits of a principal.
func (s *Security) DeleteQuota(ctx context.Context, principal string) error {
	return s.c.doJSON(ctx, del("delete quota of "+principal, "/v1/quotas/"+seg(principal)), nil, nil)
}

// Secrets lists the secrets, without their values.
func (s *Security) Secrets(ctx context.Context) ([]Secret, error) {
	return items[Secret](ctx, s.c, get("list secrets", "/v1/secrets"), "secrets", nil)
}

// SecretEncryption describes how the cluster stores its secrets. It returns nil if the caller may not describe the
// cluster, or if the broker predates encrypted secrets.
func (s *Security) SecretEncryption(ctx context.Context) (*api.SecretEncryption, error) {
	list, err := result[api.SecretList](ctx, s.c, get("describe the encryption of secrets", "/v1/secrets"), "secrets", nil)
	if err != nil {
		return nil, err
	}
	return list.Encryption, nil
}

// PutSecret creates or replaces a secret. The value must be UTF-8.
func (s *Security) PutSecret(ctx context.Context, name, value string) (*Secret, error) {
	r := put("set secret "+name, "/v1/secrets/"+seg(name))
	if !utf8.ValidString(value) {
		return nil, fmt.Errorf("%s: %w", r.op, errNotUTF8)
	}
	return result[Secret](ctx, s.c, r, "name", api.SecretSpec{Value: value})
}

// DeleteSecret deletes a secret.
func (s *Security) DeleteSecret(ctx context.Context, name string) error {
	return s.c.doJSON(ctx, del("delete secret "+name, "/v1/secrets/"+seg(name)), nil, nil)
}
