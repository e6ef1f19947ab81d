package access_test

import (
	"cmp"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// define creates a topic, or a view if of is not empty.
func (s *secured) define(name, of string) {
	s.t.Helper()
	if of == "" {
		ok(s.CreateTopic(s.admin, api.TopicSpec{Name: name}))(s.t)
	} else {
		s.check(third(s.PutView(s.admin, name, api.ViewSpec{Topic: of, Stages: commands}, nil)))
	}
}

// remove deletes a topic or view.
func (s *secured) remove(name string) {
	s.t.Helper()
	if s.Parts.Meta.Image().View(name) != nil {
		s.check(s.DeleteView(s.admin, name, nil))
	} else {
		s.check(s.DeleteTopic(s.admin, name))
	}
}

func (s *secured) setQueue(ctx context.Context, spec api.QueueSpec) error {
	spec.LeaseMS = time.Hour.Milliseconds()
	return third(s.PutQueue(ctx, "q", spec, broker.OffsetSpec{}))
}

// receive waits for the next record of the queue q, and returns its receipt.
func (s *secured) receive(ctx context.Context, want string) []string {
	s.t.Helper()
	got := ok(s.Receive(ctx, "q", queues.Want{Wait: time.Hour}))(s.t).Records
	if len(got) != 1 || string(got[0].Record.Value) != want {
		s.t.Fatalf("received %+v, want %q", got, want)
	}
	return []string{got[0].Receipt.String()}
}

// await polls a condition that the broker's maintenance brings about.
func (s *secured) await(done func() bool) {
	for tick := time.Tick(10 * time.Millisecond); !done(); {
		<-tick
	}
}

func (s *secured) restart(dir string, mode broker.AuthMode) *secured {
	s.t.Helper()
	brokertest.CloseBroker(s.t, s.Broker)
	return openAsAdmin(s.t, dir, mode)
}

func openAsAdmin(t *testing.T, dir string, mode broker.AuthMode) *secured {
	t.Helper()
	s := open(t, dir, broker.AuthOptions{Mode: mode, AdminToken: adminToken})
	s.admin = s.with(broker.Credentials{Token: adminToken})
	return s
}

func TestQueueDoesNotReadWhatTakesTheNameOfItsSource(t *testing.T) {
	for name, c := range map[string]struct{ before, after string }{ // the topic of the view, or "" for a topic
		"view, then topic": {"raw", ""}, "topic, then topic": {"", ""}, "topic, then view": {"", "raw"},
		"view, then view": {"raw", "raw"}, "view, then view of another topic": {"raw", "out"},
	} {
		t.Run(name, func(t *testing.T) {
			s, spec := start(t, broker.AuthOn), api.QueueSpec{Topic: "source"}
			s.define("source", c.before)
			worker := s.as("worker", "all queue q")
			s.check(s.setQueue(s.admin, spec))
			s.produce(s.admin, cmp.Or(c.before, "source"), "kept before")
			s.check(s.Settle(worker, "q", queuestate.Ack, api.QueueSettle{Receipts: s.receive(worker, "kept before")}))

			s.remove("source")
			s.define("source", c.after)
			s.produce(s.admin, cmp.Or(c.after, "source"), "kept after")
			s.want(errcode.AuthorizationFailed, second(s.Receive(worker, "q", queues.Want{Wait: time.Hour})))
			s.want(errcode.TopicAuthorizationFailed, s.setQueue(worker, spec))
			if q := ok(s.Queue(worker, "q"))(t); q.Problem == "" || q.Backlog.Total != 0 {
				t.Errorf("the queue is %+v", q)
			}

			s.check(s.setQueue(s.admin, spec))
			s.receive(worker, "kept after")
			if q := ok(s.Queue(worker, "q"))(t); q.Problem != "" {
				t.Errorf("the queue is %+v", q)
			}
		})
	}
}

func TestQueueFollowsNewVersionsOfItsView(t *testing.T) {
	s := start(t, broker.AuthOn)
	s.remove("masked")
	s.define("masked", "raw")
	s.check(s.setQueue(s.admin, api.QueueSpec{Topic: "masked"}))
	s.check(third(s.PutModule(s.admin, "identity", wasmtest.Identity())))
	s.check(third(s.PutView(s.admin, "masked", api.ViewSpec{Topic: "raw", Stages: []api.Stage{{Module: "identity"}}}, nil)))
	s.produce(s.admin, "raw", "dropped by the first version")
	s.receive(s.admin, "dropped by the first version")
}

// The queue is either set with the id of its dead-letter topic, or gets the id when permissions are first enforced.
func TestQueueDoesNotWriteToWhatTakesTheNameOfItsDeadLetterTopic(t *testing.T) {
	for name, c := range map[string]struct {
		mode         broker.AuthMode
		deletedFirst bool
	}{
		"set": {broker.AuthOn, false}, "adopted": {broker.AuthLog, false}, "missing when adopted": {broker.AuthLog, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, spec := t.TempDir(), api.QueueSpec{Topic: "jobs", DeadLetterTopic: "dead"}
			s := openAsAdmin(t, dir, c.mode)
			s.define("jobs", "")
			s.define("dead", "")
			s.check(s.setQueue(s.admin, spec))
			if c.deletedFirst {
				s.remove("dead")
			}
			s = s.restart(dir, broker.AuthOn)
			s.await(func() bool { // the id is recorded
				var stored []byte
				for number := range ok(s.Topic(s.admin, "__work_queues"))(t).Partitions {
					req := brokertest.FetchOf("__work_queues", number, 0)
					req.Wait = 0
					resp := ok(s.Fetch(s.admin, req))(t)
					stored = append(stored, resp.Partitions[0].Batches...)
					resp.Release()
				}
				return strings.Contains(string(stored), "dead_letter_id")
			})
			if !c.deletedFirst {
				s.remove("dead")
			}
			s.define("dead", "")

			s.produce(s.admin, "jobs", "job")
			s.check(s.Settle(s.admin, "q", queuestate.Reject, api.QueueSettle{Receipts: s.receive(s.admin, "job")}))
			s.await(func() bool { return s.count("dead") > 0 || s.log.lines("no longer the dead-letter topic") != nil })
			if q := ok(s.Queue(s.admin, "q"))(t); s.count("dead") != 0 || q.Backlog.Dead != 1 || q.Problem == "" {
				t.Fatalf("%d dead letters were written, and the queue is %+v", s.count("dead"), q)
			}
			s.check(s.setQueue(s.admin, spec))
			s.await(func() bool { return s.count("dead") == 1 })
		})
	}
}

