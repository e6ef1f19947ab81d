package access_test

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/errcode"
)

func (s *secured) login(address string, c broker.Credentials) error {
	return second(s.Security().Authenticate(s.from(address, nil), c))
}

func TestAdminTokenIsGeneratedOnceAndCanBeReplaced(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "admin.token")
	var generated string
	for _, step := range []struct{ configured, valid string }{
		{}, {}, {adminToken, adminToken}, {"", adminToken}, {"second-" + adminToken, "second-" + adminToken},
		{adminToken, "second-" + adminToken},
	} {
		s := open(t, dir, broker.AuthOptions{Mode: broker.AuthOn, AdminToken: step.configured})
		if generated == "" {
			generated = strings.TrimSpace(string(ok(os.ReadFile(file))(t)))
		}
		for _, token := range []string{generated, adminToken, "second-" + adminToken} {
			want := token == step.valid || step.valid == "" && token == generated
			if err := s.login("10.0.0.1:1", broker.Credentials{Token: token}); (err == nil) != want {
				t.Errorf("%+v: %s: %v", step, token, err)
			}
		}
		brokertest.CloseBroker(t, s.Broker)
	}
	if mode := ok(os.Stat(file))(t).Mode(); mode != 0o600 {
		t.Errorf("mode %v", mode)
	}
}

func TestCredentialsAreNeitherStoredNorLogged(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, broker.AuthOptions{Mode: broker.AuthOn, AdminToken: adminToken})
	s.admin = s.with(broker.Credentials{Token: adminToken})
	const password = "correct horse"
	s.check(third(s.Security().PutUser(s.admin, "alice", api.UserSpec{Password: password})))
	s.check(third(s.Security().PutSecret(s.admin, "key", api.SecretSpec{Value: "hmac-value"})))
	alice := s.with(broker.Credentials{Username: "alice", Password: password})
	token := ok(s.Security().CreateToken(alice, api.TokenSpec{}))(t).Token
	s.want(errcode.AuthenticationFailed, s.login("10.0.0.1:1", broker.Credentials{Username: password, Password: "alice"}))
	s.want(errcode.AuthenticationFailed, s.login("10.0.0.1:1", broker.Credentials{Token: token + "x"}))
	for _, text := range []string{password, token, adminToken, "hmac-value"} {
		if lines := s.log.lines(text); lines != nil {
			t.Errorf("logged: %q", lines)
		}
	}
	s.check(filepath.WalkDir(filepath.Join(dir, "metadata"), func(name string, d fs.DirEntry, err error) error {
		for _, text := range []string{password, token, adminToken} {
			if err == nil && !d.IsDir() && bytes.Contains(ok(os.ReadFile(name))(t), []byte(text)) {
				t.Errorf("%s contains %q", name, text)
			}
		}
		return err
	}))
}

func TestSelfServiceCannotOutliveARevocation(t *testing.T) {
	s := start(t, broker.AuthOn)
	security := s.Security()
	s.check(third(security.PutUser(s.admin, "alice", api.UserSpec{Password: "password 1"})))
	byPassword := s.with(broker.Credentials{Username: "alice", Password: "password 1"})
	login := ok(security.CreateToken(byPassword, api.TokenSpec{}))(t)
	byToken := s.with(broker.Credentials{Token: login.Token})
	if tokens := ok(security.Tokens(byToken))(t); len(tokens) != 1 || tokens[0].ExpiresAt.Sub(tokens[0].CreatedAt) != 12*time.Hour {
		t.Errorf("alice sees %+v", tokens)
	}
	s.want(errcode.InvalidRequest, second(security.CreateToken(byToken, api.TokenSpec{})))
	s.want(errcode.InvalidRequest, second(security.CreateToken(byPassword, api.TokenSpec{ExpiresInMS: 1 << 40})))
	s.want(errcode.AuthorizationFailed, second(security.CreateToken(byPassword, api.TokenSpec{Principal: "User:alice"})))
	s.want(errcode.AuthorizationFailed, third(security.PutUser(byToken, "alice", api.UserSpec{Password: "password 2"})))
	s.want(errcode.AuthorizationFailed, third(security.PutUser(byPassword, "bob", api.UserSpec{Password: "password 2"})))
	s.want(errcode.AuthorizationFailed, security.RevokeToken(byToken, ok(security.WhoAmI(s.admin))(t).TokenID))

	s.check(third(security.PutUser(byPassword, "alice", api.UserSpec{Password: "password 2"})))
	s.want(errcode.AuthenticationFailed, second(security.WhoAmI(byPassword)))
	s.want(errcode.AuthenticationFailed, second(security.WhoAmI(byToken)))
	s.want(errcode.AuthenticationFailed, s.login("10.0.0.1:1", broker.Credentials{Username: "alice", Password: "password 1"}))
	s.check(s.login("10.0.0.1:1", broker.Credentials{Username: "alice", Password: "password 2"}))
}

