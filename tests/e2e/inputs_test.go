package e2e

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func TestLogLinesAfterAJoinNeedBothInputs(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Security: harness.NewSecurity(t)})
	j, ctx := &joiner{t, b, b.Client(t)}, deadline(t)
	for _, name := range []string{"a", "b", "out"} {
		topic(t, j.c, name, 1)
	}
	must(j.c.PutScript(ctx, "print", []byte(`export function transform(r, out) { console.log(r.value); out.keep(); }`)))(t)
	printing := client.Stage{Module: "print", KeepsKeys: true}
	j.put(printing, stageOf("join", `{"within":"1s"}`), printing)
	const ofA, ofB, pair = `{"id":1}`, `{"ref":1}`, `{"a":{"id":1},"b":{"ref":1}}`
	j.send("a", event{0, 1000, "", ofA})
	j.send("b", event{0, 1000, "", ofB})
	awaitEnd(t, j.c, "out", 0, 1)

	security := client.NewSecurity(j.c)
	for topics, want := range map[string][]string{"a": {ofA}, "b": {ofB}, "a-b": {pair, ofA, ofB}} {
		user := "User:" + topics
		must(security.CreateACLs(ctx, client.ACL{Principal: user, Role: "developer", Name: "print"}))(t)
		for name := range strings.SplitSeq(topics, "-") {
			must(security.CreateACLs(ctx, client.ACL{Principal: user, ResourceType: "topic", Operation: "read", Name: name}))(t)
		}
		reader := b.ClientWith(t, client.Options{Token: must(security.CreateToken(ctx, client.TokenSpec{Principal: user}))(t).Token})
		var got []string
		for _, l := range must(reader.ModuleLogs(ctx, "print", 0, 0))(t) {
			got = append(got, l.Line)
		}
		slices.Sort(got)
		expectValues(t, "the lines for a reader of "+topics, slices.Compact(got), want...)
	}
}

func TestJoinThatCannotLoadLosesNothing(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 1, 2)
	j.put(client.Stage{Module: "pass"}, stageOf("join", `{"within":"1s"}`))
	j.send("a", event{0, 1000, "", `{"id":1}`})
	j.b.Stop(t)
	for _, file := range must(filepath.Glob(j.b.Data + "/modules/*.wasm"))(t) {
		must(0, os.Remove(file))(t)
	}
	j.b = j.b.Restart(t)
	j.c = j.b.Client(t)
	j.send("b", event{1, 1500, "", `{"ref":1}`})
	for _, module := range []string{"pass", "join"} { // the heads fail, and then only the tail
		j.await("the error of "+module, func(d *client.Derivation) bool {
			return slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool { return strings.Contains(p.Error, module+"@1") })
		})
		if status := cliFailure(t, j.b, "status"); !strings.Contains(status, "MODULE_UNAVAILABLE") || strings.Contains(status, "retry in a moment") {
			t.Errorf("without %s:\n%s", module, status)
		}
		runCLI(t, j.b, "module", "push", "--builtin", module)
	}
	j.awaitCounts(client.JoinCounts{Matched: 2})
	j.expect("out", `1={"a":{"id":1},"b":{"ref":1}}`)
}

func TestDryRunJoinsProtobufWithAvro(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 1, 1)
	registry := registryOf(t, j.b)
	avro := avroUser(t, must(registry.CreateSchema(deadline(t), "a-value", userSchemas["avro"]))(t).ID, 1, "x")
	id := must(registry.CreateSchema(deadline(t), "b-value", userSchemas["proto"]))(t).ID
	proto := string(binary.BigEndian.AppendUint32([]byte{0}, uint32(id))) + "\x00\x08\x01\x12\x01y"
	const config, want = `{"within":"1s"}`, `1={"a":{"id":1,"mail":"x"},"b":{"id":1,"mail":"y"}}`
	run := newInputsRun(config).add("a", event{at: 1000, value: avro}).add("b", event{at: 1500, value: proto})
	run.Inputs[1].Key = "value.id"
	expectValues(t, "results", run.results(t, j.c, "join"), want)

	for i, topic := range run.RecordTopics {
		must(j.c.ProduceRecords(deadline(t), topic, run.Records[i:i+1]))(t)
	}
	spec := joinSpec(stageOf("join", config))
	spec.Inputs = run.Inputs
	must(j.c.PutDerivation(deadline(t), "match", spec))(t)
	j.awaitCounts(client.JoinCounts{Matched: 2})
	j.expect("out", want)
}
