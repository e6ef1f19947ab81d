package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// event is a record of an input.
type event struct {
	partition  int32
	at         int64
	key, value string
}

// joiner runs the derivation "match", which joins the topics a and b into out.
type joiner struct {
	t *testing.T
	b *harness.Broker
	c *client.Client
}

func newJoiner(t *testing.T, o harness.Options, partitionsA, partitionsB int32) *joiner {
	b := harness.Start(t, o)
	j := &joiner{t, b, b.Client(t)}
	for name, partitions := range map[string]int32{"a": partitionsA, "b": partitionsB, "out": 1} {
		topic(t, j.c, name, partitions)
	}
	return j
}

func stageOf(module, config string) client.Stage {
	return client.Stage{Module: module, Config: json.RawMessage(config)}
}

func joinSpec(stages ...client.Stage) client.DerivationSpec {
	return client.DerivationSpec{
		Inputs: []client.DerivationInput{{Topic: "a", Key: "value.id"}, {Topic: "b", Key: "value.ref"}},
		Output: "out", Stages: stages, IdleTimeoutMS: client.IdleTimeoutOff,
	}
}

func (j *joiner) put(stages ...client.Stage) {
	j.t.Helper()
	must(j.c.PutDerivation(deadline(j.t), "match", joinSpec(stages...), client.AllowMixed()))(j.t)
}

func (j *joiner) send(topic string, events ...event) {
	j.t.Helper()
	p := must(client.NewProducer(j.t.Context(), j.c, client.ProducerOptions{Topic: topic, KeepTimestamps: true}))(j.t)
	for _, e := range events {
		r := client.Record{Value: []byte(e.value), Timestamp: e.at}
		if e.key != "" {
			r.Key = []byte(e.key)
		}
		must(0, p.SendTo(j.t.Context(), e.partition, r, nil))(j.t)
	}
	must(0, p.Close(deadline(j.t)))(j.t)
}

// advance sends a record to each partition of both inputs. Its key matches no other, and its interval stays open.
func (j *joiner) advance(to int64) {
	j.t.Helper()
	for _, name := range []string{"a", "b"} {
		var events []event
		for partition := range retried(j.t, func(ctx context.Context) (*client.Topic, error) { return j.c.Topic(ctx, name) }).Partitions {
			events = append(events, event{partition: partition, at: to, value: fmt.Sprintf(`{"id":"a%d","ref":"b%[1]d"}`, to)})
		}
		j.send(name, events...)
	}
}

// await returns the derivation once it has caught up and meets a condition.
func (j *joiner) await(what string, holds func(*client.Derivation) bool) (d *client.Derivation) {
	j.t.Helper()
	harness.Eventually(j.t, 3*patience, func(ctx context.Context) (err error) {
		if d, err = j.c.Derivation(context.WithoutCancel(ctx), "match"); err == nil && !holds(d) {
			err = fmt.Errorf("waiting for %s: %+v, %+v, %s", what, d.Progress, d.Account.Join, d.PauseReason)
		}
		return err
	})
	return d
}

func (j *joiner) awaitCounts(want client.JoinCounts) *client.Derivation {
	j.t.Helper()
	return j.await(fmt.Sprintf("%+v", want), func(d *client.Derivation) bool {
		lags := slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool { return p.Lag > 0 || p.Error != "" })
		return !lags && !d.Account.Partial && d.Account.Join != nil && *d.Account.Join == want
	})
}

// expect compares the keys and values in a topic, in any order.
func (j *joiner) expect(topic string, want ...string) {
	j.t.Helper()
	var got []string
	for _, r := range rows(j.t, j.c, topic, 0) {
		got = append(got, r.Key+"="+r.Value)
	}
	slices.Sort(got)
	if want = slices.Sorted(slices.Values(want)); !slices.Equal(got, want) {
		j.t.Fatalf("%s has %d records, want %d:\n%.2000q\nwant\n%.2000q", topic, len(got), len(want), got, want)
	}
}

// randomEvents returns records in time order, in partitions that have nothing to do with their keys.
func randomEvents(random *rand.Rand, field string, partitions int32, from, to int64) (events []event) {
	spellings := []string{"%d", "%d.0", `"%d"`}
	for at := from; at < to; at += random.Int64N(40) {
		id := random.IntN(60)
		value := fmt.Sprintf(`{%q:`+spellings[random.IntN(3)]+`,"n":%d}`, field, id, random.Int64())
		events = append(events, event{random.Int32N(partitions), at, fmt.Sprint(id), value})
	}
	return events
}

// fullJoin is the model of a full join. Each event has its join key as its key.
func fullJoin(as, bs []event, before, after int64) (results []string, counts client.JoinCounts) {
	matched := map[*event]bool{}
	for i := range as {
		for k := range bs {
			if a, b := &as[i], &bs[k]; a.key == b.key && a.at-before <= b.at && b.at <= a.at+after {
				results = append(results, fmt.Sprintf(`%s={"a":%s,"b":%s}`, a.key, a.value, b.value))
				matched[a], matched[b] = true, true
			}
		}
	}
	for format, events := range map[string][]event{`%s={"a":%s,"b":null}`: as, `%s={"a":null,"b":%s}`: bs} {
		for i := range events {
			if !matched[&events[i]] {
				results = append(results, fmt.Sprintf(format, events[i].key, events[i].value))
				counts.Unmatched++
			}
		}
	}
	counts.Matched = int64(len(matched))
	return results, counts
}

