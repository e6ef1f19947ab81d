package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// A dry run returns every verdict and changes nothing.
func TestDryRun(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	commands(t, c, 1, 1)
	var recs []client.JSONRecord
	for _, v := range []string{"kept", "drop", "refused", "emit", "x", "trap"} {
		recs = append(recs, client.NewJSONRecord(nil, []byte(v)))
	}
	res := must(c.DryRunModule(deadline(t), "commands", 0, client.DryRun{Topic: "in", Records: recs}))(t)
	var got []string
	for _, v := range res.Verdicts {
		got = append(got, fmt.Sprintf("%d %s", v.Index, v.Verdict))
	}
	expectValues(t, "verdicts", got, "0 kept", "1 dropped", "2 rejected", "3 changed", "4 routed", "5 rejected")
	if res.Module != "commands@1" || res.Verdicts[2].Message != wasmtest.CommandMessage || len(res.Verdicts[4].Outputs) != 1 || res.Verdicts[4].Outputs[0].Topic != wasmtest.CommandTopic {
		t.Errorf("%+v", res)
	}
	for i, v := range res.Verdicts {
		if v.Failed != (i == 5) || v.Failed != (v.Fuel == 0) || v.Fuel > res.Fuel {
			t.Errorf("record %d: %+v, of %d units of fuel", i, v, res.Fuel)
		}
	}
	for _, place := range []string{"write", "view"} { // records of which there is nothing to say but that have verdicts, too
		res = must(c.DryRunModule(deadline(t), "commands", 0, client.DryRun{Topic: "in", Place: place, Records: recs[:2]}))(t)
		if len(res.Verdicts) != 2 || res.Verdicts[0].Verdict != "kept" || len(res.Verdicts[0].Outputs) != 1 || res.Verdicts[1].Verdict != "dropped" {
			t.Errorf("%s: kept and dropped records: %+v", place, res.Verdicts)
		}
	}
	dead := client.DryRun{Topic: "in", Place: "derivation", OnError: client.OnErrorDeadLetter, DeadLetterTopic: wasmtest.CommandTopic, Records: recs[5:]}
	res = must(c.DryRunModule(deadline(t), "commands", 0, dead))(t)
	if v := res.Verdicts[0]; !v.Failed || v.Verdict != "routed" || res.MissingTopics != nil {
		t.Errorf("with a dead-letter topic: %+v", res)
	}
	expectValues(t, "in", everywhere(t, c, "in"))
	expectValues(t, "other", everywhere(t, c, wasmtest.CommandTopic))
	if stats := must(c.Pipeline(deadline(t), "in"))(t).Stats; stats[0].Records != 0 {
		t.Errorf("dry runs are counted: %+v", stats)
	}
	if err := c.DeleteTopic(deadline(t), wasmtest.CommandTopic); err != nil {
		t.Fatal(err)
	}
	res = must(c.DryRunModule(deadline(t), "commands", 0, client.DryRun{Topic: "in", Records: recs[4:5]}))(t)
	if !slices.Equal(res.MissingTopics, []string{wasmtest.CommandTopic}) {
		t.Errorf("without the topic that records go to: %+v", res)
	}
}

