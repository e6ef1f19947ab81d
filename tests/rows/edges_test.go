package rows

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

var onlySum = stage("compute", `{"value":"value.fields.amount.sum"}`)

// awaitPause returns a derivation once it has paused itself.
func (s *site) awaitPause(name string) (d *client.Derivation) {
	s.t.Helper()
	s.retry(func(ctx context.Context) (err error) {
		if d, err = s.c.Derivation(ctx, name); err == nil && !d.Paused {
			return fmt.Errorf("it runs: %+v", d)
		}
		return err
	})
	return d
}

func (s *site) skip(d *client.Derivation) {
	s.t.Helper()
	skip := &client.RecordSkip{Partition: d.PausedRecord.Partition, Offset: d.PausedRecord.Offset}
	harness.Must(s.c.AlterDerivation(s.t.Context(), d.Name, client.DerivationChange{Skip: skip}))(s.t)
}

func TestAnUnusableRowPausesAndCanBeSkipped(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "aggregate", "compute")
	s.table("orders", 2)
	s.derive("sums", from("orders", sumBy("value.g"), onlySum), 1)
	s.write("orders", row("a", `{"g":"x","amount":1}`), row("b", `{"g":"x","amount":2}`))
	s.expect("sums", map[string]any{"x": 3})
	s.write("orders", row("a", `{"g":"x","amount":"many"}`))
	d := s.awaitPause("sums")
	s.write("orders", row("c", `{"g":"y","amount":4}`))
	s.crash(0)
	s.expect("sums", map[string]any{"x": 3})
	if at := d.PausedRecord; at == nil || at.Partition != record.PartitionForKey([]byte("a"), 2) {
		t.Fatalf("it has paused at %+v: %+v", at, d.Progress)
	}
	s.skip(d)
	s.expect("sums", map[string]any{"x": 2, "y": 4}) // the former version has left too
	s.write("orders", row("a", `{"g":"x","amount":8}`))
	s.expect("sums", map[string]any{"x": 10, "y": 4})
	s.settle()
	s.history("sums")
	if a := harness.Must(s.c.Derivation(t.Context(), "sums"))(t).Account; a.Records != 5 || a.Rejected.Records != 1 {
		t.Errorf("%+v", a)
	}
}

func TestACorrectedRowEndsThePause(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "aggregate", "compute")
	s.table("orders", 2)
	double := from("orders", stage("compute", `{"value":"value.amount * 2"}`))
	double.Reads = "rows"
	s.derive("sums", from("orders", sumBy("value.g"), onlySum), 1)
	s.derive("doubled", double, 1)
	s.write("orders", row("a", `{"g":"x","amount":1}`), row("b", `{"g":"x","amount":2}`))
	s.expect("sums", map[string]any{"x": 3})
	s.write("orders", row("a", `{"g":"x","amount":"many"}`), row("a", `{"g":"x","amount":"more"}`))
	s.awaitPause("sums")
	s.awaitPause("doubled")
	s.crash(0)
	s.write("orders", row("a", `{"g":"x","amount":8}`))
	s.expect("sums", map[string]any{"x": 10})
	s.expect("doubled", map[string]any{"a": 16, "b": 4})
	if sums, a := s.history("sums")["x"], s.history("doubled")["a"]; sums[len(sums)-2] != "3" || !slices.Equal(a, []string{"2", "16"}) {
		t.Errorf("the row has lost its results on the way: the sums are %q, and the doubles %q", sums, a)
	}

	// A rebuild meets the bad versions again, unless they are compacted.
	s.write("orders", row("c", `{"amount":"none"}`), row("c", ""))
	s.derive("later", double, 1)
	s.rebuild("doubled", client.RebuildSpec{})
	s.expect("later", map[string]any{"a": 16, "b": 4})
	s.expect("doubled", map[string]any{"a": 16, "b": 4})
}

