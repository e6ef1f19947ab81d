package request

import (
	"context"

	"github.com/wasmill/wasmill/core/guard/auth"
)

// Caller identifies the client that sent a request.
type Caller struct {
	Address   string         // of the connection's other end
	Agent     string         // the name that its program gives itself; may be empty
	RequestID string         // without authentication, empty for produce and fetch requests, which are not audited
	Identity  *auth.Identity // nil without valid credentials
	// KafkaListener names the listener whose addresses the caller is given for brokers; "" for the default listener.
	KafkaListener string
}

// callerKey is where a context keeps the Caller.
type callerKey struct{}

// calledContext carries a caller in one allocation, which every authenticated request needs.
type calledContext struct {
	context.Context
	caller Caller
}

func (c *calledContext) Value(key any) any {
	if key == (callerKey{}) {
		return &c.caller
	}
	return c.Context.Value(key)
}

// CalledBy says in a context who calls.
func CalledBy(ctx context.Context, c Caller) context.Context {
	if c.Identity != nil {
		ctx = auth.WithIdentity(ctx, c.Identity)
	}
	return &calledContext{ctx, c}
}

// CallerOf returns the caller that CalledBy attached to ctx.
func CallerOf(ctx context.Context) (Caller, bool) {
	if c, ok := ctx.Value(callerKey{}).(*Caller); ok {
		return *c, true
	}
	return Caller{}, false
}

// IdentityOf returns the identity of the caller of ctx, or nil.
func IdentityOf(ctx context.Context) *auth.Identity {
	if c, ok := ctx.Value(callerKey{}).(*Caller); ok {
		return c.Identity
	}
	return nil
}
