package connectors_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

var grants = []string{"alter sink s", "read topic in", "write topic out", "read secret key"}

func TestEachChangeEndsTheRun(t *testing.T) {
	w := start(t, t.TempDir(), broker.AuthOff)
	w.check(w.put(w.admin, usual))
	r := w.next()
	ended := func() {
		t.Helper()
		w.want(r.Check(t.Context()), errcode.ConnectorStopped, "sink s") // without waiting for the cancellation
		receive(t, r.ctx.Done())
	}
	w.check(w.put(w.admin, usual))
	w.check(r.Check(t.Context()))

	larger := usual
	larger.Batch = 20
	w.check(w.put(w.admin, larger))
	ended()
	if r = w.next(); r.Connector.Version != 2 || string(r.Connector.Setup) != "10" {
		t.Errorf("after a change, the run has %+v", *r.Connector)
	}
	w.setSecret("the-second-password")
	ended()
	if r = w.next(); r.Secrets["key"] != "the-second-password" {
		t.Errorf("after a rotation, the run has %v", r.Secrets)
	}
	w.check(w.pause(w.admin, true))
	ended()
	w.check(w.put(w.admin, usual))
	w.wantState(api.ConnectorPaused, "")
	w.check(w.pause(w.admin, false))
	if r = w.next(); r.Connector.Resumed != 1 {
		t.Errorf("a paused connector ran: %+v", *r.Connector)
	}
	w.check(w.sinks.Delete(w.admin, api.KindSink, "s", nil))
	ended()
	for _, line := range []string{`"sink set" sink=s version=1 spec=`, `"sink changed" sink=s paused=true`, `"sink deleted" sink=s`} {
		if !strings.Contains(w.log.String(), line) {
			t.Errorf("the audit log lacks %s", line)
		}
	}
}

func TestRefusedDefinitionsChangeNothing(t *testing.T) {
	w := start(t, t.TempDir(), broker.AuthOff)
	before := w.Parts.Meta.Image()
	w.want(w.put(w.admin, spec{Topic: "in", Address: "127.0.0.1:3"}), errcode.OutboundNotAllowed, "--allow-outbound")
	w.want(w.put(w.admin, spec{Topic: "none"}), errcode.UnknownTopicOrPartition, "none")
	w.want(w.put(w.admin, spec{Topic: "in", Secret: "none"}), errcode.InvalidRequest, "a secret that does not exist")
	w.want(w.put(w.admin, spec{Topic: "__consumer_groups"}), errcode.InvalidTopic, "internal")
	_, _, err := w.sinks.Put(w.admin, api.KindSink, "s", []byte(`{"topic":"in","endpoint":"x"}`), broker.PutOptions{})
	w.want(err, errcode.InvalidJSON, "endpoint")
	w.want(w.pause(w.admin, true), errcode.NotFound, `sink "s"`)
	w.want(w.sinks.Delete(w.admin, api.KindSink, "s", nil), errcode.NotFound, `sink "s"`)
	w.verify = func(in *connectors.Instance) error { return fmt.Errorf("login with %s failed", in.Secrets["key"]) }
	w.want(w.put(w.admin, usual), errcode.RemoteFailed, "login with [redacted] failed")
	valid := must(w.sinks.Validate(w.admin, api.KindSink, "s", []byte(`{"topic":"later"}`)))(t)
	if string(*valid.Spec) != `{"topic":"later","batch":10}` {
		t.Errorf("the validated definition is %s", *valid.Spec)
	}
	if w.Parts.Meta.Image() != before {
		t.Error("the metadata has changed")
	}
	w.verify = nil
	w.check(w.put(w.admin, usual))
	w.want(w.put(w.admin, spec{Topic: "out"}), errcode.InvalidRequest, "cannot change")
}

func TestErrorsAreVisibleWithoutCredentials(t *testing.T) {
	w := start(t, t.TempDir(), broker.AuthOff)
	w.check(w.put(w.admin, usual))
	leak := errors.New(`Post "https://example.test/hook?token=hunter2": bad password ` + secretValue)
	const scrubbed = `Post "https://example.test": bad password [redacted]`
	r := w.next()
	r.SetError("in/0", leak)
	w.wantState(api.ConnectorFailing, "in/0: "+scrubbed)
	if local := w.sinks.Local(); len(local) != 1 || local[0].State != api.ConnectorFailing {
		t.Errorf("the metrics would show %+v", local)
	}
	began := w.describe(w.admin).ProblemSince
	replicatest.Await(t, "the next millisecond", func() bool { return time.Since(began) > time.Millisecond })
	r.SetError("in/0", leak)
	if d := w.describe(w.admin); began.IsZero() || !d.ProblemSince.Equal(began) || !d.LastErrorAt.After(began) {
		t.Errorf("the problem began at %v, and after another error the sink is %+v", began, d.ConnectorInfo)
	}
	r.SetError("in/0", nil)
	w.wantState(api.ConnectorRunning, scrubbed)
	if since := w.describe(w.admin).ProblemSince; !since.IsZero() {
		t.Errorf("a running sink has a problem since %v", since)
	}

	r.end <- leak
	r = w.next()
	w.wantState(api.ConnectorFailing, scrubbed)
	version := w.Parts.Meta.Image().Version()
	r.end <- connectors.Halt(leak)
	must(w.Parts.Meta.WaitVersion(t.Context(), version))(t)
	w.wantState(api.ConnectorHalted, scrubbed)
	w.check(w.pause(w.admin, false))
	w.next()
	w.wantState(api.ConnectorRunning, "")
	if log := w.log.String(); strings.Contains(log, secretValue) || strings.Contains(log, "hunter2") || !strings.Contains(log, "sink halted") {
		t.Errorf("the log is:\n%s", log)
	}
}

