package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

// linkEnd is a broker whose addresses stay the same when it restarts.
type linkEnd struct {
	*harness.Broker
	t *testing.T
	c *client.Client
}

func startLinkEnd(t *testing.T, o harness.Options) *linkEnd {
	host := fmt.Sprintf("%s.%d", launch.LoopbackNetwork(), 1+rand.IntN(250))
	o.HTTP, o.Args = host+":18640", append([]string{"--kafka", host + ":19092", "--allow-outbound", "127.0.0.0/8"}, o.Args...)
	b := harness.Start(t, o)
	return &linkEnd{b, t, b.Client(t)}
}

func (e *linkEnd) run(args ...string) string {
	e.t.Helper()
	return cliOutput(e.t, e.Broker, args...)
}

func (e *linkEnd) refuses(says string, args ...string) {
	e.t.Helper()
	wantText(e.t, cliFailure(e.t, e.Broker, args...), says)
}

func (e *linkEnd) crash() {
	e.Kill(e.t)
	e.restart()
}

func (e *linkEnd) restart() {
	e.Broker = e.Restart(e.t)
	e.c = e.Client(e.t)
}

// until polls a condition.
func (e *linkEnd) until(condition func() error) {
	e.t.Helper()
	harness.Eventually(e.t, patience, func(context.Context) error { return condition() })
}

// awaitLink waits until the description of the link "old" satisfies a condition.
func (e *linkEnd) awaitLink(condition func(*api.Link) bool) (l *api.Link) {
	e.t.Helper()
	e.until(func() (err error) {
		if l, err = e.c.Links().Describe(deadline(e.t), "old"); err == nil && !condition(l) {
			err = fmt.Errorf("the link is %s (%s): %+v", l.State, l.LastError, *l.Status)
		}
		return err
	})
	return l
}

func (e *linkEnd) awaitError(says string) {
	e.t.Helper()
	e.awaitLink(func(l *api.Link) bool {
		return strings.Contains(fmt.Sprint(*l.Status), says) && l.State == api.ConnectorFailing
	})
}

// dump returns the bounds of a topic's partitions, and their committed records with the offsets.
func (e *linkEnd) dump(name string) (lines []string, _ error) {
	described, err := e.c.Topic(deadline(e.t), name)
	if err != nil {
		return nil, err
	}
	for _, p := range described.State {
		lines = append(lines, fmt.Sprintf("%d: %d-%d", p.Partition, p.LogStartOffset, p.HighWatermark))
		for next := p.LogStartOffset; next < p.HighWatermark; {
			res, err := e.c.Fetch(deadline(e.t), client.FetchRequest{
				Partitions: []client.FetchFrom{{Topic: name, Partition: p.Partition, Offset: next, MaxBytes: 4 << 20}},
			})
			if err != nil {
				return nil, err
			}
			if failure := res.Partitions[0].Error; failure != nil {
				return nil, failure
			}
			for _, r := range decode(e.t, res.Partitions[0].Batches) {
				if r.Offset >= next {
					lines = append(lines, fmt.Sprintf("%d %s=%s", r.Offset, r.Key, r.Value))
				}
			}
			next = res.Partitions[0].NextOffset
			res.Release()
		}
	}
	return lines, nil
}

func (e *linkEnd) awaitCopy(of *linkEnd, name string) {
	e.t.Helper()
	e.until(func() error {
		want, wantErr := of.dump(name)
		got, err := e.dump(name)
		if err = errors.Join(err, wantErr); err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("the copy of %s has %.2000s, want %.2000s", name, fmt.Sprint(got), fmt.Sprint(want))
		}
		return err
	})
}

func (e *linkEnd) awaitValues(name string, want ...string) {
	e.t.Helper()
	e.until(func() error {
		if got := values(rows(e.t, e.c, name, 0)); !slices.Equal(got, want) {
			return fmt.Errorf("%s has %q, want %q", name, got, want)
		}
		return nil
	})
}

// writeTransaction writes "key=value" pairs to partition 0 in one transaction.
func writeTransaction(t *testing.T, k *kgo.Client, name string, end kgo.TransactionEndTry, pairs ...string) {
	t.Helper()
	must(0, k.BeginTransaction())(t)
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		must(0, k.ProduceSync(deadline(t), &kgo.Record{Topic: name, Key: []byte(key), Value: []byte(value)}).FirstErr())(t)
	}
	must(0, k.EndTransaction(deadline(t), end))(t)
}

