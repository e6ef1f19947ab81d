package e2e

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func pausing(s client.Stage) client.Stage {
	s.OnError = client.OnErrorPause
	return s
}

// pausedAt waits until the derivation has paused itself at a record.
func (k *counter) pausedAt(partition int32, offset int64) (d *client.Derivation) {
	k.t.Helper()
	replicatest.Await(k.t, "the pause", func() bool {
		var err error
		d, err = k.c.Derivation(deadline(k.t), "count")
		return err == nil && d.PausedRecord != nil && *d.PausedRecord == client.RecordPosition{Partition: partition, Offset: offset}
	})
	return d
}

func (k *counter) skip(partition int32, offset int64, deadLetterTopic string) error {
	skip := &client.RecordSkip{Partition: partition, Offset: offset, DeadLetterTopic: deadLetterTopic}
	_, err := k.c.AlterDerivation(deadline(k.t), "count", client.DerivationChange{Skip: skip})
	return err
}

func (k *counter) mustSkip(partition int32, offset int64, deadLetterTopic string) {
	k.t.Helper()
	k.pausedAt(partition, offset)
	if err := k.skip(partition, offset, deadLetterTopic); err != nil {
		k.t.Fatal(err)
	}
}

func TestSkipInAStatefulDerivation(t *testing.T) {
	t.Parallel()
	k := newCounter(t, harness.Options{})
	for _, name := range []string{"letters", "raw"} {
		topic(t, k.c, name, 1)
	}
	k.amounts(0, "1", `"2"`, `"3"`, "4")
	k.put(pausing(sumStage))
	refused := func(want string, flags string) {
		t.Helper()
		wantText(t, cliFailure(t, k.b, strings.Fields("derive skip count "+flags)...), want)
	}
	k.pausedAt(0, 1)
	status := cliFailure(t, k.b, "status")
	wantText(t, status, "wasmill derive skip count --partition 0 --offset 1")
	wantText(t, status, "Since 2")
	refused("specify the record", "--offset 1")
	refused("has paused at offset 1 of partition 0, not at offset 2", "-p 0 --offset 2")
	refused("is empty", "-p 0 --offset 1 --dead-letter-topic=")
	for name, want := range map[string]string{
		"visits": "source or the output", "counts": "source or the output", "no/name": "is invalid", firstChangelog: "INVALID_TOPIC",
	} {
		refused(want, "-p 0 --offset 1 --dead-letter-topic "+name)
	}

	cliOutput(t, k.b, "derive", "skip", "count", "-p", "0", "--offset", "1")
	k.b.WaitLog(t, "derivation record skipped.*offset.{1,2}1")
	k.crash()
	k.pausedAt(0, 2)
	refused("already told to skip", "-p 0 --offset 1")
	cliOutput(t, k.b, "derive", "skip", "count", "-p", "0", "--offset", "2", "--dead-letter-topic", "letters")
	k.crash()
	k.amounts(100, "5")
	if d := k.expectAccount(5, "absorbed=3 rejected=1 dead_lettered=1 discarded=1"); d.Account.Problem != "" {
		t.Errorf("a skipped record is the problem %q", d.Account.Problem)
	}
	awaitEnd(t, k.c, "counts", 0, 1)
	if got := rows(t, k.c, "counts", 0); len(got) != 1 || !strings.Contains(got[0].Value, `"sum":5`) {
		t.Errorf("the results are %+v, want one with the sum 5", got)
	}
	if got := values(rows(t, k.c, "letters", 0)); !slices.Equal(got, []string{`{"amount":"3"}`}) {
		t.Errorf("the dead letters are %q", got)
	}
	refused("has not paused itself", "-p 0 --offset 3")
	must(k.c.AlterDerivation(deadline(t), "count", client.DerivationChange{StartFrom: client.Earliest}))(t)
	k.pausedAt(0, 1)
	must(k.c.PutDerivation(deadline(t), "feed", client.DerivationSpec{Topic: "raw", Output: "visits", Stages: []client.Stage{dropXStage}}))(t)
	refused("would feed itself", "-p 0 --offset 1 --dead-letter-topic raw")
}

// The first record fails before the repartitioning. The second is split, and its parts fail after it, in several partitions.
func TestSkipInARepartitionedDerivationOutlastsItsLeader(t *testing.T) {
	t.Parallel()
	brokers := startCluster(t, 3)
	k := &counter{t, brokers[0], brokers[0].Client(t)}
	pushCounters(t, k.c)
	pushPlugins(t, k.c, "split")
	for name, partitions := range map[string]int32{"visits": 3, "counts": 1, "letters": 1} {
		harness.CreateTopic(t, k.c, client.TopicSpec{Name: name, Partitions: partitions, Replication: 3})
	}
	sum := client.Stage{Module: "aggregate", Config: json.RawMessage(`{"by":"value.user","fields":["n"]}`)}
	k.put(pausing(client.Stage{Module: "split"}), pausing(sum))
	produceIdempotent(t, k.c, "visits", 2, "k=broken",
		`k=[{"user":"ann","n":1},{"user":"ann","n":"x"},{"user":"bob","n":"x"},{"user":"cy","n":"x"},{"user":"di","n":"x"}]`,
		`k=[{"user":"ann","n":2}]`)
	k.mustSkip(2, 0, "")
	k.mustSkip(2, 1, "letters")

	var leader *harness.Broker
	replicatest.Await(t, "a leader of the source partition", func() bool {
		id := must(k.c.Topic(deadline(t), "visits"))(t).State[2].Leader
		for _, b := range must(k.c.Cluster(deadline(t)))(t).Brokers {
			if at := slices.IndexFunc(brokers, func(own *harness.Broker) bool { return b.ID == id && strings.HasSuffix(own.URL, b.HTTP) }); at >= 0 {
				leader = brokers[at]
			}
		}
		return leader != nil
	})
	leader.Kill(t)
	k.b = leader.Restart(t)
	k.c = k.b.Client(t)
	if a := k.expectTotals(map[string]string{"ann": "2"}).Account; a.Rejected.Records != 1 || a.Discarded.Records != 1 || a.Problem != "" {
		t.Errorf("the account is %+v", a)
	}
	if got := rows(t, k.c, "letters", 0); len(got) != 4 {
		t.Errorf("the dead letters are %+v, want the four failing parts", got)
	}
}