func TestRunningTotalsFollowATable(t *testing.T) {
	t.Parallel()
	s := siteWith(t, harness.Options{Args: []string{"--allow-outbound", "127.0.0.0/8"}})
	s.table("rates", 1)
	s.write("rates", row("ann", `{"rate":2}`))
	origin := siteWith(t, harness.Options{})
	for name, partitions := range map[string]int32{"wide": 3, "narrow": 1, "linked": 1} {
		at := s
		if name == "linked" {
			at = origin
		}
		harness.CreateTopic(t, at.c, client.TopicSpec{Name: name, Partitions: partitions})
		at.partitions[name] = partitions
		at.write(name, row("1", `{"account":"ann","amount":5}`), row("2", `{"account":"bob","amount":7}`))
	}
	link := api.LinkSpec{From: api.KafkaConnection{Brokers: []string{origin.cluster.Brokers[0].Kafka}}, Topics: []string{"linked"}}
	harness.Must(s.c.Links().Put(t.Context(), "origin", link))(t)
	s.retry(func(ctx context.Context) error {
		_, err := s.c.Topic(ctx, "linked")
		return err
	})
	expect := func(want map[string]any) {
		t.Helper()
		for _, source := range []string{"wide", "narrow", "linked"} {
			s.expect(source+"-fees", want)
		}
	}
	for _, source := range []string{"wide", "narrow", "linked"} {
		spec := from(source, sumBy("value.account"), stage("lookup", `{"table":"rates","fields":["rate"],"missing":"drop"}`),
			stage("compute", `{"value":"value.fields.amount.sum * value.rate"}`))
		spec.Output = source + "-fees"
		s.table(spec.Output, 2)
		harness.Must(s.c.PutDerivation(t.Context(), spec.Output, spec))(t)
	}
	expect(map[string]any{"ann": 10})
	s.write("rates", row("ann", `{"rate":3}`), row("bob", `{"rate":1}`))
	expect(map[string]any{"ann": 15, "bob": 7})
	s.cluster.Brokers[0].Kill(t)
	s.c = s.cluster.Brokers[0].Restart(t).Client(t)
	s.write("rates", row("bob", ""))
	expect(map[string]any{"ann": 15})
	s.history("wide-fees")
}

func TestTotalsDoNotFollowTheirOwnResults(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "aggregate", "compute", "lookup")
	harness.CreateTopic(t, s.c, client.TopicSpec{Name: "visits", Partitions: 1})
	s.partitions["visits"] = 1
	s.table("counts", 1)
	spec := from("visits", stage("aggregate", `{}`), stage("lookup", `{"table":"counts","into":"before"}`))
	spec.Output = "counts"
	harness.Must(s.c.PutDerivation(t.Context(), "counts", spec))(t)
	s.write("visits", row("ann", `{}`))
	s.settle()
	s.write("visits", row("bob", `{}`))
	s.settle()
	if values := s.history("counts")["ann"]; len(values) != 1 {
		t.Errorf("one event has written %q", values)
	}
}

func TestACorrectedTableEndsThePauseOfAJoin(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "lookup", "compute")
	s.table("orders", 1)
	s.table("rates", 1)
	s.write("rates", row("eur", `{"rate":2}`))
	s.write("orders", row("a", `{"currency":"eur","amount":5}`))
	s.derive("prices", from("orders", stage("lookup", `{"table":"rates","key":"value.currency","fields":["rate"]}`),
		stage("compute", `{"value":"value.amount * value.rate"}`)), 1)
	s.expect("prices", map[string]any{"a": 10})
	s.write("rates", row("eur", `{"rate":"high"}`))
	if d := s.awaitPause("prices"); !strings.Contains(d.Progress[0].Error, `so the row with the key "a" runs again`) {
		t.Errorf("%+v", d.Progress)
	}
	s.write("rates", row("eur", `{"rate":3}`))
	harness.Must(s.c.AlterDerivation(t.Context(), "prices", client.DerivationChange{Paused: new(false)}))(t)
	s.expect("prices", map[string]any{"a": 15})
	if a := harness.Must(s.c.Derivation(t.Context(), "prices"))(t).Account; a.Records != 1 {
		t.Errorf("a row that runs again counts as a record: %+v", a)
	}
}