func TestJoinMatchesItsModelThroughKills(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	cluster := harness.StartCluster(t, 3, harness.Options{}, harness.FixedHosts())
	j := &joiner{t, cluster.Brokers[0], cluster.Brokers[0].ClientWith(t, client.Options{Others: cluster.URLs()[1:]})}
	for name, partitions := range map[string]int32{"a": 2, "b": 3, "out": 1, "totals": 1} {
		harness.CreateTopic(t, j.c, client.TopicSpec{Name: name, Partitions: partitions, Replication: 3})
	}
	j.put(stageOf("join", `{"type":"full","before":"300ms","after":"900ms","grace":"0s"}`))
	window := client.DerivationSpec{Topic: "out", Output: "totals", IdleTimeoutMS: client.IdleTimeoutOff}
	window.Stages = []client.Stage{stageOf("aggregate", `{"size":"100ms","grace":"0s"}`)}
	must(j.c.PutDerivation(deadline(t), "window", window))(t)

	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	var as, bs []event
	for round := range int64(3) {
		a, b := randomEvents(random, "id", 2, 20_000*round, 20_000*(round+1)), randomEvents(random, "ref", 3, 20_000*round, 20_000*(round+1))
		as, bs = append(as, a...), append(bs, b...)
		j.send("a", a...)
		j.send("b", b...)
		cluster.Kill(t, int(round))
		cluster.Restart(t, int(round))
	}
	j.advance(100_000)
	want, counts := fullJoin(as, bs, 300, 900)
	j.awaitCounts(counts)
	j.expect("out", want...)
	harness.Eventually(t, patience, func(ctx context.Context) error {
		d, err := j.c.Derivation(ctx, "window")
		if err == nil && (d.Account.Absorbed.Records != int64(len(want)) || d.Progress[0].StreamTimeMS < 61_000) {
			err = fmt.Errorf("a window after the join has the account %+v for %d results, at %+v", d.Account, len(want), d.Progress)
		}
		return err
	})
}

func TestJoinIsOneResource(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 1, 2)
	j.send("a", event{0, 1000, "", `{"id":1}`}, event{0, 1000, "", `{"id":2}`})
	j.send("b", event{1, 1500, "", `{"ref":1}`})
	cliOutput(t, j.b, "derive", "create", "match", "--input", "a:value.id", "--input", "b:value.ref", "-o", "out",
		"--idle-timeout", "off", "--stage", `join,config={"type":"left","within":"1s","grace":"0s"}`)
	first := j.awaitCounts(client.JoinCounts{Matched: 2})
	shown := cliOutput(t, j.b, "derive", "get", "match")
	for _, want := range []string{"Input         b by value.ref", "by inputs, into 2 partitions", "b/1", "Join: 2 matched, 0 unmatched"} {
		wantText(t, shown, want)
	}
	wantText(t, string(call(t, j.b, "GET", "/metrics", nil).Body), `partition="b/1"`)
	wantText(t, cliFailure(t, j.b, "topic", "delete", "b"), "derivation match")

	must(j.c.AlterTopic(deadline(t), "b", client.TopicChange{Partitions: 5}))(t)
	j.put(stageOf("filter", `{"keep":"topic == 'a' or value.ref != '3'"}`), stageOf("join", `{"type":"full","within":"1s","grace":"0s"}`))
	j.send("b", event{4, 1600, "", `{"ref":2}`}, event{3, 1600, "", `{"ref":3}`}, event{3, 1600, "", `{"ref":4}`})
	j.advance(9000)
	results := []string{`1={"a":{"id":1},"b":{"ref":1}}`, `2={"a":{"id":2},"b":{"ref":2}}`, `4={"a":null,"b":{"ref":4}}`}
	j.awaitCounts(client.JoinCounts{Matched: 4, Unmatched: 1})
	j.expect("out", results...)

	must(j.c.AlterDerivation(deadline(t), "match", client.DerivationChange{StartFrom: client.Earliest}))(t)
	replayed := j.awaitCounts(client.JoinCounts{Matched: 4, Unmatched: 1})
	j.expect("out", slices.Concat(results, results)...)
	if a := replayed.Account; a.Records != 12 || a.Filtered.Records != 1 || replayed.Repartition.Partitions != 5 {
		t.Errorf("after a replay: %+v, %+v", a, replayed.Repartition)
	}
	must(0, j.c.DeleteDerivation(deadline(t), "match"))(t)
	for _, d := range []*client.Derivation{first, replayed} {
		for _, suffix := range []string{"", "_repartition"} {
			replicatest.Await(t, "the internal topics are deleted", func() bool {
				_, err := j.c.Topic(deadline(t), fmt.Sprint("__derivation_state_", d.ID+2, suffix))
				return client.IsCode(err, errcode.UnknownTopicOrPartition)
			})
		}
	}
	must(0, j.c.DeleteTopic(deadline(t), "b"))(t)
}