func transactor(t *testing.T, b *harness.Broker) *kgo.Client {
	return kafkaClient(t, b, kgo.TransactionalID("writer"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
}

func commitOffset(t *testing.T, k *kgo.Client, group, name string, offset int64) {
	t.Helper()
	q, p := kmsg.NewPtrOffsetCommitRequest(), kmsg.NewOffsetCommitRequestTopicPartition()
	p.Offset, p.LeaderEpoch, p.Metadata = offset, 99, new("note")
	q.Group, q.Topics = group, []kmsg.OffsetCommitRequestTopic{{Topic: name, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}}}
	must(0, kerr.ErrorForCode(must(q.RequestWith(deadline(t), k))(t).Topics[0].Partitions[0].ErrorCode))(t)
}

func committedOffset(t *testing.T, k *kgo.Client, group string) string {
	t.Helper()
	q := kmsg.NewPtrOffsetFetchRequest()
	q.Group = group
	for _, topic := range must(q.RequestWith(deadline(t), k))(t).Topics {
		p := topic.Partitions[0]
		return fmt.Sprintf("%d epoch %d %s", p.Offset, p.LeaderEpoch, *p.Metadata)
	}
	return "none"
}

func groupIs(name string, state api.LinkedGroupState) func(*api.Link) bool {
	return func(l *api.Link) bool {
		return slices.ContainsFunc(l.Status.Groups, func(g api.LinkedGroup) bool { return g.Name == name && g.State == state })
	}
}

func TestLinkFollowsItsSourceAndIsPromoted(t *testing.T) {
	t.Parallel()
	source, target := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	source.run("topic", "create", "orders", "--config", "retention.ms=3600000", "--config", "message.timestamp.type=LogAppendTime")
	topic(t, source.c, "tmp", 1)
	writer := transactor(t, source.Broker)
	produce(t, source.c, "orders", 0, "purged", "purged", "a")
	must(source.c.DeleteRecords(deadline(t), "orders", 0, "2"))(t) // inside a batch
	writeTransaction(t, writer, "orders", kgo.TryAbort, "k=lost")
	writeTransaction(t, writer, "orders", kgo.TryCommit, "k=b", "k=c")
	from, to := kafkaClient(t, source.Broker), kafkaClient(t, target.Broker)
	commitOffset(t, from, "billing", "orders", 6)
	commitOffset(t, from, "ahead", "orders", 1000)

	wantText(t, target.run("link", "create", "old", "--from", source.Kafka, "--topics", "*,!tmp"), "orders")
	target.run("link", "wait", "old", "--group", "billing")
	target.awaitCopy(source, "orders")
	if got := committedOffset(t, to, "billing"); got != "6 epoch -1 note" {
		t.Errorf("the group has %s", got)
	}
	target.awaitLink(groupIs("ahead", api.GroupBehind))
	target.until(func() error {
		if got := committedOffset(t, to, "ahead"); !strings.HasPrefix(got, "8 epoch") {
			return fmt.Errorf("the group that is ahead has %s, want the end of the log", got)
		}
		return nil
	})
	stamp := func(k *kgo.Client) time.Time {
		k.AddConsumeTopics("orders")
		return k.PollRecords(deadline(t), 1).Records()[0].Timestamp
	}
	if got, want := stamp(to), stamp(from); !got.Equal(want) {
		t.Errorf("the first record has the time %v, want %v", got, want)
	}

	commitOffset(t, to, "billing", "orders", 7) // the group has moved
	commitOffset(t, from, "billing", "orders", 2)
	commitOffset(t, from, "ahead", "orders", 5) // a reset at the source
	source.run("topic", "alter", "orders", "--partitions", "2", "--config", "retention.ms=7200000")
	source.run("topic", "create", "users", "--cleanup", "compact")
	produce(t, source.c, "orders", 1, "d")
	produce(t, source.c, "users", 0, "ann=1")
	must(source.c.DeleteRecords(deadline(t), "orders", 0, "5"))(t) // while the partition is idle
	target.awaitCopy(source, "orders")
	target.awaitCopy(source, "users")
	target.awaitLink(groupIs("ahead", api.GroupSynced))
	target.awaitLink(groupIs("billing", api.GroupMoved))
	wantText(t, committedOffset(t, to, "billing")+", "+committedOffset(t, to, "ahead"), "7 epoch 99 note, 5 epoch -1")
	wantText(t, fmt.Sprint(must(target.c.Topics(deadline(t)))(t)), "map[cleanup.policy:compact]")
	wantText(t, must(target.c.Topic(deadline(t), "orders"))(t).Config["retention.ms"], "7200000")
	target.refuses("tmp", "topic", "describe", "tmp")
	wantText(t, string(must(target.c.Metrics(deadline(t)))(t)), `wasmill_link_lag{link="old",topic="orders"} 0`)

	must(0, writer.BeginTransaction())(t)
	must(0, writer.ProduceSync(deadline(t), &kgo.Record{Topic: "orders", Value: []byte("open")}).FirstErr())(t)
	target.run("link", "pause", "old")
	target.refuses("orders/0 lacks the offsets from 8 to 8", "link", "promote", "old")
	target.refuses("promote them", "link", "delete", "old")
	target.run("link", "resume", "old")
	must(0, writer.EndTransaction(deadline(t), kgo.TryCommit))(t)
	target.awaitCopy(source, "orders")
	wantText(t, target.run("link", "promote", "old", "--topics", "orders"), "no further records")
	promoted := time.Now()
	produce(t, source.c, "orders", 0, "too late")
	produce(t, source.c, "users", 0, "bob=2")
	target.awaitCopy(source, "users")
	if at := produce(t, target.c, "orders", 0, "local"); at != 10 {
		t.Errorf("the first local record has offset %d", at)
	}
	target.awaitLink(func(l *api.Link) bool { // the promoted topic is no conflict
		return l.State == api.ConnectorRunning && l.Status.CheckedAt.After(promoted)
	})

	topic(t, target.c, "clash", 1)
	topic(t, source.c, "clash", 1)
	target.refuses("topic clash is not copied", "link", "promote", "old")
	source.Kill(t)
	target.refuses("--force", "link", "promote", "old")
	report := target.run("link", "promote", "old", "--force")
	wantText(t, report, "may be missing")
	wantText(t, report, "users/0")
	produce(t, target.c, "users", 0, "cy=3")
	target.run("link", "delete", "old")
	target.awaitValues("users", "1", "2", "3")
}

func TestLinkedTopicsAreReadOnlyAndReadable(t *testing.T) {
	t.Parallel()
	source, target := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	source.run("topic", "create", "users", "--cleanup", "compact")
	topic(t, source.c, "orders", 1)
	writer := transactor(t, source.Broker)
	const ann, bob = `{"user":"ann"}`, `{"user":"bob"}`
	for _, step := range [][2]string{{"users", "ann=1"}, {"orders", "k=" + ann}, {"users", "bob=2"}, {"orders", "k=" + bob}} {
		writeTransaction(t, writer, step[0], kgo.TryCommit, step[1])
		writeTransaction(t, writer, step[0], kgo.TryAbort, "ann=lost")
	}
	target.run("link", "create", "old", "--from", source.Kafka, "--topics", "orders,users")
	for _, name := range []string{"lookup", "aggregate"} {
		target.run("module", "push", "--builtin", name)
	}
	must(target.c.PutScript(deadline(t), "route", []byte(`export function transform(record, out) { out.route("orders"); }`)))(t)
	for _, name := range []string{"joined", "counts", "own"} {
		topic(t, target.c, name, 1)
	}
	target.awaitCopy(source, "orders")
	target.awaitCopy(source, "users")

	target.run("view", "create", "full", "--topic", "orders", "-s", "lookup"+joinUsers)
	target.run("derive", "create", "join", "--topic", "orders", "--output", "joined", "-s", "lookup"+joinUsers)
	target.run("derive", "create", "count", "--topic", "orders", "--output", "counts",
		"-s", `aggregate,config={"size":"1ms","grace":"0s","last":["user"]}`)
	for _, name := range []string{"full", "joined"} {
		target.awaitValues(name, `{"user":"ann","row":1}`, `{"user":"bob","row":2}`)
	}
	topic(t, source.c, "results", 1) // the source is unchanged, but gets the results
	target.run("sink", "create", "back", "--topic", "full", "--kafka", source.Kafka, "--remote-topic", "results")
	source.awaitValues("results", `{"user":"ann","row":1}`, `{"user":"bob","row":2}`)
	for _, name := range []string{"orders", "full"} {
		k, offsets := kafkaClient(t, target.Broker, kgo.ConsumerGroup("kafka-"+name), kgo.ConsumeTopics(name)), []int64{}
		for len(offsets) < 2 {
			fetches := k.PollFetches(deadline(t))
			must(0, fetches.Err())(t)
			fetches.EachRecord(func(r *kgo.Record) { offsets = append(offsets, r.Offset) })
		}
		wantText(t, fmt.Sprint(offsets), "[0 4]")
	}
	// A group with members here is left alone, also in topics that they do not read.
	commitOffset(t, kafkaClient(t, source.Broker), "kafka-orders", "users", 1)
	target.awaitLink(groupIs("kafka-orders", api.GroupMoved))
	wantText(t, target.run("consume", "orders", "--group", "native", "--from", "earliest", "-n", "2"), ann+"\n"+bob)
	must(target.c.PutQueue(deadline(t), "work", client.QueueSpec{Topic: "orders"}))(t)
	var offsets []int64
	for len(offsets) < 2 {
		for _, d := range must(target.c.Receive(deadline(t), "work", client.ReceiveOptions{MaxRecords: 10, Wait: time.Second}))(t) {
			offsets = append(offsets, d.Offset)
		}
	}
	wantText(t, fmt.Sprint(offsets), "[0 4]")
	target.until(func() error {
		if d := fmt.Sprint(*must(target.c.Derivation(deadline(t), "count"))(t)); !strings.Contains(d, "a later record") {
			return errors.New(d)
		}
		return nil
	})

	target.refusesWrites(source.URL)

	lastWindowClosed := func() bool { return strings.Contains(target.run("consume", "counts"), bob) }
	if lastWindowClosed() {
		t.Error("the last window has closed without a later record")
	}
	later := &kgo.Record{Topic: "orders", Value: []byte(ann)}
	must(0, kafkaClient(t, source.Broker).ProduceSync(deadline(t), later).FirstErr())(t)
	target.until(func() error {
		if !lastWindowClosed() {
			return errors.New("a later record does not close the window")
		}
		return nil
	})
	target.awaitCopy(source, "orders")
}

// refusesWrites tries each way of changing the linked topic orders. url may be any allowed address.
func (e *linkEnd) refusesWrites(url string) {
	t := e.t
	input := inputFile(t, "x")
	for _, args := range [][]string{
		{"produce", "orders", "-f", input},
		{"topic", "purge", "orders", "--before", "latest"},
		{"pipeline", "set", "own", "-s", "route,on_error=dead_letter,dead_letter_topic=orders"},
		{"derive", "create", "into", "--topic", "own", "--output", "orders", "-s", "route"},
		{"source", "create", "hook", "--topic", "orders", "--scheme", "github"},
		{"sink", "create", "asks", "--topic", "own", "--url", url, "--reply-topic", "orders"},
		{"queue", "create", "other", "--topic", "own", "--dead-letter-topic", "orders"},
	} {
		e.refuses("link old fills it", args...)
	}
	e.refuses("add partitions there", "topic", "alter", "orders", "--partitions", "2")
	e.refuses("change it there", "topic", "alter", "orders", "--config", "retention.ms=1000")
	e.run("topic", "alter", "orders", "--config", "segment.bytes=1048576")
	e.refuses("idle timeout", "derive", "create", "idle", "--topic", "orders", "--output", "counts", "-s", "aggregate", "--idle-timeout", "1s")
	e.run("pipeline", "set", "own", "-s", "route")
	e.refuses("link old fills it", "produce", "own", "-f", input)
	inTransaction := transactor(t, e.Broker)
	must(0, inTransaction.BeginTransaction())(t)
	for _, k := range []*kgo.Client{kafkaClient(t, e.Broker), inTransaction} {
		if err := k.ProduceSync(deadline(t), &kgo.Record{Topic: "orders"}).FirstErr(); !errors.Is(err, kerr.InvalidTopicException) {
			t.Errorf("a Kafka producer gets %v", err)
		}
	}
}

func TestLinkImportsSchemasWithTheirIDs(t *testing.T) {
	t.Parallel()
	source, target := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	from, to, ctx := registryOf(t, source.Broker), registryOf(t, target.Broker), deadline(t)
	must(to.CreateSchema(ctx, "own", sr.Schema{Schema: `"string"`}))(t) // takes id 1
	first := must(from.CreateSchema(ctx, "users-value", userSchema("")))(t)
	must(from.CreateSchema(ctx, "gone", sr.Schema{Schema: `"long"`}))(t)
	must(from.DeleteSubject(ctx, "gone", sr.SoftDelete))(t)
	topic(t, source.c, "users", 1)
	put := func(value string) { putRow(t, kafkaClient(t, source.Broker), nil, []byte(value)) }
	put(avroUser(t, first.ID, 1, "a@x.org"))

	target.run("link", "create", "old", "--from", source.Kafka, "--topics", "users")
	target.awaitError("give the link the source's schema_registry")
	target.run("link", "create", "old", "--from", source.Kafka, "--topics", "users", "--schema-registry", source.URL, "--replace")
	target.awaitError("records with schema id 1 are not copied: cannot import version 1")
	target.awaitValues("users")

	must(to.DeleteSubject(ctx, "own", sr.SoftDelete))(t)
	must(to.DeleteSubject(ctx, "own", sr.HardDelete))(t)
	target.awaitCopy(source, "users")
	second := must(from.CreateSchema(ctx, "other", sr.Schema{Schema: `"boolean"`}))(t)
	put(string([]byte{0, 0, 0, 0, byte(second.ID), 1}))
	put("\x00\x00\x00\x01\x00 only looks as if it had a schema")
	target.awaitCopy(source, "users")
	for id := 1; id <= second.ID; id++ { // without waiting: a schema precedes its records
		if got, want := must(to.SchemaByID(ctx, id))(t), must(from.SchemaByID(ctx, id))(t); got.Schema != want.Schema {
			t.Errorf("id %d is %s, want %s", id, got.Schema, want.Schema)
		}
	}
	wantText(t, fmt.Sprint(must(to.Subjects(ctx))(t)), "[other users-value]")
	target.awaitLink(func(l *api.Link) bool { return l.State == api.ConnectorRunning })
}

func TestLocalSchemasAvoidTheIDsOfCopiedRecords(t *testing.T) {
	t.Parallel()
	source, target := startLinkEnd(t, harness.Options{}), startLinkEnd(t, harness.Options{})
	topic(t, source.c, "users", 1)
	produce(t, source.c, "users", 0, avroUser(t, 2, 1, "a@x.org"), avroUser(t, 1, 2, "b@x.org"), "\x00\x7f\xff\xff\xff is binary")
	target.run("link", "create", "old", "--from", source.Kafka, "--topics", "users")
	target.awaitCopy(source, "users")
	target.crash()
	target.until(func() error {
		own, err := registryOf(t, target.Broker).CreateSchema(deadline(t), "own", sr.Schema{Schema: `"string"`})
		if err == nil && own.ID != 3 {
			t.Fatalf("a local schema has the id %d, and copied records have 1 and 2", own.ID)
		}
		return err
	})
	produce(t, source.c, "users", 0, avroUser(t, 3, 3, "c@x.org"))
	target.awaitError("records with schema id 3 are not copied")
}

func TestLinkHasItsCreatorsPermissions(t *testing.T) {
	t.Parallel()
	theirs, ours := harness.NewSecurity(t), harness.NewSecurity(t)
	source, target := startLinkEnd(t, harness.Options{Security: theirs}), startLinkEnd(t, harness.Options{Security: ours})
	as := func(e *linkEnd, s *harness.Security, token string, args ...string) harness.Result {
		return harness.Run(t, []string{"WASMILL_SERVER=" + e.URL, "WASMILL_CA=" + s.CAFile, "WASMILL_TOKEN=" + token}, args...)
	}
	admin := func(e *linkEnd, s *harness.Security, args ...string) string {
		r := as(e, s, s.AdminToken, args...)
		if r.Code != 0 {
			t.Fatalf("wasmill %q: %s", args, r.Stderr)
		}
		return strings.TrimSpace(r.Stdout)
	}
	const password = "a long passphrase"
	admin(source, theirs, "user", "create", "reader", "--password-file", inputFile(t, password))
	admin(source, theirs, "acl", "grant", "reader", "--operation", "read,describe_configs", "--topic", "*")
	admin(source, theirs, "acl", "grant", "reader", "--operation", "describe", "--group", "*")
	for _, name := range []string{"team-orders", "salaries"} {
		topic(t, source.c, name, 1)
		produce(t, source.c, name, 0, "a")
	}
	for _, group := range []string{"team-billing", "payroll"} {
		admin(source, theirs, "group", "reset", group, "--topic", "team-orders", "--to", "latest")
	}
	admin(target, ours, "secret", "set", "right", "--file", inputFile(t, password))
	admin(target, ours, "secret", "set", "wrong", "--file", inputFile(t, "not the passphrase"))
	admin(target, ours, "acl", "grant", "dev", "--role", "developer", "--topic", "team-*", "--group", "team-*", "--link", "old")
	admin(target, ours, "acl", "grant", "dev", "--operation", "read", "--secret", "*")
	token := admin(target, ours, "token", "create", "dev")
	create := func(secret string, more ...string) harness.Result {
		return as(target, ours, token, append([]string{
			"link", "create", "old", "--from", source.Kafka, "--remote-ca", theirs.CAFile,
			"--sasl-mechanism", "SCRAM-SHA-256", "--sasl-user", "reader", "--sasl-password-secret", secret,
		}, more...)...)
	}
	refused := create("wrong", "--topics", "team-*").Stderr
	if wantText(t, refused, "SASL_AUTHENTICATION_FAILED"); strings.Contains(refused+target.Log(), "passphrase") {
		t.Errorf("the password is revealed: %s", refused)
	}
	wantText(t, create("right", "--topics", "salaries").Stderr, "lacks the permission")
	wantText(t, create("right", "--topics", "team-*", "--schema-registry", source.URL).Stderr, "lacks the permission alter")
	wantText(t, create("right", "--topics", "*").Stdout, "team-orders")
	target.awaitCopy(source, "team-orders")
	target.awaitLink(groupIs("team-billing", api.GroupSynced))
	target.awaitError("salaries")
	target.awaitError("payroll")
	if _, err := target.c.Topic(deadline(t), "salaries"); !client.IsCode(err, errcode.UnknownTopicOrPartition) {
		t.Errorf("the topic that the creator may not create: %v", err)
	}
	if _, err := target.c.Group(deadline(t), "payroll"); !client.IsCode(err, errcode.GroupIDNotFound) {
		t.Errorf("the group that the creator may not use: %v", err)
	}

	admin(target, ours, "acl", "deny", "dev", "--operation", "write,alter", "--topic", "team-orders")
	produce(t, source.c, "team-orders", 0, "b")
	target.awaitError("lacks the permission write on topic")
	target.awaitLink(func(l *api.Link) bool { return l.Status.Topics[0].Partitions[0].Error != "" })
	target.awaitValues("team-orders", "a")
	wantText(t, as(target, ours, token, "link", "promote", "old", "--force").Stderr, "team-orders")
	if must(target.c.Topic(deadline(t), "team-orders"))(t).Link != "old" {
		t.Error("the topic was promoted without the permission")
	}
}

// keepProducing writes transactions, a third of them aborted, until stop is called.
func keepProducing(t *testing.T, b *harness.Broker, name string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done, address := make(chan struct{}), b.Kafka
	write := func() error {
		k, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.TransactionalID("writer"), kgo.DefaultProduceTopic(name),
			kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
		if err != nil {
			return err
		}
		defer k.Close()
		for pace := time.Tick(10 * time.Millisecond); err == nil && ctx.Err() == nil; <-pace {
			n := rand.Int()
			if err = k.BeginTransaction(); err == nil {
				err = k.ProduceSync(deadline(t), kgo.StringRecord(fmt.Sprint(n)), kgo.StringRecord("second")).FirstErr()
			}
			if err == nil {
				err = k.EndTransaction(deadline(t), kgo.TransactionEndTry(n%3 != 0))
			}
		}
		return err
	}
	go func() {
		defer close(done)
		for write() != nil && t.Context().Err() == nil { // a new producer ends the transaction that a kill has left open
		}
	}()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return stop
}
