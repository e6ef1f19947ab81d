package access_test

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// Facade methods that do not refuse a caller without permissions. Every other method must.
var (
	// forTheProcess are not requests. Listeners do not expose them.
	forTheProcess = []string{
		"Accounts", "AllDerivations", "Close", "ClusterFigures", "CoordinatedGroups", "CoordinatedQueues", "EachComparison",
		"EachPartition", "InterruptModules", "Knows", "Ready", "Removed", "Security", "Stale", "TableCopies", "TierFigures",
		"TransactionFigures", "LocalLinks", "LocalStranded", "NoteWaitingWrite", "SinkFigures", "SourceCounts", "StaleCause",
		"TierReplicas", "ReceiveWebhook", // a webhook has the permissions of its source's creator
		"Admit(Security)", "Authenticate(Security)", "Connect(Security)", "Figures(Security)", "Mode(Security)",
		"ReportAnonymous(Security)", "Valid(Security)",
	}
	// filtered return an empty list to a caller without permissions.
	filtered = []string{
		"Derivations", "Groups", "Modules", "Queues", "Topics", "Transactions", "Views", "Secrets(Security)",
	}
	// overviews name no resource to a caller without permissions.
	overviews = []string{"CheckFlow", "Flow", "Problems", "Tables"}
	// forAnyPrincipal need only valid credentials.
	forAnyPrincipal = []string{"Roles(Security)", "SecretEncryption(Security)", "Tokens(Security)", "WhoAmI(Security)"}
	// withoutResult ignore a caller without permissions; TestTransactionsBelongToTheirID covers FailTransaction.
	withoutResult = []string{"FailTransaction", "NoteRefusedWrite", "UndoReceive"}
)

// sample returns a value in which every name is "raw" and every list has an element.
func sample(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	switch {
	case t.Kind() == reflect.String:
		v.SetString("raw")
	case t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8:
		v.Set(reflect.Append(v, sample(t.Elem())))
	case t.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				value.Set(sample(field.Type))
			}
		}
	}
	return v
}

// call returns the first and the last result of a method.
func call(ctx context.Context, m reflect.Value) (reflect.Value, error) {
	args := []reflect.Value{reflect.ValueOf(ctx)}
	for in := range m.Type().Ins() {
		if in != reflect.TypeFor[context.Context]() {
			args = append(args, sample(in))
		}
	}
	if m.Type().IsVariadic() {
		args = args[:len(args)-1]
	}
	out := m.Call(args)
	err, _ := out[len(out)-1].Interface().(error)
	return out[0], err
}

// unruled lists the methods of a facade type that serve callers whom they must refuse.
func unruled(facade any, suffix string, anonymous, nobody context.Context) (faults []string) {
	for method, m := range reflect.ValueOf(facade).Methods() {
		name := method.Name + suffix
		if slices.Contains(forTheProcess, name) || slices.Contains(withoutResult, name) {
			continue
		}
		if m.Type().NumIn() == 0 || m.Type().In(0) != reflect.TypeFor[context.Context]() || m.Type().NumOut() == 0 {
			faults = append(faults, name+" has no caller or no result, and no declared rule")
			continue
		}
		if _, err := call(anonymous, m); !errcode.Is(err, errcode.AuthenticationFailed) {
			faults = append(faults, fmt.Sprintf("%s without credentials: %v", name, err))
		}
		result, err := call(nobody, m)
		switch {
		case slices.Contains(filtered, name) && err == nil && result.Len() == 0:
		case slices.Contains(overviews, name) && err == nil && !strings.Contains(fmt.Sprint(result), "raw"):
		case slices.Contains(forAnyPrincipal, name) && err == nil:
		case !denied(err):
			faults = append(faults, fmt.Sprintf("%s without permissions: %v, %v", name, result, err))
		}
	}
	return faults
}

