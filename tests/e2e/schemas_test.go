package e2e

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const userFields = `{"name":"id","type":"long"},{"name":"mail","type":"string"}`

func userSchema(more string) sr.Schema {
	return sr.Schema{Schema: `{"type":"record","name":"User","fields":[` + userFields + more + `]}`}
}

func avroUser(t *testing.T, schemaID int, id int64, mail string) string {
	payload := must(avro.MustParse(userSchema("").Schema).Encode(map[string]any{"id": id, "mail": mail}))(t)
	return string(append([]byte{0, 0, 0, 0, byte(schemaID)}, payload...))
}

func registryOf(t *testing.T, b *harness.Broker, opts ...sr.ClientOpt) *sr.Client {
	own := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	return must(sr.NewClient(append([]sr.ClientOpt{sr.URLs(b.URL), sr.HTTPClient(own)}, opts...)...))(t)
}

// refusedWith returns a function that checks the error of a registry call.
func refusedWith(t *testing.T, code int) func(any, error) {
	return func(_ any, err error) {
		t.Helper()
		if refusal := (*sr.ResponseError)(nil); !errors.As(err, &refusal) || refusal.ErrorCode != code {
			t.Errorf("got %v, want error %d", err, code)
		}
	}
}

func cliOutput(tb testing.TB, b *harness.Broker, args ...string) string {
	tb.Helper()
	result := harness.Run(tb, []string{"WASMILL_SERVER=" + b.URL}, args...)
	if result.Code != 0 {
		tb.Fatalf("wasmill %q: %s", args, result.Stderr)
	}
	return result.Stdout
}

