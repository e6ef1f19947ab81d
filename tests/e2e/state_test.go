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
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/plugins"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const firstChangelog = "__derivation_state_1"

var (
	countStage  = client.Stage{Module: "aggregate"}
	dropXStage  = client.Stage{Module: "filter", Config: json.RawMessage(`{"keep":"key != 'x'"}`)}
	uniqueStage = client.Stage{Module: "unique", Config: json.RawMessage(`{"by":"value","within":"1d"}`)}
)

// counter is a broker with the topics visits and counts, and the plugins of the stages above.
type counter struct {
	t *testing.T
	b *harness.Broker
	c *client.Client
}

// pushPlugins has no deadline of its own, because the time to compile a large plugin depends on the machine.
func pushPlugins(t *testing.T, c *client.Client, names ...string) {
	t.Helper()
	for _, name := range names {
		must(c.PutModule(t.Context(), name, must(plugins.Module(name))(t)))(t)
	}
}

func pushCounters(t *testing.T, c *client.Client) {
	t.Helper()
	pushPlugins(t, c, "aggregate", "filter", "unique")
}

func newCounter(t *testing.T, o harness.Options) *counter {
	t.Helper()
	b := harness.Start(t, o)
	k := &counter{t, b, b.Client(t)}
	pushCounters(t, k.c)
	topic(t, k.c, "visits", 1)
	topic(t, k.c, "counts", 1)
	return k
}

// put creates or changes the derivation count.
func (k *counter) put(stages ...client.Stage) {
	k.t.Helper()
	spec := client.DerivationSpec{Topic: "visits", Output: "counts", StartFrom: client.Earliest, Stages: stages}
	must(k.c.PutDerivation(deadline(k.t), "count", spec, client.AllowMixed()))(k.t)
}

func (k *counter) crash() {
	k.b.Kill(k.t)
	k.b = k.b.Restart(k.t)
	k.c = k.b.Client(k.t)
}

// visit produces records to a partition and expects the next outputs, each as KEY=COUNT or as it was produced.
func (k *counter) visit(partition int32, records, outputs string) {
	k.t.Helper()
	before := len(rows(k.t, k.c, "counts", 0))
	produce(k.t, k.c, "visits", partition, strings.Fields(records)...)
	k.expectOutputs(before, outputs)
}

func (k *counter) expectOutputs(from int, outputs string) {
	k.t.Helper()
	want := strings.Fields(outputs)
	awaitEnd(k.t, k.c, "counts", 0, int64(from+len(want)))
	var got []string
	for _, r := range rows(k.t, k.c, "counts", 0)[from:] {
		got = append(got, r.Key+"="+countOf(r.Value))
	}
	if !slices.Equal(got, want) {
		k.t.Fatalf("the outputs from offset %d are %q, want %q", from, got, want)
	}
}

func countOf(value string) string { return strings.Trim(strings.TrimPrefix(value, `{"count":`), "}") }

// expectState waits for the checkpoint of a partition's last record, and compares the counts.
func (k *counter) expectState(partition int32, want map[string]string) {
	k.t.Helper()
	end, got := int64(len(rows(k.t, k.c, "visits", partition))), map[string]string{}
	replicatest.Await(k.t, "a checkpoint", func() bool {
		q := client.StateQuery{Stage: "aggregate", Partition: &partition}
		s, err := client.ReadState(deadline(k.t), k.c, "count", q)
		if err != nil || s.Partitions[0].NextOffset < end {
			return false
		}
		for _, e := range s.Partitions[0].Entries {
			got[*e.Key] = countOf(*e.Value)
		}
		return true
	})
	if !maps.Equal(got, want) {
		k.t.Fatalf("the state of partition %d is %v, want %v", partition, got, want)
	}
}

func TestStateFollowsTheModuleThroughVersions(t *testing.T) {
	t.Parallel()
	k := newCounter(t, harness.Options{})
	k.put(dropXStage)
	k.visit(0, "a=1", "a=1")
	k.put(countStage) // it starts empty
	k.visit(0, "a=. x=. a=.", "a=1 x=1 a=2")
	k.put(uniqueStage, dropXStage, countStage)
	k.visit(0, "a=p a=p x=q a=r", "a=3 a=4")
	k.put(dropXStage)
	k.visit(0, "a=plain", "a=plain")
	k.crash()
	k.put(uniqueStage, countStage)
	k.visit(0, "a=p a=s x=t", "a=5 x=2")
	k.expectState(0, map[string]string{"a": "5", "x": "2"})
}

func TestRecreatedDerivationHasNoState(t *testing.T) {
	t.Parallel()
	k := newCounter(t, harness.Options{})
	k.put(countStage)
	k.visit(0, "a=. a=.", "a=1 a=2")
	k.expectState(0, map[string]string{"a": "2"})
	if err := k.c.DeleteDerivation(deadline(t), "count"); err != nil {
		t.Fatal(err)
	}
	k.put(countStage)
	k.expectOutputs(2, "a=1 a=2")
	k.crash()
	k.visit(0, "a=.", "a=3")
	replicatest.Await(t, "the first changelog is deleted", func() bool {
		_, err := k.c.Topic(deadline(t), firstChangelog)
		return client.IsCode(err, errcode.UnknownTopicOrPartition)
	})
}