func TestEveryFacadeMethodHasARule(t *testing.T) {
	s := start(t, broker.AuthOn)
	s.check(third(s.PutDerivation(s.admin, "raw", api.DerivationSpec{Topic: "raw", Output: "out", Stages: commands}, nil)))
	s.check(third(s.PutQueue(s.admin, "raw", api.QueueSpec{Topic: "raw"}, broker.OffsetSpec{})))
	s.check(third(s.Security().PutSecret(s.admin, "raw", api.SecretSpec{Value: "v"})))
	ok(s.JoinGroup(s.admin, "raw", api.GroupJoin{Topics: []string{"raw"}}, broker.OffsetSpec{}))(t)
	ok(s.InitTransactions(s.admin, "raw", api.TransactionInit{}))(t)
	nobody := s.as("nobody")
	for _, fault := range append(unruled(s.Broker.Broker, "", t.Context(), nobody),
		unruled(s.Security(), "(Security)", t.Context(), nobody)...) {
		t.Error(fault)
	}
	if state, err := s.Security().SecretEncryption(nobody); state != nil || err != nil {
		t.Errorf("the encryption of secrets, without permissions: %+v, %v", state, err)
	}
	for _, name := range filtered[:len(filtered)-1] {
		if list, err := call(s.admin, reflect.ValueOf(s.Broker.Broker).MethodByName(name)); err != nil || list.Len() == 0 {
			t.Errorf("%s has nothing to filter: %v", name, err)
		}
	}
	if faults := unruled(careless{}, "", t.Context(), nobody); len(faults) != 5 {
		t.Errorf("a facade without rules has the faults %q", faults)
	}
}

type careless struct{}

func (careless) Topics(context.Context) ([]string, error) { return []string{"raw"}, nil }
func (careless) Purge(context.Context) error              { return nil }
func (careless) Dump() []byte                             { return nil }

