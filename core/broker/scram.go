package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/authn"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// SCRAMExchange is the server side of one SCRAM login.
type SCRAMExchange = authn.Exchange

// SaltedPassword is a password that a client has hashed for one SCRAM mechanism.
type SaltedPassword = authn.SaltedPassword

// SCRAM is the part of the facade that verifies and manages users' credentials without seeing their passwords. The
// mechanisms are SCRAM-SHA-256 and SCRAM-SHA-512. It is safe for concurrent use.
type SCRAM struct{ s *Security }

// NewSCRAM returns the SCRAM part of a broker's facade.
func NewSCRAM(b *Broker) SCRAM { return SCRAM{b.security} }

// Begin starts a login. It shares the limits and the audit of Security.Authenticate, but fails in every mode: the
// server cannot complete an exchange without the right credential.
func (x SCRAM) Begin(mechanism string) (*SCRAMExchange, error) { return x.s.logins.Begin(mechanism) }

// Iterations returns the iteration count of each credential, by user and mechanism.
func (x SCRAM) Iterations(ctx context.Context) (map[string]map[string]int, error) {
	if err := x.s.guard.AllowSecurity(ctx, auth.Describe); err != nil {
		return nil, err
	}
	return shape.Iterations(x.s.state().Users()), nil
}

// Set sets a user's credential for one mechanism, and creates the user if necessary.
func (x SCRAM) Set(ctx context.Context, user string, password SaltedPassword) error {
	if err := x.s.guard.AllowSecurity(ctx, auth.Alter); err != nil {
		return err
	}
	return x.s.accounts.SetCredential(ctx, user, password)
}

// Delete deletes a user's credential for one mechanism. The user stays.
func (x SCRAM) Delete(ctx context.Context, user, mechanism string) error {
	if err := x.s.guard.AllowSecurity(ctx, auth.Alter); err != nil {
		return err
	}
	return x.s.accounts.DeleteCredential(ctx, user, mechanism)
}
