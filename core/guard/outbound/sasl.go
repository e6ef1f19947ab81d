package outbound

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	saslplain "github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/awsauth"
)

// The grammar of RFC 7628, section 3.1, without control characters.
var (
	extensionName  = regexp.MustCompile(`^[A-Za-z]+$`)
	extensionValue = regexp.MustCompile(`^[ -~]+$`)
)

// checkSASL requires the credentials of the mechanism, and no others. s may be nil.
func checkSASL(s *api.KafkaSASL) error {
	if s == nil {
		return nil
	}
	bearer, iam := s.Mechanism == api.SASLOAuthBearer, s.Mechanism == api.SASLAWSMSKIAM
	for _, setting := range []struct {
		key         string
		set, needed bool
	}{
		{"oauth", s.OAuth != nil, bearer}, {"aws", s.AWS != nil, iam},
		{"user", s.User != "", !bearer && !iam}, {"password_secret", s.PasswordSecret != "", !bearer && !iam},
	} {
		if setting.needed && !setting.set {
			return invalid("sasl.%s is missing; the mechanism %s needs it", setting.key, s.Mechanism)
		}
		if setting.set && !setting.needed {
			return invalid("sasl.%s does not apply to the mechanism %s; remove it", setting.key, s.Mechanism)
		}
	}
	switch {
	case bearer:
		return checkBearer(s.OAuth)
	case iam:
		return checkIAM(*s.AWS)
	}
	return nil
}

func checkBearer(o *api.KafkaOAuth) error {
	for name, value := range o.Extensions {
		if !extensionName.MatchString(name) || name == "auth" || !extensionValue.MatchString(value) {
			return invalid("each name in sasl.oauth.extensions must consist of letters, such as logicalCluster, " +
				"and must not be auth; each value must be printable ASCII")
		}
	}
	return CheckOAuth(&o.OAuth2)
}

func checkIAM(a api.KafkaAWS) error {
	if a != (api.KafkaAWS{BrokerIdentity: true}) && (a.BrokerIdentity || a.AccessKeyID == "" || a.SecretKeySecret == "") {
		return invalid("sasl.aws needs either access_key_id and secret_key_secret, or only broker_identity")
	}
	return nil
}

// AWSIdentity returns the broker's own credentials, if the operator has granted them to a connector.
type AWSIdentity func() (awsauth.Provider, error)

// mechanismOf needs SASL settings that checkSASL accepts.
func mechanismOf(d *Dialer, c api.KafkaConnection, s Secrets, identity AWSIdentity) (sasl.Mechanism, error) {
	user, password := c.SASL.User, s[c.SASL.PasswordSecret]
	switch c.SASL.Mechanism {
	case api.SASLOAuthBearer:
		tokens, err := NewTokenSource(d, c.SASL.OAuth.OAuth2, c.TLS, s)
		return &bearerMechanism{tokens: tokens, extensions: c.SASL.OAuth.Extensions}, err
	case api.SASLAWSMSKIAM:
		return iamMechanism{*c.SASL.AWS, s, identity}, nil
	case api.SASLScramSHA256:
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism(), nil
	case api.SASLScramSHA512:
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism(), nil
	}
	return saslplain.Auth{User: user, Pass: password}.AsMechanism(), nil
}

// bearerMechanism is OAUTHBEARER. Unlike franz-go's own session, it reports why the cluster has refused a token.
type bearerMechanism struct {
	tokens     *TokenSource
	extensions map[string]string
	presented  atomic.Pointer[string] // the token of the latest login
}

func (*bearerMechanism) Name() string { return api.SASLOAuthBearer }

// Close implements sasl.ClosingMechanism. Other clients can continue to use the mechanism.
func (m *bearerMechanism) Close() { m.tokens.Close() }

func (m *bearerMechanism) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	token, err := m.tokens.Token(ctx)
	if err != nil {
		return nil, nil, err
	}
	m.presented.Store(&token)
	_, message, err := oauth.Auth{Token: token, Extensions: m.extensions}.AsMechanism().Authenticate(ctx, host)
	return bearerSession{m.tokens, token}, message, err
}

// OnBrokerConnect implements kgo.HookBrokerConnect. A session never sees a refusal that comes without a challenge.
func (m *bearerMechanism) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if token := m.presented.Load(); token != nil && errors.Is(err, kerr.SaslAuthenticationFailed) {
		m.tokens.Reject(*token)
	}
}

type bearerSession struct {
	tokens *TokenSource
	token  string
}

func (s bearerSession) Challenge(response []byte) (bool, []byte, error) {
	if len(response) == 0 {
		s.tokens.Accept()
		return true, nil, nil
	}
	s.tokens.Reject(s.token)
	return false, nil, errcode.New(errcode.RemoteFailed, "the remote cluster refused the OAuth token with %.300s; "+
		"check token_url, scope and parameters in sasl.oauth", Secrets{"token": s.token}.Scrub(string(response)))
}

// iamMechanism is AWS_MSK_IAM.
type iamMechanism struct {
	settings api.KafkaAWS
	secrets  Secrets
	identity AWSIdentity
}

func (iamMechanism) Name() string { return api.SASLAWSMSKIAM }

func (m iamMechanism) credentials(ctx context.Context) (none awsauth.Credentials, _ error) {
	if a := m.settings; !a.BrokerIdentity {
		return awsauth.Credentials{
			AccessKeyID: a.AccessKeyID, SecretAccessKey: strings.TrimSpace(m.secrets[a.SecretKeySecret]),
			SessionToken: strings.TrimSpace(m.secrets[a.SessionTokenSecret]),
		}, nil
	}
	provider, err := m.identity()
	if err != nil {
		return none, invalid("sasl.aws.broker_identity: %w", err)
	}
	return provider.Retrieve(ctx)
}

func (m iamMechanism) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	c, err := m.credentials(ctx)
	if err != nil {
		return nil, nil, err
	}
	keys := aws.Auth{AccessKey: c.AccessKeyID, SecretKey: c.SecretAccessKey, SessionToken: c.SessionToken, UserAgent: "wasmill"}
	session, message, err := keys.AsManagedStreamingIAMMechanism().Authenticate(ctx, host)
	if err != nil {
		return nil, nil, fmt.Errorf("%w; use the cluster's AWS host names, or set AWS_REGION on every broker", err)
	}
	return session, message, nil
}
