package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// aggregateInto creates a derivation with its output topic. An empty partition holds its stream time.
func aggregateInto(t *testing.T, b *harness.Broker, source, output string, stages ...string) {
	t.Helper()
	topic(t, b.Client(t), output, 1)
	args := []string{"derive", "create", output, "--topic", source, "--output", output, "--idle-timeout", "off"}
	for _, stage := range stages {
		args = append(args, "--stage", stage)
	}
	cliOutput(t, b, args...)
}

// awaitResults compares "KEY VALUE" of the records of a topic, in any order.
func awaitResults(t *testing.T, c *client.Client, name string, want ...string) {
	t.Helper()
	var got []string
	awaitEnd(t, c, name, 0, 1)
	replicatest.Await(t, name+" has its results", func() bool {
		got = nil
		for _, r := range rows(t, c, name, 0) {
			got = append(got, r.Key+" "+r.Value)
		}
		return len(got) >= len(want)
	})
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("%s has\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// User i has 2i+1 clicks, one second apart, on i+1 pages. They are in random partitions, and those are read in any order.
func TestAggregateIsExactAcrossPartitions(t *testing.T) {
	t.Parallel()
	const users, partitions, hour = 12, 4, 3_600_000
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	pushPlugins(t, c, "aggregate")
	topic(t, c, "clicks", partitions)
	start := time.Now().Add(-24 * time.Hour).Truncate(time.Hour).UnixMilli()
	first, rng := start+55_000, rand.New(rand.NewPCG(1, 2))
	send := func(at int64, partition int, value string) string {
		return fmt.Sprintf(`{"partition":%d,"timestamp":%d,"value":%s}`, partition, at, must(json.Marshal(value))(t))
	}
	var clicks, sessions, alerts, top []string
	for i := range int64(users) {
		for n := range 2*i + 1 {
			clicks = append(clicks, send(first+n*1000, rng.IntN(partitions), fmt.Sprintf(`{"user":%d,"page":%d}`, i, n/2)))
		}
		sessions = append(sessions, fmt.Sprintf(`%d {"start":%d,"end":%d,"count":%d,"distinct":{"page":%d},"last":{"page":%[1]d}}`,
			i, first, first+2*i*1000+3000, 2*i+1, i+1))
		if 2*i+1 >= 8 {
			alerts = append(alerts, fmt.Sprintf(`%d {"start":%d,"end":%d,"count":8}`, i, first+7001-60_000, first+7001))
		}
		if i >= 2 {
			top = append(top, fmt.Sprintf(`%d {"start":%d,"end":%d,"count":%d,"rank":%d}`, i, start, start+hour, 2*i+1, users-i))
		}
	}
	rng.Shuffle(len(clicks), func(i, j int) { clicks[i], clicks[j] = clicks[j], clicks[i] })
	aggregateInto(t, b, "clicks", "sessions",
		`aggregate,config={"by":"value.user","gap":"3s","grace":"30s","distinct":["page"],"last":["page"]}`)
	aggregateInto(t, b, "clicks", "alerts", `aggregate,config={"by":"value.user","sliding":"1m","grace":"30s","threshold":8}`)
	aggregateInto(t, b, "clicks", "top", `aggregate,config={"by":"value.user","size":"1h","grace":"0s","top_groups":10}`)
	cliOutput(t, b, "produce", "clicks", "--format", "ndjson", "--file", inputFile(t, clicks...))
	b.Kill(t)
	b = b.Restart(t)

	var later []string
	for p := range partitions {
		later = append(later, send(start+hour, p, `{"user":"later"}`))
	}
	cliOutput(t, b, "produce", "clicks", "--format", "ndjson", "--file", inputFile(t, later...))
	c = b.Client(t)
	awaitResults(t, c, "sessions", sessions...)
	awaitResults(t, c, "alerts", alerts...)
	awaitResults(t, c, "top", top...)
}

// The windows close together. Their results exceed what one run may produce once split has made a record of each entry.
func TestTotalWithoutAGroupIsOneRowOfATable(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	topic(t, c, "payments", 3)
	harness.CreateTopic(t, c, client.TopicSpec{Name: "revenue", Partitions: 3, Config: map[string]string{"cleanup.policy": "compact"}})
	for number, value := range []string{`k={"country":"de"}`, `k={}`, `k={"country":null}`} {
		produce(t, c, "payments", int32(number), value)
	}
	cliOutput(t, b, "derive", "create", "revenue", "--topic", "payments", "--output", "revenue", "--stage", `aggregate,config={"by":"value.country"}`)
	aggregateInto(t, b, "revenue", "groups", `aggregate,config={"by":"value.none","fields":["count"]}`)
	harness.Eventually(t, patience, func(context.Context) error {
		all := values(rows(t, c, "groups", 0))
		if len(all) == 0 || !strings.HasPrefix(all[len(all)-1], `{"count":2,"fields":{"count":{"count":2,"sum":3,`) {
			return fmt.Errorf("the totals of the table are %q", all)
		}
		return nil
	})
}

func TestSplitGetsAllResultsOfManyWindows(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	const windows = 750
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	pushPlugins(t, c, "aggregate", "split")
	topic(t, c, "bids", 1)
	aggregateInto(t, b, "bids", "best",
		`aggregate,config={"sliding":"1m","grace":"1m","top_records":1000,"rank_by":"value.p"}`, `split,config={"field":"top"}`)
	start := time.Now().Add(-time.Hour).UnixMilli()
	var bids []string
	for i := range int64(windows + 1) {
		bids = append(bids, fmt.Sprintf(`{"key":"k","timestamp":%d,"value":"{\"p\":1}"}`, start+i+i/windows*300_000))
	}
	cliOutput(t, b, "produce", "bids", "--format", "ndjson", "--file", inputFile(t, bids...))
	for n := int64(50); n <= windows; n += 50 {
		awaitEnd(t, c, "best", 0, n*(n+1)/2)
	}
}

func TestAggregatePausesAtAResultThatOthersDependOn(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	pushPlugins(t, c, "aggregate")
	topic(t, c, "notes", 1)
	aggregateInto(t, b, "notes", "recent", `aggregate,config={"sliding":"1m","grace":"0s","last":["n"]}`)
	cliOutput(t, b, "topic", "alter", "recent", "--config", "max.message.bytes=2000")
	large := strings.Repeat("x", 3000)
	var notes []string
	for i, n := range []string{"a", large, "c", "later"} {
		notes = append(notes, fmt.Sprintf(`{"key":"k","timestamp":%d,"value":"{\"n\":\"%s\"}"}`, 60_000+i, n))
	}
	cliOutput(t, b, "produce", "notes", "--format", "ndjson", "--file", inputFile(t, notes...))
	replicatest.Await(t, "the derivation pauses", func() bool { return must(c.Derivation(deadline(t), "recent"))(t).Paused })
	cliOutput(t, b, "topic", "alter", "recent", "--config", "max.message.bytes=20000")
	cliOutput(t, b, "derive", "resume", "recent")
	awaitResults(t, c, "recent", `k {"start":1,"end":60001,"count":1,"last":{"n":"a"}}`,
		`k {"start":2,"end":60002,"count":2,"last":{"n":"`+large+`"}}`, `k {"start":3,"end":60003,"count":3,"last":{"n":"c"}}`)
}

// Partition 1 has new records all the time, but the filter drops them.
func TestDroppedRecordsDoNotHoldAComputedTime(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	pushPlugins(t, c, "aggregate", "compute", "filter")
	topic(t, c, "logins", 2)
	topic(t, c, "failures", 1)
	cliOutput(t, b, "derive", "create", "failures", "--topic", "logins", "--output", "failures", "--idle-timeout", "2s",
		"-s", `compute,config={"timestamp":"value.t"}`, "-s", `filter,config={"keep":"value.failed == true"}`,
		"-s", `aggregate,config={"by":"value.user","size":"1s","grace":"0s"}`)
	produce(t, c, "logins", 0, `k={"t":1,"user":1,"failed":true}`, `k={"t":1000,"user":2,"failed":true}`)
	replicatest.Await(t, "the window closes", func() bool {
		produce(t, c, "logins", 1, `k={"t":1000,"user":3,"failed":false}`)
		return len(rows(t, c, "failures", 0)) > 0
	})
	if got := rows(t, c, "failures", 0)[0]; got.Key != "1" || got.Value != `{"start":0,"end":1000,"count":1}` {
		t.Errorf("the first result is %+v", got)
	}
}

func TestAggregateKeepsDecodedValues(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	pushPlugins(t, c, "aggregate", "redact")
	for name, renamed := range map[string]sr.Schema{
		"avro": {Schema: `{"type":"record","name":"User","fields":[{"name":"id","type":"long"},` +
			`{"name":"email","type":"string","aliases":["mail"]}]}`},
		"proto": {Type: sr.TypeProtobuf, Schema: `syntax = "proto2"; message User { required int64 id = 1; optional string email = 2; }`},
	} {
		typedTopic(t, b, name, userSchemas[name])
		send := func(value string) {
			cliOutput(t, b, "produce", name, "--file", inputFile(t, value), "--value-subject="+name+"-value")
		}
		send(`{"id":1,"mail":"a@x.org"}`)
		must(registryOf(t, b).CreateSchema(deadline(t), name+"-value", renamed))(t)
		send(`{"id":2,"email":"b@x.org"}`)
		aggregateInto(t, b, name, name+"-totals", `aggregate,decode=true,config={"distinct":["mail"],"first":["id"]}`)
		aggregateInto(t, b, name, name+"-top", `aggregate,decode=true,config={"top_records":1,"rank_by":"value.id"}`,
			`redact,config={"mask":["top.mail"]}`)
		awaitResults(t, c, name+"-totals",
			` {"count":1,"distinct":{"mail":1},"first":{"id":1}}`, ` {"count":2,"distinct":{"mail":2},"first":{"id":1}}`)
		awaitResults(t, c, name+"-top", ` {"top":[{"id":1,"mail":"[redacted]"}]}`, ` {"top":[{"id":2,"mail":"[redacted]"}]}`)
	}
}

// A view hides a field that producers rename, in values that a derivation has moved. The derivation is then deleted.
func TestRedactionFollowsARenameIntoMovedValues(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	typedTopic(t, b, "users", userSchema(""))
	renamed := sr.Schema{Schema: `{"type":"record","name":"User","fields":[{"name":"id","type":"long"},
		{"name":"email","type":"string","aliases":["mail"]}]}`}
	produce(t, c, "users", 0, avroUser(t, must(registryOf(t, b).CreateSchema(deadline(t), "users-value", renamed))(t).ID, 1, "a@x.org"))
	for i, tt := range []struct{ stage, path string }{
		{`aggregate,decode=true,config={"last":["value"]}`, "last.value.mail"},
		{`aggregate,decode=true,config={"top_records":1,"rank_by":"value.id"}`, "top.mail"},
		{`compute,encode=json,config={"value":{"user":"json(value)"}}`, "user.mail"},
	} {
		name := fmt.Sprint("moved", i)
		topic(t, c, name, 1)
		cliOutput(t, b, "derive", "create", name, "-t", "users", "-o", name, "-s", tt.stage)
		awaitEnd(t, c, name, 0, 1)
		for _, view := range []string{name + "-before", name + "-after"} {
			cliOutput(t, b, "view", "create", view, "--topic", name, "-s", fmt.Sprintf(`redact,config={"mask":[%q]}`, tt.path))
			wantText(t, cliOutput(t, b, "consume", view), `"email":"[redacted]"`)
			if strings.HasSuffix(view, "before") {
				must(0, c.DeleteDerivation(deadline(t), name))(t)
			}
		}
	}
}
