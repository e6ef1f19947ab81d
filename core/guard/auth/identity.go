// Package auth defines principals, operations, resources and roles, and evaluates ACLs as Kafka does. It does no I/O.
package auth

import (
	"context"
	"time"
)

// Special principals and the prefixes of all principals.
const (
	UserPrefix  = "User:"
	GroupPrefix = "Group:"
	// OIDCPrefix keeps the subjects of an identity provider apart from user names, which cannot contain a colon.
	OIDCPrefix = UserPrefix + "oidc:"

	Admin     = UserPrefix + "admin"     // the superuser; ACLs do not apply to it
	Anonymous = UserPrefix + "ANONYMOUS" // a caller without valid credentials
	Everyone  = UserPrefix + "*"         // in an ACL or quota: every authenticated caller
)

// Authentication methods.
const (
	MethodNone        = "none"
	MethodToken       = "token"
	MethodPassword    = "password"
	MethodOIDC        = "oidc"
	MethodCertificate = "certificate"
)

// Identity is an authenticated caller. It is immutable.
type Identity struct {
	Principal string
	Groups    []string // principals
	Method    string
	Expires   time.Time // zero: never

	TokenHash    string // with MethodToken
	UserRevision uint64 // with MethodPassword
	// Former is the principal that earlier releases derived from the certificate, if it differs. Several subjects can
	// share it, so its denials apply and its grants do not.
	Former string
}

// Claims are what a verified token of an identity provider says.
type Claims struct {
	Subject string
	Groups  []string // without a prefix
	Expires time.Time
}

// TokenVerifier verifies the tokens of an identity provider.
type TokenVerifier interface {
	// Verify fails with AUTHENTICATION_UNAVAILABLE if the provider is unreachable. Any other error refuses the token.
	// The broker calls it again at least once a minute for a token that stays in use.
	Verify(ctx context.Context, token string) (Claims, error)
}
