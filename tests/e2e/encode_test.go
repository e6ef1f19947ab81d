package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// keepUsers is the end of a filter stage that keeps its input.
const keepUsers = `,config={"keep":"value.id > 0"}`

func startWithPlugins(t *testing.T, names ...string) (*harness.Broker, *client.Client) {
	b := harness.Start(t, harness.Options{})
	for _, name := range names {
		cliOutput(t, b, "module", "push", "--builtin", name)
	}
	return b, b.Client(t)
}

func wantStored(t *testing.T, c *client.Client, topic string, want ...string) {
	t.Helper()
	if got := values(rows(t, c, topic, 0)); !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

func TestJSONIsEncodedOnWriteAndDecodedInAView(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t, "filter")
	const user = `{"id":1,"mail":"a@x.org"}`
	for name, s := range userSchemas {
		id := typedTopic(t, b, name, s)
		cliOutput(t, b, "pipeline", "set", name, "--strict", "-s", "filter,encode=destination"+keepUsers)
		cliOutput(t, b, "produce", name, "-f", inputFile(t, user))
		cliOutput(t, b, "produce", name, "-f", inputFile(t, user), "--value-subject", name+"-value")
		if got := values(rows(t, c, name, 0)); len(got) != 2 || got[0] != got[1] || got[0][4] != byte(id) {
			t.Errorf("%s has %q", name, got)
		}
		wantText(t, cliFailure(t, b, "produce", name, "-f", inputFile(t, `{"id":1.5}`)), "id")
		wantText(t, cliOutput(t, b, "pipeline", "test", name, "--input", inputFile(t, `{"id":1.5}`)), "does not match schema")

		cliOutput(t, b, "pipeline", "set", name, "--strict", "-s", "filter"+keepUsers, "-s", "filter,encode=destination"+keepUsers)
		cliOutput(t, b, "pipeline", "test", name, "--strict", "--input", inputFile(t, user))

		cliOutput(t, b, "view", "create", name+"-plain", "--topic", name, "--strict", "-s", "filter,encode=json"+keepUsers)
		wantStored(t, c, name+"-plain", user, user)
	}
	wantStored(t, c, "avro", slices.Repeat([]string{avroUser(t, must(c.Pipeline(deadline(t), "avro"))(t).Stages[1].SchemaID, 1, "a@x.org")}, 2)...)
}

// The check of a required schema moves behind a pipeline that encodes. No record may escape it there.
func TestSkippedRecordsStillNeedTheSchema(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t, "filter")
	id := typedTopic(t, b, "users", userSchema(""))
	topic(t, c, "dead", 1)
	misfit := inputFile(t, `{"id":1,"mail":"a@x.org","age":3}`)
	cliOutput(t, b, "pipeline", "set", "users", "-s", "filter,encode=destination,on_error=skip"+keepUsers)
	wantText(t, cliFailure(t, b, "produce", "users", "-f", misfit), "requires a schema")

	cliOutput(t, b, "pipeline", "set", "users", "-s", "filter,encode=destination,on_error=dead_letter,dead_letter_topic=dead"+keepUsers)
	cliOutput(t, b, "produce", "users", "-f", misfit)
	wantText(t, cliOutput(t, b, "dead-letter", "list", "dead", "--json"), "the schema has no field")
	wantText(t, cliFailure(t, b, "dead-letter", "replay", "dead", "--to", "users", "--from-stage", "1"), "requires a schema")
	wantStored(t, c, "users")

	// The stage keeps its schema until it is set again.
	wider := must(registryOf(t, b).CreateSchema(deadline(t), "users-value", userSchema(`,{"name":"age","type":"int","default":0}`)))(t).ID
	cliOutput(t, b, "produce", "users", "-f", inputFile(t, `{"id":2,"mail":"b@x.org"}`))
	cliOutput(t, b, "pipeline", "set", "users", "-s", "filter,encode=destination,on_error=dead_letter,dead_letter_topic=dead"+keepUsers)
	cliOutput(t, b, "dead-letter", "replay", "dead", "--to", "users")
	wantStored(t, c, "users", avroUser(t, id, 2, "b@x.org"), avroUser(t, wider, 1, "a@x.org")+"\x06")
}