func TestSchemaRegistryWithFranzGo(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	r, ctx := registryOf(t, b), deadline(t)
	refusedWith(t, 40403)(r.SchemaByID(ctx, 1))
	refusedWith(t, 42201)(r.CreateSchema(ctx, "u", sr.Schema{Schema: "{"}))
	first := must(r.CreateSchema(ctx, "u", userSchema("")))(t)
	spaced := sr.Schema{Schema: strings.ReplaceAll(first.Schema.Schema, ",", " , ")}
	if again := must(r.CreateSchema(ctx, "a/b", spaced))(t); again.ID != first.ID || first.ID != 1 || first.Version != 1 {
		t.Errorf("the same schema: %+v, %+v", first, again)
	}
	required := userSchema(`,{"name":"n","type":"int"}`)
	refusedWith(t, 409)(r.CreateSchema(ctx, "u", required))
	must(r.CreateSchema(ctx, "u", userSchema(`,{"name":"n","type":"int","default":0}`)))(t)
	if !must(r.CheckCompatibility(ctx, "u", -1, required))(t).Is {
		t.Error("incompatible with the latest version")
	}
	must(0, r.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatBackwardTransitive}, "u")[0].Err)(t)
	refusedWith(t, 409)(r.CreateSchema(ctx, "u", required))

	list := sr.Schema{Schema: `{"type":"array","items":"User"}`}
	refusedWith(t, 42201)(r.CreateSchema(ctx, "list", list))
	list.References = []sr.SchemaReference{{Name: "User", Subject: "u", Version: 1}}
	listID := must(r.CreateSchema(ctx, "list", list))(t).ID
	refusedWith(t, 42206)(r.DeleteSubject(ctx, "u", sr.SoftDelete))
	refusedWith(t, 40405)(r.DeleteSubject(ctx, "list", sr.HardDelete))
	must(r.DeleteSubject(ctx, "list", sr.SoftDelete))(t)
	refusedWith(t, 40401)(r.LookupSchema(ctx, "list", list))
	must(r.SchemaByID(ctx, listID))(t)
	must(r.DeleteSubject(ctx, "list", sr.HardDelete))(t)
	refusedWith(t, 40403)(r.SchemaByID(ctx, listID))

	proto := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message M { string s = 1; }`}
	refusedWith(t, 42205)(r.RegisterSchema(ctx, "old", proto, 100, 7))
	must(0, r.SetMode(ctx, sr.ModeImport, "old")[0].Err)(t)
	refusedWith(t, 42205)(r.RegisterSchema(ctx, "old", proto, first.ID, 7))
	must(r.RegisterSchema(ctx, "old", proto, 100, 7))(t)

	b.Kill(t)
	r = registryOf(t, b.Restart(t))
	if v := must(r.LookupSchema(ctx, "old", proto))(t); v.ID != 100 || v.Version != 7 || v.Type != sr.TypeProtobuf {
		t.Errorf("the imported version: %+v", v)
	}
	if v := must(r.CreateSchema(ctx, "j", sr.Schema{Type: sr.TypeJSON, Schema: "{}"}))(t); v.ID != 101 {
		t.Errorf("id %d after an import of 100", v.ID)
	}
	if got := must(r.Subjects(ctx))(t); !slices.Equal(got, []string{"a/b", "j", "old", "u"}) {
		t.Errorf("subjects %q", got)
	}
}

func TestTopicRequiresASchema(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, r, ctx := b.Client(t), registryOf(t, b), deadline(t)
	id := must(r.CreateSchema(ctx, "users-value", userSchema("")))(t).ID
	other := must(r.CreateSchema(ctx, "other", sr.Schema{Schema: `"null"`}))(t).ID
	must(c.CreateTopic(ctx, client.TopicSpec{
		Name: "users", Partitions: 1, Config: map[string]string{"value.schema.subject": "users-value"},
	}))(t)
	good := avroUser(t, id, 1, "a@x.org")
	for bad, want := range map[string]string{
		"{}": "zero byte", avroUser(t, 99, 1, ""): "99 is unknown", good[:8]: "ends too early", good + "x": "after the end",
		string([]byte{0, 0, 0, 0, byte(other)}): "not a version of subject",
	} {
		_, err := c.ProduceBatches(ctx, "users", 0, batch(t, record.BuilderOptions{Codec: record.CodecZstd}, good, bad))
		if text := fmt.Sprint(err); !strings.Contains(text, "INVALID_RECORD") || !strings.Contains(text, want) {
			t.Errorf("%q: %v", bad, err)
		}
	}
	must(c.ProduceNDJSON(ctx, "users", 0, []byte(`{"key":"k","value":null}`)))(t)

	// Routed records are checked too.
	topic(t, c, "in", 1)
	cliOutput(t, b, "module", "push", "--builtin", "route")
	cliOutput(t, b, "pipeline", "set", "in", "--stage", `route,config={"routes":[{"when":"key == 'k'","to":"users"}],"otherwise":"users"}`)
	res := must(c.ProduceBatches(ctx, "in", 0, batch(t, record.BuilderOptions{}, good, "{}")))(t)
	if len(res.Rejected) != 1 || !strings.Contains(res.Rejected[0].Message, "requires a schema") {
		t.Errorf("rejected: %+v", res.Rejected)
	}
	if got := values(rows(t, c, "users", 0)); !slices.Equal(got, []string{"", good}) {
		t.Errorf("stored: %q", got)
	}
}

func TestStagesDecodeValues(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	id := must(registryOf(t, b).CreateSchema(deadline(t), "users-value", userSchema("")))(t).ID
	for _, name := range []string{"users", "dead", "raw", "clean"} {
		topic(t, c, name, 1)
	}
	cliOutput(t, b, "module", "push", "--builtin", "redact")
	const mask, big = `redact,decode=true,config={"mask":["mail"]}`, 1<<62 + 1
	plain, masked := avroUser(t, id, big, "a@x.org"), avroUser(t, id, big, "[redacted]")
	unknown, cut := avroUser(t, 99, 1, "a@x.org"), plain[:len(plain)-1]

	cliOutput(t, b, "pipeline", "set", "users", "--stage",
		strings.Replace(mask, ",", ",on_error=dead_letter,dead_letter_topic=dead,", 1))
	drops := strings.Replace(mask, ",", ",on_error=drop,", 1)
	cliOutput(t, b, "view", "create", "shown", "--topic", "raw", "--stage", drops)
	cliOutput(t, b, "view", "create", "misfit", "--topic", "raw", "--stage", strings.Replace(drops, "mail", "id", 1))
	cliOutput(t, b, "derive", "create", "d", "--topic", "raw", "--output", "clean", "--stage", drops)
	for _, name := range []string{"users", "raw"} {
		produce(t, c, name, 0, unknown, plain, cut, "a@x.org", plain)
	}
	awaitEnd(t, c, "clean", 0, 2)
	for name, want := range map[string][]string{
		"users": {masked, masked}, "dead": {unknown, cut, "a@x.org"}, "clean": {masked, masked},
	} {
		if got := values(rows(t, c, name, 0)); !slices.Equal(got, want) {
			t.Errorf("%s has %q", name, got)
		}
	}
	shown := strings.Repeat(fmt.Sprintf(`{"id":%d,"mail":"[redacted]"}`+"\n", big), 2)
	for name, want := range map[string]string{"shown": shown, "misfit": ""} {
		if got := cliOutput(t, b, "consume", name); got != want {
			t.Errorf("consume %s: %q", name, got)
		}
	}
}

func TestSchemasFollowTopicACLsOnEveryBroker(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	c := startSecuredCluster(t)
	as := func(token *client.Token, broker int) *sr.Client {
		return registryOf(t, c.brokers[broker], sr.HTTPClient(c.http), sr.BearerToken(token.Token))
	}
	ctx, admin := deadline(t), c.token("admin")
	must(c.security.CreateACLs(ctx, client.ACL{Principal: "User:app", Role: "producer", Name: "own"}))(t)
	app := must(c.security.CreateToken(ctx, client.TokenSpec{Principal: "User:app"}))(t)
	hidden := must(as(admin, 1).CreateSchema(ctx, "hidden-value", userSchema("")))(t)
	own := must(as(app, 2).CreateSchema(ctx, "own-value", sr.Schema{Schema: `"int"`}))(t)
	for n := range c.brokers {
		r := as(app, n)
		must(r.SchemaByID(ctx, own.ID))(t)
		refusedWith(t, 40403)(r.SchemaByID(ctx, hidden.ID))
		for token, readable := range map[string]bool{admin.Token: true, app.Token: false} {
			value := base64.StdEncoding.EncodeToString([]byte(avroUser(t, hidden.ID, 1, "a@x.org")))
			got := c.read(c.send(c.brokers[n], token, "POST /v1/decode", `{"values_b64":["`+value+`"]}`))
			if got.Status != 200 || strings.Contains(string(got.Body), "mail") != readable {
				t.Errorf("broker %d, readable %v: decoding responds %d: %s", n+1, readable, got.Status, got.Body)
			}
		}
		refusedWith(t, 40301)(r.SchemaByVersion(ctx, "hidden-value", 1))
		refusedWith(t, 40301)(r.DeleteSubject(ctx, "own-value", sr.SoftDelete))
		refusedWith(t, 40301)(r.CreateSchema(ctx, "own-key", sr.Schema{
			Schema: `["User"]`, References: []sr.SchemaReference{{Name: "User", Subject: "hidden-value", Version: 1}},
		}))
		if got := must(r.Subjects(ctx))(t); !slices.Equal(got, []string{"own-value"}) {
			t.Errorf("broker %d lists %q", n+1, got)
		}
	}
}

// BenchmarkRedactBySchema masks one of eight fields in a write pipeline, in JSON and in Avro.
func BenchmarkRedactBySchema(b *testing.B) {
	const records, text = 1000, `{"id":%d,"mail":"user%[1]d@example.org","name":"Ann Example","country":"DE",` +
		`"total":129.95,"paid":true,"at":1767225600000,"note":"leave the parcel at the back door, please"}`
	definition := userSchema(`,{"name":"name","type":"string"},{"name":"country","type":"string"},` +
		`{"name":"total","type":"double"},{"name":"paid","type":"boolean"},{"name":"at","type":"long"},` +
		`{"name":"note","type":"string"}`)
	broker, parsed := harness.Start(b, harness.Options{}), avro.MustParse(definition.Schema)
	c := broker.Client(b)
	registry, err := sr.NewClient(sr.URLs(broker.URL))
	if err == nil {
		_, err = registry.CreateSchema(b.Context(), "avro-value", definition)
	}
	if err != nil {
		b.Fatal(err)
	}
	cliOutput(b, broker, "module", "push", "--builtin", "redact")
	for _, format := range []string{"json", "avro"} {
		cliOutput(b, broker, "topic", "create", format, "--partitions", "1")
		cliOutput(b, broker, "pipeline", "set", format, "--stage",
			fmt.Sprintf(`redact,decode=%t,config={"mask":["mail"]}`, format == "avro"))
		var w record.Builder
		w.Reset(record.BuilderOptions{})
		for i := range records {
			value, fields := fmt.Appendf(nil, text, i), any(nil)
			if format == "avro" && parsed.DecodeJSON(value, &fields) == nil {
				value, _ = parsed.AppendEncode([]byte{0, 0, 0, 0, 1}, fields) // an error shows as a rejection
			}
			w.Append(record.Record{Timestamp: 1, Value: value})
		}
		body, err := w.Build(nil)
		if err != nil {
			b.Fatal(err)
		}
		b.Run(format, func(b *testing.B) {
			b.SetParallelism(2)
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if res, err := c.ProduceBatches(b.Context(), format, 0, body); err != nil || res.Partitions[0].Count != records {
						b.Errorf("%v, %.300s", err, fmt.Sprint(res))
						return
					}
				}
			})
			b.ReportMetric(float64(b.N*records)/b.Elapsed().Seconds(), "records/s")
		})
	}
}
