package e2e

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const maskMail = `redact,decode=true,config={"mask":["mail"]}`

// userSchemas describe the same JSON in each language.
var userSchemas = map[string]sr.Schema{
	"avro":  userSchema(""),
	"proto": {Type: sr.TypeProtobuf, Schema: `syntax = "proto2"; message User { required int64 id = 1; optional string mail = 2; }`},
	"json":  {Type: sr.TypeJSON, Schema: `{"type":"object","properties":{"id":{"type":"integer"}},"required":["id"]}`},
}

func inputFile(t *testing.T, lines ...string) string {
	name := filepath.Join(t.TempDir(), "input")
	must(0, os.WriteFile(name, []byte(strings.Join(lines, "\n")), 0o600))(t)
	return name
}

func wantText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}

// cliFailure returns the error of a command that must fail.
func cliFailure(t *testing.T, b *harness.Broker, args ...string) string {
	t.Helper()
	result := harness.Run(t, []string{"WASMILL_SERVER=" + b.URL}, args...)
	if result.Code == 0 {
		t.Errorf("wasmill %q succeeded: %s", args, result.Stdout)
	}
	return result.Stdout + result.Stderr
}

// typedTopic creates a topic that requires a schema for its values.
func typedTopic(t *testing.T, b *harness.Broker, name string, s sr.Schema) (id int) {
	id = must(registryOf(t, b).CreateSchema(deadline(t), name+"-value", s))(t).ID
	cliOutput(t, b, "topic", "create", name, "--partitions", "1", "--config", "value.schema.subject="+name+"-value")
	return id
}

func TestDecodedValuesAreRoutedAndTested(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	cliOutput(t, b, "module", "push", "--builtin", "redact")
	cliOutput(t, b, "module", "push", "--builtin", "route")
	const low, high, masked = `{"id":1,"mail":"a@x.org"}`, `{"id":9,"mail":"b@x.org"}`, `{"id":9,"mail":"[redacted]"}`
	samples := inputFile(t, low, high)
	for name, s := range userSchemas {
		vip, subject := name+"-vip", "--value-subject="+name+"-value"
		typedTopic(t, b, name, s)
		typedTopic(t, b, vip, s)
		cliOutput(t, b, "pipeline", "set", vip, "--stage", maskMail, "--all-writes")
		route := `route,decode=true,config={"routes":[{"when":"value.id > 5","to":"` + vip + `"}]}`
		cliOutput(t, b, "pipeline", "set", name, "--stage", route)

		wantText(t, cliOutput(t, b, "pipeline", "test", name, "--input", samples, subject, "-s", maskMail, "-s", route),
			"record 2: routed\n- "+high+"\n+ to "+vip+": "+masked+"\n")
		wantText(t, cliOutput(t, b, "pipeline", "test", name, "--input", samples), "use a schema registry serializer")
		wantText(t, cliFailure(t, b, "produce", name, "--file", inputFile(t, `{"id":"one"}`), subject), "line 1: value: it does not match")
		wantText(t, cliFailure(t, b, "produce", name, "--file", inputFile(t, `{"mail":""}`), subject), "line 1: value: it does not match")
		cliOutput(t, b, "produce", name, "--file", samples, subject)
		if own, routed := cliOutput(t, b, "consume", name), cliOutput(t, b, "consume", vip); own != low+"\n" || routed != masked+"\n" {
			t.Errorf("%s has %q, and has routed %q", name, own, routed)
		}

		changed := strings.Replace(masked, "9", "1", 1)
		wantText(t, cliOutput(t, b, "pipeline", "test", name, "--last", "1", "-s", maskMail), "- "+low+"\n+ "+changed)
		stored := inputFile(t, fmt.Sprintf(`{"value_b64":%q}`, base64.StdEncoding.EncodeToString([]byte(values(rows(t, b.Client(t), name, 0))[0]))))
		wantText(t, cliOutput(t, b, "module", "test", "redact", "--decode", "--config", `{"mask":["mail"]}`, "--file", stored), changed)
	}
	if got := values(rows(t, b.Client(t), "avro", 0))[0][5:]; got != avroUser(t, 0, 1, "a@x.org")[5:] {
		t.Errorf("produce has encoded %q", got)
	}
}