func TestGuessingIsLimitedWithoutLockingOthersOut(t *testing.T) {
	s := start(t, broker.AuthOn)
	s.check(third(s.Security().PutUser(s.admin, "alice", api.UserSpec{Password: "password"})))
	right := broker.Credentials{Username: "alice", Password: "password"}
	s.check(s.login("10.0.0.1:1", right))
	for name, guess := range map[string]func(n int) (string, broker.Credentials){
		"one address": func(n int) (string, broker.Credentials) {
			return fmt.Sprint("10.0.0.2:", n), broker.Credentials{Username: fmt.Sprint("u", n), Password: "password"}
		},
		"one user": func(n int) (string, broker.Credentials) {
			return fmt.Sprintf("10.0.1.%d:1", n), broker.Credentials{Username: "alice", Password: fmt.Sprint(n)}
		},
		"tokens": func(n int) (string, broker.Credentials) {
			return fmt.Sprintf("[2001:db8::%x]:1", n), broker.Credentials{Token: fmt.Sprint(n)}
		},
	} {
		n := 0
		for n < 200 && errcode.Is(s.login(guess(n)), errcode.AuthenticationFailed) {
			n++
		}
		if n < 10 || n == 200 {
			t.Errorf("%s: %d guesses were evaluated", name, n)
		}
	}
	s.check(s.login("10.0.0.1:1", right))
	s.check(s.login("[2001:db8::1]:1", broker.Credentials{Token: adminToken}))
	for range 50 {
		s.want(errcode.AuthenticationFailed, s.login("10.0.0.3:1", broker.Credentials{Token: "revoked"}))
	}
}

func TestRevocationEndsWaitingRequests(t *testing.T) {
	s := start(t, broker.AuthOn)
	s.check(third(s.PutQueue(s.admin, "q", api.QueueSpec{Topic: "raw"}, broker.OffsetSpec{})))
	at := ok(s.JoinGroup(s.admin, "g", api.GroupJoin{Topics: []string{"raw"}}, broker.OffsetSpec{}))(t)
	fetch := brokertest.FetchOf("masked", 0, 0)
	fetch.Wait, fetch.MinBytes = time.Hour, 1
	waits := []func(context.Context) error{
		func(ctx context.Context) error { return second(s.Fetch(ctx, fetch)) },
		func(ctx context.Context) error { return second(s.Receive(ctx, "q", queues.Want{Wait: time.Hour})) },
		func(ctx context.Context) error { return second(s.ModuleLogs(ctx, "commands", 0, time.Hour)) },
		func(ctx context.Context) error {
			return second(s.FetchGroup(ctx, broker.GroupFetch{Group: "g", At: *at, MinBytes: 1, Wait: time.Hour}))
		},
		func(ctx context.Context) error {
			got, err := broker.NewPartitions(s.Broker.Broker).Fetch(ctx, broker.DirectFetch{
				Partitions: []broker.DirectPartition{{Target: broker.Target{Topic: "masked", LeaderEpoch: -1}}},
				MinBytes:   1, Wait: time.Hour,
			})
			if err != nil {
				return err
			}
			defer got.Release()
			return got.Partitions[0].Err
		},
	}
	grants := []string{"read view masked", "read queue q", "read module commands", "read group g", "read topic raw"}
	byToken, byACL := s.as("a", grants...), s.as("b", grants...)
	expiring := ok(s.Security().CreateToken(s.admin, api.TokenSpec{Principal: "User:a", ExpiresInMS: 1000}))(t)
	id, _ := s.Security().Authenticate(s.admin, broker.Credentials{Token: expiring.Token}) // nil on a slow machine
	ended := make(chan error)
	for _, wait := range waits {
		for _, ctx := range []context.Context{byToken, byACL, s.from("10.0.0.1:1", id)} {
			go func() { ended <- wait(ctx) }()
		}
	}
	for range waits { // by then, the others are waiting
		s.want(errcode.AuthenticationFailed, <-ended)
	}
	s.check(s.Security().RevokeToken(s.admin, ok(s.Security().WhoAmI(byToken))(t).TokenID))
	for range waits {
		s.want(errcode.AuthenticationFailed, <-ended)
	}
	ok(s.Security().DeleteACLs(s.admin, acls("b", grants...)))(t)
	for range waits {
		if err := <-ended; !denied(err) {
			t.Errorf("got %v", err)
		}
	}
}