func TestARowIsReplacedInAnAddedPartition(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "aggregate", "compute")
	harness.CreateTopic(t, s.c, client.TopicSpec{Name: "orders", Partitions: 2})
	s.partitions["orders"] = 2
	var first, second []record.Record
	for i := range 20 {
		first, second = append(first, row(fmt.Sprint(i), `{"g":"x","amount":1}`)), append(second, row(fmt.Sprint(i), `{"g":"y","amount":2}`))
	}
	s.write("orders", first...)
	harness.Must(s.c.AlterTopic(t.Context(), "orders", client.TopicChange{Partitions: 5}))(t)
	s.partitions["orders"] = 5
	s.write("orders", append(second[1:], row("0", ""))...)
	spec := from("orders", sumBy("value.g"), onlySum)
	spec.Reads = "rows"
	s.derive("sums", spec, 2)
	s.expect("sums", map[string]any{"y": 38})
}

// Producers with different partitioners put one key into several partitions.
func TestARowIsReplacedInAnotherPartition(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "aggregate", "compute", "filter")
	s.table("orders", 8)
	s.derive("sums", from("orders", sumBy("value.g"), onlySum), 2)
	s.derive("large", from("orders", stage("filter", `{"keep":"value.amount > 5"}`)), 8)
	s.write("orders", row("a", `{"g":"x","amount":7}`), row("b", `{"g":"x","amount":1}`))
	s.expect("sums", map[string]any{"x": 8})
	later := row("a", `{"g":"y","amount":2}`)
	later.Timestamp++
	s.writeTo("orders", (record.PartitionForKey(later.Key, 8)+1)%8, later)
	s.expect("sums", map[string]any{"x": 1, "y": 2})
	s.expect("large", nil)
}

func TestAFilterDeletesARunningTotal(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "aggregate", "compute", "filter")
	harness.CreateTopic(t, s.c, client.TopicSpec{Name: "payments", Partitions: 3})
	s.partitions["payments"] = 3
	for name, last := range map[string]client.Stage{"overdrawn": onlySum, "balances": stage("compute", `{"key":"value.fields.amount.sum","value":"1"}`)} {
		s.table(name, 2)
		spec := from("payments", sumBy("value.account"), stage("filter", `{"keep":"value.fields.amount.sum < 0"}`), last)
		spec.Output = name
		harness.Must(s.c.PutDerivation(t.Context(), name, spec))(t)
	}
	s.write("payments", row("1", `{"account":"ann","amount":-5}`), row("2", `{"account":"bob","amount":-5}`), row("3", `{"account":"eve","amount":-1}`))
	s.expect("overdrawn", map[string]any{"ann": -5, "bob": -5, "eve": -1})
	s.crash(0)
	s.write("payments", row("1", `{"account":"ann","amount":6}`), row("4", `{"account":"eve","amount":-1}`))
	s.expect("overdrawn", map[string]any{"bob": -5, "eve": -2})
	s.expect("balances", map[string]any{"-5": 1, "-2": 1})
	s.history("overdrawn")
	s.history("balances")
}

