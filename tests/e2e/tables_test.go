package e2e

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// joinUsers is the end of a lookup stage that adds the row of the table users.
const joinUsers = `,config={"table":"users","key":"value.user","into":"row"}`

func kafkaClient(t *testing.T, b *harness.Broker, options ...kgo.Opt) *kgo.Client {
	k := must(kgo.NewClient(append(options, kgo.SeedBrokers(b.Kafka))...))(t)
	t.Cleanup(k.Close)
	return k
}

func putRow(t *testing.T, k *kgo.Client, key, value []byte) {
	t.Helper()
	if err := k.ProduceSync(deadline(t), &kgo.Record{Topic: "users", Key: key, Value: value}).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func TestTablesWithSchemas(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t, "lookup", "redact")
	cliOutput(t, b, "topic", "create", "users", "--cleanup", "compact")
	topic(t, c, "orders", 1)
	k, registry := kafkaClient(t, b), registryOf(t, b)
	for name, s := range userSchemas {
		must(registry.CreateSchema(deadline(t), name, s))(t)
		cliOutput(t, b, "produce", "users", "--key", name, "--value-subject", name, "-f", inputFile(t, `{"id":1,"mail":"a@x.org"}`))
		produce(t, c, "orders", 0, `{"user":"`+name+`"}`)
	}
	row := []byte(avroUser(t, must(registry.CreateSchema(deadline(t), "users-value", userSchema("")))(t).ID, 1, "a@x.org"))
	const record = `{"type":"record","name":"Key","fields":[{"name":"id","type":"long"}`
	for i, key := range []struct{ schema, payload, text string }{
		{`"string"`, "\x06ann", `"ann"`},
		{record + `]}`, "\x0e", `7`},
		{record + `]}`, "\x10", `{"id":8}`},
		{record + `,{"name":"at","type":"string"}]}`, "\x0e\x04eu", `{"at":"eu","id":7}`},
	} {
		id := must(registry.CreateSchema(deadline(t), fmt.Sprint("key", i), sr.Schema{Schema: key.schema}))(t).ID
		putRow(t, k, append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), key.payload...), row)
		produce(t, c, "orders", 0, `{"user":`+key.text+`}`)
	}
	renamed := sr.Schema{Schema: `{"type":"record","name":"User","fields":[{"name":"id","type":"long"},
		{"name":"email","type":"string","aliases":["mail"]}]}`}
	putRow(t, k, []byte("renamed"), []byte(avroUser(t, must(registry.CreateSchema(deadline(t), "users-value", renamed))(t).ID, 1, "a@x.org")))
	produce(t, c, "orders", 0, `{"user":"renamed"}`)

	cliOutput(t, b, "topic", "alter", "users", "--config", "value.schema.subject=users-value")
	cliOutput(t, b, "view", "create", "joined", "--topic", "orders", "-s", "lookup"+joinUsers, "-s", `redact,config={"mask":["row.mail"]}`)
	var want []string
	for _, order := range values(rows(t, c, "orders", 0)) {
		want = append(want, strings.TrimSuffix(order, "}")+`,"row":{"id":1,"mail":"[redacted]"}}`)
	}
	wantStored(t, c, "joined", want...)
}

