package connectors_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

const (
	adminToken  = "admin-token-of-the-test"
	secretValue = "the-first-password"
)

type spec struct {
	Topic   string `json:"topic" ref:"input"`
	Reply   string `json:"reply,omitempty" ref:"output"`
	Secret  string `json:"secret,omitempty" ref:"secret"`
	Address string `json:"address,omitempty" ref:"address"`
	Batch   int    `json:"batch,omitempty"`
}

var usual = spec{Topic: "in", Reply: "out", Secret: "key", Address: "127.0.0.1:1"}

// probe is a kind whose runs the test controls. It connects to nothing.
type probe struct {
	t       *testing.T
	runs    chan *run
	running sync.Map // by connector id
	verify  func(*connectors.Instance) error
}

type run struct {
	*connectors.Instance
	ctx context.Context
	end chan error
}

func register(t *testing.T, b *brokertest.Broker) *probe {
	p := &probe{t: t, runs: make(chan *run, 100)}
	connectors.Register(b.Parts.Connectors, api.KindSink, connectors.Kind[spec, uint64, []string](p))
	return p
}

func (p *probe) Prepare(s spec, old *spec) (spec, error) {
	if old != nil && old.Topic != s.Topic {
		return s, errcode.New(errcode.InvalidRequest, "the topic cannot change")
	}
	s.Batch = cmp.Or(s.Batch, 10)
	return s, nil
}

func (p *probe) Verify(_ context.Context, in *connectors.Instance, _ spec) error {
	if p.verify == nil {
		return nil
	}
	return p.verify(in)
}

func (p *probe) Setup(_ context.Context, _ *connectors.Instance, s spec) ([]byte, error) {
	return json.Marshal(s.Batch)
}

func (p *probe) Run(ctx context.Context, in *connectors.Instance, _ spec) error {
	if _, twice := p.running.LoadOrStore(in.Connector.ID, true); twice {
		p.t.Errorf("%s runs twice", in.Connector)
	}
	defer p.running.Delete(in.Connector.ID)
	r := &run{in, ctx, make(chan error, 1)}
	p.runs <- r
	select {
	case err := <-r.end:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *probe) Report(c *metadata.Connector) uint64 { return c.Version }

// Merge lists the brokers that reported.
func (p *probe) Merge(_ context.Context, _ *metadata.Connector, _ spec, reports map[string]uint64, _ connectors.Sight) []string {
	return slices.Sorted(maps.Keys(reports))
}

func receive[T any](t *testing.T, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(time.Minute):
		t.Fatal("timed out")
	}
	return v
}

// next waits for the next call of Run.
func (p *probe) next() *run {
	p.t.Helper()
	return receive(p.t, p.runs)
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

func (l *lockedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// world is a real broker with the topics in and out and the secret key.
type world struct {
	*brokertest.Broker
	*probe
	t     *testing.T
	sinks broker.Connectors
	admin context.Context
	log   *lockedLog
}

func open(t *testing.T, dir string, mode broker.AuthMode) *world {
	t.Helper()
	w := &world{t: t, log: new(lockedLog), admin: t.Context()}
	w.Broker = must(brokertest.Open(t.Context(), broker.Options{
		DataDir: dir, Auth: broker.AuthOptions{Mode: mode, AdminToken: adminToken}, AllowOutbound: []string{"127.0.0.1:1", "127.0.0.1:2"},
		Logger: slog.New(slog.NewTextHandler(w.log, nil)),
	}))(t)
	t.Cleanup(func() { brokertest.CloseBroker(t, w.Broker) })
	if w.sinks = (broker.Connectors{Broker: w.Broker.Broker}); mode != broker.AuthOff {
		w.admin = w.with(adminToken)
	}
	return w
}

func start(t *testing.T, dir string, mode broker.AuthMode) *world {
	t.Helper()
	t.Parallel()
	w := open(t, dir, mode)
	w.probe = register(t, w.Broker)
	must(w.CreateTopic(w.admin, api.TopicSpec{Name: "in"}))(t)
	must(w.CreateTopic(w.admin, api.TopicSpec{Name: "out"}))(t)
	w.setSecret(secretValue)
	return w
}

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) want(err error, code errcode.Code, text string) {
	w.t.Helper()
	if !errcode.Is(err, code) || !strings.Contains(err.Error(), text) {
		w.t.Errorf("got %v, want %v with %q", err, code, text)
	}
}

func (w *world) setSecret(value string) {
	w.t.Helper()
	_, _, err := w.Security().PutSecret(w.admin, "key", api.SecretSpec{Value: value})
	w.check(err)
}

func (w *world) with(token string) context.Context {
	id := must(w.Security().Authenticate(w.t.Context(), broker.Credentials{Token: token}))(w.t)
	return broker.CalledBy(w.t.Context(), broker.Caller{Address: "127.0.0.1:9", Identity: id})
}

// acls parses grants such as "read topic in".
func acls(user string, grants ...string) (list []api.ACL) {
	for _, grant := range grants {
		f := strings.Fields(grant)
		list = append(list, api.ACL{Principal: "User:" + user, Operation: f[0], ResourceType: f[1], Name: f[2]})
	}
	return list
}

// as returns the context of a user, who gets the grants.
func (w *world) as(user string, grants ...string) context.Context {
	w.t.Helper()
	if len(grants) > 0 {
		must(w.Security().AddACLs(w.admin, acls(user, grants...)))(w.t)
	}
	return w.with(must(w.Security().CreateToken(w.admin, api.TokenSpec{Principal: "User:" + user}))(w.t).Token)
}

func (w *world) put(ctx context.Context, s spec) error {
	_, _, err := w.sinks.Put(ctx, api.KindSink, "s", must(json.Marshal(s))(w.t), broker.PutOptions{})
	return err
}

func (w *world) pause(ctx context.Context, paused bool) error {
	_, err := w.sinks.Alter(ctx, api.KindSink, "s", api.ConnectorChange{Paused: &paused}, nil)
	return err
}

func (w *world) describe(ctx context.Context) *api.AnyConnector {
	w.t.Helper()
	return must(w.sinks.Describe(ctx, api.KindSink, "s"))(w.t)
}

func (w *world) wantState(state api.ConnectorState, text string) {
	w.t.Helper()
	if d := w.describe(w.admin); d.State != state || !strings.Contains(d.LastError, text) {
		w.t.Errorf("the sink is %s with %q, want %s with %q", d.State, d.LastError, state, text)
	}
}