// A dry run shows what becomes of records in a write pipeline and in a view, those included that cannot be stored or routed.
func TestDryRunIsLikeUse(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	commands(t, c, 1, 1)
	most := "32768" // less than what the module makes of the last record
	must(c.AlterTopic(deadline(t), "in", client.TopicChange{Config: map[string]*string{"max.message.bytes": &most}}))(t)
	topic(t, c, "source", 1)
	must(c.PutView(deadline(t), "seen", "source", []client.Stage{dropping(client.Stage{Module: "commands"})}))(t)

	given := []string{"kept", "drop", "refused", "emit", "f thrice", "x routed", "c to partition 2 of 1", "trap", "Grown"}
	produce(t, c, "source", 0, given...)
	var recs []client.JSONRecord
	for _, v := range given {
		recs = append(recs, client.NewJSONRecord(nil, []byte(v)))
	}
	shown, refused := dryRun(t, c, client.DryRun{Topic: "in", Records: recs})
	used := must(c.ProduceRecords(deadline(t), "in", recs))(t)
	for _, r := range used.Rejected {
		if refused[r.Index] != r.Message {
			t.Errorf("%q is refused with %q in use, with %q in a dry run", given[r.Index], r.Message, refused[r.Index])
		}
	}
	if len(refused) != len(used.Rejected) || len(refused) != 4 {
		t.Errorf("refused are %v in a dry run, %+v in use", refused, used.Rejected)
	}
	expectValues(t, "write pipeline", shown["in"], everywhere(t, c, "in")...)
	expectValues(t, "routed", shown[wasmtest.CommandTopic], everywhere(t, c, wasmtest.CommandTopic)...)

	shown, _ = dryRun(t, c, client.DryRun{Topic: "seen", Place: "view", Records: recs})
	expectValues(t, "view", shown["seen"], everywhere(t, c, "seen")...)

	_, refused = dryRun(t, c, client.DryRun{Topic: "source", Place: "derivation", Output: "in", Records: recs})
	if len(refused) != 4 || !strings.Contains(refused[8], "too large for topic \"in\"") {
		t.Errorf("refused in a derivation into a topic with smaller records: %v", refused)
	}
}

// dryRun returns the sorted values that the guest Commands leaves, by topic, and why it refuses records or fails on them, by their places.
func dryRun(t *testing.T, c *client.Client, in client.DryRun) (written map[string][]string, refused map[int]string) {
	t.Helper()
	written, refused = map[string][]string{}, map[int]string{}
	for _, v := range must(c.DryRunModule(deadline(t), "commands", 0, in))(t).Verdicts {
		if v.Message != "" {
			refused[v.Index] = v.Message
		}
		for _, o := range v.Outputs {
			var value string
			if err := json.Unmarshal(o.Value, &value); err != nil {
				t.Fatalf("%s: %v", o.Value, err)
			}
			written[o.Topic] = append(written[o.Topic], value)
		}
	}
	for _, values := range written {
		slices.Sort(values)
	}
	return written, refused
}

// A module may remember records, to drop duplicates for example. It must not remember those of a dry run.
func TestDryRunHasItsOwnInstances(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Args: []string{"--wasm-instances", "1"}})
	c := b.Client(t)
	keep := wasmtest.Answer(wasmtest.Action(1, 0, 0))
	must(c.PutModule(deadline(t), "first", wasmtest.With(wasmtest.Parts{Data: string(keep), Process: func(c *wasmtest.Code) {
		c.I32(0).Load8(0).If().I64(wasmtest.NoActions).Return().End() // it keeps the first record that an instance sees
		c.I32(0).I32(1).Store8(0).I64(wasmtest.DataAt<<32 | int64(len(keep)))
	}})))(t)
	topic(t, c, "in", 1)
	must(c.SetPipeline(deadline(t), "in", []client.Stage{{Module: "first"}}))(t)
	must(c.DryRunModule(deadline(t), "first", 0, client.DryRun{Records: []client.JSONRecord{{}}}))(t)
	produce(t, c, "in", 0, "real")
	expectValues(t, "in", everywhere(t, c, "in"), "real")
}

// A file is tested with the limits and the policy that its stage will have.
func TestModuleTestTakesLimitsAndDeadLetters(t *testing.T) {
	t.Parallel()
	module, records := filepath.Join(t.TempDir(), "large.wasm"), filepath.Join(t.TempDir(), "records")
	wasm := wasmtest.With(wasmtest.Parts{Memory: [2]int{1100, 0}, Process: forever}) // more than a stage has by default
	if err := errors.Join(os.WriteFile(module, wasm, 0o600), os.WriteFile(records, []byte(`{"value":"v"}`), 0o600)); err != nil {
		t.Fatal(err)
	}
	r := harness.Run(t, nil, "module", "test", module, "--file", records,
		"--memory", "128MiB", "--fuel", "2000000", "--on-error", "dead_letter", "--dead-letter-topic", "bad")
	if !strings.Contains(r.Stdout, "after 2000000 units") || !strings.Contains(r.Stdout, `bad: "v"`) {
		t.Errorf("%+v", r)
	}
}