// Java's LongSerializer writes such keys. They begin like a key with schema 1, in which the rest is an unknown field.
func TestBinaryKeysAreNotTakenForKeysWithASchema(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t, "lookup")
	unrelated := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message K { int64 id = 1; }`}
	must(registryOf(t, b).CreateSchema(deadline(t), "unrelated", unrelated))(t)
	cliOutput(t, b, "topic", "create", "users", "--cleanup", "compact")
	topic(t, c, "orders", 1)
	k := kafkaClient(t, b)
	for n := range uint64(3) {
		key := binary.BigEndian.AppendUint64(nil, 0x01001001+n)
		if n < 2 {
			putRow(t, k, key, fmt.Append(nil, n))
		}
		if err := k.ProduceSync(deadline(t), &kgo.Record{Topic: "orders", Key: key, Value: []byte(`{}`)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	cliOutput(t, b, "view", "create", "joined", "--topic", "orders", "-s", `lookup,config={"table":"users","into":"row"}`)
	wantStored(t, c, "joined", `{"row":0}`, `{"row":1}`, `{}`)
}

func TestATableOverItsQuotaOnBothProtocols(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Args: []string{"--max-table-bytes", "1KiB"}})
	cliOutput(t, b, "module", "push", "--builtin", "lookup")
	cliOutput(t, b, "module", "push", "--builtin", "route")
	cliOutput(t, b, "topic", "create", "users", "--cleanup", "compact")
	c, k := b.Client(t), kafkaClient(t, b, kgo.RecordRetries(0), kgo.DisableIdempotentWrite())
	topic(t, c, "orders", 1)
	putRow(t, k, []byte("ann"), []byte(`1`))
	putRow(t, k, []byte("large"), make([]byte, 1024))
	produce(t, c, "orders", 0, `{"user":"ann"}`)
	wantText(t, cliFailure(t, b, "pipeline", "set", "orders", "-s", "lookup"+joinUsers, "-s", `route,config={"rules":[]}`), "route first")
	cliOutput(t, b, "pipeline", "set", "orders", "-s", "lookup,on_error=drop"+joinUsers)
	cliOutput(t, b, "view", "create", "joined", "--topic", "orders", "-s", "lookup"+joinUsers)

	order := func() error {
		return k.ProduceSync(deadline(t), &kgo.Record{Topic: "orders", Value: []byte(`{"user":"ann"}`)}).FirstErr()
	}
	if err := order(); !errors.Is(err, kerr.NotEnoughReplicas) {
		t.Errorf("a Kafka producer gets %v", err)
	}
	wantText(t, cliOutput(t, b, "table", "list"), "over_quota")
	wantText(t, cliOutput(t, b, "table", "get", "users"), "--max-table-bytes")
	wantText(t, cliFailure(t, b, "status"), "1 problem")
	wantText(t, string(call(t, b, "GET", "/metrics", nil).Body), `wasmill_table_ready{table="users"} 0`)
	wantText(t, cliFailure(t, b, "topic", "delete", "users"), "view joined")

	wantText(t, cliFailure(t, b, "consume", "joined"), "--max-table-bytes")
	wantText(t, cliFailure(t, b, "produce", "orders", "-f", inputFile(t, `{"user":"ann"}`)), "--max-table-bytes")

	consumer := kafkaClient(t, b, kgo.ConsumeTopics("joined"))
	putRow(t, k, []byte("large"), nil)
	fetched := consumer.PollFetches(deadline(t))
	const joined = `{"user":"ann","row":1}`
	if got := fetched.Records(); len(got) != 1 || string(got[0].Value) != joined {
		t.Fatalf("a Kafka consumer gets %v, %v", got, fetched.Err())
	}
	if err := order(); err != nil {
		t.Fatal(err)
	}
	wantStored(t, c, "orders", `{"user":"ann"}`, joined)
}

func TestAStageNeedsPermissionForItsTables(t *testing.T) {
	t.Parallel()
	b, ctx := harness.Start(t, harness.Options{Security: harness.NewSecurity(t)}), deadline(t)
	admin := b.Client(t)
	security := client.NewSecurity(admin)
	must(security.CreateACLs(ctx, client.ACL{Principal: "User:app", Role: "developer", Name: "app-", Pattern: "prefixed"},
		client.ACL{Principal: "User:app", ResourceType: "module", Operation: "read", Name: "lookup"}))(t)
	pushPlugins(t, admin, "lookup")
	for _, name := range []string{"app-in", "app-out", "app-table", "hidden"} {
		must(admin.CreateTopic(ctx, client.TopicSpec{Name: name, Config: map[string]string{"cleanup.policy": "compact"}}))(t)
	}
	app := b.ClientWith(t, client.Options{Token: must(security.CreateToken(ctx, client.TokenSpec{Principal: "User:app"}))(t).Token})
	for name, allowed := range map[string]bool{"app-table": true, "hidden": false} {
		config := []byte(`{"table":"` + name + `","missing":"drop"}`)
		for _, tables := range [][]string{nil, {name}} {
			stages, errs := []client.Stage{{Module: "lookup", Config: config, Tables: tables}}, map[string]error{}
			dryRun := client.DryRun{Config: config, Tables: tables, Records: []client.JSONRecord{{ValueB64: []byte(`1`)}}}
			_, errs["view"] = app.PutViewSpec(ctx, "app-view", client.ViewSpec{Topic: "app-in", Stages: stages, HiddenRows: "omit"})
			_, errs["pipeline"] = app.SetPipeline(ctx, "app-in", stages)
			_, errs["derivation"] = app.PutDerivation(ctx, "app-d", client.DerivationSpec{Topic: "app-in", Output: "app-out", Stages: stages})
			_, errs["dry run"] = app.DryRunModule(ctx, "lookup", 0, dryRun)
			dryRun.Plugin = "lookup"
			_, errs["draft"] = app.DryRunModule(ctx, "app-draft", 0, dryRun)
			must(admin.SetPipeline(ctx, "app-out", stages))(t)
			if err := admin.DeletePipeline(ctx, "app-out"); err != nil {
				t.Fatal(err)
			}
			_, errs["rollback"] = app.RollbackPipeline(ctx, "app-out", 0)
			fetch := client.PartitionFetch{Topic: "app-in", Stages: []client.AdHocStage{{Module: "lookup", Config: config}}}
			_, errs["fetch"] = app.FetchPartition(ctx, fetch)
			for what, err := range errs {
				if allowed && err != nil || !allowed && !client.IsCode(err, errcode.TopicAuthorizationFailed) {
					t.Errorf("%s with %s in %q: %v", what, name, tables, err)
				}
			}
		}
	}
	must(admin.SetPipeline(ctx, "app-out", []client.Stage{{Module: "lookup", Config: []byte(`{"table":"hidden","missing":"drop"}`)}}))(t)
	listed := must(client.Tables{Client: app}.List(ctx))(t)
	if !slices.EqualFunc(listed, []string{"app-table"}, func(table client.Table, name string) bool { return table.Name == name }) {
		t.Errorf("the application sees %+v", listed)
	}
}

// The second stage has no table, but its input has rows.
func TestModuleLogsNeedPermissionForTables(t *testing.T) {
	t.Parallel()
	b, ctx := harness.Start(t, harness.Options{Security: harness.NewSecurity(t)}), deadline(t)
	admin := b.Client(t)
	security := client.NewSecurity(admin)
	must(security.CreateACLs(ctx, client.ACL{Principal: "User:app", Role: "developer", Name: "app-", Pattern: "prefixed"}))(t)
	pushPlugins(t, admin, "lookup")
	must(admin.PutScript(ctx, "app-print", []byte(`export function transform(r, out) { console.log(r.value); out.keep(); }`)))(t)
	must(admin.CreateTopic(ctx, client.TopicSpec{Name: "users", Config: map[string]string{"cleanup.policy": "compact"}}))(t)
	must(admin.ProduceNDJSON(ctx, "users", 0, []byte(`{"key":"ann","value":{"pin":1}}`)))(t)
	topic(t, admin, "app-in", 1)
	join := client.Stage{Module: "lookup", Config: []byte(`{"table":"users","key":"value.user","into":"row"}`)}
	must(admin.PutView(ctx, "joined", "app-in", []client.Stage{{Module: "app-print"}, join, {Module: "app-print"}}))(t)
	produce(t, admin, "app-in", 0, `{"user":"ann"}`)
	const before, after = `{"user":"ann"}`, `{"user":"ann","row":{"pin":1}}`
	wantStored(t, admin, "joined", after)

	app := b.ClientWith(t, client.Options{Token: must(security.CreateToken(ctx, client.TokenSpec{Principal: "User:app"}))(t).Token})
	sees := func(text string) bool {
		lines := must(app.ModuleLogs(ctx, "app-print", 0, 0))(t)
		return slices.ContainsFunc(lines, func(l client.ModuleLogLine) bool { return l.Line == text })
	}
	if !sees(before) || sees(after) {
		t.Errorf("without read on the table: the first stage is visible: %v, the last: %v", sees(before), sees(after))
	}
	must(security.CreateACLs(ctx, client.ACL{Principal: "User:app", ResourceType: "topic", Operation: "read", Name: "users"}))(t)
	if !sees(after) {
		t.Error("the line is hidden from a reader of the table")
	}
}

func TestAQueueWaitsForTheTableOfItsView(t *testing.T) {
	t.Parallel()
	b, ctx := harness.Start(t, harness.Options{Args: []string{"--max-table-bytes", "1KiB"}}), deadline(t)
	cliOutput(t, b, "module", "push", "--builtin", "lookup")
	cliOutput(t, b, "topic", "create", "users", "--cleanup", "compact")
	c, k := b.Client(t), kafkaClient(t, b)
	topic(t, c, "orders", 1)
	putRow(t, k, []byte("ann"), []byte(`1`))
	putRow(t, k, []byte("large"), make([]byte, 1024))
	produce(t, c, "orders", 0, `{"user":"ann"}`)
	cliOutput(t, b, "view", "create", "joined", "--topic", "orders", "-s", "lookup,on_error=drop"+joinUsers)
	must(c.PutQueue(ctx, "jobs", client.QueueSpec{Topic: "joined", MaxDeliveries: 1}))(t)
	wantText(t, string(call(t, b, "POST", "/v1/queues/jobs/receive", []byte(`{"wait_ms":100}`)).Body), "--max-table-bytes")
	putRow(t, k, []byte("large"), nil)
	kafkaClient(t, b, kgo.ConsumeTopics("joined")).PollFetches(deadline(t)) // waits until the table is ready
	wantText(t, cliOutput(t, b, "queue", "work", "jobs", "--count", "1", "--", "cat"), `{"user":"ann","row":1}`)
}

func TestADeadLetterIsReplayedWithTheCurrentRows(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t, "lookup")
	cliOutput(t, b, "topic", "create", "users", "--cleanup", "compact")
	for _, name := range []string{"orders", "joined", "dead"} {
		topic(t, c, name, 1)
	}
	produce(t, c, "orders", 0, `{"user":"ann"}`)
	cliOutput(t, b, "derive", "create", "join", "--topic", "orders", "--output", "joined", "-s",
		`lookup,on_error=dead_letter,dead_letter_topic=dead,config={"table":"users","key":"value.user","into":"row","missing":"reject"}`)
	awaitEnd(t, c, "dead", 0, 1)
	putRow(t, kafkaClient(t, b), []byte("ann"), []byte(`1`))
	cliOutput(t, b, "dead-letter", "replay", "dead", "--to", "joined")
	wantStored(t, c, "joined", `{"user":"ann","row":1}`)
}