// Stages and their owners refer to names, which cannot pass to another resource while the reference exists.
func TestWhatATransformRefersToCannotBeDeleted(t *testing.T) {
	s := start(t, broker.AuthOn)
	for _, name := range []string{"viewed", "source", "output", "piped", "letters1", "letters2", "letters3"} {
		s.define(name, "")
	}
	s.define("view", "viewed")
	s.check(third(s.Security().PutSecret(s.admin, "key", api.SecretSpec{Value: "v"})))
	stages := func(letters string) []api.Stage {
		return []api.Stage{{
			Module: "commands", Config: []byte(`{"k":{"$secret":"key"}}`), OnError: api.OnErrorDeadLetter, DeadLetterTopic: letters,
		}}
	}
	s.check(third(s.PutDerivation(s.admin, "d", api.DerivationSpec{Topic: "source", Output: "output", Stages: stages("letters1")}, nil)))
	s.check(third(s.SetPipeline(s.admin, "piped", api.PipelineSpec{
		Stages: stages("letters2"), Candidate: &api.CandidateSpec{Stages: stages("letters3")},
	}, nil)))
	for _, name := range []string{"viewed", "source", "output", "letters1", "letters2", "letters3"} {
		s.want(errcode.TopicInUse, s.DeleteTopic(s.admin, name))
	}
	s.want(errcode.ModuleInUse, s.DeleteModule(s.admin, "commands", 0))
	s.want(errcode.SecretInUse, s.Security().DeleteSecret(s.admin, "key"))

	s.remove("piped")
	s.define("piped", "")
	s.want(errcode.NotFound, second(s.Pipeline(s.admin, "piped")))
	if _, _, err := s.RollbackPipeline(s.admin, "piped", 1, nil); err == nil {
		t.Error("a new topic inherited a pipeline version of the deleted one")
	}
}

func TestRoutesDoNotReachAViewThatTakesATopicsName(t *testing.T) {
	s := start(t, broker.AuthOn)
	author := s.as("author", "all pipeline out", "read topic out", "read module commands", "write topic "+wasmtest.CommandTopic)
	s.check(third(s.SetPipeline(author, "out", api.PipelineSpec{Stages: commands}, nil)))
	s.produce(s.admin, "out", "x")
	if s.count(wasmtest.CommandTopic) != 1 {
		t.Fatal("the record was not routed")
	}
	s.remove(wasmtest.CommandTopic)
	s.define(wasmtest.CommandTopic, "raw")
	if _, err := s.ProduceRecords(s.admin, "out", records("x")); s.count("raw") != 0 {
		t.Errorf("a record was routed to the topic of the view: %v", err)
	}
}

func TestGroupDoesNotReadATopicThatTakesTheNameOfItsView(t *testing.T) {
	s := start(t, broker.AuthOn)
	analyst := s.as("analyst", "read view masked", "read group g")
	at := ok(s.JoinGroup(analyst, "g", api.GroupJoin{Topics: []string{"masked"}}, broker.OffsetSpec{}))(t)
	s.remove("masked")
	s.define("masked", "")
	s.produce(s.admin, "masked", "raw")
	f := broker.GroupFetch{Group: "g", At: *at, MinBytes: 1, MaxTotal: 1 << 20}
	s.want(errcode.TopicAuthorizationFailed, second(s.FetchGroup(analyst, f)))
	s.want(errcode.TopicAuthorizationFailed, s.fetch(analyst, "masked"))
}

func TestRecreatedUserInheritsNothing(t *testing.T) {
	s, spec := start(t, broker.AuthOn), api.UserSpec{Password: "correct horse"}
	login := broker.Credentials{Username: "ann", Password: spec.Password}
	s.check(third(s.Security().PutUser(s.admin, "ann", spec)))
	byToken, byPassword := s.as("ann", "read topic raw"), s.with(login)
	s.check(s.Security().DeleteUser(s.admin, "ann"))
	s.check(third(s.Security().PutUser(s.admin, "ann", spec)))
	s.want(errcode.AuthenticationFailed, s.fetch(byToken, "raw"))
	s.want(errcode.AuthenticationFailed, s.fetch(byPassword, "raw"))
	s.want(errcode.TopicAuthorizationFailed, s.fetch(s.with(login), "raw"))
}