func TestSkipOfARecordThatTheRepartitioningRefuses(t *testing.T) {
	t.Parallel()
	k := newRegrouper(t, harness.Options{})
	topic(t, k.c, "letters", 1)
	must(k.c.AlterTopic(deadline(t), "visits", client.TopicChange{Config: map[string]*string{"max.message.bytes": new("16777216")}}))(t)
	k.put(byUserStage)
	const frame = `{"user":"ann","pad":""}`
	produce(t, k.c, "visits", 1, `k={"user":"ann","pad":"`+strings.Repeat("x", 16<<20-len(frame)-80)+`"}`)
	produce(t, k.c, "visits", 1, `k={"user":"ann"}`)
	k.pausedAt(1, 0)
	if err := k.skip(1, 0, "letters"); err == nil || !strings.Contains(err.Error(), "without a dead-letter topic") {
		t.Errorf("a dead letter: %v", err)
	}
	k.mustSkip(1, 0, "")
	if a := k.expectTotals(map[string]string{"ann": "1"}).Account; outcomesOf(a) != "stored=1 failed=1 discarded=1" || a.Problem != "" {
		t.Errorf("the account is %+v", a)
	}
}

func TestSkipIsRefusedForTimers(t *testing.T) {
	t.Parallel()
	k := newCounter(t, harness.Options{})
	pushPlugins(t, k.c, "validate")
	k.amounts(0, "1", `"2"`)
	k.amounts(100, "3")
	k.put(pausing(sumStage), pausing(client.Stage{Module: "validate", Config: json.RawMessage(`{"schema":false}`)}))
	k.pausedAt(0, 1)
	k.mustSkip(0, 1, "")
	replicatest.Await(t, "the pause at the window's result", func() bool {
		return strings.Contains(must(k.c.Derivation(deadline(t), "count"))(t).PauseReason, "a timer or its output")
	})
	if err := k.skip(0, 2, ""); err == nil || !strings.Contains(err.Error(), "not paused at a single record") {
		t.Errorf("at a timer: %v", err)
	}
}

func TestProblemOfDiscardsKeepsItsBeginning(t *testing.T) {
	t.Parallel()
	k := newCounter(t, harness.Options{})
	k.put(dropping(sumStage))
	stage := client.Stage{Module: "filter", Config: json.RawMessage(`{"keep":"value.n > 1"}`), OnError: client.OnErrorDrop}
	must(k.c.PutView(deadline(t), "view", "visits", []client.Stage{stage}))(t)
	discard := func(count int64) []*client.Account {
		produce(t, k.c, "visits", 0, "k=broken")
		rows(t, k.c, "view", 0)
		var a *client.Account
		replicatest.Await(t, "the record is counted, and the clock has moved on", func() bool {
			a = must(k.c.Derivation(deadline(t), "count"))(t).Account
			return a.Discarded.Records == count && time.Since(a.Discarded.LastAt) > time.Millisecond
		})
		return []*client.Account{a, must(k.c.View(deadline(t), "view"))(t).Account}
	}
	first, second := discard(1), discard(2)
	must(k.c.AlterDerivation(deadline(t), "count", client.DerivationChange{Paused: new(false)}))(t)
	cliOutput(t, k.b, "view", "acknowledge", "view")
	for i, third := range discard(3) {
		if began := first[i].ProblemSince; began.IsZero() || !second[i].ProblemSince.Equal(began) || !third.ProblemSince.After(began) {
			t.Errorf("account %d: the problem began at %v, then at %v, and after an acknowledgement at %v", i, began, second[i].ProblemSince, third.ProblemSince)
		}
	}
}

// The first record fails before the repartitioning, and the second after it.
func TestADerivationNamesTheRecordThatItHasDiscarded(t *testing.T) {
	t.Parallel()
	k := newCounter(t, harness.Options{})
	must(k.c.AlterTopic(deadline(t), "visits", client.TopicChange{Partitions: 3}))(t)
	k.put(client.Stage{Module: "filter", Config: json.RawMessage(`{"keep":"value.user == 'ann'"}`), OnError: client.OnErrorDrop},
		dropping(stageOf("aggregate", `{"by":"value.user","fields":["n"]}`)))
	discarded := func(count int64) (d *client.Derivation) {
		replicatest.Await(t, "the record is counted", func() bool {
			d = must(k.c.Derivation(deadline(t), "count"))(t)
			return d.Account.Discarded.Records == count && time.Since(d.Account.Discarded.LastAt) > time.Millisecond
		})
		return d
	}
	for n, value := range []string{"broken", `{"user":"ann","n":"x"}`} {
		want := client.RecordPosition{Partition: int32(n + 1), Offset: 1}
		produce(t, k.c, "visits", want.Partition, `k={"user":"ann","n":1}`, "k="+value)
		if got := discarded(int64(n + 1)).DiscardedRecord; got == nil || *got != want {
			t.Errorf("%s: %+v, want %+v", value, got, want)
		}
	}
	must(k.c.AlterDerivation(deadline(t), "count", client.DerivationChange{Paused: new(false)}))(t)
	replicatest.Await(t, "the resume ends the problem", func() bool { return discarded(2).DiscardedRecord == nil })
}