func TestStateNeedsBothTopicsAndChangelogsAreInternal(t *testing.T) {
	t.Parallel()
	k, ctx := newCounter(t, harness.Options{Security: harness.NewSecurity(t)}), deadline(t)
	k.put(countStage)
	k.visit(0, "a=.", "a=1")
	k.expectState(0, map[string]string{"a": "1"})
	security := client.NewSecurity(k.c)
	user := func(name string, acls ...client.ACL) *client.Client {
		for _, acl := range acls {
			acl.Principal = "User:" + name
			must(security.CreateACLs(ctx, acl))(t)
		}
		token := must(security.CreateToken(ctx, client.TokenSpec{Principal: "User:" + name}))(t).Token
		return k.b.ClientWith(t, client.Options{Token: token})
	}
	needed := []client.ACL{
		{Operation: "describe", ResourceType: "derivation", Name: "count"},
		{Operation: "read", ResourceType: "topic", Name: "visits"},
		{Operation: "read", ResourceType: "topic", Name: "counts"},
	}
	must(client.ReadState(ctx, user("all", needed...), "count", client.StateQuery{}))(t)
	denied := func(err error) bool {
		return client.IsCode(err, errcode.AuthorizationFailed) || client.IsCode(err, errcode.TopicAuthorizationFailed)
	}
	for i, acl := range needed {
		c := user(fmt.Sprint("without", i), slices.Delete(slices.Clone(needed), i, i+1)...)
		if _, err := client.ReadState(ctx, c, "count", client.StateQuery{}); !denied(err) {
			t.Errorf("without %+v: %v", acl, err)
		}
	}
	developer := user("developer", client.ACL{Role: "developer", Name: "*"})
	if _, err := developer.FetchPartition(ctx, client.PartitionFetch{Topic: firstChangelog}); !denied(err) {
		t.Errorf("a user who can read all topics fetches the changelog: %v", err)
	}
	copied := client.DerivationSpec{Topic: firstChangelog, Output: "counts", Stages: []client.Stage{dropXStage}}
	if _, err := developer.PutDerivation(ctx, "copy", copied); !denied(err) {
		t.Errorf("that user derives from the changelog: %v", err)
	}
	expectUnchangeable(t, k.c)
	k.crash()
	k.visit(0, "a=.", "a=2")
}

// expectUnchangeable tries each way to change the changelog, as the superuser.
func expectUnchangeable(t *testing.T, c *client.Client) {
	t.Helper()
	ctx, before := deadline(t), len(rows(t, c, firstChangelog, 0))
	errorOf := func(_ any, err error) error { return err }
	one := []client.JSONRecord{client.NewJSONRecord([]byte("k"), []byte("v"))}
	into := client.DerivationSpec{Topic: "visits", Output: firstChangelog, Stages: []client.Stage{dropXStage}}
	for what, err := range map[string]error{
		"produce":  errorOf(c.ProduceRecords(ctx, firstChangelog, one)),
		"alter":    errorOf(c.AlterTopic(ctx, firstChangelog, client.TopicChange{Partitions: 2})),
		"delete":   c.DeleteTopic(ctx, firstChangelog),
		"create":   errorOf(c.CreateTopic(ctx, client.TopicSpec{Name: "__derivation_state_2", Partitions: 1})),
		"pipeline": errorOf(c.SetPipeline(ctx, firstChangelog, []client.Stage{dropXStage})),
		"derive":   errorOf(c.PutDerivation(ctx, "into", into)),
	} {
		if !client.IsCode(err, errcode.InvalidTopic) {
			t.Errorf("%s: %v", what, err)
		}
	}
	pushPlugins(t, c, "route")
	topic(t, c, "router", 1)
	config := `{"routes":[{"when":"key == 'k'","to":"` + firstChangelog + `"}]}`
	must(c.SetPipeline(ctx, "router", []client.Stage{{Module: "route", Config: json.RawMessage(config)}}))(t)
	res, err := c.ProduceRecords(ctx, "router", one)
	if after := len(rows(t, c, firstChangelog, 0)); after != before {
		t.Errorf("a routed record reached the changelog: %+v, %v", res, err)
	}
}

func TestStatefulModulesOutsideDerivations(t *testing.T) {
	t.Parallel()
	k, ctx := newCounter(t, harness.Options{}), deadline(t)
	_, inPipeline := k.c.SetPipeline(ctx, "visits", []client.Stage{countStage})
	_, inView := k.c.PutView(ctx, "view", "visits", []client.Stage{countStage})
	for _, err := range []error{inPipeline, inView} {
		if err == nil || !strings.Contains(err.Error(), "use it in a derivation") {
			t.Errorf("outside a derivation: %v", err)
		}
	}
	records := filepath.Join(t.TempDir(), "records")
	if err := os.WriteFile(records, []byte(strings.Repeat(`{"key":"a","value":"v"}`+"\n", 2)), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"module", "test", "aggregate", "--file", records},
		{"module", "test", "../../plugins/aggregate/aggregate.wasm", "--file", records},
		{"pipeline", "test", "visits", "--stage", "aggregate", "--input", records, "--format", "ndjson"},
	} {
		r := harness.Run(t, nil, append(args, "--server", k.b.URL)...)
		if r.Code != 0 || !strings.Contains(r.Stdout, `"count":2`) || strings.Contains(r.Stdout, `"count":3`) {
			t.Errorf("%s: %+v", args, r)
		}
	}
}

