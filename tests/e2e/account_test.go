package e2e

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/plugins"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// outcomesOf lists the counters of an account that are not zero.
func outcomesOf(a *client.Account) string {
	var list []string
	names := strings.Fields("stored filtered absorbed rejected failed dead_lettered missed discarded")
	for n, o := range []client.RecordOutcome{a.Stored, a.Filtered, a.Absorbed, a.Rejected, a.Failed, a.DeadLettered, a.Missed, a.Discarded} {
		if o.Records != 0 {
			list = append(list, fmt.Sprintf("%s=%d", names[n], o.Records))
		}
	}
	return strings.Join(list, " ")
}

// expectAccount waits until the derivation has counted so many records.
func (k *counter) expectAccount(records int64, want string) (d *client.Derivation) {
	k.t.Helper()
	replicatest.Await(k.t, "the account", func() bool {
		d = must(k.c.Derivation(deadline(k.t), "count"))(k.t)
		return !d.Account.Partial && d.Account.Records >= records
	})
	if got := outcomesOf(d.Account); got != want {
		k.t.Fatalf("the account is %q, want %q", got, want)
	}
	return d
}

// amounts produces one record per amount, a second apart, from the given second on.
func (k *counter) amounts(second int64, amounts ...string) {
	k.t.Helper()
	var records []client.JSONRecord
	for n, amount := range amounts {
		r, at := client.NewJSONRecord([]byte("k"), []byte(`{"amount":`+amount+`}`)), 1_700_000_040_000+1000*(second+int64(n))
		r.Timestamp = fmt.Append(nil, at)
		records = append(records, r)
	}
	must(k.c.ProduceRecords(deadline(k.t), "visits", records))(k.t)
}

var sumStage = client.Stage{Module: "aggregate", Config: json.RawMessage(`{"size":"1m","grace":"0s","fields":["amount"]}`)}

// dropping returns a stage that discards the records which it cannot process.
func dropping(s client.Stage) client.Stage {
	s.OnError = client.OnErrorDrop
	return s
}

// droppingFlags is dropping for the values of --stage.
func droppingFlags(stages []string) (flags []string) {
	for _, s := range stages {
		module, settings, _ := strings.Cut(s, ",")
		flags = append(flags, module+",on_error=drop,"+settings)
	}
	return flags
}

func TestAccountOfAStatefulDerivation(t *testing.T) {
	t.Parallel()
	k := newCounter(t, harness.Options{})
	k.put(dropping(sumStage), dropXStage)
	k.amounts(0, "1", `"2"`, "3")
	k.expectAccount(3, "absorbed=2 rejected=1 discarded=1")
	k.crash()
	k.amounts(100, "4") // closes the first window, whose result belongs to no input record
	awaitEnd(t, k.c, "counts", 0, 1)
	d := k.expectAccount(4, "absorbed=3 rejected=1 discarded=1")
	if !strings.Contains(d.Account.Rejected.LastReason, "not a number") || d.Account.Problem == "" {
		t.Errorf("after a restart, the account is %+v", d.Account)
	}
}

func TestPauseKeepsStateAndRecords(t *testing.T) {
	t.Parallel()
	k := newCounter(t, harness.Options{})
	pausing := sumStage
	pausing.OnError = client.OnErrorPause
	k.amounts(0, "1", `"2"`, "3")
	k.put(pausing)
	replicatest.Await(t, "the pause", func() bool { return must(k.c.Derivation(deadline(t), "count"))(t).Paused })
	k.crash()
	if d := k.expectAccount(1, "absorbed=1"); !strings.Contains(d.PauseReason, "offset 1") {
		t.Fatalf("the reason of the pause is %q", d.PauseReason)
	}
	pushPlugins(t, k.c, "cast")
	k.put(client.Stage{Module: "cast", Config: json.RawMessage(`{"fields":{"amount":"number"}}`)}, pausing)
	k.amounts(100, "4")
	k.expectAccount(4, "absorbed=4")
	if got := rows(t, k.c, "counts", 0); len(got) != 1 || !strings.Contains(got[0].Value, `"sum":6`) {
		t.Errorf("the results are %+v, want one with the sum 6", got)
	}
}

func TestAccountsOfAPipelineAndAView(t *testing.T) {
	t.Parallel()
	k := newCounter(t, harness.Options{})
	pushPlugins(t, k.c, "validate")
	// A view refuses the built-in split. With a custom section, it is the user's own module.
	must(k.c.PutModule(deadline(t), "split", fmt.Appendf(nil, "%s\x00\x02\x01x", must(plugins.Module("split"))(t))))(t)
	validate := client.Stage{Module: "validate", Config: json.RawMessage(`{"schema":{"properties":{"amount":{"type":"array"}}}}`)}
	must(k.c.SetPipeline(deadline(t), "visits", []client.Stage{validate}))(t)
	k.amounts(0, "[1]", "2", "[3,4]")
	p := must(k.c.Pipeline(deadline(t), "visits"))(t)
	if got := outcomesOf(p.Account); got != "stored=2 rejected=1" || p.Account.Problem != "" {
		t.Errorf("the pipeline's account is %q with the problem %q", got, p.Account.Problem)
	}
	split := client.Stage{Module: "split", Config: json.RawMessage(`{"field":"amount"}`)}
	must(k.c.PutView(deadline(t), "lines", "visits", []client.Stage{dropping(split)}))(t)
	rows(t, k.c, "lines", 0)
	v := must(k.c.View(deadline(t), "lines"))(t)
	if got := outcomesOf(v.Account); got != "stored=1 failed=1 discarded=1" || v.Account.Problem == "" {
		t.Errorf("the view's account is %q with the problem %q", got, v.Account.Problem)
	}

	discards := client.Discards{Client: k.c}
	if err := discards.AcknowledgeView(deadline(t), "lines"); err != nil {
		t.Fatal(err)
	}
	if a := must(k.c.View(deadline(t), "lines"))(t).Account; a.Problem != "" || a.Discarded.Records != 1 {
		t.Errorf("after the acknowledgement, the account is %+v", a)
	}
	k.amounts(10, "[5,6]")
	rows(t, k.c, "lines", 0)
	if a := must(k.c.View(deadline(t), "lines"))(t).Account; a.Problem == "" {
		t.Errorf("after another discarded record, the account is %+v", a)
	}
	if err := discards.AcknowledgePipeline(deadline(t), "counts"); !client.IsCode(err, client.CodeNotFound) {
		t.Errorf("the acknowledgement of a topic without a pipeline: %v", err)
	}
}
