package security

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// verifyAgainAfter is how long a token of an identity provider is trusted without asking the verifier.
const verifyAgainAfter = 30 * time.Second

// logins authenticates connections.
type logins struct {
	security *broker.Security
	scram    broker.SCRAM
}

func newLogins(env *wire.Env) logins {
	return logins{env.Broker.Security(), broker.NewSCRAM(env.Broker)}
}

// login is the state of a connection. The gate and the SASL handlers never overlap, so it needs no lock.
type login struct {
	step      step   // of the exchange in progress, or nil
	presented bool   // the client has presented credentials, which in log mode may be wrong
	principal string // for the connection's lifetime, once known

	token    string // the last bearer token
	verified time.Time
}

// step answers one SASL message. The identity can be nil at the end of an exchange if authentication is not enforced.
type step func(ctx context.Context, message []byte) (reply []byte, id *broker.Identity, done bool, err error)

func (l logins) gate(ctx context.Context, s *wire.Session, key kmsg.Key) error {
	mode := l.security.Mode()
	if mode == broker.AuthOff || key == kmsg.ApiVersions || key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate {
		return nil
	}
	err := l.verify(ctx, s, wire.State[login](s))
	if err != nil && mode == broker.AuthLog && !errcode.Is(err, errcode.ThrottlingQuotaExceeded) {
		s.SetIdentity(nil)
		l.security.ReportAnonymous(ctx, key.Name())
		return nil
	}
	return err
}

var errAnonymous = errors.New("the client has not authenticated; configure SASL or a client certificate")

func (l logins) verify(ctx context.Context, s *wire.Session, state *login) error {
	id := s.Identity()
	switch {
	case state.step != nil:
		return errors.New("the client sent a request during a SASL exchange")
	case id == nil && !state.presented && s.TLS != nil && len(s.TLS.VerifiedChains) > 0 && s.Listener.Accepts(certificate):
		state.presented = true
		id, err := l.security.Authenticate(ctx, broker.Credentials{Certificate: s.TLS.PeerCertificates[0]})
		if err != nil {
			return err
		}
		return l.adopt(ctx, s, state, id)
	case id == nil && s.Listener.Methods != nil:
		return fmt.Errorf("the client has not authenticated; the listener %s accepts %v", s.Listener.Name, s.Listener.Methods)
	case id == nil:
		return errAnonymous
	case !l.security.Valid(id):
		return fmt.Errorf("the credentials of %s have expired or were revoked", id.Principal)
	case id.Method == auth.MethodOIDC && time.Since(state.verified) > verifyAgainAfter:
		id, err := l.security.Authenticate(ctx, broker.Credentials{Token: state.token})
		s.SetIdentity(id)
		state.verified = time.Now()
		return err
	}
	return nil
}

// adopt makes an identity that of the connection, and counts the connection against its quota.
func (l logins) adopt(ctx context.Context, s *wire.Session, state *login, id *broker.Identity) error {
	switch {
	case id == nil:
	case state.principal == "":
		caller, _ := broker.CallerOf(ctx)
		caller.Identity = id
		release, err := l.security.Connect(broker.CalledBy(ctx, caller))
		if err != nil {
			return err
		}
		s.OnClose(release)
		state.principal = id.Principal
	case state.principal != id.Principal:
		return errcode.New(errcode.AuthenticationFailed, "a connection cannot change its principal; open a new one")
	}
	state.presented, state.verified = true, time.Now()
	s.SetIdentity(id)
	return nil
}

// offered lists the mechanisms of a connection. PLAIN is missing where the password would be refused, so that clients
// do not send it. Without authentication, credentials are ignored, which SCRAM does not allow.
func (l logins) offered(s *wire.Session) []string {
	usable := []string{plain, scramSHA256, scramSHA512, oauthBearer}
	switch mode := l.security.Mode(); {
	case mode == broker.AuthOff:
		usable = []string{plain, oauthBearer}
	case mode == broker.AuthOn && !private(s):
		usable = []string{scramSHA256, scramSHA512, oauthBearer}
	}
	return slices.DeleteFunc(usable, func(mechanism string) bool { return !s.Listener.Accepts(mechanism) })
}

func private(s *wire.Session) bool {
	from, ok := s.Remote.(*net.TCPAddr)
	return s.TLS != nil || ok && from.IP.IsLoopback()
}

func (l logins) handshake(_ context.Context, r *wire.Request, q *kmsg.SASLHandshakeRequest) (kmsg.Response, error) {
	state := wire.State[login](r.Session)
	resp := &kmsg.SASLHandshakeResponse{SupportedMechanisms: l.offered(r.Session)}
	if state.step != nil {
		resp.ErrorCode = kerr.IllegalSaslState.Code
		return resp, errors.New("the client repeated the SASL handshake")
	}
	if !slices.Contains(resp.SupportedMechanisms, q.Mechanism) {
		resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		return resp, fmt.Errorf("SASL mechanism %.40q is not one of %v; PLAIN needs TLS, SCRAM needs authentication, "+
			"and a named listener's auth key can exclude others", q.Mechanism, resp.SupportedMechanisms)
	}
	var err error
	if state.step, err = l.begin(r.Session, state, q.Mechanism); err != nil {
		return nil, err
	}
	if r.Version == 0 {
		l.expectRaw(r.Session, state)
	}
	return resp, nil
}

func (l logins) expectRaw(s *wire.Session, state *login) {
	s.ExpectRaw(func(ctx context.Context, message []byte) ([]byte, error) {
		reply, err := l.advance(ctx, s, state, message)
		if state.step != nil {
			l.expectRaw(s, state)
		}
		return reply, err
	})
}

func (l logins) advance(ctx context.Context, s *wire.Session, state *login, message []byte) ([]byte, error) {
	reply, id, done, err := state.step(ctx, message)
	if err != nil || done {
		state.step = nil
	}
	if err == nil && done {
		err = l.adopt(ctx, s, state, id)
	}
	return reply, err
}

func (l logins) authenticate(
	ctx context.Context, r *wire.Request, q *kmsg.SASLAuthenticateRequest,
) (kmsg.Response, error) {
	resp, state := kmsg.NewPtrSASLAuthenticateResponse(), wire.State[login](r.Session)
	if state.step == nil {
		resp.ErrorCode, resp.ErrorMessage = kerr.IllegalSaslState.Code, new("send SaslHandshake first")
		return resp, errors.New("the client sent SaslAuthenticate without a handshake")
	}
	reply, err := l.advance(ctx, r.Session, state, q.SASLAuthBytes)
	if errcode.Is(err, errcode.AuthenticationFailed) {
		resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, wire.Message(err)
		return resp, err
	}
	if err != nil {
		return nil, err // clients give up after any error code, but retry after a closed connection
	}
	resp.SASLAuthBytes = reply
	if id := r.Session.Identity(); state.step == nil && id != nil && !id.Expires.IsZero() {
		resp.SessionLifetimeMillis = max(time.Until(id.Expires).Milliseconds(), 1)
	}
	return resp, nil
}
