package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func TestWindowAfterWindowClosesOnOtherKeys(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 2, 1)
	const minutes, hours = `aggregate,config={"by":"value.id","size":"1m","grace":"1s"}`, `aggregate,config={"size":"1h","grace":"0s"}`
	topic(t, j.c, "chained", 1)
	for _, command := range []string{"match -t a -o out -s " + minutes + " -s " + hours, "first -t a -o b -s " + minutes, "second -t b -o chained -s " + hours} {
		cliOutput(t, j.b, strings.Fields("derive create "+command+" --idle-timeout off")...)
	}
	j.send("a", event{0, 0, "", `{"id":"x"}`}, event{1, 60_000, "", `{"id":"x"}`}, event{0, 3_601_000, "", `{"id":"y"}`})
	j.await("the wait for partition 1", func(d *client.Derivation) bool {
		return slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool { return p.WaitingFor == "input a, partition 1" })
	})
	j.send("a", event{1, 3_601_000, "", `{"id":"y"}`})
	for _, output := range []string{"out", "chained"} {
		awaitEnd(t, j.c, output, 0, 1)
		j.expect(output, `x={"start":0,"end":3600000,"count":2}`)
	}
}

func TestJoinNamesTheInputThatHoldsIt(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 1, 2)
	j.put(stageOf("join", `{"type":"left","within":"1s","grace":"0s"}`))
	j.send("a", event{0, 1000, "", `{"id":1}`})
	j.send("b", event{0, 1000, "", `{"ref":2}`})
	j.await("the wait for b", func(d *client.Derivation) bool {
		return slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool { return p.WaitingFor == "input b, partition 1" })
	})
}

const retimeScript = `export function transform(record, out) { out.emit({timestamp: record.json().at}); }`

func TestTimestampsOfMixedRecordsCauseAWarning(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	pushScriptText(t, b, "retime", retimeScript)
	stages := map[string]client.Stage{
		"script": {Module: "retime"},
		"pass":   {Module: "pass"}, "time": stageOf("compute", `{"timestamp":"value.at"}`), "unique": stageOf("unique", `{"by":"value.id","within":"1h"}`),
		"window": stageOf("aggregate", `{"by":"value.id","size":"1m","grace":"0s"}`), "rekey": stageOf("rekey", `{"fields":["id"]}`),
	}
	const upstream = "an upstream derivation"
	for n, flow := range []struct {
		partitions []int32  // of the topics of a chain
		steps      []string // the stages of the derivations between them
		want       []string // how the warning of each begins
	}{
		{[]int32{2, 1, 1}, []string{"time", "window"}, []string{"", ""}},
		{[]int32{2, 1}, []string{"time window"}, []string{""}},
		{[]int32{1, 1, 1}, []string{"pass", "time window"}, []string{"", ""}},
		{[]int32{2, 2, 1}, []string{"pass", "time window"}, []string{"", ""}},
		{[]int32{2, 1, 1}, []string{"pass", "time"}, []string{"", ""}},
		{[]int32{2, 1}, []string{"window time window"}, []string{""}},
		{[]int32{2, 1}, []string{"unique time window"}, []string{"stage 1"}},
		{[]int32{2, 1}, []string{"script window"}, []string{""}},
		{[]int32{2, 1, 1}, []string{"pass", "script window"}, []string{"", "stage 0"}},
		{[]int32{2, 2, 1}, []string{"rekey", "time window"}, []string{"", "stage 0"}},
		{[]int32{2, 1, 1, 1, 1}, []string{"pass", "pass", "time", "window"}, []string{"", "", "stage 0", upstream}},
	} {
		name := func(i int) string { return fmt.Sprintf("flow%d-%d", n, i) }
		for i, partitions := range flow.partitions {
			topic(t, c, name(i), partitions)
		}
		var got []string
		for i, step := range flow.steps {
			spec := client.DerivationSpec{Topic: name(i), Output: name(i + 1)}
			for stage := range strings.FieldsSeq(step) {
				spec.Stages = append(spec.Stages, stages[stage])
			}
			got = append(got, strings.Join(must(c.PutDerivation(deadline(t), name(i), spec))(t).Warnings, "\n"))
		}
		for i := range len(got) - 1 { // a later window changes the warnings of those before it
			got[i] = strings.Join(must(c.Derivation(deadline(t), name(i)))(t).Warnings, "\n")
		}
		for i, text := range got {
			if begin, _, _ := strings.Cut(text, " sets timestamps after"); begin != flow.want[i] {
				t.Errorf("%v, derivation %d: %q, want %q", flow, i, text, flow.want[i])
			}
		}
	}
}
