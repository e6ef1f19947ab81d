package wire

import (
	"bytes"
	"context"
	"crypto/subtle"
	"encoding/base64"
	"net"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
)

// gate authenticates requests and applies quotas before their bodies are read. The broker authorizes them.
type gate struct{ security *broker.Security }

// newGate returns nil for a broker without authentication.
func newGate(security *broker.Security) *gate {
	if security != nil {
		return &gate{security}
	}
	return nil
}

// sessionLifetime is how long a connection reuses an identity for the same credentials.
const sessionLifetime = 30 * time.Second

// session is the authentication state of a connection. It belongs to the connection's goroutine. A proxy can send the
// requests of several principals over one connection.
type session struct {
	authorization []byte // the header that identity is for; empty for a client certificate
	identity      *broker.Identity
	verified      time.Time

	counted string // the principal whose connection quota includes the connection
	uncount func()
}

// unauthenticatedKey marks a request whose credentials were refused.
const unauthenticatedKey = "wasmill.unauthenticated"

// identify returns the caller of a request on a connection.
func (g *gate) identify(c *conn, http *fasthttp.RequestCtx, requestID []byte) (broker.Caller, error) {
	s, caller := &c.client.session, c.client.caller(http, requestID)
	header := http.Request.Header.Peek(fasthttp.HeaderAuthorization)
	same := subtle.ConstantTimeCompare(header, s.authorization) == 1
	if http.Time().Sub(s.verified) > sessionLifetime || !same || !g.security.Valid(s.identity) {
		id, err := g.security.Authenticate(broker.CalledBy(c.client.calls, caller), credentials(c, header))
		if err != nil {
			http.SetUserValue(unauthenticatedKey, true)
			return caller, err
		}
		s.authorization, s.identity, s.verified = append(s.authorization[:0], header...), id, time.Now()
	}
	caller.Identity = s.identity
	return caller, nil
}

// admit sets the context of a call, and refuses the call if its credentials are invalid or a quota is exceeded.
func (g *gate) admit(c *Call) error {
	to := c.HTTP.Conn().(*conn)
	caller, err := g.identify(to, c.HTTP, c.info.ID)
	if c.Ctx = broker.CalledBy(to.client.parent(c.Route), caller); err != nil {
		return err
	}
	if caller.Identity == nil {
		g.security.ReportAnonymous(c.Ctx, c.Route.Method+" "+c.Route.Pattern)
		return nil
	}
	if s := &to.client.session; s.counted != caller.Identity.Principal {
		release, err := g.security.Connect(c.Ctx)
		if err != nil {
			c.HTTP.SetConnectionClose()
			return err
		}
		if s.uncount != nil {
			s.uncount()
		}
		stop := context.AfterFunc(to.client.calls, release)
		s.counted, s.uncount = caller.Identity.Principal, func() {
			stop()
			release()
		}
	}
	return g.security.Admit(c.Ctx, workOf(c.Route, c.HTTP))
}

func workOf(rt *Route, http *fasthttp.RequestCtx) broker.Work {
	switch {
	case rt.Produces && http.QueryArgs().Has(ParameterTransaction):
		return broker.WorkProduceInTransaction
	case rt.Produces:
		return broker.WorkProduce
	case rt.Waits:
		return broker.WorkFetch
	case rt.RunsModule:
		return broker.WorkRunModule
	}
	return broker.WorkAdminister
}

// credentials parses an Authorization header. The header takes precedence over a client certificate, which may be a
// proxy's.
func credentials(c *conn, header []byte) broker.Credentials {
	secured := c.tlsState()
	if len(header) == 0 {
		if secured != nil && len(secured.PeerCertificates) > 0 {
			return broker.Credentials{Certificate: secured.PeerCertificates[0]}
		}
		return broker.Credentials{}
	}
	scheme, value, _ := bytes.Cut(header, []byte{' '})
	value = bytes.TrimSpace(value)
	if bytes.EqualFold(scheme, []byte("Bearer")) && len(value) > 0 {
		return broker.Credentials{Token: string(value)}
	}
	if !bytes.EqualFold(scheme, []byte("Basic")) {
		return broker.Credentials{Fault: `the Authorization header is malformed; send "Bearer TOKEN" or Basic credentials`}
	}
	if from, ok := c.RemoteAddr().(*net.TCPAddr); secured == nil && (!ok || !from.IP.IsLoopback()) {
		return broker.Credentials{Fault: "passwords are accepted only over TLS; use https, and change this password"}
	}
	decoded, err := base64.StdEncoding.DecodeString(string(value))
	user, password, found := strings.Cut(string(decoded), ":")
	if err != nil || !found || user == "" {
		return broker.Credentials{Fault: "the Basic credentials are malformed; send USER:PASSWORD in base64"}
	}
	return broker.Credentials{Username: user, Password: password}
}

// refusalContext returns the context in which a refused request aborts its transaction. It returns false if the
// request's credentials are invalid.
func (s *Server) refusalContext(c *conn, http *fasthttp.RequestCtx) (context.Context, bool) {
	if s.gate == nil {
		return broker.CalledBy(s.base, newCaller(http)), true
	}
	if http.UserValue(unauthenticatedKey) != nil {
		return nil, false
	}
	caller, err := s.gate.identify(c, http, http.Response.Header.Peek(headerRequestID))
	return broker.CalledBy(s.base, caller), err == nil
}
