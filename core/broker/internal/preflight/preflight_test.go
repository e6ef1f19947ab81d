package preflight_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/raftstore/peer"
)

const missingDecode = "does not decode.*set decode=true"

func TestACountNeedsNoDecoding(t *testing.T) {
	t.Parallel()
	f := start(t)
	value := f.register("in-value", "amount")
	f.topic("in", "value.schema.subject=in-value")
	f.topic("out")
	f.produce("in", value)
	aggregate, unique := f.plugin("aggregate"), f.plugin("unique")
	f.want(f.derivation("in", "out", aggregate(`{}`, false)))
	f.want(f.derivation("in", "out", aggregate(`{"size":"1m","by":"key"}`, false)))
	f.want(f.derivation("in", "out", aggregate(`{"size":"1m","fields":["amount"]}`, false)), missingDecode, "not valid JSON")
	f.want(f.derivation("in", "out", unique(`{"within":"1h"}`, false)))
}

func TestStagesAreComparedWithSchemas(t *testing.T) {
	t.Parallel()
	f := start(t)
	redact := f.plugin("redact")
	const mask = `{"mask":["card"]}`
	value := f.register("paid-value", "card")
	f.topic("paid", "value.schema.subject=paid-value")
	f.want(f.pipeline("paid", redact(mask, false)), `^stage 0 \(my-redact@1\): .*`+missingDecode)
	f.want(f.pipeline("paid", redact(mask, true), redact(mask, false)), "^stage 1 .*"+missingDecode)
	f.want(f.pipeline("paid", redact(`{"mask":["card","crad"]}`, true)), `has no field "crad"; correct the path.*card`)
	f.refused(f.tryPipeline("paid", redact(`{"mask":["crad"]}`, true)), `"crad" hides nothing.*mask "card" instead`)
	f.register("paid-value", "pan")
	f.want(f.pipeline("paid", redact(`{"mask":["card","pan"]}`, true)))

	f.register("implied-value", "card")
	f.topic("implied")
	f.want(f.view("implied", redact(mask, false)), missingDecode)
	f.produce("implied", `{"card":"1"}`) // the subject is not in use
	f.want(f.view("implied", redact(mask, false)))
	f.want(f.view("implied", redact(mask, true)), "remove decode=true", "fails on 1 of 1 .*the view stops its readers")
	f.want(f.view("implied", redact(`{"mask":["headers.token"]}`, false)), "may match nothing")

	f.topic("copied") // only its records have a schema
	f.produce("copied", value)
	f.refused(f.tryView("copied", redact(`{"mask":["pan"]}`, true)), `"pan" hides nothing.*add the field to the schema`)
	f.want(f.view("copied", commands), missingDecode)

	f.register("other-value", "id")
	f.topic("other", "value.schema.subject=other-value")
	f.topic("empty")
	const plain, unregistered = `"other" requires a schema .* output has none`, "has schema 1;.*register that schema"
	f.want(f.derivation("empty", "other", redact(mask, false)), plain)
	f.want(f.derivation("implied", "other", commands, redact(mask, false)), "^stage 1 .*"+plain, "^stage 1 .*fails on 1 of 1.*the derivation pauses")
	f.want(f.derivation("copied", "other", redact(mask, true)), unregistered, "fails on 1 of 1")
	f.register("other-value", "card")
	f.want(f.derivation("copied", "other", redact(mask, true)))
	f.want(f.derivation("empty", "copied", api.Stage{Module: "commands", OnError: api.OnErrorDeadLetter, DeadLetterTopic: "other"}),
		`dead-letter topic "other" requires a schema`)
}

