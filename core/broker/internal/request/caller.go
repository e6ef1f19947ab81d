package request

import (
	"context"

	"github.com/wasmill/wasmill/core/internal/auth"
)

// Caller identifies the client that sent a request.
type Caller struct {
	Address   string         // of the connection's other end
	Agent     string         // the name that its program gives itself; may be empty
	RequestID string         // without authentication, empty for produce and fetch requests, which are not audited
	Identity  *auth.Identity // nil without valid credentials
}

// callerKey is where a context keeps the Caller.
type callerKey struct{}

// CalledBy says in a context who calls.
func CalledBy(ctx context.Context, c Caller) context.Context {
	if c.Identity != nil {
		ctx = auth.WithPrincipal(ctx, c.Identity.Principal)
	}
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns the caller that CalledBy attached to ctx.
func CallerOf(ctx context.Context) (Caller, bool) {
	c, ok := ctx.Value(callerKey{}).(Caller)
	return c, ok
}

// IdentityOf returns the identity of the caller of ctx, or nil.
func IdentityOf(ctx context.Context) *auth.Identity {
	c, _ := CallerOf(ctx)
	return c.Identity
}