func TestDerivationAddsAFieldAndEncodesAggregates(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t, "rename", "aggregate")
	id := typedTopic(t, b, "users", userSchema(""))
	typedTopic(t, b, "late", userSchema(""))
	typedTopic(t, b, "contacts", sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message C { int64 id = 1; string address = 2; }`})
	totals := typedTopic(t, b, "totals", sr.Schema{Schema: `{"type":"record","name":"Total","fields":[{"name":"by","type":["null","string"]},
		{"name":"start","type":"long"},{"name":"end","type":"long"},{"name":"count","type":"int"}]}`})
	cliOutput(t, b, "derive", "create", "contacts", "--topic", "users", "--output", "contacts", "--strict",
		"-s", `rename,encode=destination,on_error=pause,config={"fields":{"mail":"address"}}`)
	cliOutput(t, b, "derive", "create", "totals", "--topic", "users", "--output", "totals",
		"-s", `aggregate,encode=subject:totals-value,on_error=pause,config={"size":"1m","grace":"0s","late":"route","late_topic":"late"}`)
	value := avroUser(t, id, 1, "a@x.org")
	start := time.Now().Add(-time.Hour).Truncate(time.Minute).UnixMilli()
	var lines []string
	for _, at := range []int64{0, 70_000, 1000} {
		lines = append(lines, string(must(json.Marshal(map[string]any{"value_b64": []byte(value), "timestamp": start + at}))(t)))
	}
	cliOutput(t, b, "produce", "users", "--format", "ndjson", "--file", inputFile(t, lines...))
	awaitEnd(t, c, "contacts", 0, 3)
	awaitEnd(t, c, "late", 0, 1)
	awaitEnd(t, c, "totals", 0, 1)
	wantText(t, cliOutput(t, b, "consume", "contacts"), strings.Repeat(`{"id":1,"address":"a@x.org"}`+"\n", 3))
	wantStored(t, c, "late", value)
	wantText(t, cliOutput(t, b, "consume", "totals"), fmt.Sprintf(`"start":%d,"end":%d,"count":1}`, start, start+60_000))
	if got := values(rows(t, c, "totals", 0))[0]; got[0] != 0 || got[4] != byte(totals) {
		t.Errorf("the total is %q", got)
	}
}

func TestRedactionFollowsRenamesThroughAConversion(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t, "filter", "redact", "rename", "unwrap")
	typedTopic(t, b, "users", userSchema(""))
	const mask = `config={"mask":["mail"]}`
	cliOutput(t, b, "view", "create", "later", "--topic", "users", "-s", "filter,encode=json"+keepUsers, "-s", "redact,"+mask)
	cliOutput(t, b, "view", "create", "same", "--topic", "users", "-s", "redact,encode=json,"+mask)
	cliOutput(t, b, "view", "create", "moved", "--topic", "users", "-s", `rename,encode=json,config={"fields":{"mail":"to"}}`,
		"-s", `redact,config={"mask":["to"]}`)
	renamed := sr.Schema{Schema: `{"type":"record","name":"User","fields":[{"name":"id","type":"long"},
		{"name":"email","type":"string","aliases":["mail"]}]}`}
	produce(t, c, "users", 0, avroUser(t, must(registryOf(t, b).CreateSchema(deadline(t), "users-value", renamed))(t).ID, 1, "a@x.org"))
	wantStored(t, c, "later", `{"id":1,"mail":"[redacted]"}`)
	wantStored(t, c, "same", `{"id":1,"email":"[redacted]"}`)
	wantStored(t, c, "moved", `{"id":1,"to":"[redacted]"}`)

	typedTopic(t, b, "changes", sr.Schema{Schema: `{"type":"record","name":"Envelope","fields":[{"name":"op","type":"string"},
		{"name":"before","type":["null",` + renamed.Schema + `]},{"name":"after","type":["null","User"]}]}`})
	cliOutput(t, b, "view", "create", "rows", "--topic", "changes", "-s", "unwrap,encode=json", "-s", "redact,"+mask)
	cliOutput(t, b, "view", "create", "typed", "--topic", "changes", "-s", "unwrap,encode=subject:users-value")
	cliOutput(t, b, "produce", "changes", "--value-subject", "changes-value", "-f", inputFile(t, `{"op":"c","after":{"id":2,"email":"b@x.org"}}`))
	wantStored(t, c, "rows", `{"id":2,"mail":"[redacted]"}`)
	wantStored(t, c, "typed", avroUser(t, must(c.View(deadline(t), "typed"))(t).Stages[0].SchemaID, 2, "b@x.org"))
}

func TestEncodingNeedsItsSchema(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t, "filter")
	topic(t, c, "plain", 1)
	r, ctx := registryOf(t, b), deadline(t)
	must(r.CreateSchema(ctx, "users", userSchema("")))(t)
	other := must(r.CreateSchema(ctx, "other", sr.Schema{Schema: `"int"`}))(t).ID
	for options, want := range map[string]string{
		"encode=avro":         "encode must be json, destination or subject:NAME",
		"encode=destination":  "topic plain has none",
		"encode=subject:user": `subject "user" has no schema`,
		fmt.Sprint("encode=subject:users,schema_id=", other): `not a version of subject "users"`,
	} {
		wantText(t, cliFailure(t, b, "pipeline", "set", "plain", "-s", "filter,"+options+keepUsers), want)
	}

	// A deleted schema is not the fault of a record, which on_error=drop would lose.
	cliOutput(t, b, "pipeline", "set", "plain", "-s", "filter,encode=subject:users,on_error=drop"+keepUsers)
	must(r.DeleteSubject(ctx, "users", sr.SoftDelete))(t)
	must(r.DeleteSubject(ctx, "users", sr.HardDelete))(t)
	b.Stop(t) // the cache would serve the schema for some seconds
	b = harness.Start(t, harness.Options{Data: b.Data})
	wantText(t, cliFailure(t, b, "produce", "plain", "-f", inputFile(t, `{"id":1,"mail":""}`)), "which has been deleted")
}

func TestEncodingNeedsPermissionForTheSubject(t *testing.T) {
	t.Parallel()
	s := harness.NewSecurity(t)
	b, ctx := harness.Start(t, harness.Options{Security: s}), deadline(t)
	admin := b.Client(t)
	security := client.NewSecurity(admin)
	must(security.CreateACLs(ctx, client.ACL{Principal: "User:root", Role: "admin", Name: "*"},
		client.ACL{Principal: "User:app", Role: "consumer", Name: "own"},
		client.ACL{Principal: "User:app", ResourceType: "view", Operation: "alter", Name: "v"},
		client.ACL{Principal: "User:app", ResourceType: "module", Operation: "read", Name: "filter"}))(t)
	token := func(principal string) string {
		return must(security.CreateToken(ctx, client.TokenSpec{Principal: principal}))(t).Token
	}
	registry := registryOf(t, b, sr.HTTPClient(s.HTTPClient(t)), sr.BearerToken(token("User:root")))
	pushPlugins(t, admin, "filter")
	for _, name := range []string{"own", "hidden"} {
		must(registry.CreateSchema(ctx, name+"-value", userSchema("")))(t)
		must(admin.CreateTopic(ctx, client.TopicSpec{Name: name, Config: map[string]string{"value.schema.subject": name + "-value"}}))(t)
	}
	app, config := b.ClientWith(t, client.Options{Token: token("User:app")}), []byte(`{"keep":"value.id > 0"}`)
	for name, allowed := range map[string]bool{"own": true, "hidden": false} {
		_, view := app.PutView(ctx, "v", "own", []client.Stage{{Module: "filter", Config: config, Encode: "subject:" + name + "-value"}})
		_, dryRun := app.DryRunModule(ctx, "filter", 0, client.DryRun{
			Topic: name, Config: config, Encode: "destination", Records: []client.JSONRecord{{ValueB64: []byte(`{"id":1}`)}},
		})
		_, derived := app.DryRunModule(ctx, "filter", 0, client.DryRun{
			Place: "derivation", Topic: "own", Output: name, Config: config, Encode: "destination",
			Records: []client.JSONRecord{{ValueB64: []byte(`{"id":1}`)}},
		})
		for _, err := range []error{view, dryRun, derived} {
			if allowed && err != nil || !allowed && !client.IsCode(err, errcode.TopicAuthorizationFailed) {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}