func TestRowsOverTheLimitOfStatePauseAndLoseNothing(t *testing.T) {
	t.Parallel()
	s := siteWith(t, harness.Options{Args: []string{"--max-state-bytes", "1MiB"}})
	s.table("orders", 1)
	s.derive("sums", from("orders", stage("aggregate", `{"by":"value.g","fields":["amount"],"distinct":["note"]}`), onlySum), 1)
	const rows = 8
	for i := range rows {
		s.write("orders", row(fmt.Sprint(i), fmt.Sprintf(`{"g":"x","amount":1,"note":%q}`, strings.Repeat("n", 200_000))))
	}
	if d := s.awaitPause("sums"); !strings.Contains(d.PauseReason, "--max-state-bytes") {
		t.Errorf("the reason is %q", d.PauseReason)
	}
	old := s.cluster.Brokers[0]
	old.Stop(t)
	s.c = harness.Start(t, harness.Options{Data: old.Data}).Client(t)
	harness.Must(s.c.AlterDerivation(t.Context(), "sums", client.DerivationChange{Paused: new(false)}))(t)
	s.expect("sums", map[string]any{"x": rows})
}

func TestAViewThatHidesRowsByDefaultIsAProblem(t *testing.T) {
	t.Parallel()
	s := siteWith(t, harness.Options{})
	harness.CreateTopic(t, s.c, client.TopicSpec{Name: "users", Partitions: 1})
	spec := client.ViewSpec{Topic: "users", Stages: []client.Stage{stage("filter", `{"keep":"value.consent == true"}`)}}
	harness.Must(s.c.PutViewSpec(t.Context(), "consenting", spec))(t)
	harness.Must(s.c.AlterTopic(t.Context(), "users", client.TopicChange{Config: map[string]*string{"cleanup.policy": new("compact")}}))(t)
	if all := harness.Must(s.c.Problems(t.Context(), "view"))(t); len(all) != 1 || !strings.Contains(all[0].Cause, "hidden_rows") {
		t.Errorf("%+v", all)
	}
	spec.HiddenRows = "omit"
	harness.Must(s.c.PutViewSpec(t.Context(), "consenting", spec))(t)
	if all := harness.Must(s.c.Problems(t.Context(), "view"))(t); len(all) != 0 {
		t.Errorf("%+v", all)
	}
}

// The letter's topic changes the plan, so the task looks for rows to run again before it has read the tick at which it has paused.
func TestASkippedRowOfAJoinRunsOnce(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "lookup", "compute")
	for _, topic := range []string{"orders", "rates", "letters"} {
		s.table(topic, 1)
	}
	s.write("rates", row("eur", `{"rate":2}`))
	s.write("orders", row("a", `{"currency":"eur","amount":5}`))
	s.derive("prices", from("orders", stage("lookup", `{"table":"rates","key":"value.currency","fields":["rate"]}`),
		stage("compute", `{"value":"value.amount * value.rate"}`)), 1)
	s.expect("prices", map[string]any{"a": 10})
	s.write("rates", row("eur", `{"rate":"high"}`))
	at := s.awaitPause("prices").PausedRecord
	skip := &client.RecordSkip{Partition: at.Partition, Offset: at.Offset, DeadLetterTopic: "letters"}
	harness.Must(s.c.AlterDerivation(t.Context(), "prices", client.DerivationChange{Skip: skip}))(t)
	s.expect("prices", map[string]any{})
	s.write("rates", row("usd", `{"rate":3}`))
	s.write("orders", row("b", `{"currency":"usd","amount":1}`))
	s.expect("prices", map[string]any{"b": 3})
	if letters := harness.Must(s.log(t.Context(), "letters"))(t)[0]; len(letters) != 1 {
		t.Errorf("the row has %d dead letters", len(letters))
	}
}

func TestAFailureOnATotalNeedsASkip(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "aggregate", "compute")
	s.table("orders", 2)
	s.derive("shares", from("orders", sumBy("value.g"), stage("compute", `{"value":"10 / value.fields.amount.sum"}`)), 1)
	s.write("orders", row("a", `{"g":"x","amount":0}`))
	d := s.awaitPause("shares")
	if !strings.Contains(d.PauseReason, "later rows do not correct: skip the record") {
		t.Errorf("it has paused with %q", d.PauseReason)
	}
	s.write("orders", row("a", `{"g":"x","amount":5}`))
	s.skip(d)
	s.expect("shares", map[string]any{"x": 2})
}
