package broker

import (
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// AuthMode says whether a broker authenticates and authorizes requests.
type AuthMode = string

// The modes. The empty string is AuthOff.
const (
	AuthOff AuthMode = api.AuthOff
	AuthLog AuthMode = api.AuthLog
	AuthOn  AuthMode = api.AuthOn
)

// TokenVerifier verifies the tokens of an identity provider.
type TokenVerifier = auth.TokenVerifier

// Claims are what a verified token of an identity provider says.
type Claims = auth.Claims

// AuthOptions configure authentication.
type AuthOptions struct {
	Mode AuthMode
	// AdminToken replaces the superuser's token, unless the cluster has seen it before. If it is empty and the cluster
	// has never had one, the broker generates a token into admin.token in the data directory.
	AdminToken string
	Verifier   TokenVerifier // nil: no identity provider
}