// If a source partition is lost, the state keeps its records, as the output does. A lost changelog stops its partition.
func TestStateAfterRecovery(t *testing.T) {
	skipSlowRecovery(t)
	s := startSite(t, "")
	k := &counter{t: t, c: s.client(0)}
	pushCounters(t, k.c)
	must(k.c.CreateTopic(deadline(t), client.TopicSpec{Name: "visits", Partitions: 3, Replication: 1}))(t)
	topic(t, k.c, "counts", 1)
	k.put(countStage)
	k.caughtUp() // so the changelog exists
	const lostSource, lostChangelog = 2, 0
	s.place("visits", 1, 2, 3)
	s.place(firstChangelog, 3, 1, 2)
	count := func(partition int32, want string) {
		key := "a"
		for record.PartitionForKey([]byte(key), 3) != partition {
			key += "a"
		}
		k.visit(partition, key+"=.", key+"="+want)
		k.expectState(partition, map[string]string{key: want})
	}
	for partition := range int32(3) {
		count(partition, "1")
		count(partition, "2")
	}
	s.recoverWithoutThird(0, 1, 2)
	s.awaitLeaders("visits", "counts")
	k.c = s.client(0)
	count(lostSource, "3")
	replicatest.Await(t, "the lost state is reported", func() bool {
		d, err := k.c.Derivation(deadline(t), "count")
		return err == nil && slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool {
			return p.Partition == lostChangelog && strings.Contains(p.Error, "wasmill derive replay")
		})
	})
	s.brokers[0].Kill(t) // the markers of the changelog are not in order now
	s.brokers[1].Kill(t)
	s.start(0, 1)
	s.awaitLeaders("visits", "counts")
	k.c = s.client(0)
	count(lostSource, "4")
}

func TestChangelogShrinksWithItsSource(t *testing.T) {
	skipSlowRecovery(t)
	s := startSite(t, "")
	k := &counter{t: t, c: s.client(0)}
	pushCounters(t, k.c)
	topic(t, k.c, "visits", 1)
	topic(t, k.c, "counts", 1)
	k.put(countStage)
	k.visit(0, "a=.", "a=1")
	for _, name := range []string{"visits", "counts"} {
		must(k.c.AlterTopic(deadline(t), name, client.TopicChange{Replication: 2}))(t)
	}
	replicatest.Await(t, "the changelog has two replicas", func() bool {
		changelog, err := k.c.Topic(deadline(t), firstChangelog)
		return err == nil && changelog.Replication == 2
	})
	must(k.c.DrainBroker(deadline(t), "3", true))(t)
	replicatest.Await(t, "broker 3 is empty and removed", func() bool { return k.c.RemoveBroker(deadline(t), "3") == nil })
	s.brokers[2].Kill(t)
	k.visit(0, "a=.", "a=2")
	k.expectState(0, map[string]string{"a": "2"})
}

// Each derivation saves its position in the source, which wakes the others although there is no record.
func TestDerivationsOfOneSourceEachReachACheckpoint(t *testing.T) {
	t.Parallel()
	k := newCounter(t, harness.Options{})
	topic(t, k.c, "others", 1)
	other := client.DerivationSpec{Topic: "visits", Output: "others", Stages: []client.Stage{dropXStage}}
	must(k.c.PutDerivation(deadline(t), "other", other))(t)
	k.put(countStage)
	for n := 1; n <= 10; n++ {
		k.visit(0, "a=.", fmt.Sprint("a=", n))
		k.expectState(0, map[string]string{"a": fmt.Sprint(n)})
	}
	if strings.Contains(k.b.Log(), "not durable") {
		t.Error("a wake-up without records is reported as a failure")
	}
}

func TestAggregatesOfDecodedRecords(t *testing.T) {
	t.Parallel()
	for _, config := range []string{`{"size":"1ms","grace":"0s","fields":["id"]}`, `{"fields":["id"]}`} {
		k := newCounter(t, harness.Options{})
		id := must(registryOf(t, k.b).CreateSchema(deadline(t), "u", userSchema("")))(t).ID
		k.put(client.Stage{Module: "aggregate", Decode: true, Config: json.RawMessage(config)})
		produce(t, k.c, "visits", 0, "a="+avroUser(t, id, 7, "x"), "a="+avroUser(t, id, 8, "y")) // 1 ms apart
		var got []row
		replicatest.Await(t, "a result", func() bool { got = rows(t, k.c, "counts", 0); return len(got) > 0 })
		if !strings.Contains(got[0].Value, `"sum":7,`) {
			t.Errorf("with %s, the first result is %s", config, got[0].Value)
		}
	}
}