func TestKeySchemaGuardsEveryWayIn(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, ctx := b.Client(t), deadline(t)
	id := must(registryOf(t, b).CreateSchema(ctx, "keyed-key", sr.Schema{Schema: `"long"`}))(t).ID
	cliOutput(t, b, "topic", "create", "keyed", "--partitions", "1", "--config", "key.schema.subject=keyed-key")
	for _, name := range []string{"routed", "derived", "lettered", "jobs", "dead"} {
		topic(t, c, name, 1)
	}
	cliOutput(t, b, "module", "push", "--builtin", "route")
	const never = `,config={"routes":[{"when":"value.never exists","to":"dead"}]`
	cliOutput(t, b, "pipeline", "set", "routed", "-s", "route"+never+`,"otherwise":"keyed"}`)
	cliOutput(t, b, "pipeline", "set", "lettered", "-s", "route,on_error=dead_letter,dead_letter_topic=keyed"+never+"}")
	cliOutput(t, b, "derive", "create", "d", "--topic", "derived", "--output", "keyed",
		"-s", "route,on_error=dead_letter,dead_letter_topic=dead"+never+"}")
	must(c.PutQueue(ctx, "q", client.QueueSpec{Topic: "jobs", DeadLetterTopic: "keyed"}))(t)

	object, text := inputFile(t, "{}"), inputFile(t, "text")
	wantText(t, cliFailure(t, b, "produce", "keyed", "-f", object, "--key", "7"), "requires a schema: record 0: key:")
	wantText(t, cliFailure(t, b, "produce", "routed", "-f", object, "--key", "7"), "requires a schema: key:")
	wantText(t, cliFailure(t, b, "produce", "lettered", "-f", text, "--key", "7"), `"keyed" requires a schema`)
	cliOutput(t, b, "produce", "derived", "-f", object, "--key", "7")
	awaitEnd(t, c, "dead", 0, 1)
	cliOutput(t, b, "produce", "jobs", "-f", object, "--key", "7")
	must(0, c.Reject(ctx, "q", must(c.Receive(ctx, "q", client.ReceiveOptions{}))(t)[0].Receipt))(t)
	b.WaitLog(t, "stays in the backlog.*requires a schema")

	for name, file := range map[string]string{"keyed": object, "routed": object, "derived": object, "lettered": text} {
		cliOutput(t, b, "produce", name, "-f", file, "--key", "7", "--key-subject", "keyed-key")
	}
	awaitEnd(t, c, "keyed", 0, 4)
	for _, r := range rows(t, c, "keyed", 0) {
		if want := []byte{0, 0, 0, 0, byte(id), 14}; string(r.Key) != string(want) {
			t.Errorf("keyed has the key %q", r.Key)
		}
	}
	if got := cliOutput(t, b, "consume", "keyed", "--format", `%k,`); strings.Count(got, "7,") != 4 {
		t.Errorf("consume: %s", got)
	}
}

func TestRestoreKeepsSchemasAndAllWrites(t *testing.T) {
	t.Parallel()
	b, dir := harness.Start(t, harness.Options{}), t.TempDir()
	r, ctx := registryOf(t, b), deadline(t)
	id := typedTopic(t, b, "users", userSchema(""))
	list := sr.Schema{Schema: `{"type":"array","items":"User"}`, References: []sr.SchemaReference{{Name: "User", Subject: "users-value", Version: 1}}}
	must(r.CreateSchema(ctx, "list", list))(t)
	must(0, r.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFull}, "list")[0].Err)(t)
	deleted := must(r.CreateSchema(ctx, "deleted", sr.Schema{Schema: `"int"`}))(t).ID
	must(r.DeleteSubject(ctx, "deleted", sr.SoftDelete))(t)
	must(r.DeleteSubject(ctx, "deleted", sr.HardDelete))(t)
	topic(t, b.Client(t), "raw", 1)
	cliOutput(t, b, "module", "push", "--builtin", "redact")
	cliOutput(t, b, "pipeline", "set", "users", "--stage", maskMail, "--all-writes")
	cliOutput(t, b, "derive", "create", "d", "--topic", "raw", "--output", "users", "--stage", strings.Replace(maskMail, "mail", "none", 1))
	produce(t, b.Client(t), "raw", 0, avroUser(t, id, 1, "a@x.org"))
	awaitEnd(t, b.Client(t), "users", 0, 1)

	cliOutput(t, b, "backup", "create", filepath.Join(dir, "backups"))
	b.Stop(t)
	cliOutput(t, b, "restore", filepath.Join(dir, "backups"), "--data", filepath.Join(dir, "data"))
	b = harness.Start(t, harness.Options{Data: filepath.Join(dir, "data")})
	r, ctx = registryOf(t, b), deadline(t)
	must(r.LookupSchema(ctx, "list", list))(t)
	if got := r.Compatibility(ctx, "list")[0]; got.Level != sr.CompatFull {
		t.Errorf("compatibility: %+v", got)
	}
	if next := must(r.CreateSchema(ctx, "next", sr.Schema{Schema: `"long"`}))(t).ID; next <= deleted {
		t.Errorf("id %d is used again", next)
	}
	wantText(t, cliFailure(t, b, "produce", "users", "-f", inputFile(t, "{}")), "requires a schema")
	produce(t, b.Client(t), "raw", 0, avroUser(t, id, 2, "b@x.org"))
	awaitEnd(t, b.Client(t), "users", 0, 2)
	want := []string{avroUser(t, id, 1, "[redacted]"), avroUser(t, id, 2, "[redacted]")}
	if got := values(rows(t, b.Client(t), "users", 0)); !slices.Equal(got, want) {
		t.Errorf("users has %q", got)
	}
}