func TestComputeIsChecked(t *testing.T) {
	t.Parallel()
	f := start(t)
	compute, split := f.plugin("compute"), f.plugin("split")(`{}`, false)
	f.register("paid-value", "card")
	f.topic("paid", "value.schema.subject=paid-value")
	f.want(f.view("paid", compute(`{"key":"upper(key)"}`, false)))
	f.want(f.view("paid", compute(`{"set":{"card":"'x'"}}`, false)), missingDecode)
	f.want(f.view("paid", compute(`{"set":{"card":"upper(value.crad)"}}`, true)), `has no field "value.crad"`)
	f.want(f.view("paid", compute(`{"remove":["crad"]}`, true)), `has no field "crad"`)

	f.topic("lists")
	f.topic("table", "cleanup.policy=compact")
	f.want(f.derivation("lists", "table", split, compute(`{"key":"value.id"}`, false)))
	f.want(f.derivation("lists", "table", split, compute(`{"set":{"a":1}}`, false)), "which have the same key")
}

func TestConfiguredRoutesAndSplitsNeedNoRecords(t *testing.T) {
	t.Parallel()
	f := start(t)
	route, split := f.plugin("route"), f.plugin("split")(`{}`, false)
	when := func(condition string) string { return fmt.Sprintf(`{"routes":[{"when":%q,"to":"out"}]}`, condition) }
	f.topic("in")
	f.topic("table", "cleanup.policy=compact")
	// Only a view from an earlier release can have split.
	_, err := f.Parts.Changes.Serve(f.ctx, metadata.PutView{Name: "in-view", Topic: "in", Stages: shape.StoredStages([]api.Stage{split})}, "")
	f.check(err)
	f.want(f.view("in", split), "a view returns only the first part.*use a derivation")
	f.want(f.derivation("in", "table", split), "keeps only the last of the parts")
	stage := route(when("key exists"), false)
	f.want(f.view("in", stage), "a view cannot route")
	f.want(f.pipeline("in", stage), `topic "out", which does not exist; create`)
	f.topic("out")
	f.want(f.pipeline("in", stage))
	stage.Routes = []string{"eu-*"}
	f.want(f.pipeline("in", stage), "not among its routes")

	f.register("typed-value", "land")
	f.topic("typed", "value.schema.subject=typed-value")
	f.want(f.pipeline("typed", route(when("headers.land == 'fr'"), false)))
	f.want(f.pipeline("typed", route(when("value.land == 'fr'"), false)), missingDecode)
	f.want(f.pipeline("typed", route(when("value.country == 'fr'"), true)), `no field "value.country"`)
}

func TestStagesAreTriedOnRecentRecords(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.topic("out")
	f.topic("dead")
	f.topic("table", "cleanup.policy=compact")
	f.topic("small", "max.message.bytes=4096")
	letters := api.Stage{Module: "commands", OnError: api.OnErrorDeadLetter, DeadLetterTopic: "dead"}
	for i, c := range []struct {
		values []string
		output string
		stage  api.Stage
		want   []string
	}{
		{[]string{"keep", "drop"}, "out", commands, nil},
		{append([]string{"bad"}, slices.Repeat([]string{"keep"}, 100)...), "out", commands, nil},
		{[]string{"keep", "bad", "r", "bad"}, "out", commands, []string{
			"fails on 2 of 4 sampled records, first at partition 0, offset 1: cannot go on; the derivation pauses",
			"rejects 1 of 4 .*offset 2: not wanted",
		}},
		{[]string{"r"}, "out", letters, []string{`rejects 1 of 1.*go to topic "dead"`}},
		{[]string{"x"}, "out", commands, []string{`topic "other", which does not exist`}},
		{[]string{"keep"}, "table", commands, []string{"compacted, but outputs have no key"}},
		{[]string{"Grow"}, "small", commands, []string{"max.message.bytes is 4096; raise", "fails on 1 of 1"}},
	} {
		topic := fmt.Sprint("in", i)
		f.topic(topic)
		f.produce(topic, c.values...)
		f.want(f.derivation(topic, c.output, c.stage), c.want...)
	}
	for _, topic := range []string{"out", "dead", "table"} {
		brokertest.WantValues(t, brokertest.ReadAll(t, f.Broker, topic, 1))
	}
	f.topic("forks")
	f.produce("forks", "fork")
	f.want(f.view("forks", commands), "a view returns only the first part")
}

