package access_test

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const adminToken = "admin-token-of-the-test"

var commands = []api.Stage{{Module: "commands"}}

// secured is a real broker with the topics raw, out, dead and other, the module commands, and the view masked of raw.
type secured struct {
	*brokertest.Broker
	t     *testing.T
	admin context.Context
	log   *lockedLog
}

type lockedLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *lockedLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// lines returns the lines that contain a text.
func (l *lockedLog) lines(text string) (found []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.text.String()) {
		if strings.Contains(line, text) {
			found = append(found, line)
		}
	}
	return found
}

func open(t *testing.T, dir string, o broker.AuthOptions, changes ...func(*broker.Options)) *secured {
	t.Helper()
	s := &secured{t: t, log: new(lockedLog)}
	options := broker.Options{DataDir: dir, Auth: o, Logger: slog.New(slog.NewTextHandler(s.log, nil))}
	for _, change := range changes {
		change(&options)
	}
	s.Broker = ok(brokertest.Open(t.Context(), options))(t)
	t.Cleanup(func() { brokertest.CloseBroker(t, s.Broker) })
	return s
}

func start(t *testing.T, mode broker.AuthMode, changes ...func(*broker.Options)) *secured {
	t.Helper()
	s := open(t, t.TempDir(), broker.AuthOptions{Mode: mode, AdminToken: adminToken}, changes...)
	s.admin = s.with(broker.Credentials{Token: adminToken})
	for _, name := range []string{"raw", "out", "dead", wasmtest.CommandTopic} {
		ok(s.CreateTopic(s.admin, api.TopicSpec{Name: name}))(t)
	}
	s.check(third(s.PutModule(s.admin, "commands", wasmtest.Commands(0))))
	s.check(third(s.PutView(s.admin, "masked", api.ViewSpec{Topic: "raw", Stages: commands}, nil)))
	return s
}

func ok[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func second[A any](_ A, err error) error        { return err }
func third[A, B any](_ A, _ B, err error) error { return err }

func (s *secured) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *secured) want(code errcode.Code, err error) {
	s.t.Helper()
	if !errcode.Is(err, code) {
		s.t.Errorf("got %v, want %v", err, code)
	}
}

func (s *secured) from(address string, id *broker.Identity) context.Context {
	return broker.CalledBy(s.t.Context(), broker.Caller{Address: address, RequestID: "r1", Identity: id})
}

func (s *secured) with(c broker.Credentials) context.Context {
	s.t.Helper()
	return s.from("10.0.0.1:1", ok(s.Security().Authenticate(s.from("10.0.0.1:1", nil), c))(s.t))
}

// acls parses grants such as "read topic raw", "write topic eu-*" and "deny read topic raw".
func acls(user string, grants ...string) (list []api.ACL) {
	for _, grant := range grants {
		acl := api.ACL{Principal: "User:" + user}
		if rest, denied := strings.CutPrefix(grant, "deny "); denied {
			acl.Permission, grant = "deny", rest
		}
		fields := strings.Fields(grant)
		acl.Operation, acl.ResourceType, acl.Name = fields[0], fields[1], fields[2]
		if prefix, prefixed := strings.CutSuffix(acl.Name, "*"); prefixed && prefix != "" {
			acl.Name, acl.Pattern = prefix, "prefixed"
		}
		list = append(list, acl)
	}
	return list
}

// as returns the context of a new token of a user, who gets the grants.
func (s *secured) as(user string, grants ...string) context.Context {
	s.t.Helper()
	if len(grants) > 0 {
		ok(s.Security().AddACLs(s.admin, acls(user, grants...)))(s.t)
	}
	token := ok(s.Security().CreateToken(s.admin, api.TokenSpec{Principal: "User:" + user}))(s.t)
	return s.with(broker.Credentials{Token: token.Token})
}

func records(values ...string) (recs []broker.InputRecord) {
	for _, v := range values {
		recs = append(recs, broker.InputRecord{Record: record.Record{Key: []byte("key"), Value: []byte(v), Timestamp: -1}})
	}
	return recs
}

func (s *secured) produce(ctx context.Context, topic string, values ...string) *broker.ProduceResult {
	s.t.Helper()
	return ok(s.ProduceRecords(ctx, topic, records(values...)))(s.t)
}

func (s *secured) fetch(ctx context.Context, name string, stages ...api.Stage) error {
	req := brokertest.FetchOf(name, 0, 0)
	req.Wait, req.Partitions[0].Stages = 0, stages
	resp, err := s.Fetch(ctx, req)
	if err == nil {
		resp.Release()
	}
	return err
}

func (s *secured) count(topic string) int64 {
	s.t.Helper()
	return ok(s.Topic(s.admin, topic))(s.t).Records
}

func denied(err error) bool { return err != nil && errcode.From(err).HTTPStatus() == 403 }
