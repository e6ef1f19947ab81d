package security_test

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha512"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

const password = "correct horse"

type fixture struct {
	*kafkatest.Cluster
	t        *testing.T
	security *broker.Security
}

// start starts a broker with the user alice.
func start(t *testing.T, o kafkatest.Options) fixture {
	t.Parallel()
	if o.Auth == "" {
		o.Auth = broker.AuthOn
	}
	c := kafkatest.Start(t, o)
	f := fixture{c, t, c.Nodes[0].Security()}
	if o.Auth != broker.AuthOff {
		_, _, err := f.security.PutUser(c.Admin(), "alice", api.UserSpec{Password: password})
		kafkatest.Must(t, err)
	}
	return f
}

func (f fixture) token(user string, lifetimeMS int64) *api.Token {
	token, err := f.security.CreateToken(f.Admin(), api.TokenSpec{Principal: "User:" + user, ExpiresInMS: lifetimeMS})
	kafkatest.Must(f.t, err)
	return token
}

func bearer(token *api.Token) sasl.Mechanism { return oauth.Auth{Token: token.Token}.AsMechanism() }

// connect returns a connection on which a user has logged in.
func (f fixture) connect(user string) *kafkatest.Conn {
	conn := f.Nodes[0].Dial()
	_, err := login(conn, bearer(f.token(user, 0)))
	kafkatest.Must(f.t, err)
	return conn
}

// login runs an exchange, and returns the session's lifetime.
func login(conn *kafkatest.Conn, m sasl.Mechanism) (int64, error) {
	shaken := kafkatest.Ask[*kmsg.SASLHandshakeResponse](conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: m.Name()})
	if err := kerr.ErrorForCode(shaken.ErrorCode); err != nil {
		return 0, err
	}
	session, message, err := m.Authenticate(context.Background(), "")
	var lifetime int64
	for done := false; err == nil && !done; {
		q := &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: message}
		conn.Send(q)
		var resp kmsg.Response
		if resp, err = conn.Receive(q); err != nil {
			break
		}
		step := resp.(*kmsg.SASLAuthenticateResponse)
		if lifetime, err = step.SessionLifetimeMillis, kerr.ErrorForCode(step.ErrorCode); err == nil {
			done, message, err = session.Challenge(step.SASLAuthBytes)
		}
	}
	return lifetime, err
}

func served(conn *kafkatest.Conn) bool {
	q := &kmsg.MetadataRequest{Version: 12}
	conn.Send(q)
	_, err := conn.Receive(q)
	return err == nil
}

func passwordMechanisms(user, pass string) []sasl.Mechanism {
	a := scram.Auth{User: user, Pass: pass}
	return []sasl.Mechanism{plain.Auth{User: user, Pass: pass}.AsMechanism(), a.AsSha256Mechanism(), a.AsSha512Mechanism()}
}

func TestMechanisms(t *testing.T) {
	f := start(t, kafkatest.Options{})
	if served(f.Nodes[0].Dial()) {
		t.Error("an anonymous client was served")
	}
	for _, m := range append(passwordMechanisms("alice", password), bearer(f.token("alice", 0))) {
		if err := f.Client(kgo.SASL(m)).Ping(t.Context()); err != nil {
			t.Errorf("%s: %v", m.Name(), err)
		}
	}
	wrong := append(passwordMechanisms("alice", "wrong password"), passwordMechanisms("nobody", password)...)
	for _, m := range append(wrong, bearer(&api.Token{Token: "wmt_unknown"})) {
		if _, err := login(f.Nodes[0].Dial(), m); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("%s with wrong credentials: %v", m.Name(), err)
		}
	}
	if got := f.security.Figures().FailedAuthentications; got != 7 {
		t.Errorf("%d failures were counted", got)
	}
}

func TestSCRAMHidesUnknownUsers(t *testing.T) {
	f := start(t, kafkatest.Options{})
	salt := func(user string) string {
		conn := f.Nodes[0].Dial()
		kafkatest.Ask[*kmsg.SASLHandshakeResponse](conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "SCRAM-SHA-256"})
		q := &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("n,,n=" + user + ",r=nonce")}
		_, rest, _ := strings.Cut(string(kafkatest.Ask[*kmsg.SASLAuthenticateResponse](conn, q).SASLAuthBytes), ",s=")
		if served(conn) {
			t.Error("half an exchange was enough")
		}
		return rest
	}
	if known, unknown := salt("alice"), salt("nobody"); len(unknown) != len(known) || unknown != salt("nobody") ||
		unknown == salt("other") {
		t.Errorf("salts: %q and %q", known, unknown)
	}
}

func TestFailedSCRAMLoginsAreLimited(t *testing.T) {
	f := start(t, kafkatest.Options{})
	for range 200 {
		if _, err := login(f.Nodes[0].Dial(), passwordMechanisms("alice", "wrong password")[1]); errors.Is(err, io.EOF) {
			return
		}
	}
	t.Error("every guess got a verdict")
}

func TestSessionsEndWithTheirCredentials(t *testing.T) {
	f := start(t, kafkatest.Options{})
	first, second, conn := f.token("alice", 3_600_000), f.token("alice", 0), f.Nodes[0].Dial()
	if lifetime, err := login(conn, bearer(first)); err != nil || lifetime <= 0 || lifetime > 3_600_000 {
		t.Fatalf("lifetime %d, %v", lifetime, err)
	}
	_, err := login(conn, bearer(second))
	kafkatest.Must(t, err)
	kafkatest.Must(t, f.security.RevokeToken(f.Admin(), first.ID))
	if !served(conn) {
		t.Fatal("the connection did not take the second token")
	}
	kafkatest.Must(t, f.security.RevokeToken(f.Admin(), second.ID))
	if served(conn) {
		t.Error("a revoked token was served")
	}
	if _, err := login(f.connect("alice"), bearer(f.token("bob", 0))); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("changing the principal: %v", err)
	}
}