// indirect are requests that reach more than the resource that they name, with all permissions that they need.
func indirect(s *secured) map[string]struct {
	needs []string
	do    func(context.Context) error
} {
	keyed := []api.Stage{{Module: "commands@1", Config: []byte(`{"key":{"$secret":"key"}}`)}}
	routing := []api.Stage{{
		Module: "commands", Config: keyed[0].Config, OnError: api.OnErrorDeadLetter, DeadLetterTopic: "dead",
		Routes: []string{"other", "eu-*"},
	}}
	module := []string{"read topic raw", "read module commands", "read secret key"}
	routes := append([]string{"write topic dead", "write topic other", "write topic eu-*"}, module...)
	pipeline := append([]string{"alter pipeline raw"}, routes...)
	set := func(ctx context.Context, spec api.PipelineSpec) error {
		return third(s.SetPipeline(ctx, "raw", spec, nil))
	}
	candidate := api.PipelineSpec{Candidate: &api.CandidateSpec{Stages: routing}}
	at := api.GroupPosition{Member: "m", Offsets: []api.GroupOffset{{Topic: "raw"}}}
	return map[string]struct {
		needs []string
		do    func(context.Context) error
	}{
		"pipeline":  {pipeline, func(ctx context.Context) error { return set(ctx, api.PipelineSpec{Stages: routing}) }},
		"candidate": {pipeline, func(ctx context.Context) error { return set(ctx, candidate) }},
		"promote": {pipeline, func(ctx context.Context) error {
			s.check(set(s.admin, candidate))
			return second(s.PromotePipeline(ctx, "raw", nil))
		}},
		"rollback": {pipeline, func(ctx context.Context) error {
			s.check(set(s.admin, api.PipelineSpec{Stages: routing}))
			s.check(set(s.admin, api.PipelineSpec{Stages: commands}))
			return third(s.RollbackPipeline(ctx, "raw", 0, nil))
		}},
		"rollback to nothing": {[]string{"alter pipeline out", "delete pipeline out"}, func(ctx context.Context) error {
			s.check(third(s.SetPipeline(s.admin, "out", api.PipelineSpec{Candidate: &api.CandidateSpec{Stages: commands}}, nil)))
			return third(s.RollbackPipeline(ctx, "out", 0, nil))
		}},
		"topic with a pipeline": {[]string{"delete topic x", "delete pipeline x"}, func(ctx context.Context) error {
			_, _ = s.CreateTopic(s.admin, api.TopicSpec{Name: "x"}) // it exists after a denial
			s.check(third(s.SetPipeline(s.admin, "x", api.PipelineSpec{Stages: commands}, nil)))
			return s.DeleteTopic(ctx, "x")
		}},
		"view": {append([]string{"alter view v"}, module...), func(ctx context.Context) error {
			return third(s.PutView(ctx, "v", api.ViewSpec{Topic: "raw", Stages: keyed}, nil))
		}},
		"derivation": {append([]string{"alter derivation d", "write topic out"}, routes...), func(ctx context.Context) error {
			return third(s.PutDerivation(ctx, "d", api.DerivationSpec{Topic: "raw", Output: "out", Stages: routing}, nil))
		}},
		"replay": {[]string{"alter derivation e", "read topic raw", "write topic out"}, func(ctx context.Context) error {
			s.check(third(s.PutDerivation(s.admin, "e", api.DerivationSpec{Topic: "raw", Output: "out", Stages: commands}, nil)))
			return second(s.AlterDerivation(ctx, "e", api.DerivationChange{StartFrom: "earliest"}, nil))
		}},
		"skip": {[]string{"alter derivation e", "read topic raw", "write topic dead"}, func(ctx context.Context) error {
			s.check(third(s.PutDerivation(s.admin, "e", api.DerivationSpec{Topic: "raw", Output: "out", Stages: commands}, nil)))
			return second(s.AlterDerivation(ctx, "e", api.DerivationChange{Skip: &api.RecordSkip{DeadLetterTopic: "dead"}}, nil))
		}},
		"queue": {[]string{"alter queue q", "read topic raw", "write topic dead"}, func(ctx context.Context) error {
			return third(s.PutQueue(ctx, "q", api.QueueSpec{Topic: "raw", DeadLetterTopic: "dead"}, broker.OffsetSpec{}))
		}},
		"ad hoc": {module, func(ctx context.Context) error { return s.fetch(ctx, "raw", keyed...) }},
		"dry run": {module[1:], func(ctx context.Context) error {
			return second(s.DryRun(ctx, "commands", 0, broker.DryRunRequest{Config: keyed[0].Config, Records: recordtest.Values("a")}))
		}},
		"draft": {[]string{"alter module mine", "read module mine", "read secret key"}, func(ctx context.Context) error {
			return second(s.DryRun(ctx, "mine", 0, broker.DryRunRequest{Draft: wasmtest.Probe(), Config: keyed[0].Config}))
		}},
		"join": {[]string{"read group g", "read topic raw"}, func(ctx context.Context) error {
			return second(s.JoinGroup(ctx, "g", api.GroupJoin{Topics: []string{"raw"}}, broker.OffsetSpec{}))
		}},
		"commit": {[]string{"read group g", "read topic raw"}, func(ctx context.Context) error { return s.CommitGroup(ctx, "g", at) }},
		"another's member": {[]string{"read group h", "read topic raw"}, func(ctx context.Context) error {
			joined := ok(s.JoinGroup(s.admin, "h", api.GroupJoin{Member: "m", Topics: []string{"raw"}}, broker.OffsetSpec{}))(s.t)
			joined.Offsets = nil
			got, err := s.FetchGroup(ctx, broker.GroupFetch{Group: "h", At: *joined, MaxBytes: 100, MaxTotal: 100})
			if err == nil {
				got.Release()
			}
			return err
		}},
		"internal topic": {[]string{"read topic *", "cluster_action cluster *"}, func(ctx context.Context) error {
			return s.fetch(ctx, "__consumer_groups")
		}},
	}
}