func TestStrictRefusesAndChangesNothing(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.topic("in")
	f.topic("out")
	f.produce("in", "bad")
	strict, stages := broker.Strict(f.ctx), []api.Stage{commands}
	_, _, pipelineErr := f.SetPipeline(strict, "in", api.PipelineSpec{Stages: stages}, nil)
	_, _, candidateErr := f.SetPipeline(strict, "in", api.PipelineSpec{Candidate: &api.CandidateSpec{Stages: stages}}, nil)
	_, _, viewErr := f.PutView(strict, "v", api.ViewSpec{Topic: "in", Stages: stages}, nil)
	_, _, derivationErr := f.PutDerivation(strict, "d", api.DerivationSpec{Topic: "in", Output: "out", Stages: stages}, nil)
	for _, err := range []error{pipelineErr, candidateErr, viewErr, derivationErr} {
		e := brokertest.WantCode(t, "strict", err, errcode.InvalidPipeline)
		f.want(e.Fields["warnings"].([]string), `^(candidate )?stage 0 .*cannot go on`)
		if strings.Contains(e.Error(), "cannot go on") {
			t.Errorf("the detail, which traces record, quotes the module: %v", e)
		}
	}
	if image := f.Parts.Meta.Image(); image.Pipeline("in") != nil || image.View("v") != nil || image.Derivation("d") != nil {
		t.Error("a refused request has changed the metadata")
	}
	_, _, err := f.SetPipeline(strict, "out", api.PipelineSpec{Stages: stages}, nil)
	f.check(err)

	f.want(f.pipeline("in", commands), "cannot go on")
	p, err := f.Pipeline(f.ctx, "in")
	f.check(err)
	if len(p.Warnings)+len(p.Failures) > 0 || p.Stats[0].Records > 0 {
		t.Errorf("the check has left traces: %+v", p)
	}
}

func TestOutputsOfTheActivePipelineCauseNoFindings(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.topic("in")
	f.want(f.pipeline("in", api.Stage{Module: "commands", OnError: api.OnErrorSkip}))
	f.produce("in", "bad")
	f.want(f.pipeline("in", commands))
}

func TestDryRunHasTheFindingsOfItsPosition(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.register("typed-value", "card")
	f.topic("typed", "value.schema.subject=typed-value")
	f.topic("in")
	run := func(topic, position string, values ...string) *broker.DryRunResult {
		req := broker.DryRunRequest{Place: "derivation", Topic: topic, Output: "typed", Position: position, Records: recordtest.Values(values...)}
		result, err := f.DryRun(f.ctx, "commands", 0, req)
		f.check(err)
		return result
	}
	first, last := run("in", "first", "keep"), run("in", "last", "keep")
	f.want(first.Warnings)
	f.want(last.Warnings, `^topic "typed" requires a schema`)
	if first.Verdicts[0].Failed || !last.Verdicts[0].Failed {
		t.Errorf("only the last stage must fit the output: %+v, %+v", first.Verdicts, last.Verdicts)
	}
	f.want(run("typed", "first").Warnings, missingDecode)
	f.want(run("typed", "middle", "keep").Warnings)
	_, err := f.DryRun(f.ctx, "commands", 0, broker.DryRunRequest{Position: "second"})
	brokertest.WantError(t, err, errcode.InvalidRequest)
}

