package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

var byUserStage = client.Stage{Module: "aggregate", Config: json.RawMessage(`{"by":"value.user"}`)}

// newRegrouper returns a counter whose source has three partitions.
func newRegrouper(t *testing.T, o harness.Options) *counter {
	t.Helper()
	b := harness.Start(t, o)
	k := &counter{t, b, b.Client(t)}
	pushCounters(t, k.c)
	topic(t, k.c, "visits", 3)
	topic(t, k.c, "counts", 1)
	return k
}

// visitAll sends one record of each user to each partition.
func (k *counter) visitAll(partitions int32, users ...string) {
	k.t.Helper()
	for p := range partitions {
		for _, user := range users {
			produce(k.t, k.c, "visits", p, fmt.Sprintf(`d%d={"user":%q}`, p, user))
		}
	}
}

// caughtUp waits until the derivation has no lag and no error, and returns it.
func (k *counter) caughtUp() (d *client.Derivation) {
	k.t.Helper()
	replicatest.Await(k.t, "the derivation has caught up", func() bool {
		d = must(k.c.Derivation(deadline(k.t), "count"))(k.t)
		source := must(k.c.Topic(deadline(k.t), "visits"))(k.t)
		return len(d.Progress) == len(source.State) && !d.Account.Partial && !slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool {
			return p.Error != "" || p.NextOffset < source.State[p.Partition].HighWatermark
		})
	})
	return d
}

// expectTotals compares the last count of each key, as soon as the progress says that all records are processed.
func (k *counter) expectTotals(want map[string]string) *client.Derivation {
	k.t.Helper()
	d, got := k.caughtUp(), map[string]string{}
	for _, r := range rows(k.t, k.c, "counts", 0) {
		var total struct{ Count json.Number }
		if err := json.Unmarshal([]byte(r.Value), &total); err != nil {
			k.t.Fatal(err)
		}
		got[r.Key] = string(total.Count)
	}
	if !maps.Equal(got, want) {
		k.t.Fatalf("the totals are %v, want %v", got, want)
	}
	return d
}

func shuffleTopicOf(d *client.Derivation) string {
	return fmt.Sprintf("__derivation_state_%d_repartition", d.ID+1)
}

func TestRepartitionedDerivationIsOneResource(t *testing.T) {
	t.Parallel()
	k := newRegrouper(t, harness.Options{})
	k.put(dropXStage, byUserStage)
	k.visitAll(3, "ann", "bob")
	produce(t, k.c, "visits", 1, `x={"user":"ann"}`)
	d := k.expectTotals(map[string]string{"ann": "3", "bob": "3"})
	if r, a := d.Repartition, d.Account; r == nil || r.Stage != 1 || r.By != "value.user" || r.Partitions != 3 ||
		a.Records != 7 || a.Stored.Records != 6 || a.Filtered.Records != 1 || len(d.Stats) != 2 || d.Stats[1].Stage != 1 {
		t.Errorf("%+v, %+v, %+v", r, a, d.Stats)
	}
	if all := must(k.c.Derivations(deadline(t)))(t); len(all) != 1 || len(must(k.c.Topics(deadline(t)))(t)) != 2 {
		t.Errorf("the lists show internal resources: %+v", all)
	}
	internal := shuffleTopicOf(d)
	if _, err := k.c.ProduceRecords(deadline(t), internal, []client.JSONRecord{client.NewJSONRecord(nil, []byte("v"))}); !client.IsCode(err, errcode.InvalidTopic) {
		t.Errorf("produce to the internal topic: %v", err)
	}
	replicatest.Await(t, "the internal topic is empty", func() bool { return must(k.c.Topic(deadline(t), internal))(t).Records == 0 })

	k.crash()
	must(k.c.AlterTopic(deadline(t), "visits", client.TopicChange{Partitions: 5}))(t)
	k.put(byUserStage, dropXStage) // it changes both steps
	k.visitAll(5, "ann")
	k.expectTotals(map[string]string{"ann": "8", "bob": "3"})
	replicatest.Await(t, "the state has the total", func() bool {
		s, err := client.ReadState(deadline(t), k.c, "count", client.StateQuery{Key: []byte("ann")})
		return err == nil && slices.ContainsFunc(s.Partitions, func(p client.StatePartition) bool {
			return len(p.Entries) == 1 && strings.HasPrefix(*p.Entries[0].Value, `{"count":8`)
		})
	})
	k.put(byUserStage)
	replicatest.Await(t, "the replaced versions are released", func() bool { return k.c.DeleteModule(deadline(t), "filter", 0) == nil })

	_, err := k.c.PutDerivation(deadline(t), "count", client.DerivationSpec{Topic: "visits", Output: "counts", Stages: []client.Stage{countStage}})
	if !client.IsCode(err, errcode.InvalidPipeline) || !strings.Contains(err.Error(), "new id") {
		t.Errorf("another grouping for the same state: %v", err)
	}
	must(k.c.AlterDerivation(deadline(t), "count", client.DerivationChange{StartFrom: client.Earliest}))(t)
	replayed := k.expectTotals(map[string]string{"ann": "9", "bob": "3"})
	if err := k.c.DeleteDerivation(deadline(t), "count"); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{internal, shuffleTopicOf(replayed)} {
		replicatest.Await(t, name+" is deleted", func() bool {
			_, err := k.c.Topic(deadline(t), name)
			return client.IsCode(err, errcode.UnknownTopicOrPartition)
		})
	}
}