func TestLogModeReportsWhatItWouldDeny(t *testing.T) {
	s := start(t, broker.AuthLog)
	anonymous := s.with(broker.Credentials{Token: "wrong"})
	for range 3 {
		s.produce(anonymous, "raw", "v")
		s.produce(s.as("app", "write topic raw"), "raw", "v")
		s.check(s.fetch(s.as("app"), "raw"))
	}
	lines := s.log.lines("access denied")
	if len(lines) != 2 || !strings.Contains(lines[0], "operation=write resource_type=topic resource=raw enforced=false") ||
		!strings.Contains(lines[0], "principal=User:ANONYMOUS") || !strings.Contains(lines[1], "principal=User:app") {
		t.Errorf("logged %q", lines)
	}
	p, _, err := s.SetPipeline(s.as("app"), "out", api.PipelineSpec{Stages: commands}, nil)
	if s.check(err); p.Stages[0].Routes != nil || len(s.log.lines("routes=[raw] enforced=false")) != 1 {
		t.Errorf("routes %q, logged %q", p.Stages[0].Routes, s.log.lines("routes"))
	}
	s.want(errcode.AuthenticationFailed, second(s.Security().AddACLs(anonymous, acls("me", "all security *"))))
	s.want(errcode.AuthorizationFailed, second(s.Security().AddACLs(s.as("app"), acls("app", "all security *"))))

	off := open(t, t.TempDir(), broker.AuthOptions{})
	off.want(errcode.AuthenticationDisabled, second(off.Security().AddACLs(t.Context(), acls("me", "all security *"))))
}

func TestAuditLinesNameTheCallerAndCannotBeForged(t *testing.T) {
	s := start(t, broker.AuthOn)
	forged := "x\nlevel=INFO msg=forged"
	s.want(errcode.TopicAuthorizationFailed, s.DeleteTopic(s.as("eve", "read topic raw"), forged))
	s.check(second(s.Security().SetQuota(s.admin, api.Quota{Principal: "User:eve"})))
	s.check(s.Repair(s.admin))
	for message, want := range map[string]string{
		`"access denied" operation=delete resource_type=topic resource="x\nlevel=INFO msg=forged"`: "User:eve",
		`"ACLs added"`: "User:admin", `"token created"`: "User:admin", `"quota set"`: "User:admin",
		`"view set"`: "User:admin", `"repair started"`: "User:admin",
	} {
		lines := s.log.lines("msg=" + message)
		if len(lines) != 1 || !strings.HasSuffix(lines[0], "request_id=r1 principal="+want+" audit=true\n") {
			t.Errorf("%s: %q", message, lines)
		}
	}
}