func TestPutNeedsEveryPermission(t *testing.T) {
	w := start(t, t.TempDir(), broker.AuthOn)
	w.check(w.put(w.admin, usual))
	elsewhere := usual
	elsewhere.Address = "127.0.0.1:2"
	w.verify = func(*connectors.Instance) error { return errors.New("the secret was sent to the new address") }
	for n, missing := range grants {
		err := w.put(w.as(fmt.Sprint("user", n), slices.Delete(slices.Clone(grants), n, n+1)...), elsewhere)
		if err == nil || errcode.From(err).HTTPStatus() != 403 {
			t.Errorf("without %s: %v", missing, err)
		}
	}
	w.verify = nil
	w.check(w.put(w.as("ann", grants...), elsewhere))
	if d := w.describe(w.admin); d.Creator != "User:ann" || d.Version != 2 {
		t.Errorf("the sink is %+v", d.ConnectorInfo)
	}
}

func TestRevocationStopsAConnectorUntilTheGrantReturns(t *testing.T) {
	w := start(t, t.TempDir(), broker.AuthOn)
	w.check(w.put(w.as("ann", grants...), usual))
	for _, grant := range grants {
		r := w.next()
		w.check(r.Check(t.Context()))
		must(w.Security().DeleteACLs(w.admin, acls("ann", grant)))(t)
		lacks := "User:ann lacks the permission " + strings.Fields(grant)[0]
		w.want(r.Check(t.Context()), errcode.ConnectorStopped, lacks)
		w.wantState(api.ConnectorFailing, lacks)
		receive(t, r.ctx.Done())
		must(w.Security().AddACLs(w.admin, acls("ann", grant)))(t)
		w.wantState(api.ConnectorRunning, "")
	}
}

func TestDeletingTheCreatorHaltsAConnector(t *testing.T) {
	w := start(t, t.TempDir(), broker.AuthOn)
	addUser := func() {
		_, _, err := w.Security().PutUser(w.admin, "ann", api.UserSpec{Password: "a long password"})
		w.check(err)
	}
	addUser()
	must(w.Security().AddACLs(w.admin, acls("*", grants...)))(t) // these survive the user
	w.check(w.put(w.as("ann"), usual))
	r := w.next()
	w.check(w.Security().DeleteUser(w.admin, "ann"))
	receive(t, r.ctx.Done())
	w.wantState(api.ConnectorHalted, "User:ann was deleted")
	addUser()
	w.want(w.pause(w.admin, false), errcode.AuthorizationFailed, "User:ann was deleted")
	w.check(w.put(w.admin, usual))
	w.check(w.pause(w.admin, false))
	if r = w.next(); r.Connector.Creator.Principal != "User:admin" {
		t.Errorf("the run has %+v", *r.Connector)
	}
}

func TestAConnectorWithoutCreatorStopsWhenAccessIsEnforced(t *testing.T) {
	dir := t.TempDir()
	w := start(t, dir, broker.AuthOff)
	w.check(w.put(w.admin, usual))
	brokertest.CloseBroker(t, w.Broker)
	w = open(t, dir, broker.AuthOn)
	must(w.Security().AddACLs(w.admin, acls("*", grants...)))(t)
	w.wantState(api.ConnectorFailing, "created without credentials")
}

func TestDescriptionsAreRedacted(t *testing.T) {
	w := start(t, t.TempDir(), broker.AuthOn)
	w.check(w.put(w.admin, usual))
	w.next().SetError("in/0", errors.New("refused: card 4111"))
	for _, tt := range []struct {
		ctx          context.Context
		spec, record bool
	}{
		{w.as("monitor", "describe sink s", "read topic in"), false, false},
		{w.as("reviewer", "describe_configs sink s"), true, false},
		{w.as("reader", "describe_configs sink s", "read topic in"), true, true},
	} {
		listed := must(w.sinks.List(tt.ctx, ""))(t)
		for _, d := range append(listed, *w.describe(tt.ctx)) {
			text := string(must(json.Marshal(d))(t))
			if strings.Contains(text, "127.0.0.1:1") != tt.spec || strings.Contains(text, "4111") != tt.record || len(listed) != 1 {
				t.Errorf("spec %t, record %t: %s", tt.spec, tt.record, text)
			}
		}
	}
	if listed := must(w.sinks.List(w.as("other", "describe link s"), ""))(t); len(listed) != 0 {
		t.Errorf("without describe, the list is %+v", listed)
	}
}

func TestEveryBrokerRunsAndReports(t *testing.T) {
	t.Parallel()
	first := brokertest.StartMember(t, nil)
	second := brokertest.StartMember(t, first)
	here, there := register(t, first), register(t, second)
	brokertest.MakeTopic(t, first, "in", 1)
	w := &world{t: t, sinks: broker.Connectors{Broker: first.Broker}, admin: t.Context()}
	w.check(w.put(w.admin, spec{Topic: "in"}))
	here.next()
	r := there.next()
	r.SetError("in/0", errors.New("connection refused"))
	w.wantState(api.ConnectorFailing, "connection refused")
	if status := string(*w.describe(w.admin).Status); status != `["1","2"]` {
		t.Errorf("the reports came from %s", status)
	}
	w.check(w.pause(w.admin, true))
	w.want(r.Check(t.Context()), errcode.ConnectorStopped, "paused")
	brokertest.CloseBroker(t, second)
	if d := w.describe(w.admin); !slices.Equal(d.Unreachable, []string{"2"}) {
		t.Errorf("without broker 2, the sink is %+v", d.ConnectorInfo)
	}
}