func TestRepartitionedFailuresNameTheSourceRecord(t *testing.T) {
	t.Parallel()
	k := newRegrouper(t, harness.Options{})
	topic(t, k.c, "letters", 1)
	k.put(dropXStage) // the update below adds the repartitioning
	produce(t, k.c, "visits", 2, "x=.", "x=.")
	k.caughtUp()
	stage := byUserStage
	stage.OnError = client.OnErrorPause
	k.put(dropXStage, stage)
	produce(t, k.c, "visits", 2, "k=broken")
	var d *client.Derivation
	replicatest.Await(t, "the derivation pauses", func() bool {
		d = must(k.c.Derivation(deadline(t), "count"))(t)
		return d.Paused
	})
	if !strings.Contains(d.PauseReason, "partition 2: stage 1 (aggregate@1) rejected the record at offset 2") {
		t.Errorf("the reason is %q", d.PauseReason)
	}
	stage.OnError, stage.DeadLetterTopic = client.OnErrorDeadLetter, "letters"
	k.put(dropXStage, stage)
	if a := k.caughtUp().Account; a.Records != 3 || a.DeadLettered.Records != 1 {
		t.Errorf("%+v", a)
	}
	r := harness.Run(t, nil, "consume", "letters", "--format", "json", "--server", k.b.URL)
	var letter struct {
		Key     string
		Headers []struct{ Key, Value string }
	}
	if err := json.Unmarshal([]byte(r.Stdout), &letter); err != nil || letter.Key != "k" {
		t.Fatalf("%+v: %v", r, err)
	}
	for name, want := range map[string]string{"topic": "visits", "partition": "2", "offset": "2", "stage": "1", "derivation": "count"} {
		if !slices.Contains(letter.Headers, struct{ Key, Value string }{"wasmill." + name, want}) {
			t.Errorf("the letter's %s is not %s: %v", name, want, letter.Headers)
		}
	}
}

func TestAddedPartitionsKeepTotalsOrAreRefused(t *testing.T) {
	t.Parallel()
	k := newRegrouper(t, harness.Options{})
	topic(t, k.c, "raw", 3)
	pushPlugins(t, k.c, "rekey")
	feed := func(stage client.Stage) {
		must(k.c.PutDerivation(deadline(t), "feed", client.DerivationSpec{Topic: "raw", Output: "visits", Stages: []client.Stage{stage}}))(t)
	}
	feed(dropXStage)
	k.put(countStage)
	produce(t, k.c, "visits", 0, "a=.")
	k.expectTotals(map[string]string{"a": "1"})
	for _, name := range []string{"visits", "raw"} {
		for _, validate := range []bool{true, false} {
			_, err := k.c.AlterTopic(deadline(t), name, client.TopicChange{Partitions: 4, ValidateOnly: validate})
			if !client.IsCode(err, errcode.InvalidPartitions) || !strings.Contains(err.Error(), "derivation count") {
				t.Errorf("add a partition to %s: %v", name, err)
			}
		}
	}
	manifest := filepath.Join(t.TempDir(), "topics.yaml")
	if err := os.WriteFile(manifest, []byte("topics: [{name: other}, {name: visits, partitions: 4}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	r := harness.Run(t, nil, "apply", "-f", manifest, "--server", k.b.URL)
	if _, err := k.c.Topic(deadline(t), "other"); r.Code == 0 || !strings.Contains(r.Stderr+r.Stdout, "derivation count") || err == nil {
		t.Errorf("apply: %+v, %v", r, err)
	}
	feed(client.Stage{Module: "rekey", Config: json.RawMessage(`{"fields":["user"]}`)})
	if got := must(k.c.AlterTopic(deadline(t), "raw", client.TopicChange{Partitions: 4, ValidateOnly: true}))(t); got.Partitions != 3 {
		t.Errorf("a validation has added partitions: %+v", got)
	}
	must(k.c.AlterTopic(deadline(t), "raw", client.TopicChange{Partitions: 4}))(t)

	// The remedy that the error names:
	if err := k.c.DeleteDerivation(deadline(t), "count"); err != nil {
		t.Fatal(err)
	}
	must(k.c.AlterTopic(deadline(t), "visits", client.TopicChange{Partitions: 4}))(t)
	k.put(countStage)
	must(k.c.AlterTopic(deadline(t), "visits", client.TopicChange{Partitions: 5}))(t)
	produce(t, k.c, "visits", 3, "a=.")
	produce(t, k.c, "visits", 4, "a=.")
	k.expectTotals(map[string]string{"a": "3"})
}