// retried repeats a call while the cluster elects leaders.
func retried[T any](t *testing.T, call func(context.Context) (T, error)) T {
	t.Helper()
	for ctx := deadline(t); ; <-time.After(50 * time.Millisecond) {
		if v, err := call(ctx); err == nil || ctx.Err() != nil {
			return must(v, err)(t)
		}
	}
}

func TestRegistrySurvivesItsLeader(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	brokers := harness.StartCluster(t, 3, harness.Options{}).Brokers
	retried(t, func(ctx context.Context) (*client.Cluster, error) {
		cluster, err := brokers[0].Client(t).Cluster(ctx)
		if err == nil && slices.ContainsFunc(cluster.Brokers, func(b client.Broker) bool { return b.Metadata == "learner" }) {
			err = errors.New("not all brokers vote")
		}
		return cluster, err
	})
	id := typedTopic(t, brokers[0], "users", userSchema(""))
	leader := must(brokers[0].Client(t).Topic(deadline(t), "__schema_registry"))(t).State[0].Leader
	at := must(strconv.Atoi(leader))(t) - 1
	brokers[at].Kill(t)
	left := slices.Delete(brokers, at, at+1)

	// No broker has the schema in its cache, so this write needs the new leader.
	cliOutput(t, left[0], "produce", "users", "--format", "raw", "-f", inputFile(t, avroUser(t, id, 1, "a@x.org")))
	second := retried(t, func(ctx context.Context) (sr.SubjectSchema, error) {
		return registryOf(t, left[1]).CreateSchema(ctx, "users-value", userSchema(`,{"name":"n","type":"int","default":3}`))
	})
	if second.ID != id+1 || second.Version != 2 {
		t.Errorf("after the failover: %+v", second)
	}
	cliOutput(t, left[0], "produce", "users", "-f", inputFile(t, `{"id":2,"mail":""}`), "--value-subject", "users-value")
	wantText(t, cliOutput(t, left[1], "consume", "users"), `{"id":1,"mail":"a@x.org"}`+"\n"+`{"id":2,"mail":"","n":3}`)
}

func TestDryRunDecodesOnlyReadableSchemas(t *testing.T) {
	t.Parallel()
	s := harness.NewSecurity(t)
	b, ctx := harness.Start(t, harness.Options{Security: s}), deadline(t)
	admin := b.Client(t)
	security := client.NewSecurity(admin)
	token := func(principal string, acls ...client.ACL) string {
		for _, acl := range acls {
			acl.Principal = principal
			must(security.CreateACLs(ctx, acl))(t)
		}
		return must(security.CreateToken(ctx, client.TokenSpec{Principal: principal}))(t).Token
	}
	registry := registryOf(t, b, sr.HTTPClient(s.HTTPClient(t)), sr.BearerToken(token("User:root", client.ACL{Role: "admin", Name: "*"})))
	own := must(registry.CreateSchema(ctx, "own-value", userSchema("")))(t).ID
	hidden := must(registry.CreateSchema(ctx, "hidden-value", sr.Schema{Schema: strings.Replace(userSchema("").Schema, "User", "Hidden", 1)}))(t).ID
	pushPlugins(t, admin, "redact")
	app := b.ClientWith(t, client.Options{Token: token("User:app", client.ACL{Role: "producer", Name: "own"}, client.ACL{ResourceType: "module", Operation: "read", Name: "redact"})})
	for id, allowed := range map[int]bool{own: true, hidden: false, 99: false} {
		res, err := app.DryRunModule(ctx, "redact", 0, client.DryRun{
			Decode: true, Config: []byte(`{"mask":["mail"]}`),
			Records: []client.JSONRecord{{ValueB64: []byte(avroUser(t, id, 1, "a@x.org"))}},
		})
		if allowed && (err != nil || res.Verdicts[0].Verdict != "changed") || !allowed && !client.IsCode(err, errcode.NotFound) {
			t.Errorf("schema %d: %+v, %v", id, res, err)
		}
	}
}
