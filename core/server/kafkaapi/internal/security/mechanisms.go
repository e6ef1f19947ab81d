package security

import (
	"context"
	"strings"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// The SASL mechanisms.
const (
	plain       = "PLAIN"
	scramSHA256 = "SCRAM-SHA-256"
	scramSHA512 = "SCRAM-SHA-512"
	oauthBearer = "OAUTHBEARER"
)

// certificate is the authentication method that needs no SASL.
const certificate = "certificate"

// Methods lists the authentication methods that a listener can accept.
func Methods() []string {
	all := []string{plain, scramSHA256, scramSHA512, oauthBearer, certificate}
	for i := range all {
		all[i] = strings.ToLower(all[i])
	}
	return all
}

func (l logins) begin(s *wire.Session, state *login, mechanism string) (step, error) {
	if mechanism == plain || mechanism == oauthBearer {
		return func(ctx context.Context, message []byte) ([]byte, *broker.Identity, bool, error) {
			c, actAs := parseBearer(string(message))
			if mechanism == plain {
				c, actAs = parsePlain(string(message), private(s)), ""
			}
			state.token = c.Token
			id, err := l.security.Authenticate(ctx, c)
			if id != nil && actAs != "" && !strings.HasSuffix(id.Principal, ":"+actAs) {
				err = errcode.New(errcode.AuthenticationFailed, "the token does not belong to the requested identity")
			}
			return nil, id, true, err
		}, nil
	}
	exchange, err := l.scram.Begin(mechanism)
	return func(ctx context.Context, message []byte) ([]byte, *broker.Identity, bool, error) {
		reply, id, err := exchange.Step(ctx, message)
		return reply, id, id != nil, err
	}, err
}

// parsePlain reads the message of RFC 4616.
func parsePlain(message string, private bool) broker.Credentials {
	switch parts := strings.SplitN(message, "\x00", 4); {
	case !private:
		return broker.Credentials{Fault: "passwords are accepted only over TLS or from loopback; use TLS or SCRAM"}
	case len(parts) != 3 || parts[1] == "" || parts[0] != "" && parts[0] != parts[1]:
		return broker.Credentials{Fault: "the PLAIN message is malformed, or asks for another identity"}
	default:
		return broker.Credentials{Username: parts[1], Password: parts[2]}
	}
}

// parseBearer reads the first message of RFC 7628. Extensions are ignored.
func parseBearer(message string) (c broker.Credentials, actAs string) {
	header, pairs, _ := strings.Cut(message, "\x01")
	if rest, ok := strings.CutPrefix(header, "n,"); ok {
		for pair := range strings.SplitSeq(pairs, "\x01") {
			if scheme, token, _ := strings.Cut(pair, " "); strings.EqualFold(scheme, "auth=Bearer") && token != "" {
				return broker.Credentials{Token: token}, strings.TrimPrefix(strings.TrimSuffix(rest, ","), "a=")
			}
		}
	}
	return broker.Credentials{Fault: "the OAUTHBEARER message has no bearer token"}, ""
}