func TestInputsAreChecked(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 2, 2)
	topic(t, j.c, "c", 1)
	cliOutput(t, j.b, "topic", "create", "table", "--cleanup", "compact")
	const join = ` -s join,config={"within":"1s"}`
	cliFailure(t, j.b, strings.Fields("derive create x --input a --input b -o b -s pass")...)
	cliOutput(t, j.b, strings.Fields("derive create match --input a --input b -o out"+join)...)
	for command, want := range map[string]string{
		"x --input a -o out -s pass":                                              "2 to 16 inputs",
		"x --input a --input a -o out -s pass":                                    "twice",
		"x --input a --input none -o out -s pass":                                 "none",
		"x --input a --input __consumer_groups -o out -s pass":                    "internal",
		"x --input a --input b -o b -s pass":                                      "feed itself",
		"x -t out -o b -s pass":                                                   "feed itself",
		"x -t a -o out" + join:                                                    "two inputs",
		"x --input a --input b --input c -o out" + join:                           "two inputs",
		"x --input a:value.id --input b -o out -s pass":                           "only the plugin join",
		"x --input a:value --input b -o out" + join:                               "a field such as",
		"x --input a:id --input b -o out" + join:                                  "a field such as",
		"x --input a --input b -o out -s aggregate" + join:                        "first stage that keeps state",
		"x --input a --input b -o out -s join":                                    "within",
		`x --input a --input b -o table -s rekey,config={"fields":["id"]}`:        "in order",
		`x --input a --input b -o out -s join,config={"within":"1s","inputs":[]}`: `without "inputs"`,
		"match --input a --input b:value.id -o out" + join:                        "cannot be changed",
		"match --input b --input a -o out" + join:                                 "cannot be changed",
		"match -t a -o out -s pass":                                               "cannot be changed",
	} {
		wantText(t, cliFailure(t, j.b, strings.Fields("derive create "+command)...), want)
	}
}

func TestEachInputNeedsPermission(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Security: harness.NewSecurity(t)})
	j := &joiner{t, b, b.Client(t)}
	for _, name := range []string{"a", "b", "out"} {
		topic(t, j.c, name, 1)
	}
	j.put(pausing(stageOf("join", `{"within":"1s","grace":"0s"}`)))
	j.send("b", event{0, 1, "", `{}`})
	j.await("the pause", func(d *client.Derivation) bool { return d.Paused })
	security := client.NewSecurity(j.c)
	must(security.CreateACLs(deadline(t), client.ACL{Principal: "User:ann", Role: "developer", Name: "*"},
		client.ACL{Principal: "User:ann", Operation: "read", ResourceType: "topic", Name: "b", Permission: "deny"}))(t)
	ann := b.ClientWith(t, client.Options{Token: must(security.CreateToken(deadline(t), client.TokenSpec{Principal: "User:ann"}))(t).Token})
	_, put := ann.PutDerivation(deadline(t), "copy", joinSpec(stageOf("join", `{"within":"1s","grace":"0s"}`)))
	_, replay := ann.AlterDerivation(deadline(t), "match", client.DerivationChange{StartFrom: client.Earliest})
	_, state := client.ReadState(deadline(t), ann, "match", client.StateQuery{})
	for _, err := range []error{put, replay, state} {
		if !client.IsCode(err, errcode.TopicAuthorizationFailed) {
			t.Errorf("without read on the second input: %v", err)
		}
	}
	wantText(t, must(ann.Derivation(deadline(t), "match"))(t).PauseReason, "hidden")
}

func TestSeveralInputsWithoutAJoin(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 2, 2)
	topic(t, j.c, "merged", 2)
	both := []client.DerivationInput{{Topic: "a"}, {Topic: "b"}}
	must(j.c.PutDerivation(deadline(t), "merge", client.DerivationSpec{Inputs: both, Output: "merged", Stages: []client.Stage{{Module: "pass"}}}))(t)
	count := client.DerivationSpec{Inputs: both, Output: "out", Stages: []client.Stage{{Module: "pass"}}}
	must(j.c.PutDerivation(deadline(t), "match", count))(t)
	count.Stages = []client.Stage{{Module: "aggregate"}}
	must(j.c.PutDerivation(deadline(t), "match", count))(t)
	j.send("a", event{0, 1, "k", "1"})
	j.send("b", event{1, 1, "k", "2"})
	awaitEnd(t, j.c, "out", 0, 2)
	j.expect("out", `k={"count":1}`, `k={"count":2}`)
	awaitCaughtUp(t, j.c, "merge")
	if first, second := len(rows(t, j.c, "merged", 0)), len(rows(t, j.c, "merged", 1)); max(first, second) != 2 || min(first, second) != 0 {
		t.Errorf("the two records of a key are in partitions with %d and %d records", first, second)
	}
}