func TestEachIndirectPermissionIsNeeded(t *testing.T) {
	s := start(t, broker.AuthOn)
	s.check(third(s.Security().PutSecret(s.admin, "key", api.SecretSpec{Value: "value"})))
	users := 0
	user := func(grants []string) context.Context {
		users++
		return s.as(fmt.Sprint("u", users), grants...)
	}
	for name, c := range indirect(s) {
		for n, missing := range c.needs {
			if err := c.do(user(slices.Delete(slices.Clone(c.needs), n, n+1))); !denied(err) {
				t.Errorf("%s without %q: %v", name, missing, err)
			}
		}
		refused := name == "commit" || name == "skip" // "m" is no member, and "e" is not paused
		if err := c.do(user(c.needs)); err != nil && (!refused || denied(err)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAnalystReadsOnlyTheView(t *testing.T) {
	s := start(t, broker.AuthOn)
	s.produce(s.admin, "raw", "keep", "drop")
	analyst := s.as("analyst", "read view *", "all group *", "all queue mine", "all module *", "alter view *")
	resp := ok(s.Fetch(analyst, brokertest.FetchOf("masked", 0, 0)))(t)
	brokertest.WantValues(t, recordtest.ValuesOf(t, resp.Partitions[0].Batches), "keep")
	resp.Release()
	s.check(third(s.PutQueue(analyst, "mine", api.QueueSpec{Topic: "masked"}, broker.OffsetSpec{})))
	if got := ok(s.Receive(analyst, "mine", queues.Want{MaxRecords: 10}))(t); len(got.Records) != 1 {
		t.Errorf("the queue on the view delivered %v", got.Records)
	}
	for name, err := range map[string]error{
		"fetch":    s.fetch(analyst, "raw"),
		"describe": second(s.Topic(analyst, "raw")),
		"offset":   second(s.ResolveOffset(analyst, "raw", 0, broker.OffsetSpec{})),
		"view":     third(s.PutView(analyst, "masked", api.ViewSpec{Topic: "raw", Stages: commands}, nil)),
		"queue":    third(s.PutQueue(analyst, "mine", api.QueueSpec{Topic: "raw"}, broker.OffsetSpec{})),
		"reset":    second(s.ResetGroup(analyst, "g", "raw", nil, broker.GroupPlace{})),
	} {
		if !errcode.Is(err, errcode.TopicAuthorizationFailed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestACLThatMistakesAViewForATopicIsRefused(t *testing.T) {
	s := start(t, broker.AuthOn)
	s.want(errcode.InvalidRequest, second(s.Security().AddACLs(s.admin, acls("a", "deny read topic masked"))))
	s.want(errcode.InvalidRequest, second(s.Security().AddACLs(s.admin, acls("a", "read view raw"))))
	ok(s.Security().AddACLs(s.admin, acls("a", "read topic masked", "read view masked", "read topic masked*")))(t)
}

func TestDenialRevealsNothing(t *testing.T) {
	s := start(t, broker.AuthOn)
	nobody := s.as("nobody")
	for _, name := range []string{"raw", "masked", "missing"} {
		want := fmt.Sprintf("User:nobody lacks the permission read on topic or view %q", name)
		if e := errcode.From(s.fetch(nobody, name)); e.Code != errcode.TopicAuthorizationFailed || e.Detail != want {
			t.Errorf("got %v, want %s", e, want)
		}
	}
}

func TestStageRoutesOnlyWhereItsAuthorMayWrite(t *testing.T) {
	s := start(t, broker.AuthOn)
	ok(s.CreateTopic(s.admin, api.TopicSpec{Name: "o1"}))(t)
	needs := []string{"alter pipeline raw", "read topic raw", "read module commands", "write topic eu-*", "write topic o*"}
	for user, c := range map[string]struct {
		deny, routes []string
		routed       int
	}{
		"free":    {nil, []string{"eu-*", "o*"}, 1},
		"limited": {[]string{"deny write topic other"}, []string{"eu-*", "o1", "out"}, 0},
	} {
		author := s.as(user, append(c.deny, needs...)...)
		p, _, err := s.SetPipeline(author, "raw", api.PipelineSpec{Stages: commands}, nil)
		s.check(err)
		result := s.produce(s.admin, "raw", "x")
		if !slices.Equal(p.Stages[0].Routes, c.routes) || len(result.Routed) != c.routed || len(result.Rejected) != 1-c.routed {
			t.Errorf("%s: routes %q, result %+v", user, p.Stages[0].Routes, result)
		}
		explicit := api.PipelineSpec{Stages: []api.Stage{{Module: "commands", Routes: []string{"o*"}}}}
		if err := third(s.SetPipeline(author, "raw", explicit, nil)); denied(err) != (c.deny != nil) {
			t.Errorf("%s: %v", user, err)
		}
	}
}