func TestWrongPasswordsAreServedUnlessEnforced(t *testing.T) {
	for _, mode := range []broker.AuthMode{broker.AuthOff, broker.AuthLog} {
		t.Run(mode, func(t *testing.T) {
			conn := start(t, kafkatest.Options{Auth: mode}).Nodes[0].Dial()
			if _, err := login(conn, passwordMechanisms("alice", "wrong password")[0]); err != nil || !served(conn) {
				t.Fatalf("not served: %v", err)
			}
			code := kafkatest.Ask[*kmsg.DescribeACLsResponse](conn, allACLs()).ErrorCode
			if code == 0 || (code == kerr.SecurityDisabled.Code) != (mode == broker.AuthOff) {
				t.Errorf("listing ACLs: %v", kerr.ErrorForCode(code))
			}
		})
	}
}

func TestQuotas(t *testing.T) {
	f := start(t, kafkatest.Options{})
	_, err := f.security.SetQuota(f.Admin(),
		api.Quota{Principal: "User:alice", QuotaLimits: api.QuotaLimits{Connections: 1}})
	kafkatest.Must(t, err)
	admin, alice := f.connect("admin"), f.connect("alice")
	if _, err := login(f.Nodes[0].Dial(), bearer(f.token("alice", 0))); err == nil {
		t.Error("a second connection was accepted")
	}
	q := &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("alice")}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1000}},
	}}}
	expectCode(t, "by alice", kafkatest.Ask[*kmsg.AlterClientQuotasResponse](alice, q).Entries[0].ErrorCode,
		kerr.ClusterAuthorizationFailed)
	expectCode(t, "by admin", kafkatest.Ask[*kmsg.AlterClientQuotasResponse](admin, q).Entries[0].ErrorCode, nil)
	stored, err := f.security.Quotas(f.Admin())
	listed := kafkatest.Ask[*kmsg.DescribeClientQuotasResponse](admin, &kmsg.DescribeClientQuotasRequest{}).Entries
	if err != nil || stored[0].Connections != 1 || len(listed) != 1 || listed[0].Values[0].Value != 1000 {
		t.Errorf("stored %+v, listed %+v, %v", stored, listed, err)
	}
}

func TestCredentialsSetOverKafka(t *testing.T) {
	f := start(t, kafkatest.Options{})
	admin := f.connect("admin")
	set := func(conn *kafkatest.Conn, pass string) int16 {
		hash, err := pbkdf2.Key(sha512.New, pass, []byte("one salt"), 4096, sha512.Size)
		kafkatest.Must(t, err)
		return kafkatest.Ask[*kmsg.AlterUserSCRAMCredentialsResponse](conn, &kmsg.AlterUserSCRAMCredentialsRequest{
			Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
				{Name: "bob", Mechanism: 2, Iterations: 4096, Salt: []byte("one salt"), SaltedPassword: hash},
			},
		}).Results[0].ErrorCode
	}
	expect := func(pass string, want ...bool) {
		t.Helper()
		for i, m := range passwordMechanisms("bob", pass) {
			if _, err := login(f.Nodes[0].Dial(), m); (err == nil) != want[i] {
				t.Errorf("%s with %q: %v", m.Name(), pass, err)
			}
		}
	}
	expectCode(t, "by alice", set(f.connect("alice"), "first"), kerr.ClusterAuthorizationFailed)
	expectCode(t, "by admin", set(admin, "first"), nil)
	expect("first", true, false, true)
	expectCode(t, "with the same salt", set(admin, "second"), nil)
	expect("first", false, false, false)
	deletion := &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "bob", Mechanism: 2}}}
	expectCode(t, "delete", kafkatest.Ask[*kmsg.AlterUserSCRAMCredentialsResponse](admin, deletion).Results[0].ErrorCode,
		nil)
	f.Nodes[0].Restart()
	expect("second", false, false, false)
}

func TestUserNameCanBeAnEmailAddress(t *testing.T) {
	f := start(t, kafkatest.Options{})
	const overHTTP, overKafka = "ann+kafka@example.org", "bob@example.org"
	_, _, err := f.security.PutUser(f.Admin(), overHTTP, api.UserSpec{Password: password})
	kafkatest.Must(t, err)
	salt := []byte("a salt of the test")
	hash, err := pbkdf2.Key(sha512.New, password, salt, 4096, sha512.Size)
	kafkatest.Must(t, err)
	q := &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: overKafka, Mechanism: 2, Iterations: 4096, Salt: salt, SaltedPassword: hash},
	}}
	expectCode(t, "upsertion", kafkatest.Ask[*kmsg.AlterUserSCRAMCredentialsResponse](f.connect("admin"), q).Results[0].ErrorCode, nil)
	for _, name := range []string{overHTTP, overKafka} {
		_, err := login(f.Nodes[0].Dial(), scram.Auth{User: name, Pass: password}.AsSha512Mechanism())
		kafkatest.Must(t, err)
		kafkatest.Must(t, f.security.DeleteUser(f.Admin(), name))
	}
	for _, name := range []string{"CN=ann", "oidc:ann", "a@b/c"} { // the first two are principals of other credentials
		if _, _, err := f.security.PutUser(f.Admin(), name, api.UserSpec{Password: password}); err == nil {
			t.Errorf("user %q was created", name)
		}
	}
}