func TestHiddenSchemasAreNotRevealed(t *testing.T) {
	t.Parallel()
	const token = "admin-token-of-the-test"
	b := brokertest.Start(t, broker.Options{Auth: broker.AuthOptions{Mode: broker.AuthOn, AdminToken: token}})
	login := func(token string) context.Context {
		id, err := b.Security().Authenticate(t.Context(), broker.Credentials{Token: token})
		if err != nil {
			t.Fatal(err)
		}
		return broker.CalledBy(t.Context(), broker.Caller{Identity: id})
	}
	admin := prepare(login(token), t, b)
	admin.topic("in")
	admin.produce("in", admin.register("secret-value", "salary"))
	_, err := b.Security().AddACLs(admin.ctx, []api.ACL{
		{Principal: "User:ann", Operation: "read", ResourceType: "topic", Name: "in"},
		{Principal: "User:ann", Operation: "read", ResourceType: "module", Name: "*"},
		{Principal: "User:ann", Operation: "alter", ResourceType: "view", Name: "*"},
	})
	admin.check(err)
	created, err := b.Security().CreateToken(admin.ctx, api.TokenSpec{Principal: "User:ann"})
	admin.check(err)
	ann := fixture{b, t, login(created.Token)}

	stage := admin.plugin("redact")(`{"mask":["salaty"]}`, true)
	admin.refused(admin.tryView("in", stage), `"salaty" hides nothing.*salary`)
	ann.want(ann.view("in", stage), "^could not try the stages on all records: a schema does not exist, or the caller may not read it$")
	ann.want(ann.view("in", commands), missingDecode)
	v, err := b.View(ann.ctx, "in-view")
	ann.check(err)
	ann.want(v.Warnings)

	admin.topic("a")
	admin.topic("b")
	admin.topic("out")
	admin.produce("b", admin.register("secret-value", "salary"))
	_, err = b.Security().AddACLs(admin.ctx, []api.ACL{
		{Principal: "User:ann", Role: "developer", Name: "a"}, {Principal: "User:ann", Role: "developer", Name: "b"},
		{Principal: "User:ann", Role: "developer", Name: "out"}, {Principal: "User:ann", Role: "developer", Name: "d"},
	})
	admin.check(err)
	join := admin.plugin("join")(`{"within":"1s"}`, false) // it decodes without being asked
	admin.want(admin.join("key", "value.salaty", join), `^input b: .*no field "value.salaty".*salary`, `^input b: .*rejects 1`)
	ann.want(ann.join("key", "value.salaty", join), "^input b: could not try the stages on all records: a schema does not exist")
}

func TestUnavailablePartsAreReported(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "in", 2)
	f := prepare(t.Context(), t, c.Brokers[0])
	brokertest.Put(t, c.Brokers[1], "in", 1, "bad")
	f.want(f.view("in", commands), "first at partition 1, offset 0")

	c.Mu.Lock()
	c.Lose = func(raft.ServerID, bool) error { return peer.ErrUnreachable }
	c.Mu.Unlock()
	f.Parts.Checker.Limits.Sample = 100 * time.Millisecond
	f.Parts.Checker.Registry = func(context.Context, *registry.Request) (*registry.Answer, error) { return nil, errors.New("down") }
	f.want(f.view("in", commands), `^could not try the stages on partitions \[(0 )?1\]`, "^could not compare the stages with schemas")
}

func TestLoopingStageEndsWithTheTimeLimit(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.topic("in")
	f.produce("in", slices.Repeat([]string{"Loop"}, 100)...)
	f.Parts.Checker.Limits.Check = 50 * time.Millisecond
	f.want(f.view("in", commands), "^could not .*did not finish within 50ms")
}

func TestRecordsOfADerivedSourceAreNotLate(t *testing.T) {
	t.Parallel()
	f := start(t)
	for _, name := range []string{"first", "in", "out"} {
		f.topic(name)
	}
	for _, age := range []time.Duration{0, time.Hour} {
		r := record.Record{Value: []byte("{}"), Timestamp: time.Now().Add(-age).UnixMilli()}
		_, err := f.ProduceRecords(f.ctx, "in", []broker.InputRecord{{Record: r}})
		f.check(err)
	}
	windows := f.plugin("aggregate")(`{"size":"1m"}`, false)
	f.want(f.derivation("in", "out", windows), "rejects 1 of 2 .* is late")
	_, _, err := f.PutDerivation(f.ctx, "feeder", api.DerivationSpec{Topic: "first", Output: "in", Stages: []api.Stage{commands}}, nil)
	f.check(err)
	f.want(f.derivation("in", "out", windows))
}
